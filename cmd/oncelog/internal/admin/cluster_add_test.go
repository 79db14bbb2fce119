package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/quorum"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
)

type properties = map[string]string

func merged(all ...properties) properties {
	result := properties{}
	for _, some := range all {
		maps.Copy(result, some)
	}
	return result
}

// A growingCluster runs in virtual time, on a network in memory that ignores host names. Broker n has the ports 9n92 and 9n93.
type growingCluster struct {
	*testing.T
	network *memnet.Network
	brokers []*broker.Broker
	login   []kgo.Opt // of the client of cluster add
}

// inCluster runs test in a cluster that has one broker for each element of settings.
func inCluster(t *testing.T, settings []properties, test func(c *growingCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &growingCluster{T: t, network: memnet.New()}
		for i, own := range settings {
			node := int32(i + 1)
			clients, controller := fmt.Sprintf("PLAINTEXT://localhost:9%d92", node), fmt.Sprintf("localhost:9%d93", node)
			place := quorum.Settings(node, clients, controller, map[int32]string{1: "localhost:9193"})
			c.start(merged(place, properties{"cluster.id": "shop", "log.dirs": fmt.Sprint("/data", node)}, own))
		}
		test(c)
	})
}

const keyStore = "/server.p12"

// start starts one more broker, whose disk has keyStore, and waits until all brokers know it.
func (c *growingCluster) start(settings properties) {
	c.Helper()
	files := vfs.NewMem()
	content, err := os.ReadFile("../../../../internal/auth/testdata" + keyStore)
	c.must(err)
	file, err := files.OpenFile(keyStore, os.O_RDWR|os.O_CREATE, 0o600)
	c.must(err)
	_, err = file.WriteAt(content, 0)
	c.must(errors.Join(err, file.Close()))
	b, err := broker.Open(c.Context(), broker.Config{Properties: settings, FS: files, Listen: c.network.Listen, Dial: c.network.Dial})
	c.must(err)
	c.Cleanup(func() { c.must(b.Close(context.Background())) })
	c.brokers = append(c.brokers, b)
	c.settle()
}

// settle waits until all brokers have the same metadata.
func (c *growingCluster) settle() {
	c.Helper()
	synctest.Wait() // a broker applies its own change after it has responded
	c.must(broker.WaitAllReady(c.Context(), c.brokers...))
}

func (c *growingCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *growingCluster) client(address string, options ...kgo.Opt) *kgo.Client {
	c.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.Dialer(c.network.Dial))...)
	c.must(err)
	c.Cleanup(client.Close)
	return client
}

// logInAs stores a user, with which add then logs in.
func (c *growingCluster) logInAs(user string) {
	c.must(c.brokers[0].AddUser(c.Context(), auth.ScramSHA512, user, "secret", auth.DefaultIterations))
	c.settle()
	c.login = []kgo.Opt{kgo.SASL(scram.Auth{User: user, Pass: "secret"}.AsSha512Mechanism())}
}

// alter changes a setting of the given brokers at run time, or the default of all brokers if there are none.
func (c *growingCluster) alter(name, value string, nodes ...int32) {
	c.Helper()
	change := []kadm.AlterConfig{{Name: name, Value: &value}}
	results, err := kadm.NewClient(c.client("localhost:9192")).AlterBrokerConfigs(c.Context(), change, nodes...)
	c.must(err)
	for _, result := range results {
		c.must(result.Err)
	}
	c.settle()
}

// add returns the configuration of a new broker on host.
func (c *growingCluster) add(host string) (properties, error) {
	return JoinConfig{Host: host, dir: "/new", ID: -1}.Properties(c.Context(), c.client("localhost:9192", c.login...))
}

// wantRefusal checks that add fails with the given exit code, and that its error contains all parts. It returns the error's text.
func (c *growingCluster) wantRefusal(host string, code int, parts ...string) string {
	c.Helper()
	got, err := c.add(host)
	if err == nil || cli.ExitCode(c.Context(), err) != code {
		c.Fatalf("got %v, %v; want an error with the exit code %d", got, err, code)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			c.Errorf("the error lacks %q: %v", part, err)
		}
	}
	return err.Error()
}

// thirdBroker is the part of a third broker's configuration that does not come from the other two.
var thirdBroker = properties{
	"node.id": "3", "cluster.id": "shop", "log.dirs": "/new", "controller.listener.names": "CONTROLLER",
	"listeners":                           "PLAINTEXT://localhost:9294,CONTROLLER://localhost:9295",
	"advertised.listeners":                "PLAINTEXT://localhost:9294,CONTROLLER://localhost:9295",
	"controller.quorum.bootstrap.servers": "localhost:9193",
}

