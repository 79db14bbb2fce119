package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/changes"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/testkit/console"
)

// startWithHeaders starts a broker with records that the Avro, Protobuf and JSON serializers of confluent-kafka 2.16.2 for
// Python wrote with header_schema_id_serializer.
func startWithHeaders(t *testing.T) withSchemas {
	return withSchemas{t, start(t, "dev", "--port", "0", "--console-port", "0", "--schema-registry=localhost:0",
		"--fixture", "testdata/schemas-in-headers.jsonl")}
}

func (w withSchemas) wantFind(line string, code int, out, said string) {
	w.Helper()
	wantFind(w.T, line, code, out, said, "-b", w.p.Bootstrap)
}

func (w withSchemas) wantOnTerminal(want string, args ...string) {
	w.Helper()
	var out, said bytes.Buffer
	code := run(w.Context(), append(args, "-b", w.p.Bootstrap), nil, &cli.Terminal{Screen: &out}, &said)
	if code != cli.ExitOK || !strings.Contains(out.String(), want) {
		w.Errorf("%q on a terminal: exit %d\n%s%s\nwant %s", args, code, &out, &said, want)
	}
}

func TestSchemasInHeadersAreDecoded(t *testing.T) {
	t.Parallel()
	w := startWithHeaders(t)
	const payment = `"ord-1044" {"cents":995,"due":20788,"paid":1796026823005}`
	for topic, want := range map[string]string{
		"payments": payment, "users": `k {"name":"Ada"}`, "parcels": `k {"size":3}k {"weightGrams":750}k {"size":0}`,
	} {
		if out, said := w.run("", "consume -e -f %k_%v "+topic); out != strings.ReplaceAll(want, " ", "_") || said != "" {
			t.Errorf("consume %s: %s\n%s", topic, out, said)
		}
	}
	for _, query := range []string{"cents=995", "due=20788", "due=2026-12-01", "2026-11-30T08:20", "key=ord-1044", "c60fe8c4"} {
		w.wantFind(query, cli.ExitOK, "payments-0 0 "+payment+"\n", "searched all 5")
	}
	w.wantOnTerminal(`"due":"2026-12-01","paid":"2026-11-30T08:20:23.005Z"`, "find", "cents=995")
	w.wantOnTerminal(`"due":20788`, "find", "cents=995", "-f", "%v")
	w.wantFind("weight_grams=750 -f %o", cli.ExitOK, "1", "searched all 5")
	w.wantFind("due=2026-12-02", cli.ExitFailed, "", `read as the field "due" with the value "2026-12-02"`)

	w.run("", "topic create orders")
	w.run("a\n", "produce orders -k ord-1044")
	for key, want := range map[string]int{"ord-1044": 2, `"ord-1044"`: 1, "106f72642d31303434": 1, "ord-104": 0} {
		if found, end := findOnPage(t, w.p.Console, url.Values{"key": {key}}); len(found) != want || !end.Complete {
			t.Errorf("the key %s is in %d records, want %d; %+v", key, len(found), want, end)
		}
	}

	lines, _ := w.run("", "consume parcels -e --json")
	w.run("", "topic create copy")
	w.run(lines, "produce copy --input json")
	if out, _ := w.run("", "consume copy -e -f %v, --schema-registry none"); out != "\b\x03,\b\xee\x05,," {
		t.Errorf("the copies have the values %q", out)
	}
}

