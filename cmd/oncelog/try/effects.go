package try

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/clients"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/lazy"
	"github.com/oncelog/oncelog/protocol/textfile"
)

// maxLine bounds a line that a program or a command prints.
const maxLine = 1 << 20

// yields counts the effects of a run, for each input record.
func (t *trial) yields(ctx context.Context) ([]Yield, error) {
	if err := t.cluster.abortOpen(ctx); err != nil {
		return nil, err
	}
	return t.count(ctx, kgo.ReadCommitted())
}

// count is yields for programs that may still be at work. Only records that are read as uncommitted do not wait for
// the end of a transaction.
func (t *trial) count(ctx context.Context, usual kgo.IsolationLevel) ([]Yield, error) {
	m, err := t.matcher()
	if err != nil {
		return nil, err
	}
	var all []Yield
	for _, topic := range t.settings.Outputs {
		y := Yield{Effect: topic, Counts: map[string]int{}, Raw: map[string]int{}, stored: map[string][]location{}}
		for counts, level := range map[*map[string]int]kgo.IsolationLevel{&y.Counts: usual, &y.Raw: kgo.ReadUncommitted()} {
			err := t.cluster.read(ctx, topic, level, func(r *kgo.Record) {
				if key, ok := m.record(r.Key, r.Value); ok {
					(*counts)[key]++
					if counts == &y.Counts {
						y.stored[key] = append(y.stored[key], location{r.Partition, r.Offset})
					}
				}
			})
			if err != nil {
				return nil, err
			}
		}
		all = append(all, y)
	}
	for _, from := range t.settings.Effects {
		y := Yield{Effect: from, Counts: map[string]int{}}
		text, err := t.readEffect(ctx, from)
		if err != nil {
			return nil, err
		}
		lines := textfile.NewScanner(bytes.NewReader(text), maxLine)
		lines.TakeBytes()
		for lines.Scan() {
			if key, ok := m.line(lines.Text()); ok && !lines.Blank() {
				y.Counts[key]++
			}
		}
		if err := lines.Err(); err != nil {
			return nil, fmt.Errorf("--effects %s: %w", from, err)
		}
		all = append(all, y)
	}
	return all, nil
}

// matcher finds the records of the run's input.
func (t *trial) matcher() (*matcher, error) {
	var keys []string
	for _, r := range t.input {
		keys = append(keys, identity(r.Key, r.Value))
	}
	return newMatcher(t.settings.Match, keys)
}

// readEffect gives the text in which each line is an effect.
func (t *trial) readEffect(ctx context.Context, from string) ([]byte, error) {
	if from == "stdout" {
		return os.ReadFile(t.printed.stdout.Name())
	}
	if file, ok := strings.CutPrefix(from, "file:"); ok {
		if !filepath.IsAbs(file) {
			file = filepath.Join(t.folder(), file)
		}
		text, err := os.ReadFile(file)
		if os.IsNotExist(err) {
			return nil, nil // a program that did nothing wrote nothing
		}
		return text, err
	}
	cmd := shell(ctx, t.folder(), from)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("--effects %s: %w: %s", from, err, tail(errs.Bytes()))
	}
	return text, nil
}

// colors are what steers a terminal to write in color.
var colors = lazy.Regexp(`\x1b\[[0-9;]*m`)

// tail is what a program has said in the end. Of a long text it has some lines from the
// beginning, too: there a stack trace names the error.
func tail(said []byte) string {
	const first, last, wide = 3, 5, 300
	all := strings.Split(strings.TrimSpace(colors().ReplaceAllString(string(said), "")), "\n")
	if len(all) > first+last {
		all = append(append(all[:first:first], "..."), all[len(all)-last:]...)
	}
	for i := range all {
		all[i] = protocol.Shorten(all[i], wide)
	}
	return strings.Join(all, "\n")
}

// endsOf is where the partitions of a topic end; none if nobody has made the topic.
func (c *cluster) endsOf(ctx context.Context, topic string) (map[int32]int64, error) {
	for {
		listed, err := kadm.NewClient(c.plain).ListEndOffsets(ctx, topic)
		if err == nil {
			err = listed.Error()
		}
		switch {
		case err == nil:
			ends := map[int32]int64{}
			listed.Each(func(end kadm.ListedOffset) { ends[end.Partition] = end.Offset })
			return ends, nil
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			return nil, nil
		case !kerr.IsRetriable(err): // such as a partition that has no leader yet
			return nil, err
		}
		if _, err := waitFor(ctx, checkInterval, nil); err != nil {
			return nil, err
		}
	}
}

// read goes through a topic as a consumer does that starts later.
func (c *cluster) read(ctx context.Context, topic string, level kgo.IsolationLevel, each func(*kgo.Record)) error {
	ends, err := c.endsOf(ctx, topic)
	if err != nil {
		return fmt.Errorf("read %s: %w", topic, err)
	}
	return clients.Read(ctx, topic, ends, each, append(c.directly(), kgo.FetchIsolationLevel(level))...)
}
