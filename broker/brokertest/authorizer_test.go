package brokertest_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/event"
)

// guarded returns the settings of a broker with an authorizer, where admin is a super user and alice has no permissions yet.
func guarded() map[string]string {
	return map[string]string{
		"listeners": "SASL_PLAINTEXT://127.0.0.1:9092", "sasl.enabled.mechanisms": "PLAIN", "listener.name.sasl_plaintext.plain.sasl.jaas.config": users,
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:admin",
	}
}

func as(user string, s *brokertest.Server, more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial), kgo.SASL(plain.Auth{User: user, Pass: user + "-secret"}.AsMechanism()),
	}, more...)...)
}

func allow(principal string) *kadm.ACLBuilder {
	return kadm.NewACLs().Allow(principal).AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral)
}

// waitForAllBrokers lets virtual time pass, in which the other brokers of a cluster apply a change of the metadata. It
// does not wait for a single broker, which must have applied a change when it responds.
func waitForAllBrokers(t *testing.T, admin *kadm.Client) {
	t.Helper()
	brokers, err := admin.ListBrokers(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(brokers) > 1 {
		time.Sleep(time.Second)
	}
}

// grant creates ACLs, and waits until all brokers have them.
func grant(t *testing.T, admin *kadm.Client, b *kadm.ACLBuilder) {
	t.Helper()
	results, err := admin.CreateACLs(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range results {
		if r.Err != nil {
			t.Fatal(r.Err, r.ErrMessage)
		}
	}
	waitForAllBrokers(t, admin)
}

// revoke deletes ACLs, and waits until no broker has them.
func revoke(t *testing.T, admin *kadm.Client, b *kadm.ACLBuilder) {
	t.Helper()
	results, err := admin.DeleteACLs(t.Context(), b)
	if err != nil || len(results) == 0 || len(results[0].Deleted) == 0 {
		t.Fatal(results, err)
	}
	waitForAllBrokers(t, admin)
}

// A transaction whose producer loses a topic permission can still be aborted. If the producer loses the permission for
// the transactional id, the coordinator aborts the transaction at its timeout, and consumers continue.
func TestPermissionLostWithinTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := event.NewRing(event.DefaultSize)
		s := brokertest.Start(t, brokertest.Options{Properties: guarded(), Events: ring})
		root, err := as("admin", s)
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		admin := kadm.NewClient(root)
		if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "a"); err != nil {
			t.Fatal(err)
		}
		topic := allow("User:alice").Topics("a").Operations(kadm.OpWrite)
		grant(t, admin, topic)
		grant(t, admin, allow("User:alice").TransactionalIDs("x").Operations(kadm.OpWrite))
		alice, err := as("alice", s, kgo.TransactionalID("x"), kgo.TransactionTimeout(30*time.Second), kgo.DefaultProduceTopic("a"))
		if err != nil {
			t.Fatal(err)
		}
		defer alice.Close()
		send := func() error {
			return alice.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr()
		}
		if err := errors.Join(alice.BeginTransaction(), send()); err != nil {
			t.Fatal(err)
		}
		revoke(t, admin, kadm.NewACLs().Allow("User:alice").AllowHosts("*").Topics("a").Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral))
		if err := send(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("a write without the permission: %v, want TOPIC_AUTHORIZATION_FAILED", err)
		}
		if err := alice.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
			t.Errorf("abort: %v", err)
		}
		grant(t, admin, topic)
		if err := errors.Join(alice.BeginTransaction(), send()); err != nil {
			t.Fatal(err)
		}
		revoke(t, admin, kadm.NewACLs().Allow("User:alice").AllowHosts("*").TransactionalIDs("x").Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral))
		if err := alice.EndTransaction(t.Context(), kgo.TryCommit); !errors.Is(err, kerr.TransactionalIDAuthorizationFailed) {
			t.Errorf("commit without the permission: %v, want TRANSACTIONAL_ID_AUTHORIZATION_FAILED", err)
		}
		time.Sleep(time.Minute) // the transaction times out
		reader, err := as("admin", s, kgo.ConsumeTopics("a"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Close()
		if err := root.ProduceSync(t.Context(), &kgo.Record{Topic: "a", Value: []byte("last")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if got := reader.PollFetches(t.Context()).Records(); len(got) != 1 || string(got[0].Value) != "last" {
			t.Errorf("a reader of committed records sees %d records, want the last one alone", len(got))
		}
		if !anyEvent(ring, func(e event.Event) bool {
			return e.Kind == event.Refused && e.Principal == "User:alice" && e.Operation == "write" && e.Resource == "transactional-id:x"
		}) {
			t.Error("no event says which permission was missing")
		}
		for _, key := range []kmsg.Key{kmsg.CreateACLs, kmsg.DeleteACLs} {
			if !anyEvent(ring, func(e event.Event) bool { return e.Kind == event.Request && e.API == int16(key) && e.Code == 0 }) {
				t.Errorf("no event says that a permission changed (%v)", key.Name())
			}
		}
	})
}

func anyEvent(ring *event.Ring, wanted func(event.Event) bool) bool {
	events := make([]event.Event, event.DefaultSize)
	n, _ := ring.Read(0, events)
	return slices.ContainsFunc(events[:n], wanted)
}

// After a restart, an ACL still allows the write that it names, and no other. Once authorizer.class.name is removed,
// the stored ACLs restrict nothing.
func TestACLsAreKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		s := brokertest.Start(t, brokertest.Options{Properties: guarded(), FS: disk})
		restart := func(settings map[string]string) {
			if err := s.Stop(); err != nil {
				t.Fatal(err)
			}
			s = brokertest.Start(t, brokertest.Options{Properties: settings, FS: disk})
		}
		write := func(topic string, want error) {
			t.Helper()
			alice, err := as("alice", s, kgo.DefaultProduceTopic(topic), kgo.AllowAutoTopicCreation())
			if err != nil {
				t.Fatal(err)
			}
			defer alice.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := alice.ProduceSync(ctx, kgo.StringRecord("v")).FirstErr(); !errors.Is(err, want) {
				t.Errorf("write to %s: %v, want %v", topic, err, want)
			}
		}
		write("a", kerr.TopicAuthorizationFailed)
		root, err := as("admin", s)
		if err != nil {
			t.Fatal(err)
		}
		grant(t, kadm.NewClient(root), allow("User:alice").Topics("a").Operations(kadm.OpWrite, kadm.OpCreate))
		grant(t, kadm.NewClient(root), allow("User:bob").Topics("b").Operations(kadm.OpWrite))
		root.Close()

		restart(guarded())
		write("a", nil)
		write("b", kerr.TopicAuthorizationFailed)

		open := guarded()
		delete(open, "authorizer.class.name")
		restart(open)
		write("b", nil)
	})
}

