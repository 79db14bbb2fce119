package try

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/lazy"
)

// A Stop describes a program that makes no progress after a failure has ended, also after a restart.
type Stop struct {
	Record    string `json:"record"`          // the key of the input record at which it is stuck
	Duplicate bool   `json:"duplicate"`       // it had processed that record before
	Exits     int    `json:"exits"`           // how often it exited by itself
	Error     string `json:"error,omitempty"` // the last error that it printed
}

// String describes where the program under test is stuck, as in "the program stops at order-1". It omits s.Error.
func (s *Stop) String() string {
	text := "the program stops"
	if s.Record != "" {
		text += " at " + inLine(s.Record)
	}
	if s.Duplicate {
		text += ", which it had processed before"
	}
	if s.Exits > 0 {
		return fmt.Sprintf("%s (it exited %s)", text, protocol.Count(s.Exits, "time"))
	}
	return text
}

// uncommitted returns the keys of the input records whose offsets no group has committed, in the order of the input. known
// is false if the program commits no offsets.
func (t *trial) uncommitted(ctx context.Context) (keys []string, known bool, err error) {
	var groups []string
	story := t.cluster.traffic.story()
	for i := range story {
		if l := &story[i]; l.Group != "" && !slices.Contains(groups, l.Group) {
			groups = append(groups, l.Group)
		}
	}
	e := evidence{story: story}
	commits := t.learned.commits() || slices.ContainsFunc(story, func(l Line) bool { return l.commits() })
	if len(t.settings.Inputs) == 0 || e.inShareGroup() || !commits {
		return nil, false, nil
	}
	next := map[topicPartition]int64{}
	for _, group := range groups {
		offsets, err := kadm.NewClient(t.cluster.plain).FetchOffsets(ctx, group)
		if err != nil {
			return nil, false, fmt.Errorf("read the offsets of group %s: %w", group, err)
		}
		offsets.Each(func(o kadm.OffsetResponse) {
			if at := (topicPartition{o.Topic, o.Partition}); o.At >= 0 {
				next[at] = max(next[at], o.At)
			}
		})
	}
	for _, r := range t.cluster.input {
		from, committed := next[topicPartition{r.Topic, r.Partition}]
		if r.Offset >= from && (committed || !t.learned.StartsAtEnd) { // or it has skipped the record by starting at the end
			keys = append(keys, identity(r.Key, r.Value))
		}
	}
	return keys, true, nil
}

// among returns those of the result keys that derive from an input record whose key is in records.
func (t *trial) among(keys, records []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		return !slices.ContainsFunc(t.inputsOf(key), func(i int) bool {
			return slices.Contains(records, identity(t.input[i].Key, t.input[i].Value))
		})
	})
}

// noteStop sets t.stopped, with the record at which the program under test is stuck and its last error, if input is
// still unprocessed. It is called after the program has stalled twice and has been stopped. missing lists the keys with
// incomplete results.
func (t *trial) noteStop(ctx context.Context, missing []string, yields []Yield) error {
	open, known, err := t.uncommitted(ctx)
	if err != nil {
		return err
	}
	story := t.cluster.traffic.story()
	stop := &Stop{Exits: len(offsetsAtCrashes(story))}
	switch {
	case !t.posted():
		accepted, refusal, _ := t.poster.state()
		open = []string{identity(t.input[accepted].Key, t.input[accepted].Value)}
		stop.Error = t.settings.secrets.hide(refusal)
	case !known:
		open = missing
	case len(t.among(missing, open)) == 0 && t.fruitless < maxFruitless && !t.goesInCircles():
		open = nil // it has committed them while it was stopped
	}
	if len(open) == 0 {
		return nil
	}
	last, about, err := t.printed.lastError()
	if last != "" {
		stop.Error = last
	}
	stop.Record = stuckAt(story, open, missing, about)
	stop.Duplicate = !slices.Contains(missing, stop.Record) &&
		slices.ContainsFunc(yields, func(y Yield) bool { return y.Counts[stop.Record] > 0 })
	t.stopped = stop
	return err
}

// stuckAt returns the key in open, the unprocessed records, at which the program is most likely stuck: the one that it
// worked on last, or that its error text names, or one that is not in missing (the keys without complete results), or
// else the first.
func stuckAt(story []Line, open, missing []string, errorText string) string {
	for _, l := range slices.Backward(story) {
		if l.Record != "" && slices.Contains(open, l.Record) {
			return l.Record
		}
	}
	m := matcher{keys: longestFirst(open)}
	if key, found := m.find(errorText); found {
		return key
	}
	if at := slices.IndexFunc(open, func(key string) bool { return !slices.Contains(missing, key) }); at >= 0 {
		return open[at]
	}
	return open[0]
}

var errorWords = lazy.Regexp(`(?i)error|exception|panic|fatal|fail`)

// lastErrorIn returns the last line of a text that names an error and is no frame of a stack trace, and the text from there on.
func lastErrorIn(text string) (line, rest string) {
	const maxError = 300
	lines := strings.Split(strings.TrimSpace(colors().ReplaceAllString(text, "")), "\n")
	for i, l := range slices.Backward(lines) {
		if errorWords().MatchString(l) && !strings.HasPrefix(l, "  ") && !strings.HasPrefix(l, "\t") {
			return protocol.Shorten(strings.TrimSpace(l), maxError), strings.Join(lines[i:], "\n")
		}
	}
	return "", ""
}
