package schema

import (
	"bytes"
	"encoding/json"
	"strings"
)

// FromRow converts a row of a table, whose cells are all texts, to the JSON that Encode takes. Each
// column gets the type of the field with its name. An empty cell is null if the field can be, an
// empty text if it is one, and otherwise left out. A cell that does not fit stays a text, so that
// Encode reports it.
func (s *Schema) FromRow(row map[string]string) ([]byte, error) {
	object := map[string]any{}
	for name, cell := range row {
		text, null := s.FieldAccepts(name)
		literal := strings.TrimSpace(cell)
		if lower := strings.ToLower(literal); lower == "true" || lower == "false" { // spreadsheets write TRUE
			literal = lower
		}
		switch {
		case cell == "" && null:
			object[name] = nil
		case text || literal != "" && !json.Valid([]byte(literal)):
			object[name] = cell
		case literal != "":
			object[name] = json.RawMessage(literal)
		}
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false) // a JSON Schema leaves the text as it is
	err := encoder.Encode(object)
	return bytes.TrimSpace(out.Bytes()), err
}
