package schemas

import (
	"fmt"
	"net/http"

	"github.com/oncelog/oncelog/conformance"
)

// An evolution is a change to a schema that some compatibility levels accept and others reject.
type evolution struct {
	what     string
	from, to string
	backward bool // readers with the new schema can read older records
	forward  bool // readers with the old schema can read newer records
}

// A language is a schema type, with changes that exercise its compatibility rules.
type language struct {
	id, kind, source string
	changes          []evolution
}

const (
	object     = `{"type":"object","additionalProperties":false,"properties":{"id":{"type":"integer"}}}`
	objectNote = `{"type":"object","additionalProperties":false,"properties":{"id":{"type":"integer"},"note":{"type":"string"}}}`
	objectText = `{"type":"object","additionalProperties":false,"properties":{"id":{"type":"string"}}}`
	message    = "syntax = \"proto3\";\n\nmessage User {\n  int64 id = 1;\n}\n"
	messageNew = "syntax = \"proto3\";\n\nmessage User {\n  int64 id = 1;\n  string note = 2;\n}\n"
	messageOdd = "syntax = \"proto3\";\n\nmessage User {\n  string id = 1;\n}\n"
)

var languages = []language{
	{"avro", "AVRO", "Avro specification, Schema resolution", []evolution{
		{"a new field with a default", user, userNote, true, true},
		{"a new field without a default", user, userAge, false, true},
		{"without a field that had no default", userAge, user, true, false},
		{"a wider number", `"int"`, `"long"`, true, false},
		{"another type", `"int"`, `"string"`, false, false},
	}},
	{"json", "JSON", "Documentation, JSON Schema compatibility rules", []evolution{
		{"a new property in a closed object", object, objectNote, true, false},
		{"without a property of a closed object", objectNote, object, false, true},
		{"another type", object, objectText, false, false},
	}},
	{"protobuf", "PROTOBUF", "Documentation, Protobuf compatibility rules", []evolution{
		{"a new field", message, messageNew, true, true},
		{"another type of a field", message, messageOdd, false, false},
	}},
}

// levelRules returns the schema registry conformance rules for compatibility levels: one for each schema type at each
// of BACKWARD, FORWARD and FULL, and one for transitive compatibility.
func levelRules() (all []rule) {
	for _, l := range languages {
		for _, level := range []string{"BACKWARD", "FORWARD", "FULL"} {
			all = append(all, rule{
				id:     fmt.Sprintf("level/%s/%s", l.id, level),
				title:  fmt.Sprintf("compatibility=%s accepts compatible changes to %s schemas, and rejects the others", level, l.kind),
				source: l.source,
				check:  func(s *session) { s.checkLevel(l, level) },
			})
		}
	}
	return append(all, rule{
		id: "level/transitive", title: "BACKWARD compares with the latest version, BACKWARD_TRANSITIVE with all", source: "CompatibilityChecker",
		level: conformance.Must, check: checkTransitive,
	})
}

func (s *session) checkLevel(l language, level string) {
	for i, e := range l.changes {
		addition := fmt.Sprint("-", i)
		versions := s.versions(addition)
		s.do(http.MethodPut, "/config/"+s.subject+addition, requestBody{"compatibility": level})
		s.register(addition, requestBody{"schema": e.from, "schemaType": l.kind})
		accepted := map[string]bool{"BACKWARD": e.backward, "FORWARD": e.forward, "FULL": e.backward && e.forward}[level]
		next := requestBody{"schema": e.to, "schemaType": l.kind}
		resp := s.do(http.MethodPost, "/compatibility"+versions+"/latest", next)
		s.expect("asked about "+e.what, resp.field("is_compatible"), accepted)
		status := http.StatusConflict
		if accepted {
			status = http.StatusOK
		}
		s.expect("registering "+e.what, s.do(http.MethodPost, versions, next).status, status)
	}
}

func checkTransitive(s *session) {
	for level, status := range map[string]int{"BACKWARD": http.StatusOK, "BACKWARD_TRANSITIVE": http.StatusConflict} {
		addition := "-" + level
		s.do(http.MethodPut, "/config/"+s.subject+addition, requestBody{"compatibility": "NONE"})
		s.register(addition, avro(`"string"`))
		s.register(addition, avro(`"int"`))
		s.do(http.MethodPut, "/config/"+s.subject+addition, requestBody{"compatibility": level})
		s.expect(level, s.do(http.MethodPost, s.versions(addition), avro(`"long"`)).status, status)
	}
}
