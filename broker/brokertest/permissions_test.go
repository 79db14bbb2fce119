package brokertest_test

import (
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/scenario"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/protocol/record"
)

// permissionsFrom is the address of a fresh Apache Kafka with an authorizer. tools/kafka/permissions.sh starts it.
var permissionsFrom = flag.String("kafka", "", "host:port of a Kafka whose answers to users without permissions are recorded")

// permissionsFile lists requests. The expected result of each has one line per user: the user's permissions, an arrow,
// and the response.
const permissionsFile = "testdata/permissions.txt"

// everything stands for the permissions of a super user.
const everything = "everything"

// For each request in testdata/permissions.txt, users with various ACLs get the responses that the file records:
// Kafka's, apart from the listed differences.
//
// The requests also name missing, null and empty resources, because a handler that looks something
// up before it checks the permission differs there first.
func TestPermissions(t *testing.T) {
	scenario.Run(t, permissionsFile, *permissionsFrom != "", func(t *testing.T, steps []*scenario.Step) {
		if *permissionsFrom != "" {
			c := &permissionCluster{dial: func() (net.Conn, error) { return net.Dial("tcp", *permissionsFrom) }}
			for i, answer := range c.answers(t, steps) {
				steps[i].SetKafka(strings.Join(answer, "\n"))
			}
			return
		}
		synctest.Test(t, func(t *testing.T) {
			s := startGuarded(t)
			c := &permissionCluster{dial: func() (net.Conn, error) {
				synctest.Wait() // for the markers of the previous user's transaction
				return s.Dial(t.Context(), "tcp", s.Address())
			}}
			for i, answer := range c.answers(t, steps) {
				kafka := strings.Split(steps[i].Kafka(), "\n")
				steps[i].SetOwn(strings.Join(slices.DeleteFunc(answer, func(line string) bool { return slices.Contains(kafka, line) }), "\n"))
			}
		})
	})
}

// startGuarded starts a broker with SASL/PLAIN, an authorizer, and the users admin and u0 to u599, as
// tools/kafka/permissions.sh does for Kafka.
func startGuarded(t *testing.T) *brokertest.Server {
	t.Helper()
	jaas := `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret"`
	for i := range 600 {
		jaas += fmt.Sprintf(` user_u%d="secret"`, i)
	}
	settings := guarded()
	settings["listener.name.sasl_plaintext.plain.sasl.jaas.config"] = jaas + ";"
	return brokertest.Start(t, brokertest.Options{Properties: settings})
}

// No request from a user without permissions changes the disk. The test covers every supported API, except those used to log in.
func TestNothingChangesWithoutPermission(t *testing.T) {
	steps := scenario.Read(t, permissionsFile)
	synctest.Test(t, func(t *testing.T) {
		s := startGuarded(t)
		c := &permissionCluster{dial: func() (net.Conn, error) { return s.Dial(t.Context(), "tcp", s.Address()) }}
		admin := c.login(t, "admin")
		defer admin.Close()
		c.prepare(t, admin)
		missing := map[string]bool{}
		for _, key := range must(roundTrip(admin, kmsg.NewPtrApiVersionsRequest()))(t).(*kmsg.ApiVersionsResponse).ApiKeys {
			missing[kmsg.NameForKey(key.ApiKey)] = true
		}
		nobody := c.login(t, "u0")
		defer nobody.Close()
		for _, step := range steps {
			synctest.Wait() // an earlier request may still be writing
			before := s.FS.(*vfs.Mem).Mutations()
			must(roundTrip(nobody, c.request(t, step.Command)))(t)
			synctest.Wait()
			if writes := s.FS.(*vfs.Mem).Mutations() - before; writes != 0 {
				t.Errorf("%s: %d writes to the disk", step.Command, writes)
			}
			name, _, _ := strings.Cut(step.Command, " ")
			delete(missing, name)
		}
		for _, name := range []string{"SASLHandshake", "SASLAuthenticate", "ApiVersions"} {
			delete(missing, name)
		}
		if len(missing) > 0 {
			t.Errorf("%s has no row for %v", permissionsFile, slices.Sorted(maps.Keys(missing)))
		}
	})
}

// A permissionCluster is the broker under test, either oncelog or Kafka.
type permissionCluster struct {
	dial   func() (net.Conn, error)
	values *strings.Replacer // expands $NAMES in requests
	topics map[[16]byte]string
}

