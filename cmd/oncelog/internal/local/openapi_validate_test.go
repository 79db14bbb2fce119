package local_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/schema/jsonschema"
)

// A document is docs/openapi.json, changed so that its objects allow no field that is not described.
type document struct {
	Paths map[string]map[string]struct {
		RequestBody body
		Responses   map[string]body
	}
	Components struct {
		Schemas map[string]object `json:"schemas"`
	}
}

// A body has the schema of a request or response, by media type.
type body struct {
	Content map[string]struct{ Schema object }
}

func readDocument(t *testing.T) (d document) {
	t.Helper()
	text, err := os.ReadFile(description)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &d); err != nil {
		t.Fatal(err)
	}
	for _, schema := range d.Components.Schemas {
		schema["additionalProperties"] = false
	}
	return d
}

// schemas returns the schemas of a route's request and of its successful response. Each is nil if the body is not JSON.
func (d document) schemas(t *testing.T, route string) (request, response *jsonschema.Schema) {
	t.Helper()
	method, path, _ := strings.Cut(route, " ")
	described := d.Paths[path][strings.ToLower(method)]
	return d.schema(t, described.RequestBody), d.schema(t, described.Responses["2XX"])
}

func (d document) schema(t *testing.T, b body) *jsonschema.Schema {
	t.Helper()
	media, isJSON := b.Content["application/json"]
	if !isJSON {
		return nil
	}
	text, err := json.Marshal(object{
		"$schema": "https://json-schema.org/draft/2020-12/schema", "allOf": []any{media.Schema}, "components": d.Components,
	})
	if err != nil {
		t.Fatal(err)
	}
	schema, err := jsonschema.Parse(string(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

// wantValid checks a body against its schema. Without a schema, the body must be empty.
func wantValid(t *testing.T, route string, schema *jsonschema.Schema, text []byte) {
	t.Helper()
	if schema == nil {
		if len(text) > 0 {
			t.Errorf("%s has the body %s, and none is described", route, text)
		}
	} else if _, err := schema.Encode(text); err != nil {
		t.Errorf("%s has the body %s, which its schema rejects: %v", route, text, err)
	}
}

// TestTheServerDoesWhatIsDescribed sends the sample requests of the operations to a console with all features enabled.
// Each must succeed, and both the request and the response must be valid by docs/openapi.json.
func TestTheServerDoesWhatIsDescribed(t *testing.T) {
	d := readDocument(t)
	page := httptest.NewServer(serve(t))
	defer page.Close()
	for _, o := range operations {
		if o.try == "" {
			continue
		}
		requestSchema, responseSchema := d.schemas(t, o.route)
		if o.body != text {
			wantValid(t, o.route, requestSchema, []byte(o.send))
		}
		method, _, _ := strings.Cut(o.route, " ")
		request, err := http.NewRequestWithContext(t.Context(), method, page.URL+o.try, strings.NewReader(o.send))
		if err != nil {
			t.Fatal(err)
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || response.StatusCode >= 300 {
			t.Errorf("%s: %s, %s, %v", o.route, response.Status, got, err)
			continue
		}
		wantValid(t, o.route, responseSchema, got)
	}
}

// TestEachNullIsDescribed covers the responses that the samples do not cause. It writes values of each response type whose
// pointers, slices and maps are nil from some depth on.
func TestEachNullIsDescribed(t *testing.T) {
	d := readDocument(t)
	for _, o := range operations {
		_, schema := d.schemas(t, o.route)
		if schema == nil {
			continue
		}
		for depth := range 8 {
			value := reflect.New(reflect.TypeOf(o.answer))
			allocate(value.Elem(), depth)
			written, err := json.Marshal(value.Interface())
			if err != nil {
				t.Fatal(err)
			}
			wantValid(t, o.route, schema, written)
		}
	}
}

// allocate gives each pointer, slice and map in v one element, down to a depth.
func allocate(v reflect.Value, depth int) {
	if depth == 0 || v.Type() == reflect.TypeFor[json.RawMessage]() {
		return
	}
	switch kind := v.Kind(); {
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			allocate(field, depth)
		}
	case !v.CanSet():
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		allocate(v.Elem(), depth-1)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		allocate(v.Index(0), depth-1)
	case kind == reflect.Map:
		element := reflect.New(v.Type().Elem()).Elem()
		allocate(element, depth-1)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), element)
	}
}

func TestTheDescriptionRejectsOtherResponses(t *testing.T) {
	_, schema := readDocument(t).schemas(t, "GET /api/wait/records")
	for _, wrong := range []string{`{}`, `[null]`, `[{"topic": null}]`, `[{"key": 7}]`, `[{"colour": "red"}]`} {
		if _, err := schema.Encode([]byte(wrong)); err == nil {
			t.Errorf("%s is valid", wrong)
		}
	}
}