func TestOlderAuthorizerClassesDenyToo(t *testing.T) {
	for _, class := range []string{"kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"} {
		synctest.Test(t, func(t *testing.T) {
			s := brokertest.Start(t, brokertest.Options{Properties: map[string]string{"authorizer.class.name": class}})
			if _, err := kadm.NewClient(newClient(t, s)).CreateTopic(t.Context(), 1, 1, nil, "t"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
				t.Errorf("%s: got %v, want TOPIC_AUTHORIZATION_FAILED", class, err)
			}
		})
	}
}

// Invalid authorizer settings prevent the start, with an error that shows the correct value.
func TestWrongAuthorizerSettingsStopTheStart(t *testing.T) {
	for _, wrong := range []struct{ name, value, want string }{
		{"authorizer.class.name", "com.example.Authorizer", "StandardAuthorizer"},
		{"super.users", "admin", "User:admin"},
		{"super.users", "User:admin; root;", "User:root"},
	} {
		settings := guarded()
		settings[wrong.name] = wrong.value
		_, err := brokertest.Open(t.Context(), brokertest.Options{Properties: settings})
		if err == nil || !strings.Contains(err.Error(), wrong.name) || !strings.Contains(err.Error(), wrong.want) {
			t.Errorf("%s=%s: error %v, want one that has %s", wrong.name, wrong.value, err, wrong.want)
		}
	}
}

// Missing permissions are logged, at a limited rate so that a retrying client does not flood the log.
func TestMissingPermissionsAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, settings := new(journal), guarded()
		settings["listener.name.sasl_plaintext.plain.sasl.jaas.config"] = strings.TrimSuffix(users, ";") + ` user_bob="bob-secret";`
		s := brokertest.Start(t, brokertest.Options{Properties: settings, Logger: log.logger()})
		refuse := func(user string, times int) {
			client, err := as(user, s)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			for range times {
				if _, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(t.Context(), client); err != nil {
					t.Fatal(err)
				}
			}
		}
		refuse("alice", 25)
		refuse("bob", 1)
		told := log.take()
		for user, want := range map[string]int{"alice": 10, "bob": 1} {
			if got := strings.Count(told, `level=WARN msg="permission missing" principal=User:`+user+` host=127.0.0.1 operation=describe resource=cluster:kafka-cluster request=ListPartitionReassignments`); got != want {
				t.Errorf("%d lines about %s, want %d:\n%s", got, user, want, told)
			}
		}
		synctest.Sleep(time.Minute)
		if told := log.take(); !strings.Contains(told, "principal=User:alice not_logged=15 seconds=60") || strings.Contains(told, "bob") {
			t.Errorf("after a minute the log says %q, want how many refusals of alice were left out", told)
		}
		refuse("alice", 1)
		if told := log.take(); strings.Count(told, "permission missing") != 1 {
			t.Errorf("the first refusal of the next minute: %q", told)
		}
	})
}

