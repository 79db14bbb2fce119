package local_test

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/manual"
	"github.com/oncelog/oncelog/protocol/event"
)

type object = map[string]any

const descriptionsFile = "openapi_descriptions.md"

const introduction = "The HTTP API of the web console. The manual has examples: " + manual.URL + "reference/api.md"

// inPath matches the parameters of a path.
var inPath = regexp.MustCompile(`\{(\w+)\}`)

// describe returns the console's HTTP API, as listed in operations, as an OpenAPI 3.1 document in JSON.
func describe(t *testing.T) []byte {
	t.Helper()
	s := schemas{t: t, all: object{}, comments: map[string]map[string]string{}}
	paths, descriptions := object{}, readDescriptions(t)
	for _, o := range operations {
		method, path, _ := strings.Cut(o.route, " ")
		done := s.content("The request is done.", o.answer)
		if strings.HasPrefix(path, "/api/wait/") || path == "/api/faults/{id}/end" || path == "/api/clear" {
			note := object{"description": "What could not be checked. Each note has its own header.", "schema": object{"type": "string"}}
			done["headers"] = object{"Oncelog-Note": note}
		}
		responses := object{"2XX": done, "default": object{
			"description": `The request failed: {"error": "why"}, or why as text. 504: what was waited for is missing.`,
		}}
		switch o.route {
		case "GET /api/problems": // with format=text
			done["content"].(object)[text] = object{"schema": object{"type": "string"}}
		case "POST /api/record":
			responses["204"] = object{"description": "With find_key: the topic has no record with this key."}
		}
		one := object{"summary": o.summary, "responses": responses}
		if details, ok := descriptions[o.route]; ok {
			one["description"] = details
			delete(descriptions, o.route)
		}
		parameters := []any{}
		for _, found := range inPath.FindAllStringSubmatch(path, -1) {
			parameters = append(parameters, object{"name": found[1], "in": "path", "required": true, "schema": object{"type": "string"}})
		}
		for name := range strings.FieldsSeq(o.query) {
			name, required := strings.CutSuffix(name, "*")
			parameters = append(parameters, object{"name": name, "in": "query", "required": required, "schema": object{"type": "string"}})
		}
		if len(parameters) > 0 {
			one["parameters"] = parameters
		}
		if o.body != nil {
			s.inRequest = true
			one["requestBody"] = s.content("", o.body)
			s.inRequest = false
		}
		if paths[path] == nil {
			paths[path] = object{}
		}
		paths[path].(object)[strings.ToLower(method)] = one
	}
	for route := range descriptions {
		t.Errorf("%s describes %s, which is no operation", descriptionsFile, route)
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	err := encoder.Encode(object{
		"openapi":    "3.1.0",
		"info":       object{"title": "oncelog", "version": "1", "description": introduction},
		"servers":    []any{object{"url": "http://localhost:10092"}},
		"paths":      paths,
		"components": object{"schemas": s.all},
	})
	if err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// readDescriptions returns the sections of descriptionsFile by their routes, with URLs for their links to the manual.
func readDescriptions(t *testing.T) map[string]string {
	t.Helper()
	page, err := os.ReadFile(descriptionsFile)
	if err != nil {
		t.Fatal(err)
	}
	descriptions := map[string]string{}
	for _, section := range strings.Split(string(page), "\n## ")[1:] {
		route, details, _ := strings.Cut(section, "\n")
		descriptions[route] = strings.ReplaceAll(strings.TrimSpace(details), "](../../../../docs/", "]("+manual.URL)
	}
	return descriptions
}

// computedEventFields describes what Event.MarshalJSON adds to the fields of the struct.
var computedEventFields = object{
	"at":      object{"type": "string", "format": "date-time"},
	"kind":    object{"type": "string"},
	"took_us": object{"type": "integer", "description": "the duration in microseconds"},
	"text":    object{"type": "string", "description": "the event as a sentence"},
}

// goNil matches Go's word for a missing value in a comment.
var goNil = regexp.MustCompile(`\bnil\b`)

// schemas collects the schemas of the types that the operations use.
type schemas struct {
	t        *testing.T
	all      object
	comments map[string]map[string]string // field comments, by package

	inRequest bool // the server reads the current type, so it accepts null for a field that it would omit
}

// content returns the OpenAPI object for a request or response body, with the description what and the JSON schema of
// value's type. A string value is a media type instead, and nil means no content.
func (s *schemas) content(what string, value any) object {
	body := object{}
	if what != "" {
		body["description"] = what
	}
	if media, ok := value.(string); ok {
		body["content"] = object{media: object{"schema": object{"type": "string"}}}
	} else if value != nil {
		body["content"] = object{"application/json": object{"schema": s.of(reflect.TypeOf(value))}}
	}
	return body
}

// of returns the OpenAPI schema of a Go type as encoding/json writes it, which is null for a nil pointer, slice or map.
func (s *schemas) of(t reflect.Type) object {
	schema := s.ofNonNil(t)
	switch {
	case !slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map}, t.Kind()):
	case schema["$ref"] != nil:
		return object{"anyOf": []any{schema, object{"type": "null"}}}
	case schema["type"] != nil:
		schema["type"] = []any{schema["type"], "null"}
	}
	return schema
}

