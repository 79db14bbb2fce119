package e2e

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/changes"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// A changer sends the requests of the page's dialogs to a broker.
type changer struct {
	*testing.T
	*process
}

func newChanger(t *testing.T, args ...string) changer {
	return changer{t, start(t, append([]string{"dev", "--port", "0", "--console-port", "0", "--set", serve.RebalanceDelaySetting + "=0"},
		args...)...)}
}

// call sends an HTTP request such as "POST /api/record" to the console page and returns the response body. It fails the
// test unless the response has the given status and contains want.
func (c changer) call(request, body string, status int, want string) []byte {
	c.Helper()
	method, target, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(c.Context(), method, c.Console+target, strings.NewReader(body))
	if err != nil {
		c.Fatal(err)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		c.Fatal(err)
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status || !bytes.Contains(got, []byte(want)) {
		c.Fatalf("%s %.200s: status %d, %.500s, %v; want %d, %s", request, body, response.StatusCode, got, err, status, want)
	}
	return got
}

func (c changer) run(input string, args ...string) string {
	c.Helper()
	code, out, errOut := execute(c.T, input, append(args, "-b", c.Bootstrap)...)
	if code != cli.ExitOK {
		c.Fatalf("%q: exit %d, %s", args, code, errOut)
	}
	return out
}

// stored returns the committed records of a topic, once it has n.
func (c changer) stored(topic string, n int) (records []kgo.Record) {
	c.Helper()
	for line := range strings.Lines(c.run("", "wait", "records", topic, "-n", fmt.Sprint(n))) {
		var r kgo.Record
		if err := fixture.DecodeRecord(&r, []byte(line)); err != nil {
			c.Fatal(err)
		}
		records = append(records, r)
	}
	return records
}

func (c changer) copy(topic string, offsets ...int64) (copied changes.Copied) {
	c.Helper()
	var asked changes.Copy
	for _, offset := range offsets {
		asked.Records = append(asked.Records, changes.Stored{Topic: topic, Offset: offset})
	}
	body, err := json.Marshal(asked)
	if err == nil {
		err = json.Unmarshal(c.call("POST /api/fixture", string(body), 200, ""), &copied)
	}
	if err != nil {
		c.Fatal(err)
	}
	return copied
}

func TestThePageSendsARecordAsGiven(t *testing.T) {
	t.Parallel()
	c := newChanger(t, "--topic", "orders:3")
	c.call("POST /api/record", `{"topic": "orders", "partition": 2, "key": {"text": ""}, "headers": [
		{"key": "b", "value": {"base64": "/wA="}}, {"key": "a"}, {"key": "b", "value": {"text": "{n}"}}]}`, 200, `"partition":2,"offset":0`)
	got := c.stored("orders", 1)[0]
	if got.Key == nil || len(got.Key) > 0 || got.Value != nil || fmt.Sprintf("%q", got.Headers) != `[{"b" "\xff\x00"} {"a" ""} {"b" "{n}"}]` ||
		got.Headers[1].Value != nil {
		t.Errorf("stored %+v", got)
	}
	c.call("POST /api/topics", `{"topic": "users", "partitions": 1, "compacted": true, "only_new": true}`, 204, "")
	c.call("POST /api/topics", `{"topic": "users", "partitions": 1, "only_new": true}`, 409, "already exists")
	for _, refused := range []struct {
		body   string
		status int
		want   string
	}{
		{`{"topic": "order"}`, 404, "topic order does not exist"},
		{`{"topic": "orders", "partition": 3}`, 400, "has no partition 3"},
		{`{"topic": "orders", "partition": -1}`, 400, "has no partition -1"},
		{`{"topic": "orders", "value": {}}`, 400, "the value: give either text or base64"},
		{`{"topic": "orders", "value": "plain"}`, 400, "the body must be JSON"},
		{`{"topic": "orders", "headers": {"a": "b"}}`, 400, "headers must be an array"},
		{`{"topic": "orders", "headers": [` + strings.Repeat("{},", 1000) + `{}]}`, 400, "at most 1000 headers"},
		{`{"topic": "orders"} {"topic": "orders"}`, 400, "after top-level value"},
		{`{"topic": "orders", "value": {"text": "{}", "subject": "none"}}`, 400, "the value: "},
		{`{"topic": "users", "value": {"text": "no key"}}`, 409, "only records with a key"},
	} {
		c.call("POST /api/record", refused.body, refused.status, refused.want)
	}
	if out := c.run("", "topic", "list"); strings.Contains(out, "order ") {
		t.Errorf("a refused record has created a topic:\n%s", out)
	}
}

// A Protobuf record that is edited and sent through the console page's API keeps the message type of the original,
// although both types of the schema have the same fields. The API also rejects an unknown field and the deletion of
// _schemas, and a reset to a copy of the topic leaves the records decodable.
func TestAnEditedRecordKeepsItsProtobufMessage(t *testing.T) {
	t.Parallel()
	c := newChanger(t, "--topic", "events:1", "--topic", "again:1", "--schema-registry=127.0.0.1:0")
	file := filepath.Join(t.TempDir(), "events.proto")
	const proto = `syntax = "proto3"; message Created { int64 id = 1; } message Deleted { int64 id = 1; }`
	if err := os.WriteFile(file, []byte(proto), 0o600); err != nil {
		t.Fatal(err)
	}
	c.run(`{"id": 1}`, "produce", "events", "--schema", file)
	const second = `{"text": "{\"id\": 2}", "subject": "events-value", "message": "Deleted"}`
	c.call("POST /api/record", `{"topic": "events", "value": `+second+`}`, 200, "")
	c.call("POST /api/record", `{"topic": "events", "value": {"text": "{\"ID\": 2}", "subject": "events-value"}}`, 400, "ID")
	for _, original := range c.stored("events", 2) {
		like := base64.StdEncoding.EncodeToString(original.Value)
		c.call("POST /api/record", `{"topic": "again", "value": {"text": "{\"id\": 7}", "like": "`+like+`"}}`, 200, "")
	}
	again := c.stored("again", 2)
	if created, deleted := again[0].Value[5:], again[1].Value[5:]; string(created) != "\x00\x08\x07" || string(deleted) != "\x02\x02\x08\x07" {
		t.Errorf("stored %x and %x", created, deleted)
	}
	c.call("DELETE /api/topic?name=_schemas", "", 409, "own state")
	c.call("POST /api/reset", c.copy("again", 1).Fixture, 204, "")
	if out := c.run("", "consume", "again", "--count", "1"); !strings.Contains(out, `"id":"7"`) {
		t.Errorf("after loading the copy: %s", out)
	}
}

// An edit is refused if it would lose a Protobuf field, and a record that gets a schema id keeps no header that names another one.
func TestAnEncodedRecordLosesNothingAndNamesOneSchema(t *testing.T) {
	t.Parallel()
	c := newChanger(t, "--topic", "events:1", "--schema-registry=127.0.0.1:0")
	file := filepath.Join(t.TempDir(), "events.proto")
	const proto = `syntax = "proto3"; message Event { int64 id = 1; repeated Event parts = 3; }`
	if err := os.WriteFile(file, []byte(proto), 0o600); err != nil {
		t.Fatal(err)
	}
	c.run(`{"id": 1}`, "produce", "events", "--schema", file)
	const prefix = "\x00\x00\x00\x00\x01\x00"
	quoted := func(stored string) string { return `"` + base64.StdEncoding.EncodeToString([]byte(stored)) + `"` }
	for _, unknown := range []string{"\x08\x01\x12\x03new", "\x1a\x02\x10\x07"} { // in the record, and in one of its parts
		for _, like := range []string{quoted(prefix + unknown), quoted(unknown) + `, "like_header": ` + quoted(prefix)} {
			c.call("POST /api/record", `{"topic": "events", "value": {"text": "{}", "like": `+like+`}}`, 400, "field 2 of Event")
		}
	}
	headers := `"headers": [{"key": "__value_schema_id", "value": {"base64": ` + quoted(prefix) + `}}, {"key": "__key_schema_id"}]`
	for i, sent := range []struct{ value, want string }{
		{`"subject": "events-value"`, "__key_schema_id"},
		{`"like": ` + quoted(prefix), "__key_schema_id"},
		{`"like": "", "like_header": ` + quoted(prefix), "__value_schema_id"},
	} {
		c.call("POST /api/record", `{"topic": "events", "value": {"text": "{}", `+sent.value+`}, `+headers+`}`, 200, "")
		if got := c.stored("events", i+2)[i+1].Headers; len(got) == 0 || got[0].Key != sent.want {
			t.Errorf("%s: the headers are %q, want %s first", sent.value, got, sent.want)
		}
	}
	content := `{"text": "{}", "like": "", "like_header": ` + quoted(prefix) + `}`
	for _, part := range []string{"key", "value"} {
		name := "__" + part + "_schema_id"
		right := `{"key": "` + name + `", "value": {"base64": ` + quoted(prefix) + `}}`
		wrong := `{"key": "` + name + `", "value": {"text": "other"}}`
		for _, headers := range []string{"", wrong, right + "," + wrong} {
			c.call("POST /api/record", fmt.Sprintf(`{"topic": "events", %q: %s, "headers": [%s]}`, part, content, headers), 400, name)
		}
	}
	c.call("POST /api/record", `{"topic": "events", "find_key": true, "key": `+content+`}`, 204, "")
}

func TestThePageCopiesOnlyTheChosenCommittedRecords(t *testing.T) {
	t.Parallel()
	c := newChanger(t, "--topic", "orders:1")
	var lines strings.Builder
	for i := range 3000 {
		fmt.Fprintln(&lines, "order", i)
	}
	c.run(lines.String(), "produce", "orders")
	c.run("", "group", "seek", "billing", "orders", "--to", "start")
	c.call("POST /api/records", `{"topic": "orders", "value": "aborted", "transaction": "abort"}`, 200, `"offset":3000`)
	c.call("POST /api/records", `{"topic": "orders", "value": "open", "transaction": "open"}`, 200, `"offset":3002`)
	copied := c.copy("orders", 2999, 1, 3, 3, 3000, 3001, 3002, 9000)
	if len(copied.Notes) != 1 || !strings.Contains(copied.Notes[0], "4 of 7 records") || strings.Count(copied.Fixture, "\n") != 4 {
		t.Errorf("copied %+v", copied)
	}
	c.call("POST /api/fixture", `{"records": [{"topic": "orders", "partition": 1, "offset": 0}]}`, 409, "no partition 1")
	c.call("POST /api/reset", copied.Fixture, 204, "")
	for i, r := range c.stored("orders", 3) {
		if want := []string{"order 1", "order 3", "order 2999"}[i]; string(r.Value) != want {
			t.Errorf("record %d is %q, want %q", i, r.Value, want)
		}
	}
}

func TestThePageMovesAGroupWithoutMembers(t *testing.T) {
	t.Parallel()
	c := newChanger(t, "--topic", "orders:1")
	const records = `{"value": "a", "timestamp": 1700000001000}` + "\n" + `{"value": "b", "timestamp": 1700000002000}`
	c.run(records, "produce", "orders", "--input", "json")
	seek := func(to string, more string) string {
		return `{"group": "billing", "topics": ["orders"], "to": "` + to + `"` + more + `}`
	}
	committed := func(want string) {
		t.Helper()
		if out := c.run("", "group", "describe", "billing", "-o", "json"); !strings.Contains(out, `"committed_offset":`+want) {
			t.Errorf("want the offset %s: %s", want, out)
		}
	}
	c.call("POST /api/group/offsets", seek("99", ""), 200, `"offset":2`)
	c.call("POST /api/group/offsets", seek("start", `, "preview": true`), 200, `"offset":0`)
	c.call("POST /api/group/offsets", seek("earliest", `, "preview": true`), 200, `"offset":0`)
	c.call("POST /api/group/offsets", seek("-1", ""), 400, "a number with a sign")
	c.call("POST /api/group/offsets", seek("@-1", ""), 400, "milliseconds since 1970")
	c.call("POST /api/group/offsets", `{"group": "billing", "topics": ["orders", "typo"], "to": "start"}`, 404, "topic typo does not exist")
	committed("2")
	c.call("POST /api/group/offsets", seek("@1700000001001", ""), 200, `"offset":1`)
	committed("1")
	given := `{"group": "billing", "offsets": [{"topic": "orders", "partition": 0, "offset": %d}, {"topic": %q, "offset": %[1]d}]}`
	c.call("POST /api/group/offsets", fmt.Sprintf(given, 0, "typo"), 404, "typo-0 does not exist")
	c.call("POST /api/group/offsets", fmt.Sprintf(given, 3, "orders"), 400, "from 0 to 2")
	committed("1")
	c.call("POST /api/group/offsets", fmt.Sprintf(given, 2, "orders"), 200, `"offset":2`)
	committed("2")
	c.call("POST /api/group/offsets", seek("1", ""), 200, `"offset":1`)
	member, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit())
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	if err := member.PollFetches(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	c.call("POST /api/group/offsets", seek("start", ""), 409, "has members")
	committed("1")
	c.call("DELETE /api/topic?name=__consumer_offsets", "", 409, "own state")
	c.call("DELETE /api/topic/records?name=__consumer_offsets", "", 409, "own state")
}

func TestThePageEmptiesAndDeletesTopics(t *testing.T) {
	t.Parallel()
	c := newChanger(t, "--topic", "orders:1", "--topic", "kept:1")
	c.run("old\n", "produce", "orders")
	c.run("kept\n", "produce", "kept")
	c.call("DELETE /api/topic/records", "", 400, "name a topic")
	c.call("DELETE /api/topic", "", 400, "name a topic")
	c.call("DELETE /api/topic/records?name=orders", "", 204, "")
	c.call("POST /api/record", `{"topic": "orders", "value": {"text": "new"}}`, 200, `"offset":1`)
	if first := c.stored("orders", 1)[0]; string(first.Value) != "new" {
		t.Errorf("the first record is %q", first.Value)
	}
	c.call("DELETE /api/topic?name=orders", "", 204, "")
	c.call("DELETE /api/topic?name=orders", "", 404, "does not exist")
	c.call("POST /api/topics", `{"topic": "users", "partitions": 1, "compacted": true}`, 204, "")
	c.call("DELETE /api/topic/records?name=users", "", 409, "is compacted")
	c.stored("kept", 1)
}