// CreateACLs rejects an invalid host, principal, resource, pattern type or operation with INVALID_REQUEST. A duplicate ACL
// is not an error.
func TestACLsAreChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{Properties: guarded()})
		root, err := as("admin", s)
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		good := kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "a", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:alice", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		}
		req := kmsg.NewPtrCreateACLsRequest()
		add := func(change func(*kmsg.CreateACLsRequestCreation)) {
			one := good
			change(&one)
			req.Creations = append(req.Creations, one)
		}
		add(func(*kmsg.CreateACLsRequestCreation) {})
		add(func(*kmsg.CreateACLsRequestCreation) {})
		add(func(c *kmsg.CreateACLsRequestCreation) { c.Host = "" })
		add(func(c *kmsg.CreateACLsRequestCreation) { c.Principal = "alice" })
		add(func(c *kmsg.CreateACLsRequestCreation) { c.ResourceName = "" })
		add(func(c *kmsg.CreateACLsRequestCreation) { c.ResourceType = kmsg.ACLResourceTypeCluster })
		add(func(c *kmsg.CreateACLsRequestCreation) { c.ResourcePatternType = kmsg.ACLResourcePatternTypeMatch })
		add(func(c *kmsg.CreateACLsRequestCreation) { c.Operation = kmsg.ACLOperationAny })
		answer, err := req.RequestWith(t.Context(), root)
		if err != nil {
			t.Fatal(err)
		}
		for i, r := range answer.Results {
			want := kerr.InvalidRequest.Code
			if i < 2 {
				want = 0
			}
			if r.ErrorCode != want {
				t.Errorf("rule %d: code %d, want %d", i, r.ErrorCode, want)
			}
		}
	})
}

// An ACL filter with an unknown resource type, pattern type, operation or permission matches nothing in DescribeACLs,
// and DeleteACLs rejects it with INVALID_REQUEST.
func TestUnknownCodesInFilters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{Properties: guarded()})
		root, err := as("admin", s)
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		grant(t, kadm.NewClient(root), allow("User:alice").Topics("a").Operations(kadm.OpWrite))
		for _, unknown := range []string{"resource", "pattern", "operation", "permission", ""} {
			f := kmsg.NewDeleteACLsRequestFilter()
			f.ResourceType, f.ResourcePatternType, f.Operation, f.PermissionType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny, kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
			wantFound, wantCode := 0, kerr.InvalidRequest.Code
			switch unknown {
			case "resource":
				f.ResourceType = 99
			case "pattern":
				f.ResourcePatternType = 99
			case "operation":
				f.Operation = 99
			case "permission":
				f.PermissionType = 99
			default:
				wantFound, wantCode = 1, 0
			}
			describe := kmsg.NewPtrDescribeACLsRequest()
			describe.ResourceType, describe.ResourcePatternType, describe.Operation, describe.PermissionType = f.ResourceType, f.ResourcePatternType, f.Operation, f.PermissionType
			if found, err := describe.RequestWith(t.Context(), root); err != nil || found.ErrorCode != 0 || len(found.Resources) != wantFound {
				t.Errorf("unknown %s: %+v, %v; want %d resources", unknown, found, err, wantFound)
			}
			remove := kmsg.NewPtrDeleteACLsRequest()
			remove.Filters = append(remove.Filters, f)
			if removed, err := remove.RequestWith(t.Context(), root); err != nil || removed.Results[0].ErrorCode != wantCode {
				t.Errorf("unknown %s: %+v, %v; want code %d", unknown, removed, err, wantCode)
			}
		}
	})
}

// A Produce request with a malformed batch from an unauthorized user gets TOPIC_AUTHORIZATION_FAILED, as a valid one does.
func TestMalformedBatchWithoutPermission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startGuarded(t)
		c := &permissionCluster{dial: func() (net.Conn, error) { return s.Dial(t.Context(), "tcp", s.Address()) }}
		conn := c.login(t, "u0")
		defer conn.Close()
		for _, records := range []string{`null`, `""`, `"AAAA"`} {
			answer := must(roundTrip(conn, c.request(t, `Produce v9 {"Acks":-1,"TransactionID":"x","Topics":[{"Topic":"a","Partitions":[{"Records":`+records+`}]}]}`)))(t).(*kmsg.ProduceResponse)
			if code := answer.Topics[0].Partitions[0].ErrorCode; code != kerr.TopicAuthorizationFailed.Code {
				t.Errorf("records %s: code %d, want TOPIC_AUTHORIZATION_FAILED", records, code)
			}
		}
	})
}

