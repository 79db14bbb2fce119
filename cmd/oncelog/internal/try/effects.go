package try

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/values"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/schema/serde"
	"github.com/oncelog/oncelog/internal/textfile"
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

// An output holds the results of a topic, an --effects or a service, before they are counted.
type output struct {
	name     string
	results  []result
	raw      []result // of a topic: with the records of aborted transactions
	topic    bool
	inferred bool         // see Settings.Inferred
	query    bool         // a result that names no record may be a total
	printed  bool         // it is the program's stdout
	initial  *initialRows // nil unless --before leaves rows that name input records
	keyless  []string     // the lines of a file that name none, if only --before has run
}

// A result is a record, a line or a call.
type result struct {
	match.Result
	first    string // the first input key in it; "" if it has none
	ownKey   string // of a record, as text
	compared string // the text that is compared with other runs
	at       story.Location
}

// count reads all outputs and returns their results by input record. It reads topics with the isolation level usual.
// Unlike yields it aborts no transactions, so it suits a running program; only read_uncommitted avoids waiting for
// their end.
func (t *trial) count(ctx context.Context, usual kgo.IsolationLevel) ([]judge.Yield, error) {
	m, err := t.matcher()
	if err != nil {
		return nil, err
	}
	outputs, err := t.readOutputs(ctx, m, usual)
	if err != nil {
		return nil, err
	}
	if t.learned == nil {
		t.baseline.outputs = outputs
		t.places, t.baseline.omit = guessPlaces(m, outputs)
		for _, topic := range t.regrouped(outputs) {
			t.places[topic] = match.Place{OwnKeys: true}
		}
	}
	return t.countAll(m, outputs, t.places), nil
}

// readOutputs returns the topics, the outputs of --effects, and those of --calls. If the user named none of the first
// two, the topics of the baseline run are those that it has written to.
func (t *trial) readOutputs(ctx context.Context, m *match.Matcher, usual kgo.IsolationLevel) (all []output, err error) {
	topics := t.settings.Outputs
	if t.learned == nil && len(topics)+len(t.settings.Effects) == 0 {
		topics = story.Written(t.cluster.traffic.story(), t.settings.Inputs)
	}
	for _, topic := range topics {
		o := output{name: topic, topic: true, inferred: slices.Contains(t.settings.Inferred, topic)}
		if o.results, err = t.readTopic(ctx, m, topic, usual); err != nil {
			return nil, err
		}
		if o.raw = o.results; usual != kgo.ReadUncommitted() {
			if o.raw, err = t.readTopic(ctx, m, topic, kgo.ReadUncommitted()); err != nil {
				return nil, err
			}
		}
		all = append(all, o)
	}
	for i := range t.settings.Effects {
		o, err := t.readLines(ctx, m, i)
		if err != nil {
			return nil, err
		}
		o.initial = t.baseline.initial[o.name]
		all = append(all, o)
	}
	if t.learned == nil {
		t.baseline.ignoresReads = slices.ContainsFunc(all, func(o output) bool { return len(o.texts()) > 0 && !o.printed && !o.inferred }) ||
			slices.ContainsFunc(t.settings.Calls, func(service string) bool { return len(t.calls.of(service, false)) > 0 })
	}
	ignoresReads := t.baseline.ignoresReads || t.learned != nil && t.learned.IgnoresReads
	for _, service := range t.settings.Calls {
		all = append(all, output{name: service, results: t.calls.of(service, !ignoresReads)})
	}
	return all, nil
}

// count returns the results of o by the input records that they name at place.
func (o *output) count(m *match.Matcher, place match.Place) judge.Yield {
	keysOf := func(r *result) []string {
		if place.OwnKeys {
			return []string{r.ownKey}
		}
		if o.topic && r.first == "" {
			return nil
		}
		if place.IsZero() && r.first != "" {
			return []string{r.first}
		}
		if place.IsZero() {
			return nil
		}
		return m.At(place, r.Result)
	}
	y := judge.NewYield(o.name)
	y.Printed, y.OwnKeys, y.Inferred = o.printed, place.OwnKeys, o.inferred
	if o.topic {
		y.Raw, y.Stored = map[string]int{}, map[string][]story.Location{}
	}
	if place.Many || o.inferred {
		y.Values = nil
	}
	for i := range o.results {
		r := &o.results[i]
		keys := keysOf(r)
		if len(keys) == 0 && o.query {
			y.Add("", r.compared)
		}
		for _, key := range keys {
			if y.Add(key, r.compared); o.topic {
				y.Stored[key] = append(y.Stored[key], r.at)
			}
		}
	}
	for i := range o.raw {
		for _, key := range keysOf(&o.raw[i]) {
			y.Raw[key]++
		}
	}
	if o.topic && y.Values != nil {
		y.Last = o.lastValues(keysOf)
		maps.DeleteFunc(y.Last, func(key string, last []string) bool { return len(last) == y.Counts[key] })
	}
	y.SortByLocation()
	return y
}