func TestUnusualSchemaHeaders(t *testing.T) {
	t.Parallel()
	w := startWithHeaders(t)
	unknown := "\x01" + strings.Repeat("x", 16)
	for i, c := range []struct{ header, value, out, said string }{
		{"\x00\x00\x00\x00\x01", "\x02a", `"a"`, ""},
		{unknown, "\x00\x00\x00\x00\x01\x02a", `"a"`, ""},
		{unknown, `{"a":1}`, `{"a":1}`, ""},
		{unknown, "\x0e8 bytes", "\x0e8 bytes", "not found"},
		{"\x01short", "\x02a", "\x02a", "neither the GUID nor the id"},
		{"\x00\x00\x00\x00\x01", "\x04a", "\x04a", "do not fit"},
	} {
		topic := fmt.Sprint("t", i)
		w.run("", "topic create "+topic)
		w.run(fmt.Sprintf(`{"value_base64":%q,"headers_base64":[{"key":%q,"value":%q}]}`,
			inBase64(c.value), inBase64("__value_schema_id"), inBase64(c.header)), "produce --input json "+topic)
		out, said := w.run("", "consume -e -f %v "+topic)
		if out != c.out || !strings.Contains(said, c.said) || c.said == "" && said != "" {
			t.Errorf("%q: %q, %s", c, out, said)
		}
		w.wantFind("absent -t "+topic, map[bool]int{true: cli.ExitFailed, false: cli.ExitIncomplete}[c.said == ""], "", c.said)
	}
}

func TestAnEditKeepsTheSchemaInTheHeader(t *testing.T) {
	t.Parallel()
	w := startWithHeaders(t)
	records, _ := findOnPage(t, w.p.Console, nil)
	if len(records) != 5 {
		t.Fatalf("%d records", len(records))
	}
	bytesAt := func(topic string, offset int64) string {
		var whole console.FoundRecord
		w.ask(http.MethodGet, fmt.Sprintf("%s/api/record?topic=%s&partition=0&offset=%d", w.p.Console, topic, offset), "", &whole)
		return *whole.Value.Base64
	}
	for _, r := range records {
		original := bytesAt(r.Topic, r.Offset)
		body, err := json.Marshal(map[string]any{
			"topic": r.Topic, "value": map[string]any{"text": r.Value.Text, "like": original, "like_header": r.Value.SchemaHeader},
			"headers": []any{map[string]any{"key": "__value_schema_id", "value": map[string]any{"base64": r.Value.SchemaHeader}}},
		})
		if err != nil {
			t.Fatal(err)
		}
		var stored changes.Stored
		w.ask(http.MethodPost, w.p.Console+"/api/record", string(body), &stored)
		if got := bytesAt(r.Topic, stored.Offset); got != original {
			t.Errorf("%s is stored as %s, want %s", r.Value.Text, got, original)
		}
	}
}

func TestAnIntegerIsNotASchemaID(t *testing.T) {
	t.Parallel()
	w := startWithSchemas(t)
	w.register("names-value", `"string"`)
	w.register("users-key", `"int"`)
	const fitsNames, fitsNothing = "\x00\x00\x00\x00\x01\x04ab", "\x00\x00\x00\x00\x02\xfa\xf0\x80"
	for _, topic := range []string{"counts", "names.dlq", "users"} {
		w.run("", "topic create "+topic)
	}
	w.run(recordLine("counts", fitsNothing, "a")+recordLine("counts", fitsNames, "b"), "produce counts --input json")
	w.run(recordLine("names.dlq", "hello", fitsNames), "produce names.dlq --input json")
	w.wantFind("hello -f %v", cli.ExitOK, `"ab"`, "searched all 3")
	w.wantFind("value=17064290 -f %k", cli.ExitOK, "hello", "searched all 3")
	w.wantFind("key=17064290", cli.ExitOK, "counts-0 1 "+fitsNames+" b\n", "searched all 3")
	w.wantOnTerminal("counts-0 0 int64 50000000 a\n", "find", "key=50000000")
	if found, end := findOnPage(t, w.p.Console, url.Values{"key": {"50000000"}}); len(found) != 1 || !end.Complete {
		t.Errorf("the page finds %+v and ends with %+v", found, end)
	}
	w.run(recordLine("users", fitsNothing, "c"), "produce users --input json")
	w.wantFind("absent", cli.ExitIncomplete, "", "users-0 offset 0 with schema 2")
}
