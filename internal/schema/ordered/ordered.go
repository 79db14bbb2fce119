// Package ordered reads and writes JSON as Confluent's registry does. Unlike encoding/json, it keeps
// the order of the keys and the digits of numbers, because these are part of the text of a schema.
package ordered

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Kind is the type of a JSON value, as it is described in error messages.
type Kind string

// The kinds of values.
const (
	Null   Kind = ""
	Bool   Kind = "true or false"
	Number Kind = "a number"
	String Kind = "a string"
	Array  Kind = "an array"
	Object Kind = "an object"
)

// A Value is a JSON value.
type Value struct {
	Kind    Kind
	Content string   // the content of a string, or the JSON text of a number or bool
	Items   []*Value // of an array
	Members []Member // of an object, each key once
}

// A Member is a key of an object, and its value.
type Member struct {
	Key   string
	Value *Value
}

// Text returns a JSON string value.
func Text(text string) *Value {
	return &Value{Kind: String, Content: text}
}

// Boolean returns a JSON true or false.
func Boolean(yes bool) *Value {
	return &Value{Kind: Bool, Content: strconv.FormatBool(yes)}
}

// Get returns the value of a key, or nil if there is none.
func (v *Value) Get(key string) *Value {
	for _, member := range v.Members {
		if member.Key == key {
			return member.Value
		}
	}
	return nil
}

// At returns the value of a key, or a JSON null if there is none. It never returns nil.
func (v *Value) At(key string) *Value {
	if found := v.Get(key); found != nil {
		return found
	}
	return &Value{}
}

// Add appends a member to the object.
func (v *Value) Add(key string, value *Value) {
	v.Members = append(v.Members, Member{key, value})
}

// Sorted returns a deep copy of v with the keys of all objects in alphabetical order.
func (v *Value) Sorted() *Value {
	sorted := &Value{Kind: v.Kind, Content: v.Content}
	for _, item := range v.Items {
		sorted.Items = append(sorted.Items, item.Sorted())
	}
	for _, member := range v.Members {
		sorted.Add(member.Key, member.Value.Sorted())
	}
	slices.SortFunc(sorted.Members, func(a, b Member) int { return strings.Compare(a.Key, b.Key) })
	return sorted
}

// JSON returns the JSON text of v without white space.
func (v *Value) JSON() string {
	return v.Write(func(number string) string { return number })
}

// Write returns the JSON text of v without white space, with each number formatted by the function number, such as Double.
func (v *Value) Write(number func(string) string) string {
	var out strings.Builder
	v.write(&out, number)
	return out.String()
}

func (v *Value) write(out *strings.Builder, number func(string) string) {
	switch v.Kind {
	case Null:
		out.WriteString("null")
	case Bool:
		out.WriteString(v.Content)
	case Number:
		out.WriteString(number(v.Content))
	case String:
		quote(out, v.Content)
	case Array:
		out.WriteByte('[')
		for i, item := range v.Items {
			out.WriteString(comma(i))
			item.write(out, number)
		}
		out.WriteByte(']')
	case Object:
		out.WriteByte('{')
		for i, member := range v.Members {
			out.WriteString(comma(i))
			quote(out, member.Key)
			out.WriteByte(':')
			member.Value.write(out, number)
		}
		out.WriteByte('}')
	}
}

// comma returns the separator before the element at index place: "" for the first, and "," otherwise.
func comma(place int) string {
	return ","[:min(place, 1)]
}

// quote writes text to out as a JSON string, escaping only the characters that JSON requires.
func quote(out *strings.Builder, text string) {
	const short = "\"\\\b\t\n\f\r"
	out.WriteByte('"')
	for _, char := range text {
		at := strings.IndexRune(short, char)
		switch {
		case at >= 0:
			out.WriteByte('\\')
			out.WriteByte(`"\btnfr`[at])
		case char < ' ':
			fmt.Fprintf(out, `\u%04X`, char)
		default:
			out.WriteRune(char)
		}
	}
	out.WriteByte('"')
}
