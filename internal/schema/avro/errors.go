package avro

import (
	"fmt"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// An undefinedError is the error of a schema that uses types without a definition.
type undefinedError struct{ names []string }

func (e *undefinedError) Error() string { return fmt.Sprintf("the type %q is not defined", e.names[0]) }

// UndefinedTypes returns the full names of the types, so that a command can look for them in other files.
func (e *undefinedError) UndefinedTypes() []string { return e.names }

// A pathError is an error in a part of a record.
type pathError struct {
	field string // a field name; otherwise item is set
	item  string // an index or a key
	err   error
}

// inField wraps err with the name of the record field in which it occurred. A limit error concerns the whole record and
// is returned unchanged.
func inField(name string, err error) error {
	if isLimit(err) {
		return err
	}
	return &pathError{field: name, err: err}
}

// inItem wraps err with the array index or map key at which it occurred. A limit error concerns the whole record and is
// returned unchanged.
func inItem(key string, err error) error {
	if isLimit(err) {
		return err
	}
	return &pathError{item: key, err: err}
}

func isLimit(err error) bool {
	_, is := err.(limitError)
	return is
}

func (e *pathError) Error() string {
	var path strings.Builder
	var cause error
	for at := e; at != nil; at, _ = cause.(*pathError) {
		cause = at.err
		switch {
		case path.Len() > 400:
		case at.field != "":
			fmt.Fprintf(&path, ".%.80s", at.field)
		default:
			fmt.Fprintf(&path, "[%.80s]", at.item)
		}
	}
	return fmt.Sprintf("field %s: %v", strings.TrimPrefix(path.String(), "."), cause)
}

// excerpt returns a short description of a value for an error message.
func excerpt(value *ordered.Value) string {
	switch value.Kind {
	case ordered.Null:
		return "null"
	case ordered.String:
		return fmt.Sprintf("%.60q", value.Content)
	case ordered.Array, ordered.Object:
		return string(value.Kind)
	}
	return fmt.Sprintf("%.60s", value.Content)
}

func wrongType(of *node, value *ordered.Value) error {
	return fmt.Errorf("%s is not a value of the type %.200s", excerpt(value), of.label())
}
