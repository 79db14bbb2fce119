package registry

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/internal/schema"
)

const (
	proto3Head = "syntax = \"proto3\";\n\n"
	metaImport = "import \"confluent/meta.proto\";\n\n"
	untagged   = proto3Head + metaImport + "message M {\n  string email = 1;\n}\n"
	tagged     = proto3Head + metaImport + `message M { string email = 1 [(confluent.field_meta) = {tags: "PII", doc: "private"}]; }`
)

// postProto posts a Protobuf schema to the registry at path. It returns "id N" with the schema id on success, and
// otherwise the status and the response body.
func (w *world) postProto(path, text string) string {
	w.Helper()
	body, err := json.Marshal(sentSchema{Kind: schema.Protobuf, Text: text})
	if err != nil {
		w.Fatal(err)
	}
	status, response := ask(w.registry, http.MethodPost, path, string(body))
	var found version
	if status != http.StatusOK || json.Unmarshal([]byte(response), &found) != nil {
		return fmt.Sprint(status, " ", response)
	}
	return fmt.Sprint("id ", found.ID)
}

func (w *world) wantProto(path, text, want string) {
	w.Helper()
	if got := w.postProto(path, text); got != want && (strings.HasPrefix(want, "id ") || !strings.Contains(got, want)) {
		w.Errorf("POST %s %s: got %s, want %s", path, text, got, want)
	}
}

// schemaText returns the schema in the response to a GET request.
func (w *world) schemaText(path string) string {
	w.Helper()
	status, response := ask(w.registry, http.MethodGet, path, "")
	var found version
	if err := json.Unmarshal([]byte(response), &found); err != nil || status != http.StatusOK {
		w.Fatalf("GET %s: %d %s", path, status, response)
	}
	return found.Text
}

// storeProto appends a record directly to the schemas topic, as another registry does, with the Protobuf schema text as
// version 1 of the subject s and the id 7.
func (w *world) storeProto(text string) {
	w.Helper()
	value, err := json.Marshal(version{Subject: "s", Version: 1, ID: 7, Kind: schema.Protobuf, Text: text, Deleted: new(bool)})
	if err != nil {
		w.Fatal(err)
	}
	if got := w.store(store.Record{Key: []byte(`{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}`), Value: value}); got != "ok" {
		w.Fatal(got)
	}
}

func serialized(t *testing.T, text string) string {
	t.Helper()
	parsed, err := schema.Parse(schema.Protobuf, text, nil)
	if err != nil {
		t.Fatal(err)
	}
	return parsed.Formatted("serialized")
}

func TestSerializedSchemaKeepsItsID(t *testing.T) {
	for _, text := range []string{
		proto3Head + "message M { string a_b = 1; int32 c = 2; }",
		proto3Head + `import "lost.proto"; message M { map<string, N> m = 1 [(lost) = 1]; message N {} optional N n = 2; reserved 3, 4; }`,
		`syntax = "proto2"; message M { optional group G = 1 {} optional float f = 2 [default = 1.50]; extensions 5 to max; }`,
		proto3Head + "message M { A a = 1; } enum A { UNKNOWN = 0; } enum B { UNKNOWN = 0; }",
		tagged,
	} {
		for _, query := range []string{"", "?normalize=true"} {
			w := newWorld(t)
			w.wantProto("/subjects/s/versions"+query, text, "id 1")
			descriptor := w.schemaText("/schemas/ids/1?format=serialized")
			w.wantProto("/subjects/s"+query, descriptor, "id 1")
			w.wantProto("/subjects/s/versions"+query, descriptor, "id 1")
			w.wantProto("/subjects/s"+query, serialized(t, proto3Head+"message M {}"), "40403")
		}
	}
}

func TestCustomOptionMakesNewVersion(t *testing.T) {
	w := newWorld(t)
	w.wantProto("/subjects/s/versions", serialized(t, untagged), "id 1")
	w.restart()
	w.wantProto("/subjects/s/versions", serialized(t, tagged), "id 2")
	if got := w.schemaText("/schemas/ids/2"); !strings.Contains(got, `"PII"`) {
		t.Errorf("the option is missing in %s", got)
	}
	if _, response := ask(w.registry, http.MethodGet, "/subjects/s/versions/1", ""); strings.Contains(response, "oncelog") {
		t.Errorf("the response has a field of the record: %s", response)
	}
}

// A Protobuf version whose text was stored without its options or by Confluent's registry is found, with its id, when a
// client sends the original input or the serialized descriptor. New versions are still checked for compatibility with
// it.
func TestStoredProtobufVersionsAreFound(t *testing.T) {
	const twoEnums = "message M {\n  A a = 1;\n}\nenum A {\n  UNKNOWN = 0;\n}\nenum B {\n  UNKNOWN = 0;\n}\n"
	tests := []struct{ name, stored, input, query string }{
		{"dropped options", untagged, serialized(t, tagged), ""},
		{"dropped options, normalized", untagged, serialized(t, tagged), "?normalize=true"},
		{"options as they were written", proto3Head + metaImport +
			"message M {\n  string email = 1 [(confluent.field_meta) = {\n    tags: \"PII\",\n    doc: \"private\"\n  }];\n}\n",
			tagged, "?normalize=true"},
		{"an edition", "syntax = \"editions\";\n\nmessage M {\n  optional string a = 1;\n}\n",
			`edition = "2023"; message M { string a = 1; }`, ""},
		{"a null character", "\nmessage M {\n  optional string a = 1 [default = \"\x00\"];\n}\n",
			`message M { optional string a = 1 [default = "\0"]; }`, ""},
		{"one value in two enums", proto3Head + twoEnums, proto3Head + twoEnums, ""},
		{"an unknown type", proto3Head + "message M {\n  Lost a = 1;\n}\n", proto3Head + "message M { Lost a = 1; }", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := newWorld(t)
			w.storeProto(test.stored)
			w.wantProto("/subjects/s"+test.query, test.input, "id 7")
			w.wantProto("/subjects/s/versions"+test.query, test.input, "id 7")
			w.wantProto("/subjects/s", w.schemaText("/schemas/ids/7?format=serialized"), "id 7")
			w.wantProto("/subjects/s/versions", proto3Head+"message M { double a = 1; }", "40901")
			w.wantProto("/subjects/s/versions", proto3Head+"message M { double b = 2; }", "id 8")
		})
	}
}

func TestUnusableTextIsNotStored(t *testing.T) {
	w := newWorld(t)
	const edition = `edition = "2023"; message M { string a = 1; }`
	w.wantProto("/subjects/s/versions", edition, "editions are not supported")
	if status, response := ask(w.registry, http.MethodPut, "/config", `{"validateNewSchemas":false}`); status != http.StatusOK {
		t.Fatal(response)
	}
	w.wantProto("/subjects/s/versions", edition, "editions are not supported")
	w.wantProto("/subjects/s/versions", proto3Head+"message M {}", "id 1")
}
