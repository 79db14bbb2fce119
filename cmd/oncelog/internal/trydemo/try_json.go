package trydemo

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/records"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/internal/consolefile"
	"github.com/oncelog/oncelog/internal/exactjson"
	"github.com/oncelog/oncelog/internal/textfile"
)

// errEnough ends the reading of a file whose rest cannot change what it is.
var errEnough = errors.New("the rest of the file is not needed")

// A jsonData collects the objects of a --data file, and the signs that it is a fixture.
type jsonData struct {
	settings *config.Settings

	head     fileHead
	records  []*kgo.Record   // at most one more than try.MaxInput
	topics   map[string]bool // that the records name; "" for none
	declares bool            // an object is about a topic or a group
}

// A fileHead keeps the beginning of a file, which may be a pipe, until it is too long for a fixture.
type fileHead struct{ text bytes.Buffer }

func (h *fileHead) Write(p []byte) (int, error) {
	if h.isFull() {
		return len(p), nil
	}
	return h.text.Write(p)
}

func (h *fileHead) isFull() bool { return h.text.Len() > maxFixture }

var errKeyAndValue = errors.New("the line has two JSON values with a tab between them. If they are two records, give each a line")

// checkLines returns a *textfile.LineError for the first line of which Kafka's console producer would make one record with a key.
func (h *fileHead) checkLines() error {
	text := h.text.Bytes()
	if h.isFull() {
		text = text[:bytes.LastIndexByte(text, '\n')+1] // the last line may continue with a third value
	}
	lines := textfile.NewScanner(bytes.NewReader(text), len(text)+1)
	lines.TakeBytes()
	for lines.Scan() { // it can fail at the cut end of text, and the reader of the objects reports all other errors
		if consolefile.IsKeyAndValue(lines.Bytes()) {
			return &textfile.LineError{Line: lines.Line(), Err: consolefile.WithAdvice(errKeyAndValue)}
		}
	}
	return nil
}

// add reads one object: a record as of produce --input json or, with --key-field, a value.
func (d *jsonData) add(text []byte) error {
	var fields map[string]json.RawMessage
	if err := textfile.DecodeObject(text, &fields, exactjson.Verbatim); err != nil {
		return err
	}
	fields = inLowerCase(fields)
	if d.declares = d.settings.KeyField == "" && isDeclaration(fields); d.declares {
		return errEnough
	}
	record, err := d.decode(text, fields)
	switch {
	case err != nil:
		return err
	case len(d.records) <= try.MaxInput:
		d.records = append(d.records, record)
	case d.head.isFull():
		return errEnough
	}
	return nil
}

func (d *jsonData) decode(text []byte, fields map[string]json.RawMessage) (*kgo.Record, error) {
	if d.settings.KeyField != "" {
		return valueWithKey(text, d.settings.KeyField)
	}
	record := new(kgo.Record)
	if err := records.DecodeRecord(record, bytes.Clone(text), d.settings.Schema != ""); err != nil {
		if fields["value"] == nil {
			err = fmt.Errorf("%w. If each line is a value, name the field with its key: --key-field NAME", err)
		}
		return nil, err
	}
	var origin struct{ Topic string }
	err := json.Unmarshal(bytes.TrimPrefix(text, []byte("\uFEFF")), &origin)
	d.topics[origin.Topic] = true
	return record, err
}

// inLowerCase returns the fields with their names in lower case, because a fixture may spell them in any case.
func inLowerCase(fields map[string]json.RawMessage) map[string]json.RawMessage {
	lower := make(map[string]json.RawMessage, len(fields))
	for name, value := range fields {
		lower[strings.ToLower(name)] = value
	}
	return lower
}

// valueWithKey returns a record with the JSON object text as its value, on one line, and with the named field as its key.
func valueWithKey(text []byte, field string) (*kgo.Record, error) {
	key, found := match.JSONField(text, field)
	switch {
	case !utf8.Valid(text):
		return nil, textfile.ErrNotUTF8
	case !found:
		return nil, fmt.Errorf("--key-field: the line has no field %q", field)
	case !bytes.ContainsRune(text, '\n'):
		return &kgo.Record{Key: []byte(key), Value: bytes.Clone(text)}, nil
	}
	var value bytes.Buffer
	err := json.Compact(&value, text)
	return &kgo.Record{Key: []byte(key), Value: value.Bytes()}, err
}

// isDeclaration reports whether an object with these fields is a fixture's line about a topic or a group.
func isDeclaration(fields map[string]json.RawMessage) bool {
	set := maps.Clone(fields)
	maps.DeleteFunc(set, func(_ string, value json.RawMessage) bool { return string(value) == "null" || string(value) == "{}" })
	for name := range set {
		if !slices.Contains([]string{"topic", "partitions", "configs", "group", "share", "partition", "offset", "metadata"}, name) {
			return false
		}
	}
	isRecord := set["partition"] != nil || fields["key"] != nil || fields["value"] != nil
	return set["group"] != nil || set["topic"] != nil && (set["partitions"] != nil || set["configs"] != nil || !isRecord)
}

// isFixture reports whether the file must be read as a fixture. Records alone may name a topic only as their origin, as
// those of consume --json do. So they are a fixture only if the input must be chosen from their topics.
func (d *jsonData) isFixture() bool {
	s := d.settings
	switch {
	case s.KeyField != "":
		return false
	case d.declares, s.Fixture:
		return true
	case len(d.topics) == 0, d.topics[""], s.Post != "", s.Schema != "":
		return false
	}
	return len(s.Inputs) == 0 || len(d.topics) > 1 && slices.ContainsFunc(s.Inputs, func(topic string) bool { return d.topics[topic] })
}
