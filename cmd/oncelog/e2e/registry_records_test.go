package e2e

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/testkit/console"
)

// A withSchemas is a broker with a schema registry and a page.
type withSchemas struct {
	*testing.T
	p *process
}

func startWithSchemas(t *testing.T) withSchemas {
	return withSchemas{t, start(t, "dev", "--port", "0", "--console-port", "0", "--schema-registry=localhost:0")}
}

// ask sends an HTTP request that must succeed, and decodes the first JSON value of the response, which can be a
// server-sent event, into into unless that is nil.
func (w withSchemas) ask(method, url, body string, into any) {
	w.Helper()
	ctx, cancel := context.WithTimeout(w.Context(), hangs)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		w.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		w.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode >= http.StatusMultipleChoices {
		text, err := io.ReadAll(answer.Body)
		w.Fatalf("%s %s: %s %s %v", method, url, answer.Status, text, err)
	}
	if answer.Header.Get("Content-Type") == "text/event-stream" {
		_, err = io.CopyN(io.Discard, answer.Body, int64(len("data: ")))
	}
	if err == nil && into != nil {
		err = json.NewDecoder(answer.Body).Decode(into)
	}
	if err != nil {
		w.Fatal(url, err)
	}
}

// oneField returns the schema of an Avro record with one field.
func oneField(name, field, kind string) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":%q,"type":%q}]}`, name, field, kind)
}

// register registers a schema under subject in the schema registry. Each reference names a subject and refers to its first version.
func (w withSchemas) register(subject, schema string, references ...string) {
	w.Helper()
	for i, name := range references {
		references[i] = fmt.Sprintf(`{"name":%q,"subject":%q,"version":1}`, name, name)
	}
	body := fmt.Sprintf(`{"schema":%q,"references":[%s]}`, schema, strings.Join(references, ","))
	w.ask(http.MethodPost, w.p.SchemaRegistry+"/subjects/"+subject+"/versions", body, nil)
}

// run runs the oncelog command line against the broker, with in as standard input, and returns its standard output and
// standard error. It fails the test if the command fails.
func (w withSchemas) run(in, line string) (out, errOut string) {
	w.Helper()
	code, out, errOut := execute(w.T, in, append(strings.Fields(line), "-b", w.p.Bootstrap)...)
	if code != cli.ExitOK {
		w.Fatalf("%s: exit %d, %s", line, code, errOut)
	}
	return out, errOut
}

// recordLine returns a record as a line for produce --input json or for a fixture.
func recordLine(topic, key, value string) string {
	return fmt.Sprintf(`{"topic":%q,"key_base64":%q,"value_base64":%q}`+"\n", topic, inBase64(key), inBase64(value))
}

