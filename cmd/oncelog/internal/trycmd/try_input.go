package trycmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fixture"
	"github.com/oncelog/oncelog/broker/registry/serde"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/records"
	"github.com/oncelog/oncelog/cmd/oncelog/local"
	"github.com/oncelog/oncelog/cmd/oncelog/try"
	"github.com/oncelog/oncelog/cmd/oncelog/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/try/match"
	"github.com/oncelog/oncelog/protocol/textfile"
)

// maxFixture limits the size of a fixture in --data. Each run holds its input in memory.
const maxFixture = 16 << 20

// tryOptions returns the options of oncelog try for the settings, including the input that it reads from --data.
func tryOptions(s *config.Settings) (o try.Options, err error) {
	o = try.Options{Settings: *s, Store: tries()}
	o.Encoder = func(ctx context.Context, registry *serde.Client, topic string) (func([]byte) ([]byte, error), error) {
		return records.EncoderOf(ctx, registry, topic, s.Schema, s.SchemaMessage)
	}
	if o.Fixture, err = readTryFixture(s); o.Fixture == nil && err == nil {
		o.Input, err = readInput(s)
	}
	return o, err
}

// readTryFixture returns the --data file as a fixture if it begins with the line of a topic, as the output of oncelog save
// does. For any other file it returns nil.
func readTryFixture(s *config.Settings) (*fixture.Prepared, error) {
	info, err := os.Stat(s.Data)
	if err != nil || !info.Mode().IsRegular() || s.KeyField != "" || !beginsWithTopic(s.Data) { // readInput reports an error
		return nil, nil
	}
	switch {
	case info.Size() > maxFixture:
		return nil, cli.Usage("--data %s is larger than the %d MB that are allowed: save fewer records, with --count", s.Data, maxFixture>>20)
	case s.Post != "" || s.Schema != "":
		return nil, cli.Usage("--data %s is a fixture with its own topics and schemas, so it cannot be used with --post or --schema", s.Data)
	case s.BadRecords && len(s.Inputs) > 1:
		return nil, cli.Usage("--bad-records needs a single --input if --data is a fixture")
	}
	f, err := fixture.ReadFiles(s.Data)
	if err != nil {
		return nil, cli.Usage("--data %w", err)
	}
	prepared, err := local.Prepare(f, nil, false)
	if err != nil {
		return nil, cli.Usage("--data %w", err)
	}
	return prepared, nil
}

func beginsWithTopic(name string) bool {
	file, err := os.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()
	var first struct{ Topic, Partitions, Configs, Key, Value json.RawMessage }
	err = json.NewDecoder(io.LimitReader(textfile.NewReader(file, records.MaxInputLine), records.MaxInputLine)).Decode(&first)
	return err == nil && first.Topic != nil && (first.Partitions != nil || first.Configs != nil) && first.Key == nil && first.Value == nil
}

// readInput reads the input records from the --data file, as CSV or JSON lines. It returns nil if the flag is not set.
func readInput(s *config.Settings) (input []*kgo.Record, err error) {
	if s.Data == "" {
		return nil, nil
	}
	file, err := os.Open(s.Data)
	if err != nil {
		return nil, cli.Usage("--data: %w", err)
	}
	defer file.Close()
	in := textfile.NewReader(file, records.MaxInputLine)
	if strings.EqualFold(filepath.Ext(s.Data), ".csv") {
		input, err = readCSVWithKey(in, s.KeyField)
	} else {
		input, err = readJSONRecords(in, s)
	}
	switch {
	case err != nil:
		return nil, cli.Usage("--data %s: %w", s.Data, err)
	case len(input) == 0:
		return nil, cli.Usage("--data %s has no records", s.Data)
	case len(input) > try.MaxInput:
		return nil, cli.Usage("--data %s has more than the %d records that are allowed", s.Data, try.MaxInput)
	}
	return input, nil
}

// readCSVWithKey reads CSV rows as records whose key is the named column, or the first column if column is empty.
func readCSVWithKey(in io.Reader, column string) ([]*kgo.Record, error) {
	input, err := records.ReadCSVRecords(in)
	if err != nil || column == "" {
		return input, err
	}
	for _, r := range input {
		key, found := match.JSONField(r.Value, column)
		if !found {
			return nil, fmt.Errorf("--key-field: there is no column %q", column)
		}
		r.Key = []byte(key)
	}
	return input, nil
}

// readJSONRecords reads one record per line, in the format of produce --input json. With --key-field, each line is
// instead the value, and that field is the key.
func readJSONRecords(in io.Reader, s *config.Settings) (input []*kgo.Record, err error) {
	lines := textfile.NewScanner(in, records.MaxInputLine)
	for lines.Scan() && len(input) <= try.MaxInput {
		if lines.Blank() {
			continue
		}
		record, err := decodeInput(bytes.TrimSpace(lines.Bytes()), s)
		if err != nil {
			return nil, lines.Errorf("%w", err)
		}
		input = append(input, record)
	}
	return input, lines.Err()
}

func decodeInput(line []byte, s *config.Settings) (*kgo.Record, error) {
	var fields map[string]json.RawMessage
	isObject := json.Unmarshal(line, &fields) == nil
	if s.KeyField != "" {
		key, found := match.JSONField(line, s.KeyField)
		switch {
		case !isObject:
			return nil, errors.New("a line must be a JSON object")
		case !found:
			return nil, fmt.Errorf("--key-field: the line has no field %q", s.KeyField)
		}
		return &kgo.Record{Key: []byte(key), Value: bytes.Clone(line)}, nil
	}
	record := new(kgo.Record)
	if err := records.DecodeRecord(record, line, s.Schema != ""); err != nil {
		if isObject && fields["value"] == nil {
			err = fmt.Errorf("%w. If each line is a value, name the field with its key: --key-field NAME", err)
		}
		return nil, err
	}
	return record, nil
}
