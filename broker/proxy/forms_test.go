package proxy

import (
	"context"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/apiname"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// This file compares the response under an error rule with the broker's own refusal of the same request.

// remainingDifferences has the fields that may differ, apart from messages, each with the reason why it does not matter to a client.
var remainingDifferences = []struct{ cause, fields, why string }{
	{
		"a wrong leader", `^(Produce|Fetch|Share\w+)\.(Brokers|NodeEndpoints|.*CurrentLeader\..*)$`,
		"there is no other leader to name. As after a broker that knows of none, the client asks for metadata",
	},
	{
		"no leader", `^Metadata\.(Brokers.*|ControllerID|.*\.(Replicas|ISR|LeaderEpoch))$`,
		"the reference is another cluster, and has lost a broker. Clients go by the code and the leader; Kafka keeps the epoch, too",
	},
	{"", `^Share\w+\.AcquisitionLockTimeoutMillis$`, "it concerns only the records that were acquired or renewed, and there are none"},
	{"an unknown topic", `^DescribeTopicPartitions\.Topics\.AuthorizedOperations$`, "clients do not describe a topic that has an error"},
	{
		"no permission", `^(DescribeUserSCRAMCredentials\.Results\.User|ListPartitionReassignments\.Topics)$`,
		"the whole response has the error, so clients read none of its elements",
	},
}

// A cluster has brokers that require a login, behind a proxy that has none.
type cluster struct {
	*stand
	brokers     []memoryBroker
	coordinator int32    // of all groups
	other       int32    // coordinates neither groups nor transactions
	admin       *rawConn // to the coordinator
}

func newCluster(t *testing.T, brokers int) *cluster {
	const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="pw"` +
		` user_admin="pw" user_member="pw" user_stranger="pw";`
	c := &cluster{brokers: openBrokers(t, brokers, map[string]string{
		"listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
		"listener.name.plaintext.plain.sasl.jaas.config": jaas, "super.users": "User:admin;User:ANONYMOUS", "cluster.id": "proxy",
		"auto.create.topics.enable": "false", "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"sasl.mechanism.inter.broker.protocol": "PLAIN",
	})}
	c.stand = &stand{T: t, broker: c.brokers[0], faults: new(fault.Set)}
	c.proxy = openBefore(t, c.faults, c.broker.Network, c.broker.Address())
	c.admin = c.logIn(c.proxy.Address(), "admin")
	c.admin.must(&kmsg.MetadataRequest{Version: 9})
	others := []int32{1, 2, 3}
	for _, kind := range []int8{1, 0} {
		found := c.admin.must(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "any", CoordinatorType: kind})
		c.coordinator = found.(*kmsg.FindCoordinatorResponse).NodeID
		others = slices.DeleteFunc(others, func(node int32) bool { return node == c.coordinator })
	}
	c.other, c.admin = others[0], c.logIn(c.proxy.AddressOf(c.coordinator), "admin")
	for _, resource := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeTransactionalId} {
		c.admin.must(&kmsg.CreateACLsRequest{Version: 2, Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: resource, ResourceName: "*", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:member",
			Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}})
	}
	pass(time.Second) // the coordinators load
	return c
}

func (s *stand) logIn(address, user string) *rawConn {
	conn := s.connect(address)
	conn.must(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	conn.must(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00" + user + "\x00pw")})
	return conn
}

// A cause makes a cluster refuse requests.
type cause struct {
	brokers int
	codes   []*kerr.Error // other responses are not its refusals
	keys    int           // how many API keys it must refuse at least
	// prepare breaks c, and returns the broker and the user for the requests, and their subject.
	prepare func(c *cluster) (node int32, user string, s subject)
}

var denied = []*kerr.Error{
	kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed, kerr.ClusterAuthorizationFailed,
}

var unknownID = [16]byte{1}

var causes = map[string]cause{
	"no permission": {1, denied, 56, func(c *cluster) (int32, string, subject) {
		return 1, "stranger", c.admin.ensureTopic(1)
	}},
	"no permission for the topic": {1, denied[:1], 24, func(c *cluster) (int32, string, subject) {
		return 1, "member", c.admin.ensureTopic(1)
	}},
	"an unknown topic": {1, []*kerr.Error{kerr.UnknownTopicOrPartition, kerr.UnknownTopicID}, 24, func(c *cluster) (int32, string, subject) {
		return 1, "admin", subject{topic: orders.topic, id: unknownID, name: "billing"}
	}},
	"a wrong coordinator": {3, []*kerr.Error{kerr.NotCoordinator}, 21, func(c *cluster) (int32, string, subject) {
		return c.other, "admin", c.admin.ensureTopic(c.coordinator)
	}},
	"a wrong leader": {3, []*kerr.Error{kerr.NotLeaderForPartition}, 9, func(c *cluster) (int32, string, subject) {
		return c.coordinator, "admin", c.admin.ensureTopic(c.other)
	}},
	"no leader": {3, []*kerr.Error{kerr.LeaderNotAvailable}, 1, func(c *cluster) (int32, string, subject) {
		s := c.admin.ensureTopic(c.other)
		if err := c.brokers[c.other-1].Close(context.Background()); err != nil {
			c.Fatal(err)
		}
		pass(30 * time.Second)
		return c.coordinator, "admin", s
	}},
}

// A variant is one of the requests of a form.
type variant struct {
	form
	shape string
}

func (v variant) String() string { return strings.TrimSpace(v.form.String() + " " + v.shape) }

// variants returns the requests of the forms. Metadata has further ones, because the proxy must change it.
func variants(forms []form) (all []variant) {
	for _, f := range forms {
		if all = append(all, variant{f, ""}); f.key == kmsg.Metadata && f.version >= 12 {
			all = append(all, variant{f, "by id"})
		}
		if f.key == kmsg.Metadata {
			all = append(all, variant{f, "with creation"})
		}
		if f.key == kmsg.ShareFetch {
			all = append(all, variant{f, "with acknowledgements"})
		}
	}
	return all
}

// request returns the request of v. It first opens the share session that the request needs.
func (v variant) request(conn *rawConn, s subject) kmsg.Request {
	s.name = strings.ReplaceAll(fmt.Sprint(s.name, " ", v), " ", "-")
	r := v.naming(s)
	openSession := func() { conn.call(form{kmsg.ShareFetch, v.version}.naming(s)) }
	switch r := r.(type) {
	case *kmsg.MetadataRequest:
		if r.AllowAutoTopicCreation = v.shape == "with creation"; v.shape == "by id" {
			r.Topics[0] = kmsg.MetadataRequestTopic{TopicID: s.id}
		}
	case *kmsg.ShareFetchRequest:
		if v.shape != "" {
			openSession()
			r.ShareSessionEpoch = 1
			r.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
				{AcknowledgeTypes: []int8{1}},
			}
		}
	case *kmsg.ShareAcknowledgeRequest:
		openSession()
		r.ShareSessionEpoch = 1
		r.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			{AcknowledgeTypes: []int8{1}},
		}
	}
	return r
}

// fieldsOf adds the fields of v to fields, by their paths. It leaves out messages, and gives the id of the subject a name.
func fieldsOf(fields map[string]string, path string, v reflect.Value, s subject) {
	switch {
	case v.Kind() == reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() && !strings.HasSuffix(field.Name, "ErrorMessage") {
				fieldsOf(fields, path+"."+field.Name, value, s)
			}
		}
	case v.Kind() == reflect.Pointer && !v.IsNil():
		fieldsOf(fields, path, v.Elem(), s)
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		fields[path] += fmt.Sprintf("[%d elements]", v.Len())
		for _, element := range v.Seq2() {
			fieldsOf(fields, path, element, s)
		}
	case v.Interface() == any(s.id):
		fields[path] += "[the topic's id]"
	default:
		fields[path] += fmt.Sprintf("[%#v]", v)
	}
}

// A brokerError is a response with an error.
type brokerError struct {
	code   *kerr.Error
	fields map[string]string
}

// refusals returns the responses of a cluster that the cause has broken.
func (by cause) refusals(t *testing.T) map[variant]brokerError {
	c, all := newCluster(t, by.brokers), map[variant]brokerError{}
	node, user, s := by.prepare(c)
	for _, v := range variants(c.admin.forms()) {
		if by.brokers > 1 && v.key == kmsg.DeleteTopics || s.id == unknownID && v.key == kmsg.CreateTopics {
			continue // it would remove the cause
		}
		conn := c.logIn(c.proxy.AddressOf(node), user)
		if response := conn.call(v.request(conn, s)); response != nil {
			codes := ErrorCodes(response)
			if at := slices.IndexFunc(by.codes, func(e *kerr.Error) bool { return slices.Contains(codes, apiname.OfError(e.Code)) }); at >= 0 {
				all[v] = brokerError{by.codes[at], map[string]string{}}
				fieldsOf(all[v].fields, v.key.Name(), reflect.ValueOf(response), s)
			}
		}
		conn.Close()
	}
	return all
}

// underRule returns the fields of the response to v under an error rule with the given keys.
func (c *cluster) underRule(v variant, keys string) map[string]string {
	s, conn := c.admin.ensureTopic(c.coordinator), c.logIn(c.proxy.AddressOf(c.coordinator), "admin")
	defer conn.Close()
	request := v.request(conn, s)
	id := c.rule("error api=" + v.key.Name() + " idle=any " + keys)
	response, fields := conn.call(request), map[string]string{}
	if _, err := c.finish(id); err != nil || response == nil {
		c.Fatalf("%v with %s: %v, %v", v, keys, response, err)
	}
	fieldsOf(fields, v.key.Name(), reflect.ValueOf(response), s)
	return fields
}

func TestAnInjectedErrorEqualsTheRefusalOfTheBroker(t *testing.T) {
	occurs := make([]bool, len(remainingDifferences))
	remains := func(cause, path string) bool {
		for i, d := range remainingDifferences {
			if (d.cause == "" || d.cause == cause) && regexp.MustCompile(d.fields).MatchString(path) {
				occurs[i] = true
				return true
			}
		}
		return false
	}
	for name, by := range sweep.Map("no permission", causes) {
		var refusals map[variant]brokerError
		synctest.Test(t, func(t *testing.T) { refusals = by.refusals(t) })
		keys := map[kmsg.Key]bool{}
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, by.brokers)
			for _, v := range variants(c.admin.forms()) {
				want, isRefused := refusals[v]
				if !isRefused {
					continue
				}
				keys[v.key] = true
				for _, at := range []string{"request", "response"} {
					for path, got := range c.underRule(v, "code="+want.code.Message+" at="+at) {
						// If only one response has a field, they differ in the length of its list.
						if value, ok := want.fields[path]; ok && got != value && !remains(name, path) {
							t.Errorf("%s, %v, at=%s: %s is %s, want %s", name, v, at, path, got, value)
						}
					}
				}
			}
		})
		if len(keys) < by.keys {
			t.Errorf("%s: the broker has refused %d API keys, want at least %d", name, len(keys), by.keys)
		}
	}
	for i, d := range remainingDifferences {
		if !occurs[i] && !testing.Short() {
			t.Errorf("%s does not differ, so remove it from the list, with its reason: %s", d.fields, d.why)
		}
	}
}
