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

// imageFixtures is where a container looks for fixtures, as the images of databases look for what
// they start from.
const imageFixtures = "/docker-entrypoint-initdb.d"

// fixturesIn lists the fixtures of a folder by their names; "" is that of the image. A folder
// that is not there has none.
func fixturesIn(folder string) []string {
	files, err := filepath.Glob(filepath.Join(cmp.Or(folder, imageFixtures), "*.jsonl"))
	if err != nil {
		return nil // the name of the folder is a pattern itself
	}
	return files
}

// prepareFixtures reads the files from which brokers start, before they do; nil for none.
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

// decodeRecord fills a record from a line of JSON. If the caller encodes values with a schema, value_json wins over the bytes
// beside it, which can have the schema id of another registry.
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

// load has brokers that are new start from fixtures.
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
