package try

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/registry/serde"
	"github.com/oncelog/oncelog/cmd/oncelog/clients"
	"github.com/oncelog/oncelog/cmd/oncelog/try/internal/values"
	"github.com/oncelog/oncelog/cmd/oncelog/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/try/story"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/lazy"
	"github.com/oncelog/oncelog/protocol/textfile"
)

const (
	// maxLine bounds a line that a program or a command prints.
	maxLine = 1 << 20
	// maxValue limits the bytes of a result that are compared field by field.
	maxValue = 8 << 10
	// noKey names a record without a key and without a value.
	noKey = "(empty)"
)

// yields aborts open transactions, and returns the committed results of each output, by input record.
func (t *trial) yields(ctx context.Context) ([]judge.Yield, error) {
	if err := t.cluster.abortOpen(ctx); err != nil {
		return nil, err
	}
	return t.count(ctx, kgo.ReadCommitted())
}

// count reads all outputs and returns their results by input record. It reads topics with the isolation level usual.
// Unlike yields it aborts no transactions, so it suits a running program; only read_uncommitted avoids waiting for
// their end.
func (t *trial) count(ctx context.Context, usual kgo.IsolationLevel) ([]judge.Yield, error) {
	m, err := t.matcher()
	if err != nil {
		return nil, err
	}
	var all []judge.Yield
	for _, topic := range t.settings.Outputs {
		y, err := t.countTopic(ctx, m, topic, usual)
		if err != nil {
			return nil, err
		}
		all = append(all, y)
	}
	for i := range t.settings.Effects {
		y, err := t.countLines(ctx, m, i)
		if err != nil {
			return nil, err
		}
		all = append(all, y)
	}
	for _, service := range t.settings.Calls {
		y := judge.NewYield(service)
		for _, c := range t.calls.of(service) {
			y.Add(c.record, c.text)
		}
		all = append(all, y)
	}
	return all, nil
}

func (t *trial) countTopic(ctx context.Context, m *match.Matcher, topic string, usual kgo.IsolationLevel) (judge.Yield, error) {
	y := judge.NewYield(topic)
	y.Raw, y.Stored = map[string]int{}, map[string][]story.Location{}
	match := func(r *kgo.Record) (key, text string, found bool) {
		value := t.settings.Secrets.HideBytes(r.Value)
		text = t.cluster.textOf(ctx, topic, value)
		if key, found = m.Record(r.Key, value); !found {
			key, found = m.Record(r.Key, []byte(text))
		}
		return key, text, found
	}
	err := t.cluster.read(ctx, topic, usual, func(r *kgo.Record) {
		if key, text, found := match(r); found {
			y.Add(cmp.Or(key, noKey), t.comparable(text))
			y.Stored[key] = append(y.Stored[key], story.Location{Partition: r.Partition, Offset: r.Offset})
		}
	})
	if err != nil {
		return y, err
	}
	y.SortByLocation()
	return y, t.cluster.read(ctx, topic, kgo.ReadUncommitted(), func(r *kgo.Record) {
		if key, _, found := match(r); found {
			y.Raw[cmp.Or(key, noKey)]++
		}
	})
}

// textOf returns a record value as text: decoded with its registry schema if it has one, unchanged if it is UTF-8 text,
// as an integer if it has 4 or 8 bytes, and otherwise in hexadecimal.
func (c *cluster) textOf(ctx context.Context, topic string, value []byte) string {
	const header = 5 // a zero byte and the schema ID
	if len(value) >= header && value[0] == 0 && binary.BigEndian.Uint32(value[1:]) > 0 {
		// Other bytes can begin in the same way, so an error only means that the value has no schema.
		if known, err := c.schemaClient.Schema(ctx, serde.Place{Topic: topic}, int(binary.BigEndian.Uint32(value[1:]))); err == nil {
			if text, err := known.Decode(value[header:]); err == nil {
				return string(text)
			}
		}
	}
	switch {
	case utf8.Valid(value) && !bytes.ContainsFunc(value, func(r rune) bool { return r < '\t' }):
		return string(value)
	case len(value) == 8:
		return fmt.Sprint(int64(binary.BigEndian.Uint64(value)))
	case len(value) == 4:
		return fmt.Sprint(int32(binary.BigEndian.Uint32(value)))
	}
	return fmt.Sprintf("0x%x", value)
}

