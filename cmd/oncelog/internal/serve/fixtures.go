package serve

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/testkit/fixture"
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

// baseFlags are the flags for what the brokers have at their start and after each reset.
type baseFlags struct{ topics, schemas []string }

// The names of the baseFlags, which dev --processes passes on to its brokers.
const (
	topicFlag  = "topic"
	schemaFlag = "schema"
)

func (f *baseFlags) on(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.topics, topicFlag, nil, "create a topic, NAME or NAME:PARTITIONS (repeat)")
	flags.StringArrayVar(&f.schemas, schemaFlag, nil, "run a schema registry, and register a schema, SUBJECT=FILE (repeat)")
}

// arguments returns the flags for a broker's own process.
func (f *baseFlags) arguments() (all []string) {
	for _, topic := range f.topics {
		all = append(all, "--"+topicFlag+"="+topic)
	}
	for _, schema := range f.schemas {
		all = append(all, "--"+schemaFlag+"="+schema)
	}
	return all
}

// read parses the flags, and reads the files of the schemas. The result has no Properties.
func (f *baseFlags) read() (base fixture.Base, err error) {
	base.Topics, err = cli.ParseTopics(f.topics)
	if err != nil || len(f.schemas) == 0 {
		return base, err
	}
	files, err := readSchemas(f.schemas)
	base.Schemas = &baseSchemas{files: files}
	return base, err
}

// prepareFixtures reads and validates the fixture files before the brokers start. It returns nil if there are no files.
// what names the flag or source in error messages.
func prepareFixtures(what string, files []string, base fixture.Base) (*fixture.Prepared, error) {
	if len(files) == 0 {
		return nil, nil
	}
	defer local.CollectOften()()
	f, err := base.ReadFiles(files...)
	if err != nil {
		return nil, cli.Usage("%s: %w", what, err)
	}
	data, err := local.Prepare(f, base.Properties, false)
	if err != nil {
		return nil, cli.Usage("%s: %w", what, err)
	}
	return data, nil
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
		fmt.Fprintln(s.app.Err, "the broker has topics already, so the fixture was not loaded; oncelog reset --fixture starts from it anew")
	}
	return err
}