// answers prepares the broker, and sends the request of each scenario step once for each set of permissions that the
// step lists, as a user with those ACLs. For each step, it returns one "permissions -> response" line per user.
func (c *permissionCluster) answers(t *testing.T, steps []*scenario.Step) [][]string {
	t.Helper()
	admin := c.login(t, "admin")
	defer admin.Close()
	c.prepare(t, admin)
	create := kmsg.NewPtrCreateACLsRequest()
	create.Version = 3
	users := 0
	all := make([][]string, len(steps))
	for i, step := range steps {
		for line := range strings.SplitSeq(step.Kafka(), "\n") {
			grants, _, _ := strings.Cut(line, " -> ")
			create.Creations = append(create.Creations, grantsOf(t, grants, fmt.Sprintf("User:u%d", users))...)
			all[i] = append(all[i], grants)
			users++
		}
	}
	for _, result := range must(roundTrip(admin, create))(t).(*kmsg.CreateACLsResponse).Results {
		if result.ErrorCode != 0 {
			t.Fatal(kerr.ErrorForCode(result.ErrorCode), *result.ErrorMessage)
		}
	}
	time.Sleep(3 * time.Second) // Kafka's broker applies the ACLs after it responds
	users = 0
	for i, step := range steps {
		for j, grants := range all[i] {
			user := fmt.Sprintf("u%d", users)
			if grants == everything {
				user = "admin"
			}
			all[i][j] += " -> " + c.answerTo(t, user, step.Command)
			users++
		}
	}
	return all
}

// answerTo sends a request as the given user, and returns the formatted response.
func (c *permissionCluster) answerTo(t *testing.T, user, request string) string {
	t.Helper()
	conn := c.login(t, user)
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	response, err := roundTrip(conn, c.request(t, request))
	if err != nil {
		return "no answer: " + err.Error()
	}
	return strings.TrimSpace(c.show(reflect.ValueOf(response).Elem()))
}

func must(response kmsg.Response, err error) func(*testing.T) kmsg.Response {
	return func(t *testing.T) kmsg.Response {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return response
	}
}

func (c *permissionCluster) login(t *testing.T, user string) net.Conn {
	t.Helper()
	conn, err := c.dial()
	if err != nil {
		t.Fatal(err)
	}
	handshake := kmsg.NewPtrSASLHandshakeRequest()
	handshake.Version, handshake.Mechanism = 1, "PLAIN"
	must(roundTrip(conn, handshake))(t)
	authenticate := kmsg.NewPtrSASLAuthenticateRequest()
	authenticate.Version, authenticate.SASLAuthBytes = 2, []byte("\x00"+user+"\x00secret")
	if answer := must(roundTrip(conn, authenticate))(t).(*kmsg.SASLAuthenticateResponse); answer.ErrorCode != 0 {
		t.Fatal(user, kerr.ErrorForCode(answer.ErrorCode))
	}
	return conn
}

// prepare creates the topics, groups and producer that the header of permissionsFile describes.
func (c *permissionCluster) prepare(t *testing.T, admin net.Conn) {
	t.Helper()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 7, 20000
	for _, name := range []string{"t", "other", "victim"} {
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, 1
		create.Topics = append(create.Topics, topic)
	}
	c.topics = map[[16]byte]string{{}: "", {9}: "none"}
	values := []string{}
	for _, made := range must(roundTrip(admin, create))(t).(*kmsg.CreateTopicsResponse).Topics {
		if made.ErrorCode != 0 {
			t.Fatal(made.Topic, kerr.ErrorForCode(made.ErrorCode))
		}
		c.topics[made.TopicID] = made.Topic
	}
	for id, name := range c.topics {
		if name != "" {
			values = append(values, "$ID_"+name, inJSON(t, id))
		}
	}
	var producer *kmsg.InitProducerIDResponse
	c.ready(t, admin, 1, "x")
	c.ready(t, admin, 0, "g")
	c.until(t, func() int16 {
		init := kmsg.NewPtrInitProducerIDRequest()
		init.Version, init.TransactionalID, init.TransactionTimeoutMillis = 4, new("x"), 60000
		producer = must(roundTrip(admin, init))(t).(*kmsg.InitProducerIDResponse)
		return producer.ErrorCode
	})
	for _, group := range []string{"g", "victim"} {
		c.until(t, func() int16 {
			commit := c.request(t, `OffsetCommit v8 {"Group":"`+group+`","Generation":-1,"Topics":[{"Topic":"t","Partitions":[{"Offset":1,"LeaderEpoch":-1}]},{"Topic":"other","Partitions":[{"Offset":1,"LeaderEpoch":-1}]}]}`)
			return must(roundTrip(admin, commit))(t).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
		})
	}
	plain, txn := record.NoProducer(), record.BuilderOptions{ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, Transactional: true}
	values = append(values, "$PID", fmt.Sprint(producer.ProducerID), "$EPOCH", fmt.Sprint(producer.ProducerEpoch), "$RECORDS", batchJSON(plain), "$TXN_RECORDS", batchJSON(txn))
	c.values = strings.NewReplacer(values...)
}

// ready sends FindCoordinator until key has a coordinator. kind is the coordinator type: 0 for a group, 1 for a transactional id.
func (c *permissionCluster) ready(t *testing.T, admin net.Conn, kind int8, key string) {
	t.Helper()
	c.until(t, func() int16 {
		find := kmsg.NewPtrFindCoordinatorRequest()
		find.Version, find.CoordinatorType, find.CoordinatorKeys = 4, kind, []string{key}
		return must(roundTrip(admin, find))(t).(*kmsg.FindCoordinatorResponse).Coordinators[0].ErrorCode
	})
}