// ofNonNil returns the schema of the values of t that are not nil. For a struct, it adds the schema to s.all and returns
// a reference.
func (s *schemas) ofNonNil(t reflect.Type) object {
	if t == reflect.TypeFor[json.RawMessage]() {
		return object{} // any JSON
	}
	switch t.Kind() {
	case reflect.Pointer:
		return s.ofNonNil(t.Elem())
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return object{"type": "string", "contentEncoding": "base64"}
		}
		return object{"type": "array", "items": s.of(t.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": s.of(t.Elem())}
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Float32, reflect.Float64:
		return object{"type": "number"}
	case reflect.Struct:
		if t == reflect.TypeFor[time.Time]() {
			return object{"type": "string", "format": "date-time"}
		}
		name := schemaName(t)
		if s.all[name] == nil {
			s.all[name] = object{} // the type may refer to itself
			properties := object{}
			s.fields(t, properties)
			if t == reflect.TypeFor[event.Event]() {
				maps.Copy(properties, computedEventFields)
			}
			s.all[name] = object{"type": "object", "properties": properties}
		}
		return object{"$ref": "#/components/schemas/" + name}
	case reflect.Interface:
		return object{}
	}
	return object{"type": "integer"}
}

// schemaName returns the name of a struct's schema. Generated clients use these names, so the types of package snapshot have
// those of the console, which serves them.
func schemaName(t reflect.Type) string {
	folder, name := filepath.Base(t.PkgPath()), t.Name()
	if folder != "snapshot" {
		return folder + "." + name
	}
	if slices.Contains([]string{"GroupPartition", "LogOverview", "Setting"}, name) {
		name = strings.ToLower(name[:1]) + name[1:]
	}
	return "console." + name
}

func (s *schemas) fields(t reflect.Type, into object) {
	for field := range t.Fields() {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		if field.Anonymous && name == "" && field.Type.Kind() == reflect.Struct {
			s.fields(field.Type, into)
			continue
		}
		if !field.IsExported() || name == "-" {
			continue
		}
		if name == "" {
			name = field.Name
		}
		schema, wordForNil := s.of(field.Type), "null"
		if (options == "omitempty" || options == "omitzero") && !s.inRequest {
			schema, wordForNil = s.ofNonNil(field.Type), "absent"
		}
		if comment := s.commentOf(t, field.Name); comment != "" {
			schema["description"] = strings.ReplaceAll(goNil.ReplaceAllString(comment, wordForNil), " docs/", " "+manual.URL)
		}
		into[name] = schema
	}
}

// commentOf returns the source comment of a field of t, or "" for a type outside this module.
func (s *schemas) commentOf(t reflect.Type, field string) string {
	const module = "github.com/oncelog/oncelog/"
	folder, ours := strings.CutPrefix(t.PkgPath(), module)
	if !ours {
		return ""
	}
	if s.comments[folder] == nil {
		s.comments[folder] = map[string]string{}
		files, err := filepath.Glob(filepath.Join("../../../..", folder, "*.go"))
		if err != nil {
			s.t.Fatal(err)
		}
		for _, name := range files {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				s.t.Fatal(err)
			}
			ast.Inspect(file, func(n ast.Node) bool { return s.read(folder, n) })
		}
	}
	return s.comments[folder][t.Name()+"."+field]
}

// read stores the field comments of n if it declares a struct type. It returns whether ast.Inspect should descend into n.
func (s *schemas) read(folder string, n ast.Node) bool {
	of, isType := n.(*ast.TypeSpec)
	if !isType {
		return true
	}
	if fields, ok := of.Type.(*ast.StructType); ok {
		for _, field := range fields.Fields.List {
			comment := strings.Join(strings.Fields(field.Doc.Text()+" "+field.Comment.Text()), " ")
			for _, name := range field.Names {
				s.comments[folder][of.Name.Name+"."+name.Name] = comment
			}
		}
	}
	return false
}
