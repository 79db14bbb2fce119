package avro

import (
	"math"
	"strconv"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// index computes the derived attributes of all nodes: weight, logical type and lookup tables. All types must be defined.
func index(nodes []*node) {
	for _, one := range nodes {
		one.weight = weigh(one)
		one.logical, one.precision, one.scale = logicalType(one)
	}
	for _, one := range nodes {
		indexNames(one)
	}
}

func indexNames(of *node) {
	if of.named() || of.kind == "union" {
		of.positions = map[string]int{}
	}
	for i, symbol := range of.symbols {
		of.positions[symbol] = i
	}
	addNames(of, len(of.fields), func(i int) []string { return []string{of.fields[i].name} })
	addNames(of, len(of.fields), func(i int) []string { return of.fields[i].aliases })
	if of.kind == "union" {
		indexUnion(of)
	}
}

func indexUnion(of *node) {
	addNames(of, len(of.branches), func(i int) []string { return []string{of.branches[i].label()} })
	addNames(of, len(of.branches), func(i int) (names []string) {
		branch := of.branches[i]
		if branch.logical != "" { // as goavro names it
			names = append(names, branch.kind+"."+branch.logical)
		}
		if branch.named() {
			names = append(names, branch.name.local)
		}
		return names
	})
	of.byKind = map[ordered.Kind][]int{}
	for i, branch := range of.branches {
		for _, kind := range kindsOf(branch) {
			of.byKind[kind] = append(of.byKind[kind], i)
		}
	}
}

// addNames adds the names that namesOf returns for each of count fields or branches to of.positions. It skips names
// that are already present or that several of them share.
func addNames(of *node, count int, namesOf func(int) []string) {
	claims := map[string][]int{}
	for i := range count {
		for _, name := range namesOf(i) {
			claims[name] = append(claims[name], i)
		}
	}
	for name, by := range claims {
		if _, taken := of.positions[name]; !taken && len(by) == 1 {
			of.positions[name] = by[0]
		}
	}
}

// kindsOf returns the kinds of JSON values that a type accepts.
func kindsOf(of *node) []ordered.Kind {
	if of.floating() || of.decimal() {
		return []ordered.Kind{ordered.Number, ordered.String}
	}
	return []ordered.Kind{plainKind(of)}
}

// plainKind returns the kind of JSON value that Avro's specification uses for a type other than a union.
func plainKind(of *node) ordered.Kind {
	switch of.kind {
	case "null":
		return ordered.Null
	case "boolean":
		return ordered.Bool
	case "int", "long", "float", "double":
		return ordered.Number
	case "array":
		return ordered.Array
	case "record", "map":
		return ordered.Object
	}
	return ordered.String
}

func (n *node) decimal() bool {
	return n.logical == "decimal" || n.logical == "big-decimal"
}

// logicalType returns the logical type of a node. As the specification requires, an unknown or invalid one is ignored.
func logicalType(of *node) (logical string, precision, scale int) {
	valid := false
	switch logical = of.source.At("logicalType").Content; logical {
	case "date", "time-millis":
		valid = of.kind == "int"
	case "time-micros", "timestamp-millis", "timestamp-micros", "timestamp-nanos",
		"local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos":
		valid = of.kind == "long"
	case "uuid":
		valid = of.kind == "string" || of.kind == "fixed" && of.size == 16
	case "duration":
		valid = of.kind == "fixed" && of.size == 12
	case "big-decimal":
		valid = of.kind == "bytes"
	case "decimal":
		precision, scale = natural(of.source.At("precision")), 0
		if written := of.source.Get("scale"); written != nil {
			scale = natural(written)
		}
		fits := of.kind == "bytes" || of.kind == "fixed" && float64(precision) <= math.Log10(2)*(8*float64(of.size)-1)
		valid = fits && precision > 0 && scale >= 0 && scale <= precision
	}
	if !valid {
		return "", 0, 0
	}
	return logical, precision, scale
}

// natural returns a JSON number as a non-negative 32-bit integer, or -1 if it is anything else.
func natural(value *ordered.Value) int {
	number, err := strconv.ParseInt(value.Content, 10, 32)
	if value.Kind != ordered.Number || err != nil {
		return -1
	}
	return max(int(number), -1)
}