func TestANewBrokerHasTheSettingsOfTheOthers(t *testing.T) {
	shared := properties{
		"log.retention.ms": "-1", "log.roll.hours": "1", "min.insync.replicas": "2", "oncelog.fsync": "always",
		"oncelog.idle.ignore": "", "producer.id.expiration.check.interval.ms": "1000", "oncelog.strict": "false",
		"listener.name.plaintext.connections.max.reauth.ms": "5",
	}
	first := properties{
		"broker.rack": "a", "oncelog.founding.wait.ms": "0", "plugin.password": "unknown", "num.partitions": "1",
		"delete.topic.enable": "false", "group.consumer.assignors": "range,uniform",
	}
	second := properties{
		"broker.rack": "b", "log.dir": "/unused", "delete.topic.enable": "FALSE ", "group.consumer.assignors": "range, uniform",
	}
	inCluster(t, []properties{merged(shared, first), merged(shared, second)}, func(c *growingCluster) {
		c.alter("log.retention.ms", "5000000") // the new broker gets it from the cluster, and needs -1 once it is deleted
		c.alter("message.max.bytes", "2000000")
		c.alter("log.segment.bytes", "3000000", 1, 2)
		c.alter("leader.replication.throttled.rate", "1000", 2)
		got, err := c.add("localhost")
		c.must(err)
		want := merged(thirdBroker, shared, properties{
			"num.partitions": "1", "delete.topic.enable": "false", "group.consumer.assignors": "range,uniform", "log.segment.bytes": "3000000",
		})
		if diff := cmp.Diff(want, got); diff != "" {
			c.Fatalf("-want +got:\n%s", diff)
		}
		c.start(got)
		if fourth, err := c.add("localhost"); err != nil || fourth["node.id"] != "4" {
			c.Errorf("after the new broker has joined: %v, %v", fourth, err)
		}
	})
}

// copyAdvice is part of the advice for a cluster whose settings cannot be carried over.
var copyAdvice = []string{"cluster.id=shop", "controller.quorum.bootstrap.servers=localhost:9193", "remove controller.quorum.voters"}

func TestNoNewBrokerIfTheOthersDiffer(t *testing.T) {
	for want, test := range map[string]struct {
		first, second properties
		alter         func(c *growingCluster)
	}{
		"log.retention.ms: -1 on broker 1; not set on broker 2":  {first: properties{"log.retention.ms": "-1"}},
		"oncelog.fsync: not set on broker 1; always on broker 2": {second: properties{"oncelog.fsync": "always"}},
		"oncelog.strict: not set on broker 1; true on broker 2":  {second: properties{"oncelog.strict": "true"}},
		"num.partitions: 2 on broker 1; 3 on broker 2": {
			first: properties{"num.partitions": "2"}, second: properties{"num.partitions": "3"},
		},
		"the names of the listeners: CONTROLLER,PLAINTEXT on broker 1; CONTROLLER,MORE,PLAINTEXT on broker 2": {second: properties{
			"listeners":                      "PLAINTEXT://localhost:9292,CONTROLLER://localhost:9293,MORE://localhost:9294",
			"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,MORE:PLAINTEXT",
		}},
		"log.retention.bytes: not set on broker 1; 7 on broker 2": {alter: func(c *growingCluster) { c.alter("log.retention.bytes", "7", 2) }},
		"log.retention.ms is -1 on broker 1, but the default of the cluster is 7": {alter: func(c *growingCluster) {
			c.alter("log.retention.ms", "7")
			c.alter("log.retention.ms", "-1", 1, 2)
		}},
	} {
		inCluster(t, []properties{test.first, test.second}, func(c *growingCluster) {
			if test.alter != nil {
				test.alter(c)
			}
			c.wantRefusal("localhost", cli.ExitFailed, want)
		})
	}
}

// guarded has the settings of a broker whose clients need a login and permissions.
var guarded = properties{
	"listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms": auth.ScramSHA512,
	"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:admin",
	"inter.broker.listener.name": "CONTROLLER",
}

