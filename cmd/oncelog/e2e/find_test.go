package e2e

import (
	"bufio"
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/testkit/console"
)

// A findEnd is the last event of a page of /api/find.
type findEnd struct {
	Records  int64
	Complete bool
	Next     string
	Warnings []string
}

// findOnPage requests /api/find with query from the console page at the URL page. It returns one batch of results, and
// the final event with the totals and the next cursor.
func findOnPage(t *testing.T, page string, query url.Values) (records []console.FoundRecord, end findEnd) {
	t.Helper()
	response, err := http.Get(strings.TrimSuffix(page, "/") + "/api/find?" + query.Encode())
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	for lines.Scan() {
		if lines.Text() == "" {
			continue
		}
		var event struct {
			Record *console.FoundRecord
			End    *findEnd
		}
		if err := json.Unmarshal([]byte(strings.TrimPrefix(lines.Text(), "data: ")), &event); err != nil {
			t.Fatal(err)
		}
		if event.End != nil {
			return records, *event.End
		} else if event.Record != nil {
			records = append(records, *event.Record)
		}
	}
	t.Fatalf("%s: the response has no end: %s, %v", query.Encode(), response.Status, lines.Err())
	return nil, end
}

func wantFind(t *testing.T, line string, code int, out, said string, more ...string) {
	t.Helper()
	gotCode, gotOut, gotSaid := execute(t, "", append(append([]string{"find"}, strings.Fields(line)...), more...)...)
	if gotCode != code || gotOut != out || !strings.Contains(gotSaid, said) {
		t.Errorf("find %s: exit %d\n%s%s\nwant exit %d\n%s%s", line, gotCode, gotOut, gotSaid, code, out, said)
	}
}

func TestFind(t *testing.T) {
	t.Parallel()
	w := startWithSchemas(t)
	w.run("", "topic create orders")
	w.run("order-1\n", "produce orders -k a -H trace=7")
	w.run("order-2\n", "produce orders --txn t-1 --abort")
	awaitMarkers(t, w.p, "t-1")
	w.run("order-3\n", "produce orders --txn t-2 --hang")
	find := func(line string, code int, out, said string) {
		t.Helper()
		wantFind(t, line, code, out, said, "-b", w.p.Bootstrap)
	}
	find("ORDER", cli.ExitOK, "orders-0 3 [open]  order-3\norders-0 1 [aborted]  order-2\norders-0 0 a order-1\n",
		"3 matches (1 aborted, 1 open); searched all 3 records in 1 topic")
	find("order -n 1 -f %o,", cli.ExitOK, "3,", "stopped by --count")
	find("trace=7 -t orders -f %h", cli.ExitOK, "trace=7", "1 match;")
	find("order-2 --committed", cli.ExitFailed, "", "0 matches (and 1 aborted, not printed)")
	find("order-4", cli.ExitFailed, "", "0 matches; searched all 3 records")
	find("order -t missing", cli.ExitIncomplete, "", "topic missing does not exist")
	if out, _ := w.run("", "why -n 100"); strings.Contains(out, "any-topic") || strings.Contains(out, "missing") {
		t.Errorf("why prints\n%s\nwant neither the topic that find has reported, nor the one with which it checks its permissions", out)
	}
	find("order --topic=", cli.ExitUsage, "", "--topic must not be empty")
	if out, _ := w.run("", "find order-2 -o json"); !strings.Contains(out, `"value":"order-2","state":"aborted"}`) {
		t.Errorf("as JSON: %s", out)
	}

	w.run("", "topic create users")
	w.register("users-value", oneField("User", "age", "int"))
	w.run(recordLine("users", "k", "\x00\x00\x00\x00\x01\x54"), "produce users --input json")
	find("age=42 -f %v", cli.ExitOK, `{"age":42}`, "in 2 topics")
	find("age=42 --schema-registry none", cli.ExitFailed, "", "0 matches")
	found, end := findOnPage(t, w.p.Console, url.Values{"q": {"age=42"}})
	if len(found) != 1 || found[0].Value.Format != "avro" || !end.Complete {
		t.Errorf("the page finds %+v and ends with %+v", found, end)
	}
	w.run(recordLine("users", "k", "\x00\x00\x00\x00\x09\x54"), "produce users --input json")
	find("age=43", cli.ExitIncomplete, "", "users-0 offset 1 with schema 9")
	find("age=42 -f %o", cli.ExitIncomplete, "0", "the search is incomplete: 1 match")
}

