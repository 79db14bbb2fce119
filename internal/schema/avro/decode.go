package avro

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// A decoder reads Avro's binary encoding and writes JSON. Each value adds to the JSON, so the limit on its size also limits the work.
type decoder struct {
	rest  []byte
	out   []byte
	size  int // of the whole record
	limit int // of out
	steps int // remaining steps for bare
	depth int
	dates bool // whether dates and times become text
}

func newDecoder(payload []byte) *decoder {
	counted := min(len(payload), maxCountedBytes)
	return &decoder{
		rest:  payload,
		size:  len(payload),
		limit: min(baseJSONBytes+jsonPerByte*counted, maxRecordBytes),
		steps: decodeSteps + stepsPerByte*counted,
	}
}

var errShort = errors.New("the record ends too early")

func (d *decoder) tooLarge() error {
	return limitError(fmt.Sprintf("the JSON exceeds the limit of %d bytes for a record of %d bytes", d.limit, d.size))
}

func (d *decoder) read(of *node) error {
	if d.depth >= maxDepth {
		return errDepth
	}
	d.depth++
	err := d.value(of)
	d.depth--
	if len(d.out) > d.limit {
		return d.tooLarge()
	}
	return err
}

func (d *decoder) value(of *node) error {
	switch of.kind {
	case "null":
		d.out = append(d.out, "null"...)
		return nil
	case "boolean":
		return d.boolean()
	case "int", "long":
		return d.number(of)
	case "float", "double":
		return d.float(of)
	case "string", "bytes", "fixed":
		return d.text(of)
	case "enum":
		position, err := d.position(of, len(of.symbols))
		if err == nil {
			d.quote(of.symbols[position])
		}
		return err
	case "array":
		return d.blocks("[]", func(i int) error { return d.item(of, i) })
	case "map":
		keys := map[string]bool{}
		return d.blocks("{}", func(int) error { return d.member(of, keys) })
	case "record":
		return d.record(of)
	}
	return d.union(of)
}

func (d *decoder) number(of *node) error {
	number, err := d.integer(of.bits())
	if d.dates && of.isTime() {
		if text := timeText(of.logical, number); text != "" {
			d.quote(text)
			return err
		}
	}
	d.out = strconv.AppendInt(d.out, number, 10)
	return err
}

func (d *decoder) take(count int64) ([]byte, error) {
	if count < 0 {
		return nil, fmt.Errorf("the length %d is negative", count)
	}
	if count > int64(len(d.rest)) {
		return nil, errShort
	}
	data := d.rest[:count]
	d.rest = d.rest[count:]
	return data, nil
}

func (d *decoder) integer(bits int) (int64, error) {
	number, length := binary.Varint(d.rest)
	switch {
	case length == 0:
		return 0, errShort
	case length < 0 || bits == 32 && number != int64(int32(number)):
		return 0, fmt.Errorf("a number has more than %d bits", bits)
	}
	d.rest = d.rest[length:]
	return number, nil
}

// sized reads a length and that many bytes.
func (d *decoder) sized() ([]byte, error) {
	length, err := d.integer(64)
	if err != nil {
		return nil, err
	}
	return d.take(length)
}

// position reads the index of an enum symbol or a union branch, and returns an error unless it is in [0, count).
func (d *decoder) position(of *node, count int) (int, error) {
	position, err := d.integer(32)
	if err == nil && (position < 0 || position >= int64(count)) {
		err = fmt.Errorf("the %s has no index %d; it has %d choices", of.kind, position, count)
	}
	return int(position), err
}

func (d *decoder) boolean() error {
	data, err := d.take(1)
	if err != nil {
		return err
	}
	if data[0] > 1 {
		return fmt.Errorf("the byte %d is not a boolean", data[0])
	}
	d.out = strconv.AppendBool(d.out, data[0] == 1)
	return nil
}

func (d *decoder) float(of *node) error {
	data, err := d.take(int64(of.bits() / 8))
	if err != nil {
		return err
	}
	number := float64(math.Float32frombits(binary.LittleEndian.Uint32(data)))
	if of.kind == "double" {
		number = math.Float64frombits(binary.LittleEndian.Uint64(data))
	}
	switch {
	case math.IsNaN(number):
		d.quote("NaN")
	case math.IsInf(number, 1):
		d.quote("Infinity")
	case math.IsInf(number, -1):
		d.quote("-Infinity")
	default:
		d.out = strconv.AppendFloat(d.out, number, 'g', -1, of.bits())
	}
	return nil
}

// text decodes a value of type string, bytes or fixed, and appends it to the output as a JSON string, or as a number if
// it is a decimal.
func (d *decoder) text(of *node) (err error) {
	var data []byte
	if of.kind == "fixed" {
		data, err = d.take(int64(of.size))
	} else {
		data, err = d.sized()
	}
	switch {
	case err != nil:
		return err
	case len(data) > d.limit:
		return d.tooLarge()
	case of.decimal():
		exact, err := readDecimal(of, data)
		d.out = append(d.out, exact.String()...)
		return err
	case of.kind == "string":
		d.quote(string(data))
		return nil
	}
	d.out = append(d.out, '"')
	for i := 0; i < len(data) && len(d.out) <= d.limit; i++ {
		d.char(rune(data[i]), data[i] > '~')
	}
	d.out = append(d.out, '"')
	return nil
}

