package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
)

// largeBytes is the size to which arrays and byte strings grow. It exceeds Kafka's default message.max.bytes.
const largeBytes = 1_100_000

// longName is the length of the names of added elements. It is valid for a topic.
const longName = 240

// equalElements is the label of the edge that grows an array by repeating its first element.
const equalElements = "1.1MB-equal"

// An edge replaces the value of one field.
type edge struct {
	label string
	apply func(field reflect.Value, c change)
	// shared marks a value that cannot contain the probe's name, so that probes with it can meet each other's state.
	shared bool
	large  bool
}

// A change is what an edge needs besides its field.
type change struct {
	name string     // the probe's unique name
	size func() int // returns the current size of the encoded request
}

// A field is a place in a request. Its path, such as Topics.Partitions.Offset, leads through the first element of each array.
type field struct {
	path  string
	value reflect.Value
}

// fieldsOf returns all fields below the struct that target points to. The path of an element that is not a struct ends in [0].
func fieldsOf(target any) []field {
	var fields []field
	var visit func(path string, v reflect.Value)
	visit = func(path string, v reflect.Value) {
		if v.Kind() == reflect.Struct {
			for i := range v.NumField() {
				if f := v.Type().Field(i); f.IsExported() && !f.Anonymous && f.Name != "Version" && f.Name != "UnknownTags" {
					visit(strings.TrimPrefix(path+"."+f.Name, "."), v.Field(i))
				}
			}
			return
		}
		fields = append(fields, field{path, v})
		switch {
		case v.Kind() == reflect.Pointer && !v.IsNil() && v.Elem().Kind() == reflect.Struct:
			visit(path, v.Elem())
		case v.Kind() != reflect.Slice || v.Len() == 0 || isBytes(v):
		case v.Index(0).Kind() == reflect.Struct:
			visit(path, v.Index(0))
		default:
			visit(path+"[0]", v.Index(0))
		}
	}
	visit("", reflect.ValueOf(target).Elem())
	return fields
}

func isBytes(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8
}

// edgesOf returns the edge values for f.
func edgesOf(f field) []edge {
	null := edge{label: "null", apply: func(v reflect.Value, _ change) { v.SetZero() }}
	switch v := f.value; {
	case v.Kind() == reflect.Bool:
		return []edge{{label: "flipped", apply: func(v reflect.Value, _ change) { v.SetBool(!v.Bool()) }}}
	case v.CanInt():
		return integerEdges(f)
	case v.CanFloat():
		var edges []edge
		for _, x := range []float64{-1, 0, 0.5, 1.5, 1e19, math.Inf(1), math.NaN()} {
			edges = append(edges, edge{label: fmt.Sprint(x), apply: func(v reflect.Value, _ change) { v.SetFloat(x) }})
		}
		return edges
	case v.Kind() == reflect.String:
		return stringEdges(f)
	case v.Kind() == reflect.Pointer && v.Type().Elem().Kind() == reflect.String:
		return append(stringEdges(f), null)
	case v.Kind() == reflect.Array: // a UUID
		unknown := func(v reflect.Value, _ change) { reflect.Copy(v, reflect.ValueOf([]byte("an unknown topic"))) }
		return []edge{{label: "zero", apply: null.apply}, {label: "unknown", apply: unknown}}
	case isBytes(v):
		return []edge{null, bytesEdge("empty", 0), bytesEdge("1-byte", 1), bytesEdge("900kB", 900_000), bytesEdge("1.1MB", largeBytes)}
	case v.Kind() == reflect.Slice:
		return append(arrayEdges(v), null)
	}
	return []edge{null}
}

func bytesEdge(label string, n int) edge {
	return edge{label: label, large: n > 1, apply: func(v reflect.Value, _ change) { v.SetBytes(bytes.Repeat([]byte{'x'}, n)) }}
}

func integerEdges(f field) []edge {
	constant := func(label string, n int64) edge {
		return edge{label: label, apply: func(v reflect.Value, _ change) { v.SetInt(n) }}
	}
	relative := func(label string, n int64) edge {
		return edge{label: label, apply: func(v reflect.Value, _ change) { v.SetInt(v.Int() + n) }}
	}
	bits := f.value.Type().Bits()
	highest := int64(math.MaxInt64) >> (64 - bits)
	edges := []edge{constant("min", -highest-1), constant("max", highest), relative("next", 1)}
	numbers := []int64{-2, -1, 0, 1}
	switch {
	case strings.HasSuffix(f.path, "Configs.Op"):
		edges, numbers = nil, []int64{0, 1, 2, 3} // after an unknown operation, Kafka's controller resigns, which fails other probes
	case strings.HasSuffix(f.path, "LeaderEpoch") || strings.HasSuffix(f.path, "FetchedEpoch") || strings.HasSuffix(f.path, "ProducerID"):
		numbers = []int64{-2, -1} // the brokers count these from different numbers, so a small one is valid on only one of them
	case f.path == "TimeoutMillis":
		numbers = []int64{-2, -1, 0} // the result of 1 ms depends on the machine
	case bits == 8: // an enumeration
		numbers = append(numbers, 2, 3, 4, 5, 8, 16, 32)
	case strings.HasSuffix(f.path, "Attributes"): // the codecs and the flags of a batch
		numbers = append(numbers, 2, 3, 4, 5, 8, 16, 32, 64)
	case strings.HasSuffix(f.path, ".Timestamp"): // ListOffsets gives small negative ones a meaning
		numbers = append(numbers, -3, -4, -5, -6, -7)
	case strings.HasSuffix(f.path, "Partition") || strings.HasSuffix(f.path, "Partitions"):
		edges, numbers = append(edges, relative("previous", -1)), append(numbers, 2) // the first one that the shared topics lack
	default:
		edges = append(edges, relative("previous", -1))
	}
	for _, n := range numbers {
		edges = append(edges, constant(strconv.FormatInt(n, 10), n))
	}
	return edges
}