func TestFindInDecodedValues(t *testing.T) {
	t.Parallel()
	w := startWithSchemas(t)
	for _, c := range []struct{ topic, file, schema, value, yes, not string }{
		{"pb", "o.proto", `syntax = "proto3"; message Order { string order_id = 1; double price = 2; bytes blob = 3; int64 n = 4; }`,
			`{"order_id":"pb-3","price":5,"blob":"eyJ0byI6Ik9zYWthIn0=","n":"9007199254740993"}`,
			"order_id=pb-3 orderId=pb-3 price=5.0 osaka blob.to=Osaka n=9007199254740993", "order_id=pb price=50 n=9007199254740992"},
		{"av", "o.avsc", `{"type":"record","name":"O","fields":[{"name":"price","type":"double"},{"name":"blob","type":"bytes"}]}`,
			`{"price":12345678,"blob":"Gr\u00c3\u00bc\u00c3\u009fe"}`,
			"price=12345678 price=12345678.0 price=1.2345678E7 grüße blob=Grüße", "price=12345679 blob=Grü"},
		{"js", "o.json", `{"type":"object","properties":{"order_id":{"type":"string"}}}`, `{"order_id":"js-1","price":1.50}`,
			"order_id=js-1 JS-1 price=1.5", "orderId=js-1 price=15"},
	} {
		file := filepath.Join(t.TempDir(), c.file)
		if err := os.WriteFile(file, []byte(c.schema), 0o600); err != nil {
			t.Fatal(err)
		}
		w.run("", "topic create "+c.topic)
		if code, _, said := execute(t, c.value+"\n", "produce", c.topic, "--schema", file, "-b", w.p.Bootstrap); code != cli.ExitOK {
			t.Fatalf("produce %s: %s", c.topic, said)
		}
		for text := range strings.FieldsSeq(c.yes) {
			wantFind(t, text+" -f %o", cli.ExitOK, "0", "1 match", "-t", c.topic, "-b", w.p.Bootstrap)
		}
		for text := range strings.FieldsSeq(c.not) {
			wantFind(t, text, cli.ExitFailed, "", "0 matches", "-t", c.topic, "-b", w.p.Bootstrap)
		}
	}
}

// oncelog find exits with cli.ExitIncomplete and names the missing permission, instead of reporting "no match", for topics
// that its user may not read or even list.
func TestFindReportsMissingPermissions(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	start(t, "dev", "--port", "0", "--console-port", "0", "--log-dirs", dir, "--topic", "orders", "--acl",
		"--user", "alice:one", "--user", "bob:two")
	alice, bob := filepath.Join(dir, login.ClientFile), filepath.Join(t.TempDir(), "bob.properties")
	text, err := os.ReadFile(alice)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(bob, []byte(strings.NewReplacer("alice", "bob", `"one"`, `"two"`).Replace(string(text))), 0o600); err != nil {
		t.Fatal(err)
	}
	asAlice := func(line string) {
		t.Helper()
		if code, _, said := execute(t, "secret\n", append(strings.Fields(line), "--command-config", alice)...); code != cli.ExitOK {
			t.Fatalf("%s: %s", line, said)
		}
	}
	asAlice("produce orders")
	wantFind(t, "other", cli.ExitFailed, "", "0 matches", "--command-config", alice)
	wantFind(t, "secret", cli.ExitIncomplete, "", "may not describe", "--command-config", bob)
	wantFind(t, "secret -t orders", cli.ExitIncomplete, "", "TOPIC_AUTHORIZATION_FAILED", "--command-config", bob)
	asAlice("acl add bob describe topic:orders")
	wantFind(t, "secret -t orders", cli.ExitIncomplete, "", "cannot read orders-0: TOPIC_AUTHORIZATION_FAILED", "--command-config", bob)
	asAlice("acl add bob read topic:orders")
	wantFind(t, "secret -t orders -f %v", cli.ExitOK, "secret", "1 match", "--command-config", bob)
}