// quote appends text to the output as a JSON string. A byte that is not valid UTF-8 becomes an escape from \udc80 to
// \udcff, which ordered.Record reads as that byte.
func (d *decoder) quote(text string) {
	d.out = append(d.out, '"')
	for i, char := range text {
		switch {
		case len(d.out) > d.limit:
			return
		case char == utf8.RuneError && !strings.HasPrefix(text[i:], "\ufffd"):
			d.char(0xdc00+rune(text[i]), true)
		default:
			d.char(char, char == '\u2028' || char == '\u2029')
		}
	}
	d.out = append(d.out, '"')
}

// char appends one character of a JSON string to the output, as an escape if JSON requires it or escaped is set.
func (d *decoder) char(char rune, escaped bool) {
	const hex = "0123456789abcdef"
	if char >= ' ' && char != '"' && char != '\\' && !escaped {
		d.out = utf8.AppendRune(d.out, char)
	} else if at := strings.IndexRune("\"\\\b\t\n\f\r", char); at >= 0 {
		d.out = append(d.out, '\\', `"\btnfr`[at])
	} else {
		d.out = append(d.out, '\\', 'u', hex[char>>12], hex[char>>8&15], hex[char>>4&15], hex[char&15])
	}
}

// blocks reads the blocks of an array or a map, and calls item with the index of each item. It writes the two
// characters of brackets around the items, and commas between them.
func (d *decoder) blocks(brackets string, item func(int) error) error {
	d.out = append(d.out, brackets[0])
	for i := 0; ; {
		count, err := d.integer(32)
		if count < 0 { // the size of the block follows
			count = -count
			_, err = d.integer(64)
		}
		if err != nil || count == 0 {
			d.out = append(d.out, brackets[1])
			return err
		}
		for range count {
			if i > 0 {
				d.out = append(d.out, ',')
			}
			if err := item(i); err != nil {
				return err
			}
			i++
		}
	}
}

func (d *decoder) item(of *node, i int) error {
	if err := d.read(of.item); err != nil {
		return inItem(strconv.Itoa(i), err)
	}
	return nil
}

func (d *decoder) member(of *node, keys map[string]bool) error {
	data, err := d.sized()
	if err != nil {
		return err
	}
	key := string(data)
	if keys[key] {
		return fmt.Errorf("the map has the key %.80q twice", key)
	}
	keys[key] = true
	d.quote(key)
	d.out = append(d.out, ':')
	if err := d.read(of.item); err != nil {
		return inItem(key, err)
	}
	return nil
}

func (d *decoder) record(of *node) error {
	d.out = append(d.out, '{')
	for i, one := range of.fields {
		if i > 0 {
			d.out = append(d.out, ',')
		}
		d.quote(one.name)
		d.out = append(d.out, ':')
		if err := d.read(one.of); err != nil {
			return inField(one.name, err)
		}
	}
	d.out = append(d.out, '}')
	return nil
}

func (d *decoder) union(of *node) error {
	position, err := d.position(of, len(of.branches))
	if err != nil {
		return err
	}
	start := len(d.out)
	if err := d.read(of.branches[position]); err != nil || d.bare(of, position, d.out[start:]) {
		return err
	}
	end := len(d.out)
	d.out = append(d.out, '{')
	d.quote(of.branches[position].label())
	name := append(slices.Clone(d.out[end:]), ':')
	d.out = append(slices.Insert(d.out[:end], start, name...), '}')
	return nil
}

// bare reports whether the JSON text of a union's value needs no branch name, because the encoder would choose the
// branch at position for it anyway. It returns false if finding out exceeds a limit.
func (d *decoder) bare(of *node, position int, text []byte) bool {
	if d.dates && of.branches[position].isTime() || len(of.byKind[kindOf(text)]) == 1 && !mayNameBranch(of, text) {
		return true
	}
	if len(text) > min(maxBareBytes, d.steps) {
		return false
	}
	value, err := ordered.Record.Parse(string(text))
	if err != nil {
		return false
	}
	e := &encoder{steps: d.steps - len(text)/2, depth: d.depth, trying: true}
	chosen, _ := e.choose(of, value)
	d.steps = e.steps
	return chosen.err == nil && !chosen.named && chosen.branch == position
}

// kindOf returns the kind of the JSON value in text, judging by its first byte.
func kindOf(text []byte) ordered.Kind {
	switch text[0] {
	case 'n':
		return ordered.Null
	case 't', 'f':
		return ordered.Bool
	case '"':
		return ordered.String
	case '[':
		return ordered.Array
	case '{':
		return ordered.Object
	}
	return ordered.Number
}

// mayNameBranch reports whether the JSON text is an object whose first key could be the name of a branch of the union of.
func mayNameBranch(of *node, text []byte) bool {
	text, isObject := bytes.CutPrefix(text, []byte(`{"`))
	if !isObject {
		return false
	}
	key, _, _ := bytes.Cut(text, []byte(`"`))
	_, found := of.positions[string(key)]
	return found || bytes.ContainsRune(key, '\\')
}