func stringEdges(f field) []edge {
	text := func(label string, of func(name string) string) edge {
		return edge{label: label, shared: of("1") == of("2"), apply: func(v reflect.Value, c change) { setString(v, of(c.name)) }}
	}
	edges := []edge{
		text("empty", func(string) string { return "" }),
		text("blank", blankOf),
		text("other", func(name string) string { return name + "-other" }),
		text("symbols", func(name string) string { return name + " /:(é" }),
	}
	lengths := []int{math.MaxInt16}
	if strings.HasSuffix(f.path, "Topic") || strings.HasSuffix(f.path, "Names[0]") {
		lengths = append(lengths, 249, 250)
		edges = append(edges, text("dot", func(string) string { return "." }), text("dots", func(string) string { return ".." }))
	}
	for _, n := range lengths {
		edges = append(edges, text(fmt.Sprintf("%d-bytes", n), func(name string) string { return name + strings.Repeat("x", n-len(name)) }))
	}
	return edges
}

// blankOf returns white space that differs for each name.
func blankOf(name string) string {
	return strings.NewReplacer("0", " ", "1", "\t", " ", "", "[", "", "]", "").Replace(fmt.Sprintf("%08b", []byte(name)))
}

// setString sets a string, or a pointer to one.
func setString(v reflect.Value, s string) {
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	v.SetString(s)
}

func arrayEdges(v reflect.Value) []edge {
	edges := []edge{{label: "empty", apply: func(v reflect.Value, _ change) { v.Set(reflect.MakeSlice(v.Type(), 0, 0)) }}}
	if v.Len() == 0 {
		return edges
	}
	return append(edges,
		edge{label: "twice", apply: func(v reflect.Value, _ change) { extend(v, 1, false) }},
		edge{label: "one-more", apply: func(v reflect.Value, _ change) { extend(v, 1, true) }},
		edge{label: equalElements, large: true, apply: func(v reflect.Value, c change) { grow(v, c, false) }},
		edge{label: "1.1MB-distinct", large: true, apply: func(v reflect.Value, c change) { grow(v, c, true) }},
	)
}

// grow extends the array v until it takes more than largeBytes of the request.
func grow(v reflect.Value, c change, distinct bool) {
	before := c.size()
	extend(v, 1, distinct)
	if each := c.size() - before; each > 0 {
		extend(v, largeBytes/each, distinct)
	}
}

// extend appends n copies of the first element of the array v. If distinct is set, each copy names another object.
func extend(v reflect.Value, n int, distinct bool) {
	v.Grow(n)
	for range n {
		last := v.Len()
		v.SetLen(last + 1)
		v.Index(last).Set(v.Index(0))
		if distinct {
			rename(v.Index(last), scatter(last))
		}
	}
}

// scatter maps the numbers from 2 on to distinct numbers that are far apart. Consecutive keys make Kafka's hash tables take minutes.
func scatter(n int) int {
	if n < 2 {
		return n
	}
	return int(uint32(n) * 2654435761 % (1 << 30))
}

// rename makes v name the object number n. In a struct, it changes the name and the topic id, or else the first field.
func rename(v reflect.Value, n int) {
	switch {
	case v.CanInt():
		v.SetInt(v.Int() + int64(n))
	case reflect.Indirect(v).Kind() == reflect.String:
		name := fmt.Sprintf("%s-%08x", textOf(v), n) // long names keep the number of elements low, and Kafka fast
		setString(v, name+strings.Repeat("x", max(longName-len(name), 0)))
	case v.Kind() == reflect.Array && !v.IsZero():
		sum := sha256.Sum256(fmt.Append(nil, n))
		reflect.Copy(v, reflect.ValueOf(sum[:]))
	case v.Kind() == reflect.Slice && v.Len() > 0 && !isBytes(v):
		v.Set(reflect.AppendSlice(reflect.Zero(v.Type()), v))
		rename(v.Index(0), n)
	case v.Kind() == reflect.Struct:
		if id := v.FieldByName("TopicID"); id.IsValid() {
			rename(id, n)
		}
		for _, name := range []string{"Topic", "Name", "ResourceName", "MemberID", "Group", "GroupID"} {
			if f := v.FieldByName(name); textOf(f) != "" {
				rename(f, n)
				return
			}
		}
		rename(v.Field(0), n)
	}
}

// textOf returns the string that v is or points to, or else "".
func textOf(v reflect.Value) string {
	if v = reflect.Indirect(v); v.Kind() == reflect.String {
		return v.String()
	}
	return ""
}