func (c *permissionCluster) until(t *testing.T, ask func() int16) {
	t.Helper()
	var code int16
	for range 100 {
		if code = ask(); code == 0 {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	t.Fatal(kerr.ErrorForCode(code))
}

func batchJSON(options record.BuilderOptions) string {
	builder := record.NewBuilder(options)
	builder.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("v")})
	return `"` + base64.StdEncoding.EncodeToString(builder.Build()) + `"`
}

func inJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// request parses a request such as: Heartbeat v4 {"Group":"g"}.
func (c *permissionCluster) request(t *testing.T, text string) kmsg.Request {
	t.Helper()
	name, rest, _ := strings.Cut(text, " ")
	version, body, _ := strings.Cut(rest, " ")
	if c.values != nil {
		body = c.values.Replace(body)
	}
	for key := range int16(100) {
		if kmsg.NameForKey(key) != name {
			continue
		}
		r := kmsg.RequestForKey(key)
		if d, ok := r.(interface{ Default() }); ok {
			d.Default()
		}
		var v int16
		if _, err := fmt.Sscanf(version, "v%d", &v); err != nil {
			t.Fatal(text, err)
		}
		if err := json.Unmarshal([]byte(body), r); err != nil {
			t.Fatal(body, err)
		}
		r.SetVersion(v)
		return r
	}
	t.Fatalf("no request %s", name)
	return nil
}

// shownFields lists the response fields that permissionsFile records in addition to error codes.
var shownFields = map[string]bool{
	"GroupID": true,
	"Topic":   true, "Group": true, "TransactionalID": true, "Name": true, "ResourceName": true, "Key": true, "User": true, "State": true,
	"Partition": true, "AuthorizedOperations": true, "ClusterAuthorizedOperations": true, "Principal": true, "NumPartitions": true,
}

// show formats the error codes and selected fields of the Kafka response struct v as text, omitting the fields that
// vary between runs.
func (c *permissionCluster) show(v reflect.Value) string {
	var all []string
	for i := range v.NumField() {
		name, field := v.Type().Field(i).Name, v.Field(i)
		if field.Kind() == reflect.Pointer && !field.IsNil() {
			field = field.Elem()
		}
		switch {
		case strings.HasSuffix(name, "ErrorCode"):
			if code := int16(field.Int()); code != 0 {
				all = append(all, strings.TrimSuffix(name, "ErrorCode")+kerr.TypedErrorForCode(code).Message)
			}
		case name == "TopicID":
			all = append(all, "id:"+c.topics[field.Interface().([16]byte)])
		case name == "Configs":
			all = append(all, fmt.Sprintf("%s:%d", name, countSettings(field)))
		case name == "Brokers" || name == "Nodes" || name == "NodeEndpoints":
			all = append(all, fmt.Sprintf("%s:%d", name, field.Len()))
		case field.Kind() == reflect.Slice && field.Type().Elem().Kind() == reflect.Struct:
			var elements []string
			for j := range field.Len() {
				elements = append(elements, c.show(field.Index(j)))
			}
			slices.Sort(elements) // Kafka's order is that of a hash table
			all = append(all, name+"["+strings.Join(elements, "; ")+"]")
		case shownFields[name] && !field.IsZero():
			all = append(all, fmt.Sprintf("%s:%v", name, field.Interface()))
		}
	}
	return strings.Join(all, " ")
}

// grantsOf parses permissions such as "write topic t, deny read prefixed topic a" into ACLs for principal.
func grantsOf(t *testing.T, text, principal string) (all []kmsg.CreateACLsRequestCreation) {
	t.Helper()
	for grant := range strings.SplitSeq(text, ", ") {
		if grant == "nothing" || grant == everything {
			continue
		}
		one := kmsg.NewCreateACLsRequestCreation()
		one.Principal, one.Host, one.PermissionType, one.ResourcePatternType = principal, "*", kmsg.ACLPermissionTypeAllow, kmsg.ACLResourcePatternTypeLiteral
		words := strings.Fields(grant)
		if words[0] == "deny" {
			one.PermissionType, words = kmsg.ACLPermissionTypeDeny, words[1:]
		}
		if words[1] == "prefixed" {
			one.ResourcePatternType, words = kmsg.ACLResourcePatternTypePrefixed, append(words[:1], words[2:]...)
		}
		operation, known := acl.ParseOperation(words[0])
		of, ok := acl.ParseResource(words[1])
		if !known || !ok {
			t.Fatalf("permission %q", grant)
		}
		one.Operation, one.ResourceType, one.ResourceName = kmsg.ACLOperation(operation), kmsg.ACLResourceType(of), acl.ClusterName
		if of != acl.Cluster {
			one.ResourceName = words[2]
		}
		all = append(all, one)
	}
	return all
}

// countSettings returns the number of entries in a response's Configs slice, not counting
// errors.deadletterqueue.group.enable, which is newer than the Kafka whose responses were recorded.
func countSettings(configs reflect.Value) (n int) {
	for i := range configs.Len() {
		if name := configs.Index(i).FieldByName("Name"); !name.IsValid() || name.String() != "errors.deadletterqueue.group.enable" {
			n++
		}
	}
	return n
}
