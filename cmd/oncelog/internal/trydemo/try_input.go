package trydemo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/records"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/internal/schema/serde"
	"github.com/oncelog/oncelog/internal/textfile"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// These limit the size of --data. Each run holds its input in memory.
const (
	maxFixture = 16 << 20
	maxCSV     = 64 << 20
	maxJSON    = 256 << 20
)

// tryOptions returns the options of oncelog try for the settings, including the input that it reads from --data.
func tryOptions(s *config.Settings) (o try.Options, err error) {
	o = try.Options{Settings: *s, Store: tries()}
	o.Encoder = func(ctx context.Context, registry *serde.Client, topic string) (func([]byte) ([]byte, error), error) {
		return records.EncoderOf(ctx, registry, topic, s.Schema, s.SchemaMessage, isCSV(s.Data))
	}
	if s.Data != "" {
		o.Input, o.Fixture, err = readData(s)
	}
	return o, err
}

func isCSV(file string) bool { return strings.EqualFold(filepath.Ext(file), ".csv") }

// readData reads the --data file. It returns either the records for each input topic, or a fixture.
func readData(s *config.Settings) (input []*kgo.Record, _ *fixture.Prepared, err error) {
	file, err := os.Open(s.Data)
	if err != nil {
		return nil, nil, cli.Usage("--data: %w", err)
	}
	defer file.Close()
	if isCSV(s.Data) {
		input, err = readCSVWithKey(file, s.KeyField)
	} else {
		d := &jsonData{settings: s, topics: map[string]bool{}}
		if err = fixture.EachObject(io.TeeReader(textfile.Limit(file, maxJSON), &d.head), d.add); errors.Is(err, errEnough) {
			err = nil
		}
		if d.isFixture() {
			prepared, err := readTryFixture(s, io.MultiReader(&d.head.text, file))
			return nil, prepared, err
		}
		input, err = d.records, cmp.Or(d.head.checkLines(), err)
	}
	switch {
	case err != nil:
		return nil, nil, cli.Usage("--data %s: %w", s.Data, err)
	case len(input) == 0:
		return nil, nil, cli.Usage("--data %s has no records", s.Data)
	case len(input) > try.MaxInput:
		return nil, nil, cli.Usage("--data %s has more than the %d records that are allowed", s.Data, try.MaxInput)
	}
	return input, nil, nil
}

// readTryFixture reads r, the --data file, as oncelog reset does.
func readTryFixture(s *config.Settings, r io.Reader) (*fixture.Prepared, error) {
	text, err := io.ReadAll(io.LimitReader(r, maxFixture+1))
	switch {
	case err != nil:
		return nil, cli.Usage("--data: %w", err)
	case len(text) > maxFixture:
		return nil, cli.Usage("--data %s is larger than the %d MB that are allowed: save fewer records, with --count", s.Data, maxFixture>>20)
	case s.Post != "" || s.Schema != "":
		return nil, cli.Usage("--data %s is a fixture with its own topics and schemas, so it cannot be used with --post or --schema", s.Data)
	case s.BadRecords && len(s.Inputs) > 1:
		return nil, cli.Usage("--bad-records needs a single --input if --data is a fixture")
	}
	f, err := fixture.Read(bytes.NewReader(text))
	if err != nil {
		return nil, cli.Usage("--data %s: %w", s.Data, err)
	}
	prepared, err := local.Prepare(f, nil, false)
	if err != nil {
		return nil, cli.Usage("--data %s: %w", s.Data, err)
	}
	return prepared, nil
}

// readCSVWithKey reads CSV rows as records whose key is the named column, or the first column if column is empty.
func readCSVWithKey(in io.Reader, column string) ([]*kgo.Record, error) {
	text, err := textfile.ReadAll(in, maxCSV)
	if err != nil {
		return nil, err
	}
	input, err := records.ReadCSVRecords(text, try.MaxInput+1)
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
