// Package ordered reads and writes JSON as Confluent's registry does. Unlike encoding/json, it keeps
// the order of the keys and the digits of numbers, because these are part of the text of a schema.
package ordered

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Kind says what a value is, in words.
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
	Content string   // of a string, or what JSON has for a number or a bool
	Items   []*Value // of an array
	Members []Member // of an object, each key once
}

// A Member is a key of an object, and its value.
type Member struct {
	Key   string
	Value *Value
}

// Text is a string.
func Text(text string) *Value {
	return &Value{Kind: String, Content: text}
}

// Boolean is true or false.
func Boolean(yes bool) *Value {
	return &Value{Kind: Bool, Content: strconv.FormatBool(yes)}
}

// Get finds the value of a key. It is nil if there is none.
func (v *Value) Get(key string) *Value {
	for _, member := range v.Members {
		if member.Key == key {
			return member.Value
		}
	}
	return nil
}

// At is the value of a key, or null if there is none.
func (v *Value) At(key string) *Value {
	if found := v.Get(key); found != nil {
		return found
	}
	return &Value{}
}

// Add adds a key at the end.
func (v *Value) Add(key string, value *Value) {
	v.Members = append(v.Members, Member{key, value})
}

// Sorted is the value with the keys of all objects in it in alphabetical order.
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

// JSON is the text of the value without spaces.
func (v *Value) JSON() string {
	return v.Write(func(number string) string { return number })
}

// Write is like JSON, with the form that a function gives to numbers, such as Double.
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

// comma stands between values, so not before the first one.
func comma(place int) string {
	return ","[:min(place, 1)]
}

// quote writes a string. Only what JSON requires is escaped.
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