// comparable returns text with times, UUIDs and passwords masked, so that it can be compared across runs. A long text
// is truncated and followed by a checksum.
func (t *trial) comparable(text string) string {
	text = strings.ToValidUTF8(values.Mask(t.settings.Secrets.Hide(text), t.began), "\uFFFD")
	if len(text) <= maxValue {
		return text
	}
	for _, pattern := range t.settings.Ignored {
		text = values.Without(text, pattern)
	}
	return fmt.Sprintf("%s rest=%x", strings.ToValidUTF8(text[:min(len(text), maxValue)], ""), sha256.Sum256([]byte(text)))
}

// countLines reads the output Settings.Effects[i] and returns its lines as results, grouped by the input record that m
// finds in each.
func (t *trial) countLines(ctx context.Context, m *match.Matcher, i int) (judge.Yield, error) {
	from := t.settings.Effects[i]
	y := judge.NewYield(t.settings.EffectName(i))
	y.Printed = from == "stdout"
	text, err := t.readEffect(ctx, from)
	if err != nil {
		return y, err
	}
	isCommand := from != "stdout" && !strings.HasPrefix(from, "file:")
	lines := textfile.NewScanner(bytes.NewReader(t.settings.Secrets.HideBytes(text)), maxLine)
	lines.TakeBytes()
	for lines.Scan() {
		// A row of a query that names no record may be a total. Other such lines are log lines.
		if key, found := m.Line(lines.Text()); !lines.Blank() && (found || isCommand) {
			y.Add(key, t.comparable(lines.Text()))
		}
	}
	if err := lines.Err(); err != nil {
		return y, fmt.Errorf("--effects %s: %w", from, err)
	}
	return y, nil
}

// readEffect returns the current text of an --effects source: the program's stdout, the contents of a file, or the
// output of a command.
func (t *trial) readEffect(ctx context.Context, from string) ([]byte, error) {
	if from == "stdout" {
		return t.printed.text(t.printed.stdout)
	}
	if file, ok := strings.CutPrefix(t.settings.Unfold(from), "file:"); ok {
		if !filepath.IsAbs(file) {
			file = filepath.Join(t.workDir(), file)
		}
		text, err := os.ReadFile(file)
		if os.IsNotExist(err) {
			return nil, nil // a program that did nothing wrote nothing
		}
		return text, err
	}
	var text, errs bytes.Buffer
	if err := t.runShell(ctx, from, &text, &errs); err != nil {
		return nil, fmt.Errorf("--effects %s: %w: %s", from, err, tail(t.settings.Secrets.HideBytes(errs.Bytes())))
	}
	return text.Bytes(), nil
}

// colors matches ANSI color escape sequences.
var colors = lazy.Regexp(`\x1b\[[0-9;]*m`)

// tail returns an excerpt of a program's output: its last five lines, without color codes. It also keeps the first
// three, because a stack trace names the error there.
func tail(output []byte) string {
	const first, last, wide = 3, 5, 300
	all := strings.Split(strings.TrimSpace(colors().ReplaceAllString(string(output), "")), "\n")
	if len(all) > first+last {
		all = append(append(all[:first:first], "..."), all[len(all)-last:]...)
	}
	for i := range all {
		all[i] = protocol.Shorten(all[i], wide)
	}
	return strings.Join(all, "\n")
}

// endsOf returns the end offset of each partition of topic, or nil if the topic does not exist. It retries retriable errors.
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

// read calls each for every record of topic, from the beginning to the current end, at the given isolation level.
func (c *cluster) read(ctx context.Context, topic string, level kgo.IsolationLevel, each func(*kgo.Record)) error {
	ends, err := c.endsOf(ctx, topic)
	if err != nil {
		return fmt.Errorf("read %s: %w", topic, err)
	}
	return clients.Read(ctx, topic, ends, each, append(c.directOpts(), kgo.FetchIsolationLevel(level))...)
}

// inputMatcher returns a matcher for the keys of the run's input records.
func (t *trial) inputMatcher() (*match.Matcher, error) {
	var keys []string
	for _, r := range t.input {
		keys = append(keys, story.Identity(r.Key, r.Value))
	}
	return match.New(t.settings.Match, keys)
}

// matcher returns a matcher for the keys of the run's input or, for a program without input, for the keys that it
// produced in the baseline run.
func (t *trial) matcher() (*match.Matcher, error) {
	m, err := t.inputMatcher()
	if err == nil && m.Open {
		m.Keys = match.LongestFirst(slices.Collect(maps.Keys(t.sent)))
	}
	return m, err
}
