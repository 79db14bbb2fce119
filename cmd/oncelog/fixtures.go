package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fixture"
	"github.com/oncelog/oncelog/cmd/oncelog/local"
)

// imageFixtures is the directory in which a container looks for fixtures, as database images do for their initial data.
const imageFixtures = "/docker-entrypoint-initdb.d"

// fixturesIn returns the sorted paths of the *.jsonl fixtures in dir, or in the image's fixture directory if dir is
// empty. A missing directory has none.
func fixturesIn(dir string) []string {
	files, err := filepath.Glob(filepath.Join(cmp.Or(dir, imageFixtures), "*.jsonl"))
	if err != nil {
		return nil // the directory name is a malformed pattern
	}
	return files
}

// prepareFixtures reads and validates the fixture files before the brokers start. It returns nil if there are no files.
// what names the flag or source in error messages.
func prepareFixtures(what string, files []string, properties map[string]string) (*fixture.Prepared, error) {
	if len(files) == 0 {
		return nil, nil
	}
	defer local.CollectOften()()
	f, err := fixture.ReadFiles(files...)
	if err != nil {
		return nil, usage("%s: %w", what, err)
	}
	data, err := local.Prepare(f, properties, false)
	if err != nil {
		return nil, usage("%s: %w", what, err)
	}
	return data, nil
}

// decodeRecord fills record from a line of JSON. If withSchema is set, the field value_json takes precedence over the
// raw value, which may contain the schema id of another registry.
func decodeRecord(record *kgo.Record, line []byte, withSchema bool) error {
	if err := fixture.DecodeRecord(record, line); err != nil || !withSchema {
		return err
	}
	var decoded struct {
		Value *json.RawMessage `json:"value_json"`
	}
	if err := json.Unmarshal(bytes.TrimPrefix(line, []byte("\uFEFF")), &decoded); err != nil {
		return err
	}
	if decoded.Value != nil {
		record.Value = *decoded.Value
	}
	return nil
}

// load loads the fixture data into the brokers, unless data is nil. If they already have topics, it prints a notice and
// loads nothing.
func (s *localBrokers) load(ctx context.Context, data *fixture.Prepared) error {
	if data == nil {
		return nil
	}
	defer local.CollectOften()()
	loaded, err := s.cluster.StartFrom(ctx, data)
	if err == nil && !loaded {
		fmt.Fprintln(s.app.err, "the broker has topics already, so the fixture was not loaded; oncelog reset --fixture starts from it anew")
	}
	return err
}
