// Package difference defines the incompatibilities that the comparisons of all schema kinds report.
package difference

import "strings"

// A Difference is one reason why a reader with one schema cannot read what a writer with another schema wrote.
type Difference struct {
	Type   string // Confluent's name for it, such as READER_FIELD_MISSING_DEFAULT_VALUE
	Path   string // its location in the schema
	Detail string // further information, such as the name of a missing field

	// Text is the message of Confluent's registry, with the placeholders {type}, {path}, {detail}, {reader} and {writer}.
	Text string
}

// Message returns Text with its placeholders filled in. reader and writer name the two schemas, such as "new" and "old".
func (d Difference) Message(reader, writer string) string {
	values := strings.NewReplacer("{type}", d.Type, "{path}", d.Path, "{detail}", d.Detail, "{reader}", reader, "{writer}", writer)
	return values.Replace(d.Text)
}