func TestANewBrokerRequiresTheLoginsAndPermissionsOfTheOthers(t *testing.T) {
	inCluster(t, []properties{guarded, guarded}, func(c *growingCluster) {
		c.logInAs("admin")
		got, err := c.add("localhost")
		c.must(err)
		if diff := cmp.Diff(merged(thirdBroker, guarded), got); diff != "" {
			c.Fatalf("-want +got:\n%s", diff)
		}
		c.start(got)
		if err := c.client("localhost:9294").Ping(c.Context()); err == nil {
			c.Error("the new broker serves a client without a login")
		}
		c.must(c.client("localhost:9294", c.login...).Ping(c.Context()))
	})
}

func TestNoNewBrokerWithoutThePermissionToReadTheSettings(t *testing.T) {
	inCluster(t, []properties{guarded}, func(c *growingCluster) {
		c.logInAs("admin")
		allow := kadm.NewACLs().Clusters().Allow("User:alice").AllowHosts("*").Operations(kadm.OpDescribe)
		allow.ResourcePatternType(kadm.ACLPatternLiteral)
		created, err := kadm.NewClient(c.client("localhost:9192", c.login...)).CreateACLs(c.Context(), allow)
		c.must(err)
		c.must(created[0].Err)
		for _, user := range []string{"alice", "bob"} {
			c.logInAs(user)
			c.wantRefusal("localhost", cli.ExitFailed, "Describe and DescribeConfigs on the cluster")
		}
	})
}

// A broker that refuses the client is not down: its settings may be the ones that protect the cluster.
func TestNoNewBrokerIfARunningOneRefusesTheClient(t *testing.T) {
	inCluster(t, []properties{nil, guarded}, func(c *growingCluster) {
		c.wantRefusal("localhost", cli.ExitUnreachable, "broker 2, which the cluster lists as running")
	})
}

func TestNoNewBrokerIfARunningOneCannotBeReached(t *testing.T) {
	elsewhere := properties{"advertised.listeners": "PLAINTEXT://localhost:1"}
	inCluster(t, []properties{nil, nil, elsewhere}, func(c *growingCluster) {
		c.wantRefusal("localhost", cli.ExitUnreachable, "broker 3, which the cluster lists as running")
	})
}

func TestNoNewBrokerIfTheOthersHaveSecrets(t *testing.T) {
	const (
		secret = "changeit"
		jaas   = "listener.name.more.plain.sasl.jaas.config"
		keys   = "sasl.oauthbearer.jwks.endpoint.url"
	)
	listener := func(protocol string) properties {
		return properties{
			"listeners":                      "PLAINTEXT://localhost:9192,CONTROLLER://localhost:9193,MORE://localhost:9194",
			"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,MORE:" + protocol,
		}
	}
	for name, settings := range map[string]properties{
		jaas: merged(listener("SASL_PLAINTEXT"), properties{
			"sasl.enabled.mechanisms": "PLAIN", jaas: `org.apache.kafka.common.security.plain.PlainLoginModule required user_a="` + secret + `";`,
		}),
		"ssl.keystore.location, ssl.keystore.password": merged(listener("SSL"), properties{
			"ssl.keystore.location": keyStore, "ssl.keystore.type": "PKCS12", "ssl.keystore.password": secret,
		}),
		"listener.name.more.ssl.keystore.location": merged(listener("PLAINTEXT"), properties{
			"listener.name.more.ssl.keystore.location": "/a.pem",
		}),
		keys:          {keys: "https://user:" + secret + "@localhost:1/keys"},
		"super.users": {"super.users": "User:" + strings.Repeat("a", 32750)}, // DescribeConfigs shortens it
	} {
		inCluster(t, []properties{settings, nil}, func(c *growingCluster) {
			text := c.wantRefusal("localhost", cli.ExitFailed, append(copyAdvice, name, "file of broker 1", "node.id=3")...)
			if strings.Contains(text, secret) {
				c.Errorf("the error has the secret: %s", text)
			}
		})
	}
}

