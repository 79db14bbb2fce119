package budget

import (
	"reflect"
	"sync"
)

// A Size is the memory that a message of kmsg, or a part of one, takes.
type Size struct {
	Structures int64 // its Go structures and lists; strings and bytes usually belong to the broker's state, and are not counted here
	Encoded    int64 // about its size on the wire, with the fields of all versions
}

// Total returns the memory that is needed while the message is encoded.
func (s Size) Total() int64 { return s.Structures + s.Encoded }

// Measure returns the memory size and the approximate encoded size of the value that pointer points to.
func Measure(pointer any) Size {
	v := reflect.ValueOf(pointer)
	return layoutOf(v.Type()).measure(v)
}

// lengthBytes is about what the length of a string or a list takes on the wire.
const lengthBytes = 2

// tagBytes is about the memory of a map with one tagged field.
const tagBytes = 320

// A layout caches the facts about a type that Measure needs.
type layout struct {
	kind   reflect.Kind
	memory int64         // of a value itself
	fixed  int64         // encoded bytes that all values have
	varies bool          // values differ in size
	elem   *layout       // of a slice or a pointer
	fields []fieldLayout // of a struct: the fields that vary
}

type fieldLayout struct {
	index int
	*layout
}

var layouts sync.Map // of reflect.Type to *layout

func layoutOf(t reflect.Type) *layout {
	if known, ok := layouts.Load(t); ok {
		return known.(*layout)
	}
	l := &layout{kind: t.Kind(), memory: int64(t.Size())}
	switch l.kind {
	case reflect.String:
		l.fixed, l.varies = lengthBytes, true
	case reflect.Slice, reflect.Pointer:
		l.fixed, l.varies = lengthBytes, true
		l.elem = layoutOf(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			field := layoutOf(t.Field(i).Type)
			l.fixed += field.fixed
			if field.varies {
				l.fields = append(l.fields, fieldLayout{i, field})
			}
		}
		l.varies = len(l.fields) > 0
	case reflect.Map: // kmsg.Tags
		l.fixed, l.varies = 1, true
	default:
		l.fixed = l.memory
	}
	layouts.Store(t, l)
	return l
}

// measure returns the variable part of v's size: the memory and the encoded bytes beyond those that every value of its
// type takes (l.memory and l.fixed).
func (l *layout) measure(v reflect.Value) (s Size) {
	switch l.kind {
	case reflect.String:
		s.Encoded = int64(v.Len())
	case reflect.Pointer:
		if v.IsNil() {
			return s
		}
		s = l.elem.measure(v.Elem())
		if l.elem.kind != reflect.String {
			s.add(Size{l.elem.memory, l.elem.fixed})
		}
	case reflect.Slice:
		s.Encoded = int64(v.Len()) * l.elem.fixed
		if l.elem.kind != reflect.Uint8 {
			s.Structures = int64(v.Cap()) * l.elem.memory
		}
		for i := 0; l.elem.varies && i < v.Len(); i++ {
			s.add(l.elem.measure(v.Index(i)))
		}
	case reflect.Map:
		if v.Len() > 0 {
			for _, tag := range v.Seq2() {
				s.add(Size{tagBytes + int64(tag.Len()), lengthBytes + int64(tag.Len())})
			}
		}
	case reflect.Struct:
		for _, field := range l.fields {
			s.add(field.measure(v.Field(field.index)))
		}
	}
	return s
}

func (s *Size) add(other Size) {
	s.Structures += other.Structures
	s.Encoded += other.Encoded
}
