package avro

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// A shape is a random type. It shares no code with the nodes of a parsed schema.
type shape struct {
	label  string // in a union
	text   string // in a schema
	sample func(depth int) sample

	fallback func() (text string, shown *ordered.Value) // returns a default; nil if the shape gets none
}

// A sample is a random value. All branches in it are named.
type sample struct {
	typed *ordered.Value // without some fields that have a default
	whole *ordered.Value
}

// A generator creates random schemas and values. It uses few names, so that many values fit several branches or look
// like the name of one.
type generator struct {
	*rand.Rand
	named    []shape
	count    int
	wrappers map[*ordered.Value]bool // the objects that name a branch
}

func newGenerator(seed uint64, number int) *generator {
	return &generator{Rand: rand.New(rand.NewPCG(seed, uint64(number))), wrappers: map[*ordered.Value]bool{}}
}

func pick[T any](g *generator, items ...T) T {
	return items[g.IntN(len(items))]
}

func (g *generator) word() string {
	return pick(g, "a", "b", "A", "B", "map", "string", "int", "T1", "T2", "NaN")
}

func number(text string) *ordered.Value {
	return &ordered.Value{Kind: ordered.Number, Content: text}
}

func scalar(label, text string, value func() *ordered.Value) shape {
	return shape{label: label, text: text,
		sample: func(int) sample {
			one := value()
			return sample{one, one}
		},
		fallback: func() (string, *ordered.Value) {
			one := value()
			return one.JSON(), one
		},
	}
}

func (g *generator) shape(depth int) shape {
	if depth > 0 && g.IntN(4) == 0 {
		return g.union(depth)
	}
	return g.branch(depth)
}

// branch returns a random Avro type other than a union, nested at most depth levels.
func (g *generator) branch(depth int) shape {
	switch choice := g.IntN(12); {
	case choice < 4 && depth > 0:
		return g.record(depth)
	case choice < 6 && depth > 0:
		return g.collection(g.shape(depth - 1))
	case choice == 6 && len(g.named) > 0:
		return pick(g, g.named...)
	}
	return pick(g, g.integer, g.integer, g.float, g.text, g.binary, g.decimal, g.enum, g.constant)()
}

// name returns a new full name for an Avro type, and the JSON attributes that define it. Types have a namespace, so
// that they can be used in any other.
func (g *generator) name() (full, attributes string) {
	g.count++
	space, local := pick(g, "x", "x.y"), "T"+strconv.Itoa(g.count)
	full = space + "." + local
	attributes = pick(g, fmt.Sprintf(`"name":%q`, full), fmt.Sprintf(`"namespace":%q,"name":%q`, space, local))
	return full, attributes + g.extras()
}

func (g *generator) extras() string {
	return pick(g, "", "", "", `,"doc":"é\n"`, `,"doc":null`, `,"aliases":["a","b","a"]`,
		`,"p":{"z":1.50,"a":[1e7]}`, " /* note */ ", "// note\n")
}

// define registers the named Avro type one, so that types generated later can refer to it by name, and returns it.
func (g *generator) define(one shape) shape {
	use := one
	use.text = strconv.Quote(one.label)
	g.named = append(g.named, use)
	return one
}

func (g *generator) constant() shape {
	if g.IntN(2) == 0 {
		return scalar("boolean", `"boolean"`, func() *ordered.Value { return ordered.Boolean(g.IntN(2) == 0) })
	}
	return scalar("null", `"null"`, func() *ordered.Value { return &ordered.Value{} })
}

func (g *generator) integer() shape {
	kind, shift := "int", 32
	logical := pick(g, "", "", "date", "time-millis", "decimal")
	if g.IntN(2) == 0 {
		kind, shift = "long", 0
		logical = pick(g, "", "", "", "time-micros", "timestamp-millis", "timestamp-nanos", "local-timestamp-micros")
	}
	text := strconv.Quote(kind)
	if logical != "" {
		text = fmt.Sprintf(`{"type":%q,"logicalType":%q}`, kind, logical)
	}
	return scalar(kind, text, func() *ordered.Value {
		return number(fmt.Sprint(pick(g, g.Int64N(3)<<shift, int64(g.Uint64())>>g.IntN(64), math.MinInt64, math.MaxInt64) >> shift))
	})
}