func TestANewBrokerListensLikeTheOthers(t *testing.T) {
	for _, test := range []struct {
		host, listeners, advertised string // of the command, and of the running broker
		want, wantAdvertised        string
		refusal                     int
	}{
		{
			host: "127.0.0.2", listeners: "A://localhost:9192,C://127.0.0.1:9193",
			want: "A://127.0.0.2:9194,C://127.0.0.2:9195", wantAdvertised: "A://127.0.0.2:9194,C://127.0.0.2:9195",
		},
		{
			host: "localhost", listeners: "A://:9192,C://:9193",
			want: "A://localhost:9194,C://localhost:9195", wantAdvertised: "A://localhost:9194,C://localhost:9195",
		},
		{
			host: "host2", listeners: "A://:9192,C://[::]:9193", advertised: "A://host1:9192,C://host1:9193",
			want: "A://:9194,C://[::]:9195", wantAdvertised: "A://host2:9194,C://host2:9195",
		},
		{
			host: "host2", listeners: "C://host1:9193,A://:9192", advertised: "A://host1:9192",
			want: "A://:9194,C://host2:9195", wantAdvertised: "A://host2:9194,C://host2:9195",
		},
		{
			host: "host2", listeners: "A://host1:9192,B://127.0.0.1:9200,C://host1:9193",
			want: "A://host2:9201,C://host2:9202,B://127.0.0.1:9203", wantAdvertised: "A://host2:9201,C://host2:9202,B://127.0.0.1:9203",
		},
		{
			host: "host2", listeners: "A://:9192,B://:9194,B://:9092,C://:9193", advertised: "A://host1:9192,B://localhost:9194,C://host1:9193",
			want: "A://:9195,C://:9196,B://:9197", wantAdvertised: "A://host2:9195,C://host2:9196,B://localhost:9197",
		},
		{host: "host2", listeners: "A://localhost:9192,C://localhost:9193", refusal: cli.ExitUsage},
		{host: "", listeners: "A://host1:9192,C://host1:9193", refusal: cli.ExitUsage},
		{host: "0.0.0.0", listeners: "A://host1:9192,C://host1:9193", refusal: cli.ExitUsage},
		{host: "localhost", listeners: "A://localhost:9192,C://localhost:65534", refusal: cli.ExitUsage},
		{host: "public2", listeners: "A://public1:9192,C://private1:9193", refusal: cli.ExitFailed},
		{host: "public2", listeners: "A://:9192,C://private1:9193", advertised: "A://public1:9192", refusal: cli.ExitFailed},
	} {
		settings := properties{
			"listeners": test.listeners, "advertised.listeners": test.advertised, "controller.listener.names": "C",
			"listener.security.protocol.map": "A:PLAINTEXT,B:PLAINTEXT,C:PLAINTEXT", "controller.quorum.voters": "",
		}
		t.Run(test.host+" "+test.listeners, func(t *testing.T) {
			inCluster(t, []properties{settings}, func(c *growingCluster) {
				if test.refusal != 0 {
					c.wantRefusal(test.host, test.refusal)
					return
				}
				got, err := c.add(test.host)
				c.must(err)
				if got["listeners"] != test.want || got["advertised.listeners"] != test.wantAdvertised {
					c.Fatalf("got %v, want %s, advertised as %s", got, test.want, test.wantAdvertised)
				}
				c.start(got)
			})
		})
	}
}

func TestANewBrokerIsNoMoreOpenThanAnyOther(t *testing.T) {
	open := properties{"listeners": "PLAINTEXT://:9192,CONTROLLER://:9193", "controller.quorum.voters": "1@host1:9193"}
	closed := properties{"listeners": "PLAINTEXT://localhost:9292,CONTROLLER://host2:9293"}
	inCluster(t, []properties{open, closed}, func(c *growingCluster) {
		const want = "PLAINTEXT://localhost:9294,CONTROLLER://host3:9295"
		if got, err := c.add("host3"); err != nil || got["listeners"] != want {
			c.Errorf("got %v, %v; want listeners=%s", got, err, want)
		}
	})
}

// The last broker has no vote. Of four, the others fence it, so it is neither in the metadata nor among the quorum's nodes.
// Of two, the first still lists it.
func TestANewBrokerDoesNotTakeThePlaceOfAnObserverThatIsDown(t *testing.T) {
	for _, size := range []int{2, 4} {
		inCluster(t, slices.Repeat([]properties{{"log.retention.ms": "-1"}}, size), func(c *growingCluster) {
			c.must(c.brokers[size-1].Close(c.Context()))
			var got properties
			app := cli.App{Client: cli.ClientFlags{Timeout: cli.FindTime}}
			c.must(app.Retry(c.Context(), func() (err error) {
				got, err = c.add("localhost")
				return err
			}))
			listeners := fmt.Sprintf("PLAINTEXT://localhost:9%d94,CONTROLLER://localhost:9%[1]d95", size)
			if got["node.id"] != fmt.Sprint(size+1) || got["listeners"] != listeners || got["log.retention.ms"] != "-1" {
				c.Errorf("after %d brokers: %v", size, got)
			}
		})
	}
}