// A broker logs a warning if a listener is open to the network without a login, if anyone could join as a broker while
// clients must log in, or if it has an authorizer but no super user. Safe settings cause no warning.
func TestOpenListenersAreWarnedOf(t *testing.T) {
	nodes := map[string]string{"cluster.id": "c", "controller.listener.names": "CONTROLLER", "oncelog.founding.wait.ms": "0"}
	for name, c := range map[string]struct {
		settings map[string]string
		want     string
	}{
		"no login": {map[string]string{"listeners": "PLAINTEXT://0.0.0.0:9092"}, "SASL_SSL (listener.security.protocol.map)"},
		"loopback": {map[string]string{"listeners": "PLAINTEXT://127.0.0.1:9092"}, ""},
		"brokers without a login beside clients with one": {merge(guarded(), nodes), "can join the cluster as a broker"},
		"brokers on loopback, and nobody logs in":         {merge(map[string]string{"listeners": "PLAINTEXT://127.0.0.1:9092"}, nodes), ""},
		"a mechanism for brokers":                         {map[string]string{"sasl.mechanism.controller.protocol": "PLAIN"}, ""},
		"no super user":                                   {map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}, "without super.users"},
	} {
		if _, several := c.settings["cluster.id"]; several {
			c.settings["listeners"] += ",CONTROLLER://127.0.0.1:9093"
			c.settings["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"
		}
		synctest.Test(t, func(t *testing.T) {
			log := new(journal)
			brokertest.Start(t, brokertest.Options{Logger: log.logger(), Properties: c.settings})
			if got := log.take(); !strings.Contains(got, c.want) || c.want == "" && strings.Contains(got, "level=WARN") {
				t.Errorf("%s: the log has %q, want %q", name, got, c.want)
			}
		})
	}
}

// A broker with an authorizer warns of a listener exactly if a client without a login can administer it from the network. It says
// that only ACLs can grant permissions only if that client cannot grant any.
func TestWarningsAgreeWithWhatAnAnonymousClientCanDo(t *testing.T) {
	for _, host := range []string{"0.0.0.0", "127.0.0.1"} {
		for _, allowEveryone := range []string{"false", "true"} {
			for _, superUsers := range []string{"", "User:ops", "User:ANONYMOUS", "User:ops; User:ANONYMOUS"} {
				settings := map[string]string{
					"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": superUsers,
					"listeners": "PLAINTEXT://" + host + ":9092", "allow.everyone.if.no.acl.found": allowEveryone,
				}
				synctest.Test(t, func(t *testing.T) {
					log := new(journal)
					server := brokertest.Start(t, brokertest.Options{Logger: log.logger(), Properties: settings})
					logged := log.take()
					canGrant := grantsPermission(t, server)
					if strings.Contains(logged, "open to the network") != (canGrant && host == "0.0.0.0") ||
						strings.Contains(logged, "only users whom an ACL already allows") != (!canGrant && superUsers == "") {
						t.Errorf("%v: a client without a login can grant permissions: %t, and the log has %q", settings, canGrant, logged)
					}
				})
			}
		}
	}
}

// grantsPermission reports whether the broker lets a client without a login create an ACL.
func grantsPermission(t *testing.T, server *brokertest.Server) bool {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Address()), kgo.Dialer(server.Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	request := kmsg.NewPtrCreateACLsRequest()
	request.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "orders", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:bob", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	response, err := request.RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	code := response.Results[0].ErrorCode
	if code != 0 && code != kerr.ClusterAuthorizationFailed.Code {
		t.Fatal(kerr.ErrorForCode(code))
	}
	return code == 0
}

// A misspelled security protocol or inter-broker listener name makes the broker fail to start, so that the listener is
// not left unprotected. Source: AbstractKafkaConfig.
func TestMisspelledProtocolsStopTheStart(t *testing.T) {
	for _, wrong := range []struct{ name, value, want string }{
		{"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SLS", "CONTROLLER must be one of PLAINTEXT, SSL"},
		{"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER=SASL_SSL", "NAME:PROTOCOL"},
		{"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER: SASL_PLAINTEXT", "sasl.jaas.config"}, // as without the space
		{"inter.broker.listener.name", "REPLICATON", "REPLICATON"},
	} {
		_, err := brokertest.Open(t.Context(), brokertest.Options{Properties: map[string]string{
			"cluster.id": "c", "controller.listener.names": "CONTROLLER", "listeners": "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093", wrong.name: wrong.value,
		}})
		if err == nil || !strings.Contains(err.Error(), wrong.want) {
			t.Errorf("%s=%s: error %v, want %q", wrong.name, wrong.value, err, wrong.want)
		}
	}
}