func inBase64(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

// wantOnPage asserts that the console page's API returns want as the first record of a topic, both from /api/records
// and, eventually, in /api/state.
func (w withSchemas) wantOnPage(topic string, want console.Record) {
	w.Helper()
	var read console.ReadRecord
	if w.ask(http.MethodGet, w.p.Console+"/api/records?topic="+topic, "", &read); read.Record != want {
		w.Fatalf("a reader of the page gets %+v, want %+v", read.Record, want)
	}
	var got console.Record
	for began := time.Now(); got != want; { // the state can be slightly stale
		if time.Since(began) > hangs {
			w.Fatalf("the page shows %+v, want %+v", got, want)
		}
		var state console.State
		w.ask(http.MethodGet, w.p.Console+"/api/state", "", &state)
		for _, t := range state.Topics {
			if t.Name == topic && len(t.Partitions[0].Batches) > 0 {
				got = t.Partitions[0].Batches[0].Records[0]
			}
		}
	}
}

// produce, consume and the console page resolve a schema id in the schema registry context of the key's or value's
// subject, because each context assigns its own ids.
func TestRecordsWithSchemasOfContexts(t *testing.T) {
	t.Parallel()
	w := startWithSchemas(t)
	w.register("Part", oneField("Part", "plain", "long"))
	w.register("users-value", oneField("User", "user", "long"))
	w.register(":.test:Part", oneField("Part", "tested", "long"))
	w.register(":.test:orders-value", oneField("Order", "order", "Part"), "Part")
	w.register(":.keys:orders-key", oneField("Key", "key", "long"))

	w.run(recordLine("orders", "\x00\x00\x00\x00\x01\x02", "\x00\x00\x00\x00\x02\x04"), "produce orders --input json")
	w.run(`{"order":{"tested":3}}`, "produce orders --schema latest")
	w.run(`{"order":{"tested":4}}`, "produce orders --schema 2")
	w.run(`{"user":5}`, "produce users --schema 2")
	out, errOut := w.run("", `consume orders users --exit-at-end --format %k%v\n`)
	for _, want := range []string{`{"key":1}{"order":{"tested":2}}`, `{"order":{"tested":3}}`, `{"order":{"tested":4}}`, `{"user":5}`} {
		if !strings.Contains(out, want+"\n") {
			t.Errorf("%s is missing in %q, %s", want, out, errOut)
		}
	}
	w.wantOnPage("orders", console.Record{Key: `{"key":1}`, Value: `{"order":{"tested":2}}`})
}

// consume reports each reason for showing raw bytes once, and reports nothing for data that is unlikely to have a schema.
func TestConsumeSaysWhyRecordsAreNotDecoded(t *testing.T) {
	w := startWithSchemas(t)
	w.register("orders-value", oneField("Order", "id", "long"))
	const long = "\x00\x00\x01\x9b\x56\x78\x9a\xbc" // a time in ms
	values := []string{
		"text", "\x00\x00\x00\x00\x00\x02", long, "\x00\x00\x00\x00\x07\x02", "\x00\x00\x00\x00\x08\x02",
		"\x00\x00\x00\x00\x01\x02\x02", "\x00\x00\x00\x00\x01", "\x00\x00\x00\x00\x01\x02",
	}
	lines := ""
	for _, value := range values {
		lines += recordLine("orders", long, value)
	}
	w.run(lines, "produce orders --input json")
	check := func(flags string, want ...string) (out string) {
		t.Helper()
		out, errOut := w.run("", "consume orders --exit-at-end "+flags)
		said := slices.Collect(strings.Lines(errOut))
		if !slices.EqualFunc(said, want, strings.HasPrefix) {
			t.Errorf("%s: got %q, want lines that begin with %q", flags, said, want)
		}
		return out
	}
	const shown = "the value at orders-0 offset %d is shown as bytes: schema %d: "
	unknown := fmt.Sprintf(shown, 3, 7) + "the schema registry at " + strings.TrimPrefix(w.p.SchemaRegistry, "http://") +
		" responded: Schema 7 not found"
	mismatch := fmt.Sprintf(shown, 5, 1) + "the bytes do not fit the schema: 1 bytes are left"
	if out, want := check("--format %v", unknown, mismatch), strings.Join(values[:7], "")+`{"id":1}`; out != want {
		t.Errorf("got %q, want %q", out, want)
	}
	if out := check("--json", unknown, mismatch); strings.Count(out, "_json") != 1 {
		t.Errorf("only the last value is JSON, but got %s", out)
	}
	check("--format %o")
	check("--schema-registry none")
	broken := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer broken.Close()
	check("--schema-registry "+broken.URL, fmt.Sprintf(shown, 3, 7)+"the schema registry does not respond")
	t.Setenv(cli.RegistryVariable, "none")
	check("")
	t.Setenv(cli.RegistryVariable, "mock://x")
	check("", fmt.Sprintf(shown, 3, 7)+"no schema registry was found; pass --schema-registry URL")
}

// After a reset loads a fixture with a different schema under the same id, the console page decodes records with the
// new schema, not the cached one.
func TestPageForgetsSchemasAtAReset(t *testing.T) {
	t.Parallel()
	w := startWithSchemas(t)
	for _, field := range []string{"before", "after"} {
		const key = `{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}`
		value := fmt.Sprintf(`{"subject":"orders-value","version":1,"id":1,"schema":%q}`, oneField("Order", field, "long"))
		fixture := recordLine("_schemas", key, value) + recordLine("orders", "k", "\x00\x00\x00\x00\x01\x02")
		w.ask(http.MethodPost, w.p.Console+"/api/reset", fixture, nil)
		w.wantOnPage("orders", console.Record{Key: "k", Value: fmt.Sprintf(`{%q:1}`, field)})
	}
}
