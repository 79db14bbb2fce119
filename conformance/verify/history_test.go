package verify

import (
	"bytes"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// ReadHistory reads a stored history, with every event kind and field, and History.Write writes it
// back identically.
func TestSavedHistoriesStayReadable(t *testing.T) {
	written, err := os.ReadFile("testdata/written.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	// The file lacks these kinds.
	written = append(written, `{"kind":"complete","at":8}`+"\n"...)
	written = append(written, `{"kind":"dead-letter","at":9,"topic":"t","value":"a","group":"g","deliveries":1,"type":"reject"}`+"\n"...)
	written = append(written, `{"kind":"bump","at":10,"since":3,"process":"t/0","producer_id":2,"epoch":1,"error":"fenced"}`+"\n"...)
	written = append(written, `{"kind":"minimums","at":10,"minimums":{"acked":20,"faults":{"kill-leader":1}}}`+"\n"...)
	for _, kind := range []string{"restart", "resumed", "restart-failed", "topic-lost", "unread", "begin", "full"} {
		written = append(written, `{"kind":"`+kind+`","at":11}`+"\n"...)
	}
	h, err := ReadHistory(bytes.NewReader(written))
	if err != nil {
		t.Fatal(err)
	}
	var again bytes.Buffer
	if err := h.Write(&again); err != nil || again.String() != string(written) {
		t.Errorf("%v; written again:\n%s", err, &again)
	}
	for _, kind := range kinds {
		if !slices.ContainsFunc(h, func(e Event) bool { return e.Kind == kind }) {
			t.Errorf("the sample has no %s", kind)
		}
	}
	var all Event
	for _, e := range h {
		for i := range reflect.TypeFor[Event]().NumField() {
			if field := reflect.ValueOf(e).Field(i); !field.IsZero() {
				reflect.ValueOf(&all).Elem().Field(i).Set(field)
			}
		}
	}
	for i := range reflect.TypeFor[Event]().NumField() {
		if reflect.ValueOf(all).Field(i).IsZero() {
			t.Errorf("the sample has no %s", reflect.TypeFor[Event]().Field(i).Name)
		}
	}
}

// Every declared event Kind is in the list of kinds that ReadHistory accepts.
func TestKindsAreListed(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "history.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	listed := 0
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok {
			return true
		}
		if of, named := spec.Type.(*ast.Ident); named && of.Name == "Kind" {
			name, err := strconv.Unquote(spec.Values[0].(*ast.BasicLit).Value)
			if err != nil || !slices.Contains(kinds, Kind(name)) {
				t.Errorf("%s (%q) is not in kinds: %v", spec.Names[0], name, err)
			}
			listed++
		}
		return true
	})
	if listed != len(kinds) {
		t.Errorf("%d kinds are declared and %d are listed", listed, len(kinds))
	}
}

func TestHistoriesAreReadAsEditorsSaveThem(t *testing.T) {
	want := History{{Kind: Round}, {Kind: Send, Process: "a", Topic: "t", Value: "é"}}
	lines := []string{`{"kind":"round"}`, `{"kind":"send","process":"a","topic":"t","value":"é"}`}
	for name, text := range map[string]string{
		"as written": strings.Join(lines, "\n") + "\n", "CRLF": strings.Join(lines, "\r\n"), "CR": strings.Join(lines, "\r"),
		"byte-order mark": "\uFEFF" + strings.Join(lines, "\n"), "blank lines": "\n" + strings.Join(lines, "\n \n\t\r\n") + "\n\n",
	} {
		if got, err := ReadHistory(strings.NewReader(text)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %+v and %v", name, got, err)
		}
	}
}

// ReadHistory rejects an invalid event with its line number, because a skipped event could be the one that shows the bug.
func TestWrongEventsAreNamedByTheirLines(t *testing.T) {
	for line, want := range map[string]string{
		`{"kind":"acked","process":"a","topic":"t","value":"x"}`:         `line 3: kind "acked" is not known`,
		`{"kind":"Ack","process":"a","topic":"t","value":"x"}`:           `line 3: kind "Ack" is not known`,
		`{"process":"a","topic":"t","value":"x"}`:                        `line 3: the event has no kind`,
		`{"kind":"ack","process":"a","topic":"t","ofset":1,"value":"x"}`: `line 3: unknown field "ofset"`,
		`{"kind":"ack","offset":"7"}`:                                    `line 3: field "offset" must be a whole number`,
		"{\"kind\":\"ack\",\"value\":\"\xe9\"}":                          `line 3: not UTF-8, save the file as UTF-8`,
	} {
		if h, err := ReadHistory(strings.NewReader("{\"kind\":\"round\"}\n\n" + line + "\n")); err == nil || err.Error() != want || h != nil {
			t.Errorf("%s\n got %v\nwant %s", line, err, want)
		}
	}
	if _, err := ReadHistory(strings.NewReader("{\x00\"\x00")); err == nil || !strings.Contains(err.Error(), "line 1: not UTF-8") {
		t.Errorf("UTF-16: %v", err)
	}
}

func TestAHistoryIsReadOnlyIfItFitsInMemory(t *testing.T) {
	const line = `{"kind":"round"}`
	text, needed := strings.Repeat(line+"\n", 3), 3*memoryFor([]byte(line))
	if h, err := ReadHistoryWithin(strings.NewReader(text), needed); err != nil || len(h) != 3 {
		t.Errorf("with enough memory: %d events and %v", len(h), err)
	}
	if h, err := ReadHistoryWithin(strings.NewReader(text), needed-1); !errors.Is(err, ErrTooLarge) || h != nil {
		t.Errorf("with a byte less: %d events and %v", len(h), err)
	}
	if _, err := ReadHistoryWithin(strings.NewReader("a,b\n"+text), needed); err == nil || !strings.HasPrefix(err.Error(), "line 1: ") {
		t.Errorf("a large file that is no history: %v", err)
	}
}
