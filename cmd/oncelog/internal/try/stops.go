package try

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/phrase"
)

// uncommitted returns the keys of the input records whose offsets no group has committed, in the order of the input. known
// is false if the program commits no offsets.
func (t *trial) uncommitted(ctx context.Context) (keys []string, known bool, err error) {
	var groups []string
	lines := t.cluster.traffic.story()
	for i := range lines {
		if l := &lines[i]; l.Group != "" && !slices.Contains(groups, l.Group) {
			groups = append(groups, l.Group)
		}
	}
	e := judge.Observation{Story: lines}
	commits := t.learned.Commits() || slices.ContainsFunc(lines, func(l story.Line) bool { return l.Commits() })
	if len(t.settings.Inputs) == 0 || e.InShareGroup() || !commits {
		return nil, false, nil
	}
	next := map[story.TopicPartition]int64{}
	for _, group := range groups {
		offsets, err := kadm.NewClient(t.cluster.plain).FetchOffsets(ctx, group)
		if err != nil {
			return nil, false, fmt.Errorf("read the offsets of group %s: %w", group, err)
		}
		offsets.Each(func(o kadm.OffsetResponse) {
			if at := story.At(o.Topic, o.Partition); o.At >= 0 {
				next[at] = max(next[at], o.At)
			}
		})
	}
	for _, r := range t.cluster.input {
		from, committed := next[story.At(r.Topic, r.Partition)]
		if r.Offset >= from && (committed || !t.learned.StartsAtEnd) { // or it has skipped the record by starting at the end
			keys = append(keys, story.Identity(r.Key, r.Value))
		}
	}
	return keys, true, nil
}

// noteStop sets t.recovery.stopped, with the record at which the program under test is stuck and its last error, if input is
// still unprocessed. It is called after the program has stalled twice and has been stopped. missing lists the keys with
// incomplete results.
func (t *trial) noteStop(ctx context.Context, missing []string, yields []judge.Yield) error {
	open, known, err := t.uncommitted(ctx)
	if err != nil {
		return err
	}
	lines := t.cluster.traffic.story()
	stop := &judge.Stop{Exits: len(offsetsAtCrashes(lines))}
	switch {
	case !t.posted():
		accepted, refusal, _ := t.poster.state()
		open = []string{story.Identity(t.input[accepted].Key, t.input[accepted].Value)}
		stop.Error = t.settings.Secrets.Hide(refusal)
	case !known:
		open = missing
	case len(t.evidence().Among(missing, open)) == 0 && t.recovery.fruitless < maxFruitless && !t.goesInCircles():
		open = nil // it has committed them while it was stopped
	}
	if len(open) == 0 {
		return nil
	}
	last, about, err := t.printed.lastError()
	if last != "" {
		stop.Error = last
	}
	stop.Record = stuckAt(lines, open, missing, about)
	stop.Duplicate = !slices.Contains(missing, stop.Record) &&
		slices.ContainsFunc(yields, func(y judge.Yield) bool { return y.Results()[stop.Record] > 0 })
	t.recovery.stopped = stop
	return err
}

// stuckAt returns the key in open, the unprocessed records, at which the program is most likely stuck: the one that it
// worked on last, or that its error text names, or one that is not in missing (the keys without complete results), or
// else the first.
func stuckAt(lines []story.Line, open, missing []string, errorText string) string {
	for _, l := range slices.Backward(lines) {
		if l.Record != "" && slices.Contains(open, l.Record) {
			return l.Record
		}
	}
	var m match.Matcher
	m.SetKeys(open)
	if key, found := m.Find(errorText); found {
		return key
	}
	if at := slices.IndexFunc(open, func(key string) bool { return !slices.Contains(missing, key) }); at >= 0 {
		return open[at]
	}
	return open[0]
}

var errorWords = lazy.Regexp(`(?i)error|exception|panic|fatal|fail`)

// goFrame matches the line that follows the name of a function in Go's stack trace.
var goFrame = lazy.Regexp(`^\t\S+\.go:\d+`)

// lastErrorIn returns the last line of a text that names an error and is no frame of a stack trace, and the text from there on.
func lastErrorIn(text string) (line, rest string) {
	const maxError = 300
	lines := strings.Split(strings.TrimSpace(colors().ReplaceAllString(text, "")), "\n")
	for i, l := range slices.Backward(lines) {
		isFrame := strings.HasPrefix(l, "  ") || strings.HasPrefix(l, "\t") || i+1 < len(lines) && goFrame().MatchString(lines[i+1])
		if errorWords().MatchString(l) && !isFrame {
			return phrase.Shorten(strings.TrimSpace(l), maxError), strings.Join(lines[i:], "\n")
		}
	}
	return "", ""
}