func (g *generator) float() shape {
	kind, bits := "double", 64
	if g.IntN(2) == 0 {
		kind, bits = "float", 32
	}
	one := scalar(kind, strconv.Quote(kind), func() *ordered.Value {
		value := pick(g, float64(g.IntN(3)), 0.1, math.Copysign(0, -1), g.NormFloat64(), float64(math.Float32frombits(g.Uint32())))
		if bits == 64 && g.IntN(4) == 0 {
			value = math.Float64frombits(g.Uint64())
		}
		if math.IsNaN(value) || g.IntN(10) == 0 {
			return ordered.Text(pick(g, "NaN", "Infinity", "-Infinity"))
		}
		return number(strconv.FormatFloat(value, 'g', -1, bits))
	})
	one.fallback = func() (string, *ordered.Value) { return pick(g, "2.5", "2.50", "25e-1"), number("2.5") }
	return one
}

func (g *generator) text() shape {
	if g.IntN(4) == 0 {
		return scalar("string", `{"type":"string","logicalType":"uuid"}`, func() *ordered.Value {
			return ordered.Text(fmt.Sprintf("%08x-0000-4000-8000-%012x", g.Uint32(), g.Uint32()))
		})
	}
	return scalar("string", pick(g, `"string"`, `{"type":"string"}`), func() *ordered.Value {
		return ordered.Text(pick(g, g.word(), g.word(), "", "12.34", "é€😀\u2028\ufffd", "\x00\"\\\n\x7f"))
	})
}

func (g *generator) binary() shape {
	value := func(size int) *ordered.Value {
		var chars []rune
		for range size {
			chars = append(chars, pick(g, 'A', '1', g.Int32N(256)))
		}
		return ordered.Text(string(chars))
	}
	if g.IntN(2) == 0 {
		invalid := pick(g, "", `,"precision":0`, `,"precision":"4"`, `,"precision":2,"scale":3`, `,"precision":2,"scale":-1`)
		text := pick(g, `"bytes"`, `{"type":"bytes","logicalType":"decimal"`+invalid+"}")
		return scalar("bytes", text, func() *ordered.Value { return value(g.IntN(4)) })
	}
	full, attributes := g.name()
	size := pick(g, 0, 1, 1, 12, 16)
	attributes += pick(g, "", `,"logicalType":"uuid"`, `,"logicalType":"duration"`, `,"logicalType":"decimal","precision":39`)
	return g.define(scalar(full, fmt.Sprintf(`{"type":"fixed",%s,"size":%d}`, attributes, size), func() *ordered.Value { return value(size) }))
}

func (g *generator) decimal() shape {
	precision := 1 + g.IntN(38)
	scale, varies := g.IntN(precision+1), false
	attributes := fmt.Sprintf(`"logicalType":"decimal","precision":%d,"scale":%d`, precision, scale)
	one := scalar("bytes", `{"type":"bytes",`+attributes+"}", func() *ordered.Value {
		digits := pick(g, "", "-")
		for range 1 + g.IntN(precision) {
			digits += pick(g, "0", "9", strconv.Itoa(g.IntN(10)))
		}
		if varies {
			scale = g.IntN(20)
		}
		exact, _ := new(big.Rat).SetString(fmt.Sprintf("%se-%d", digits, scale))
		return number(exact.FloatString(scale))
	})
	one.fallback = nil
	switch g.IntN(5) {
	case 0:
		one.text, varies = `{"type":"bytes","logicalType":"big-decimal"}`, true
	case 1, 2:
		full, name := g.name()
		one.label, one.text = full, fmt.Sprintf(`{"type":"fixed",%s,"size":%d,%s}`, name, precision/2+1, attributes)
		g.define(one)
	}
	return one
}

func (g *generator) enum() shape {
	full, attributes := g.name()
	symbols := pick(g, []string{"A", "B"}, []string{"B"}, []string{"a", "NaN", "A"})
	attributes += pick(g, "", `,"default":null`, `,"default":`+strconv.Quote(symbols[0]))
	text := fmt.Sprintf(`{"type":"enum",%s,"symbols":["%s"]}`, attributes, strings.Join(symbols, `","`))
	return g.define(scalar(full, text, func() *ordered.Value { return ordered.Text(pick(g, symbols...)) }))
}