// lastValues returns the last value of each key of the topic o, by the input keys that it belongs to.
func (o *output) lastValues(keysOf func(*result) []string) values.Texts {
	last, seen := values.Texts{}, map[[2]string]bool{}
	for _, r := range slices.Backward(o.results) {
		for _, key := range keysOf(&r) {
			if both := [2]string{key, r.Key}; !seen[both] {
				seen[both] = true
				last[key] = append(last[key], r.compared)
			}
		}
	}
	return last
}

// readTopic returns the records of topic.
func (t *trial) readTopic(ctx context.Context, m *match.Matcher, topic string, level kgo.IsolationLevel) (all []result, err error) {
	err = t.cluster.read(ctx, topic, level, func(r *kgo.Record) {
		value := t.settings.Secrets.HideBytes(r.Value)
		text := t.cluster.textOf(ctx, topic, value)
		key, found := m.Record(r.Key, value)
		if !found {
			key, found = m.Record(r.Key, []byte(text))
		}
		one := result{Key: string(r.Key), Text: text, compared: t.comparable(text)}
		one.at = story.Location{Partition: r.Partition, Offset: r.Offset}
		one.ownKey = cmp.Or(t.settings.Secrets.Hide(t.cluster.textOf(ctx, topic, r.Key)), noKey)
		if found {
			one.first = cmp.Or(key, noKey)
		}
		all = append(all, one)
	})
	return all, err
}

// readLines returns the lines of Settings.Effects[i]. Except for a command, it omits those that name no input record.
func (t *trial) readLines(ctx context.Context, m *match.Matcher, i int) (output, error) {
	from := t.settings.Effects[i]
	o := output{name: t.settings.EffectName(i), printed: from == "stdout", query: from != "stdout" && !strings.HasPrefix(from, "file:")}
	text, err := t.readEffect(ctx, from)
	if err != nil {
		return o, err
	}
	lines := textfile.NewScanner(bytes.NewReader(t.settings.Secrets.HideBytes(text)), maxLine)
	lines.TakeBytes()
	for lines.Scan() {
		if key, found := m.Line(lines.Text()); !lines.Blank() && (found || o.query) {
			o.results = append(o.results, result{Text: lines.Text(), first: key, compared: t.comparable(lines.Text())})
		} else if !lines.Blank() && t.baseline.keepsKeyless && len(text) <= judge.MaxValues {
			o.keyless = append(o.keyless, t.comparable(lines.Text()))
		}
	}
	if err := lines.Err(); err != nil {
		return o, fmt.Errorf("--effects %s: %w", from, err)
	}
	return o, nil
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

// readEffect returns the current text of an --effects source: the program's stdout, the contents of a file, or the
// output of a command.
func (t *trial) readEffect(ctx context.Context, from string) ([]byte, error) {
	if from == "stdout" {
		return t.printed.text(t.printed.stdout)
	}
	if file, ok := strings.CutPrefix(t.unfold(from), "file:"); ok {
		if !filepath.IsAbs(file) {
			file = filepath.Join(t.workDir(), file)
		}
		text, err := textfile.ReadFile(file, maxEffects)
		if os.IsNotExist(err) {
			return nil, nil // a program that did nothing wrote nothing
		}
		return text, err
	}
	var out, errs effectsOutput
	err := t.runShell(ctx, from, &out, &errs)
	if tooLong := cmp.Or(out.err, errs.err); tooLong != nil { // err may only be the broken pipe
		return nil, fmt.Errorf("--effects %s: %w", from, tooLong)
	}
	if err != nil {
		return nil, fmt.Errorf("--effects %s: %w: %s", from, err, tail(t.settings.Secrets.HideBytes(errs.text)))
	}
	return out.text, nil
}

// maxEffects bounds the text of an --effects file or command, in bytes.
const maxEffects = 128 << 20

// An effectsOutput collects what an --effects command prints, and fails beyond maxEffects bytes.
type effectsOutput struct {
	text []byte
	err  error
}

func (o *effectsOutput) Write(p []byte) (int, error) {
	if len(o.text)+len(p) > maxEffects {
		o.err = fmt.Errorf("the command has printed more than %d MB; select only the results of the input", maxEffects>>20)
		return 0, o.err
	}
	o.text = append(o.text, p...)
	return len(p), nil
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
		all[i] = phrase.Shorten(all[i], wide)
	}
	return strings.Join(all, "\n")
}

// inputMatcher returns a matcher for the keys of the run's input records.
func (t *trial) inputMatcher() (*match.Matcher, error) {
	var keys []string
	for _, r := range slices.Concat(t.input, t.omitted) {
		keys = append(keys, story.Identity(r.Key, r.Value))
	}
	return match.New(t.settings.Match, keys)
}

// matcher returns a matcher for the keys of the run's input or, for a program without input, for the keys that it
// produced in the baseline run.
func (t *trial) matcher() (*match.Matcher, error) {
	m, err := t.inputMatcher()
	if err == nil && m.Open {
		m.SetKeys(slices.Collect(maps.Keys(t.sent)))
	}
	return m, err
}
