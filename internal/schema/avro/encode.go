package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// An encoder writes JSON values in Avro's binary encoding.
type encoder struct {
	out       []byte
	steps     int // remaining steps
	depth     int
	trying    bool // the output will be discarded; only the error counts
	inDefault bool // the value is a default from the schema: it names no branches, and a string for a decimal contains bytes
	choices   map[attempt]choice
}

var (
	errDepth error = limitError(fmt.Sprintf("the record exceeds the limit of %d levels of nesting", maxDepth))
	errSize  error = limitError(fmt.Sprintf("the record exceeds the limit of %d MiB", maxRecordBytes>>20))
	errSteps error = limitError("choosing branches and filling in defaults exceeds the limit of steps for a record of this size")
)

func (e *encoder) write(of *node, value *ordered.Value) error {
	e.steps -= 1 + (len(value.Content)+len(of.name.space)+len(of.name.local))/16
	switch {
	case e.steps < 0:
		return errSteps
	case e.depth >= maxDepth:
		return errDepth
	}
	e.depth++
	err := e.value(of, value)
	e.depth--
	if len(e.out) > maxRecordBytes {
		return errSize
	}
	return err
}

func (e *encoder) value(of *node, value *ordered.Value) error {
	if number, isTime := e.timeIn(of, value); isTime {
		e.long(number)
		return nil
	}
	numeric := value.Kind == ordered.Number || value.Kind == ordered.String
	switch {
	case of.kind == "union":
		return e.union(of, value)
	case of.decimal() && numeric && (!e.inDefault || value.Kind == ordered.Number):
		return e.bytes(of, value, decimalBytes)
	case of.floating() && numeric:
		return e.float(of, value)
	case value.Kind != plainKind(of):
		return wrongType(of, value)
	}
	switch of.kind {
	case "boolean":
		e.out = append(e.out, 0)
		if value.Content == "true" {
			e.out[len(e.out)-1] = 1
		}
	case "int", "long":
		number, err := parseInteger(of, value)
		e.long(number)
		return err
	case "string":
		e.text(value.Content)
	case "bytes", "fixed":
		return e.bytes(of, value, plainBytes)
	case "enum":
		position, found := of.positions[value.Content]
		if !found {
			return fmt.Errorf("%s is not a symbol of the enum %.200s", excerpt(value), of.label())
		}
		e.long(int64(position))
	case "array", "map":
		return e.items(of, value)
	case "record":
		return e.record(of, value)
	}
	return nil
}

// timeIn returns the number for a date or a time that is written as text, and reports whether value is one of the type of.
func (e *encoder) timeIn(of *node, value *ordered.Value) (number int64, ok bool) {
	if value.Kind != ordered.String || e.inDefault {
		return 0, false
	}
	return of.timeNumber(value.Content)
}

// long writes a number in Avro's zig-zag encoding, which is also that of encoding/binary.
func (e *encoder) long(number int64) {
	e.out = binary.AppendVarint(e.out, number)
}

func (e *encoder) text(text string) {
	e.long(int64(len(text)))
	e.out = append(e.out, text...)
}

func (e *encoder) float(of *node, value *ordered.Value) error {
	number, err := parseFloat(of, value)
	if of.kind == "float" {
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(number)))
	} else {
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(number))
	}
	return err
}

// bytes writes a bytes or a fixed, with the bytes that convert returns for the value.
func (e *encoder) bytes(of *node, value *ordered.Value, convert func(*node, *ordered.Value) ([]byte, error)) error {
	if of.size > maxRecordBytes {
		return fmt.Errorf("the fixed %.200s: %w", of.label(), errSize)
	}
	data, err := convert(of, value)
	if of.kind == "bytes" {
		e.long(int64(len(data)))
	}
	e.steps -= len(data) / 4
	e.out = append(e.out, data...)
	return err
}

// plainBytes converts a JSON string with one character per byte into the bytes of a bytes or fixed value. It rejects
// characters above U+00FF and a wrong length for a fixed.
func plainBytes(of *node, value *ordered.Value) ([]byte, error) {
	data := make([]byte, 0, len(value.Content))
	for _, char := range value.Content {
		if char > 0xff {
			return nil, fmt.Errorf(`%q is not a byte; write bytes as the characters \u0000 to \u00ff`, char)
		}
		data = append(data, byte(char))
	}
	if of.kind == "fixed" && len(data) != of.size {
		return nil, fmt.Errorf("%s has %d bytes, but the fixed %.200s has %d", excerpt(value), len(data), of.label(), of.size)
	}
	return data, nil
}

// items writes an array or a map as one block.
func (e *encoder) items(of *node, value *ordered.Value) error {
	if count := len(value.Items) + len(value.Members); count > 0 {
		e.long(int64(count))
	}
	for i, item := range value.Items {
		if err := e.write(of.item, item); err != nil {
			return inItem(strconv.Itoa(i), err)
		}
	}
	for _, member := range value.Members {
		e.steps -= len(member.Key) / 16
		e.text(member.Key)
		if err := e.write(of.item, member.Value); err != nil {
			return inItem(member.Key, err)
		}
	}
	e.long(0)
	return nil
}

func (e *encoder) record(of *node, value *ordered.Value) error {
	given := map[int]*ordered.Value{}
	for _, member := range value.Members {
		e.steps -= 1 + len(member.Key)/16
		position, found := of.positions[member.Key]
		switch {
		case e.inDefault && (!found || of.fields[position].name != member.Key): // Apache Avro ignores it
		case !found:
			return fmt.Errorf("the record %.200s has no field %.80q", of.label(), member.Key)
		case given[position] != nil:
			return inField(of.fields[position].name, errors.New("it is there twice, with different names or aliases"))
		default:
			given[position] = member.Value
		}
	}
	for i, one := range of.fields {
		if err := e.field(one, given[i]); err != nil {
			return inField(one.name, err)
		}
	}
	return nil
}

var errMissing = errors.New("it is missing, and has no default")

// field writes the value of a field, or its default if the value is nil. Without a default, a union with null gets null.
func (e *encoder) field(one *field, value *ordered.Value) error {
	switch {
	case value != nil:
		return e.write(one.of, value)
	case one.fallback == nil && !e.inDefault && len(one.of.byKind[ordered.Null]) > 0:
		return e.write(one.of, &ordered.Value{Kind: ordered.Null})
	case one.fallback == nil:
		return errMissing
	case e.trying:
		e.steps--
		return nil
	case e.inDefault:
		return e.write(one.of, one.fallback)
	}
	e.inDefault = true
	err := e.write(one.of, one.fallback)
	e.inDefault = false
	if err != nil && !isLimit(err) {
		return fmt.Errorf("it is missing, and its default is not valid: %w", err)
	}
	return err
}
