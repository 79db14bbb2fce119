package judge

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// A DeadLetter represents an input record that a share group has given up on.
type DeadLetter struct {
	Topic, group string
	Input        *kgo.Record
	hasCopy      bool // it contains the key and the value
}

// LettersIn returns the dead letters, without duplicates, that the records of dead-letter topics are for the input.
func LettersIn(records, input []*kgo.Record) (all []DeadLetter) {
	for _, r := range records {
		if l := letterOf(r, input); l.Input != nil && !slices.Contains(all, l) {
			all = append(all, l)
		}
	}
	return all
}

// letterOf returns the DeadLetter for the record r of a dead-letter topic. Its input field is the input record that r's
// headers identify, or nil.
func letterOf(r *kgo.Record, input []*kgo.Record) DeadLetter {
	h := map[string]string{}
	for _, one := range r.Headers {
		h[one.Key] = string(one.Value)
	}
	l := DeadLetter{Topic: r.Topic, group: h["__dlq.errors.group"]}
	for _, in := range input {
		if in.Topic == h["__dlq.errors.topic"] && strconv.Itoa(int(in.Partition)) == h["__dlq.errors.partition"] &&
			strconv.FormatInt(in.Offset, 10) == h["__dlq.errors.offset"] {
			l.Input, l.hasCopy = in, isSameRecord(r, in)
		}
	}
	return l
}

func isSameRecord(a, b *kgo.Record) bool {
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value)
}

// lettersOf returns the dead letters, among letters, of the input records that key identifies, and those input records.
func (e *Observation) lettersOf(key string, letters []DeadLetter) (own []DeadLetter, inputs []*kgo.Record) {
	for _, in := range e.Written {
		if slices.ContainsFunc(e.inputsOf(key), func(i int) bool { return isSameRecord(e.Input[i], in) }) {
			inputs = append(inputs, in)
		}
	}
	return slices.DeleteFunc(slices.Clone(letters), func(l DeadLetter) bool { return !slices.Contains(inputs, l.Input) }), inputs
}

// excuseDeadLetters moves record keys from Lost to Aside in all if their dead letters account for all results that are
// missing. If a dead letter lacks the copy of its record, it notes that in Wrong.DeadLetter.
// Such a letter excuses nothing, because it points to a record that retention will delete.
func (e *Observation) excuseDeadLetters(all []Wrong) {
	letters := LettersIn(e.Letters, e.Written)
	if len(letters) == 0 {
		return
	}
	readers := readersOf(e.Story)
	for i := range all {
		w := &all[i]
		for _, key := range slices.Clone(w.Lost) {
			own, inputs := e.lettersOf(key, letters)
			usual := CountIn(e.Usual, w.Effect, key)
			kept := countKept(own, inputs, readers, e.UsualLetters)
			if kept > 0 && kept*max(usual, 1) >= e.shortage(w.Effect, key)*len(inputs) {
				putAside(all, w, key, own[0].Topic)
			} else if at := slices.IndexFunc(own, func(l DeadLetter) bool { return !l.hasCopy }); at >= 0 && w.DeadLetter == "" {
				w.DeadLetter = fmt.Sprintf("%s names only the offset of %s, so the record counts as lost. "+
					"Set errors.deadletterqueue.copy.record.enable=true for group %s", own[at].Topic, key, own[at].group)
			}
		}
	}
}

// countKept counts the inputs for which every group that reads their topic has written a dead letter with a copy.
// readers maps topics to those groups. The keys in usual do not count: they get a dead letter in the baseline run too,
// so it does not replace a result.
func countKept(letters []DeadLetter, inputs []*kgo.Record, readers map[string][]string, usual []string) (n int) {
	for _, in := range inputs {
		lacksCopy := func(group string) bool {
			return !slices.ContainsFunc(letters, func(l DeadLetter) bool { return l.Input == in && l.group == group && l.hasCopy })
		}
		groups := readers[in.Topic]
		if len(groups) > 0 && !slices.ContainsFunc(groups, lacksCopy) && !slices.Contains(usual, story.Identity(in.Key, in.Value)) {
			n++
		}
	}
	return n
}

// readersOf returns, by topic, the share groups through which the program received records. A plain Fetch is listed as "".
func readersOf(lines []story.Line) map[string][]string {
	readers := map[string][]string{}
	for i := range lines {
		l := &lines[i]
		group := l.Group
		if l.API == "Fetch" {
			group = ""
		}
		for _, p := range l.Parts {
			if l.HasRecords() && !slices.Contains(readers[p.Topic], group) {
				readers[p.Topic] = append(readers[p.Topic], group)
			}
		}
	}
	return readers
}
