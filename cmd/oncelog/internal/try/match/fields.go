package match

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

// ownKey labels the key of a record, or the Idempotency-Key of a call.
const ownKey = "its key"

var words = lazy.Regexp(`[\pL\pN]+`)

// A Result is a record, a line or a call that the program has produced.
type Result struct {
	Key  string // of a record, or the Idempotency-Key of a call
	Text string
}

// fields returns the input keys in r by where they stand, such as "the field order.id" or "column 2 of 4". The elements
// of an array have the same label.
func (m *Matcher) fields(r Result) map[string][]string {
	found := map[string][]string{}
	add := func(label, value string) {
		if m.isKey(value) {
			found[label] = append(found[label], value)
		}
	}
	add(ownKey, r.Key)
	if columns := strings.Split(strings.ReplaceAll(r.Text, "\t", "|"), "|"); len(columns) > 1 {
		for i, column := range columns {
			add(fmt.Sprintf("column %d of %d", i+1, len(columns)), strings.TrimSpace(column))
		}
	}
	text := withoutJSON(r.Text, add)
	if !m.numeric { // other keys cannot be mistaken for a word
		return found
	}
	name := ""
	for i, word := range words().FindAllString(text, -1) {
		if add(fmt.Sprintf("word %d", i+1), word); !isNumber(word) {
			name = word
		} else if name != "" {
			add("the number after "+name, word)
		}
	}
	return found
}

// withoutJSON calls add for each string and number of the JSON values that follow each other in text, and returns the
// text around them.
func withoutJSON(text string, add func(label, value string)) string {
	start := strings.IndexAny(text, "{[")
	if start < 0 {
		return text
	}
	values, end := json.NewDecoder(strings.NewReader(text[start:])), start
	values.UseNumber()
	for {
		var value any
		if values.Decode(&value) != nil { // the rest is not JSON
			return text[:start] + " " + text[end:]
		}
		end = start + int(values.InputOffset())
		walk(value, "", add)
	}
}

func walk(value any, path string, add func(label, value string)) {
	switch value := value.(type) {
	case map[string]any:
		for name, inner := range value {
			walk(inner, path+"."+name, add)
		}
	case []any:
		for _, inner := range value {
			walk(inner, path, add)
		}
	case string, json.Number:
		label := "the array"
		if path != "" {
			label = "the field " + path[1:]
		}
		add(label, fmt.Sprint(value))
	}
}

func isNumber(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }

// IsSmallNumber reports whether key is a number that a result may contain by chance, as a quantity or in a date.
func IsSmallNumber(key string) bool {
	const maxDigits = 5
	return isNumber(key) && len(key) <= maxDigits
}

// FieldsWith returns the names of the fields of text whose value is key, without the names of the objects around them.
func FieldsWith(text, key string) (names []string) {
	m := new(Matcher)
	m.SetKeys([]string{key})
	for label := range m.fields(Result{Text: text}) {
		if name := label[strings.LastIndexAny(label, ". ")+1:]; !isNumber(name) {
			names = append(names, name)
		}
	}
	return names
}