func (g *generator) collection(item shape) shape {
	one, kind := shape{label: "array", text: `{"type":"array","items":` + item.text + "}"}, ordered.Array
	if g.IntN(2) == 0 {
		one, kind = shape{label: "map", text: `{"type":"map","values":` + item.text + "}"}, ordered.Object
	}
	one.sample = func(depth int) sample {
		all := sample{&ordered.Value{Kind: kind}, &ordered.Value{Kind: kind}}
		for range g.IntN(4) * min(max(depth, 0), 1) {
			key, part := pick(g, g.word(), "x.T1", "é\""), item.sample(depth-1)
			if kind == ordered.Array {
				all.typed.Items, all.whole.Items = append(all.typed.Items, part.typed), append(all.whole.Items, part.whole)
			} else if all.whole.Get(key) == nil {
				all.typed.Add(key, part.typed)
				all.whole.Add(key, part.whole)
			}
		}
		return all
	}
	one.fallback = func() (string, *ordered.Value) {
		return (&ordered.Value{Kind: kind}).JSON(), &ordered.Value{Kind: kind}
	}
	return one
}

func (g *generator) wrap(label string, value *ordered.Value) *ordered.Value {
	if label == "null" {
		return value
	}
	wrapper := &ordered.Value{Kind: ordered.Object}
	wrapper.Add(label, value)
	g.wrappers[wrapper] = true
	return wrapper
}

// union returns a random Avro union type that begins with the given branches. Its sample values use the first branch
// once their nesting depth is exhausted.
func (g *generator) union(depth int, branches ...shape) shape {
	for range 1 + g.IntN(4) {
		defined := len(g.named)
		one := g.branch(depth - 1)
		if slices.ContainsFunc(branches, func(other shape) bool { return other.label == one.label }) {
			g.named = g.named[:defined]
			continue
		}
		branches = append(branches, one)
	}
	var texts []string
	for _, one := range branches {
		texts = append(texts, one.text)
	}
	first := branches[0]
	union := shape{text: "[" + strings.Join(texts, ",") + "]", sample: func(depth int) sample {
		one := first
		if depth > 0 {
			one = pick(g, branches...)
		}
		part := one.sample(depth - 1)
		return sample{g.wrap(one.label, part.typed), g.wrap(one.label, part.whole)}
	}}
	if first.fallback != nil {
		union.fallback = func() (string, *ordered.Value) {
			text, shown := first.fallback()
			return text, g.wrap(first.label, shown)
		}
	}
	return union
}

func (g *generator) record(depth int) shape {
	type part struct {
		name     string
		of       shape
		fallback *ordered.Value
	}
	var parts []part
	full, attributes := g.name()
	self := shape{label: full, text: strconv.Quote(full), sample: func(depth int) sample {
		all := sample{&ordered.Value{Kind: ordered.Object}, &ordered.Value{Kind: ordered.Object}}
		for _, one := range parts {
			if one.fallback != nil && g.IntN(2) == 0 {
				all.whole.Add(one.name, one.fallback)
				continue
			}
			value := one.of.sample(depth - 1)
			all.typed.Add(one.name, value.typed)
			all.whole.Add(one.name, value.whole)
		}
		return all
	}}
	var texts []string
	for _, name := range pick(g, nil, []string{"a"}, []string{"a"}, []string{"a", "b"}, []string{g.word()}, []string{"b", "c", "d", "map"}) {
		one := part{name: name, of: g.fieldShape(depth, self)}
		text := fmt.Sprintf(`{"name":%q,"type":%s%s%s`, name, one.of.text, g.extras(), pick(g, "", "", `,"order":"IGNORE"`))
		if one.of.fallback != nil && g.IntN(3) == 0 {
			var written string
			written, one.fallback = one.of.fallback()
			text += `,"default":` + written
		}
		parts, texts = append(parts, one), append(texts, text+"}")
	}
	self.text = fmt.Sprintf(`{"type":"record",%s,"fields":[%s]}`, attributes, strings.Join(texts, ","))
	return g.define(self)
}

// fieldShape returns a random Avro type for a field of the record self. It may contain self, in a union or a collection.
func (g *generator) fieldShape(depth int, self shape) shape {
	switch g.IntN(10) {
	case 0:
		return g.union(depth, g.constant(), self)
	case 1:
		return g.collection(self)
	}
	return g.shape(depth - 1)
}
