package console_test

import (
	"flag"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/testing/scenario"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
)

var golden = flag.Bool("golden", false, "rewrite page/types.js")

const typesHeader = `// @ts-check
// The types of the server's JSON, for the scripts that tsc checks. make golden writes this file from the Go types with the same
// names, in testkit/console and protocol/event. Their comments describe the fields.
`

// otherProperties contains the properties that are no fields of the Go types: the scripts or a MarshalJSON method add them.
var otherProperties = map[string][]string{
	"State": {
		"{number} [told] the newest event of the snapshot, which the store keeps while events advance event",
		"{any} [saved] describes the session of a saved page",
	},
	"Delivered": {"{any} [letter] the dead letter of the records, from the events"},
	"Event": {
		"{string} at in RFC 3339", "{string} kind", "{string} text the description for people", "{number} [took_us]",
		"{string} [about] the item that the entry of a duplicate selects",
	},
}

// With this test, tsc finds a script that reads a field that the server does not send.
func TestTheScriptsHaveTheTypesOfTheServer(t *testing.T) {
	w := typedefWriter{types: []reflect.Type{reflect.TypeFor[console.State](), reflect.TypeFor[event.Event]()}}
	text := typesHeader
	for i := 0; i < len(w.types); i++ {
		name := w.types[i].Name()
		text += "\n/**\n * @typedef {object} " + name + "\n"
		for _, property := range slices.Concat(w.properties(t, w.types[i]), otherProperties[name]) {
			text += " * @property " + property + "\n"
		}
		text += " */\n"
	}
	scenario.Compare(t, "page/types.js", text+"\nexport {}\n", *golden)
}

// A typedefWriter translates Go types to JSDoc. It appends each struct that it meets to types.
type typedefWriter struct{ types []reflect.Type }

func (w *typedefWriter) properties(t *testing.T, of reflect.Type) []string {
	var all []string
	for _, field := range reflect.VisibleFields(of) {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" || name == "-" {
			continue
		}
		unsetInEvent := of.Name() == "Event" && name != "n"
		if options != "" || unsetInEvent {
			name = "[" + name + "]"
		}
		all = append(all, fmt.Sprintf("{%s} %s", w.typeName(t, field.Type), name))
	}
	return all
}

func (w *typedefWriter) typeName(t *testing.T, of reflect.Type) string {
	switch kind := of.Kind(); {
	case kind == reflect.Bool:
		return "boolean"
	case kind == reflect.String:
		return "string"
	case kind >= reflect.Int && kind <= reflect.Float64:
		return "number"
	case kind == reflect.Slice:
		return w.typeName(t, of.Elem()) + "[]"
	case kind != reflect.Struct:
		t.Fatalf("the type %v has no translation to JSDoc", of)
	}
	if !slices.Contains(w.types, of) {
		w.types = append(w.types, of)
	}
	return of.Name()
}
