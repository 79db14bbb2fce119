package driven

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
)

// Options are settings with a library's own names, in the form NAME=VALUE;NAME=VALUE.
type Options string

// Values returns the value of each name.
func (o Options) Values() map[string]string {
	values := map[string]string{}
	for _, option := range strings.FieldsFunc(string(o), func(r rune) bool { return r == ';' }) {
		name, value, _ := strings.Cut(option, "=")
		values[name] = value
	}
	return values
}

// SetFields sets fields of the struct that config points to. A name is a path such as Net.MaxOpenRequests. A value is JSON, or
// the name of one of the constants.
func (o Options) SetFields(config any, constants map[string]any) error {
	for path, value := range o.Values() {
		field := reflect.ValueOf(config).Elem()
		for name := range strings.SplitSeq(path, ".") {
			if field = field.FieldByName(name); !field.IsValid() {
				return fmt.Errorf("%T has no field %s", config, path)
			}
		}
		if constant, known := constants[value]; known {
			field.Set(reflect.ValueOf(constant))
		} else if err := json.Unmarshal([]byte(value), field.Addr().Interface()); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}
