//go:build unix

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// clusterKinds has the flags for the ways in which events reach the text of a failed test.
var clusterKinds = map[string][]string{"one broker": nil, "processes": {"--brokers=3", "--processes"}}

func schemaBody(schema string) string { return fmt.Sprintf(`{"schema":%q}`, schema) }

// registryCases has what a test does, and the line about the registry that it prints. Without one, the text must not name the registry.
var registryCases = []struct {
	name string
	run  func(r *devRun)
	want string
}{
	{"a lookup before a registration", func(r *devRun) {
		r.registry("POST", "/subjects/orders-value", schemaBody(idSchema), 404)
		r.registry("GET", "/subjects/orders-value/versions/latest", "", 404)
		r.registry("POST", "/compatibility/subjects/orders-value/versions/1", schemaBody(idSchema), 404)
		r.register("orders-value", idSchema, 200)
	}, ""},
	{"a setting of a subject, and a cleanup", func(r *devRun) {
		r.registry("GET", "/config/orders-value", "", 404)
		r.registry("GET", "/mode/orders-value", "", 404)
		r.registry("DELETE", "/subjects/gone-value", "", 404)
	}, ""},
	{"JSON with a schema, and text", func(r *devRun) {
		r.api("POST", "/api/send", `{"topic":"orders","value_json":{"id":"1"}}`+"\n"+`{"topic":"notes","value":"1"}`)
	}, ""},
	{"the console reads an unknown id", func(r *devRun) {
		r.api("POST", "/api/send", `{"topic":"notes","value_base64":"AAAAAGMA"}`)
		r.api("GET", "/api/state", "")
	}, ""},
	{"an incompatible schema", func(r *devRun) {
		r.register("orders-value", strings.Replace(idSchema, "}]", `},{"name":"currency","type":"string"}]`, 1), 409)
	}, "subject orders-value the registry responded with 409 to a registration: The schema is incompatible with an earlier one. " +
		"The field 'currency' at path '/fields/1' in the new schema has no default value and is missing in the old schema"},
	{"an incompatible JSON Schema", func(r *devRun) {
		r.registry("POST", "/subjects/j/versions", `{"schemaType":"JSON","schema":"{\"type\":\"string\"}"}`, 200)
		r.registry("POST", "/subjects/j/versions", `{"schemaType":"JSON","schema":"{\"type\":\"integer\"}"}`, 409)
	}, "subject j the registry responded with 409 to a registration: The schema is incompatible with an earlier one. " +
		"A type at path '#/' is different between the new schema and the old schema"},
	{"a lookup without a registration", func(r *devRun) { r.registry("POST", "/subjects/users-value", schemaBody(idSchema), 404) },
		"subject users-value the registry responded with 404 to POST /subjects/users-value: Subject 'users-value' not found"},
	{"a lookup before another program registers", func(r *devRun) {
		r.do("GET", r.SchemaRegistry+"/subjects/late/versions/1", "", func(request *http.Request) { request.Header.Set("User-Agent", "other") })
		r.register("late", idSchema, 200)
	}, "subject late the registry responded with 404 to GET /subjects/late/versions/1: Subject 'late' not found; a registration succeeded afterwards"},
	{"an unknown id, twice", func(r *devRun) {
		r.registry("GET", "/schemas/ids/99", "", 404)
		r.registry("GET", "/schemas/ids/99", "", 404)
	}, "schema 99 the registry responded with 404 to GET /schemas/ids/99: Schema 99 not found"},
	{"a wrong setting", func(r *devRun) { r.registry("PUT", "/mode", `{"mode":"x"}`, 422) },
		"registry the registry responded with 422 to PUT /mode: Invalid mode. Valid values are READWRITE, READONLY, IMPORT and FORWARD"},
	{"a wrong path", func(r *devRun) { r.registry("GET", "/apis/%1b", "", 404) },
		`registry the registry responded with 404 to GET /apis/\x1b: HTTP 404 Not Found`},
	{"a wrong host name", func(r *devRun) {
		r.do("GET", r.SchemaRegistry+"/subjects", "", func(request *http.Request) { request.Host = "registry.invalid" })
	}, "registry the registry responded with 421 to GET /subjects: it does not accept the host name registry.invalid"},
	{"JSON without a schema", func(r *devRun) { r.api("POST", "/api/send", `{"topic":"users","value_json":{"id":"1"}}`) },
		"subject users-value the registry did not have this subject, so the test's value was written to users as JSON text, without a schema"},
}

func TestAFailedTestSaysWhatTheRegistryRefused(t *testing.T) {
	t.Parallel()
	for kind, args := range sweep.Map("one broker", clusterKinds) {
		r := startDevRun(t, append(args, "--schema-registry=127.0.0.1:0")...)
		for _, c := range registryCases {
			since := nextMillisecond()
			c.run(r)
			var got []string
			text := r.failureText(since)
			for line := range strings.Lines(text) {
				if strings.Contains(line, "registry") || strings.Contains(line, "_schemas") {
					got = append(got, strings.Join(strings.Fields(line), " "))
				}
			}
			if strings.Join(got, "\n") != c.want || !strings.HasPrefix(text, "During this test:") {
				t.Errorf("%s, %s: want the line %q in:\n%s", kind, c.name, c.want, text)
			}
		}
		if text := r.why(); !strings.Contains(text, "responded with 409") || strings.Contains(text, "_schemas") {
			t.Errorf("%s: oncelog why:\n%s", kind, text)
		}
	}
}

func TestJSONTextIsAFactOnlyWithARegistry(t *testing.T) {
	t.Parallel()
	for want, args := range map[bool][]string{false: nil, true: {"--schema-registry=127.0.0.1:0"}} {
		r := startDevRun(t, args...)
		since := nextMillisecond()
		r.api("POST", "/api/send", `{"topic":"orders","value_json":{"id":"1"}}`)
		if text := r.failureText(since); strings.Contains(text, "as JSON text") != want {
			t.Errorf("with the flags %q:\n%s", args, text)
		}
	}
}

func TestTheStrictLinesCoverOneTest(t *testing.T) {
	t.Parallel()
	for kind, args := range sweep.Map("one broker", clusterKinds) {
		r := startDevRun(t, append(args, "--strict")...)
		r.send("orders")
		since := nextMillisecond()
		_, err := kadm.NewClient(r.client("shop")).ListTopics(r.ctx)
		r.check(err)
		if text := r.failureText(since); !strings.HasSuffix(text, "\n  Order: shop got Metadata with the topics in the order orders, catalog.\n") {
			t.Errorf("%s:\n%s", kind, text)
		}
		if text := r.failureText(nextMillisecond()); !strings.HasSuffix(text, "changed no response and made no client wait.\n") {
			t.Errorf("%s, the next test:\n%s", kind, text)
		}
	}
}
