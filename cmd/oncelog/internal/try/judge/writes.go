package judge

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// countWrites returns the number of matching writes to a database that name each key, and their total. Omitted writes match.
func (e *Observation) countWrites(is func(*story.Line) bool) (byKey map[string]int, total int) {
	byKey = map[string]int{}
	for key, n := range e.OmittedWrites {
		byKey[key] = n
		total += n
	}
	for _, l := range e.databaseWrites() {
		if l.Record != "" && is(l) {
			byKey[l.Record]++
			total++
		}
	}
	return byKey, total
}

// WritesByKey returns the number of writes to a database for each key, in a run without a failure. It returns nil unless each
// input record has a write of its own, because the number of batches varies.
func (e *Observation) WritesByKey() map[string]int {
	writes, _ := e.countWrites(arrived)
	lacksWrite := func(r *kgo.Record) bool {
		key := story.Identity(r.Key, r.Value)
		return writes[key] < len(e.inputsOf(key))
	}
	if len(e.Input) == 0 || slices.ContainsFunc(e.Input, lacksWrite) {
		return nil
	}
	return writes
}

// SkippedWrites returns the keys that lack as many writes as one of their records has without a failure. It omits those that went
// to another topic instead.
func (e *Observation) SkippedWrites() (keys []string) {
	writes, surplus := e.countWrites(arrived)
	isUnusual := func(topic string) bool { return !slices.Contains(e.UsualTopics, topic) }
	for _, key := range inOrder(e.UsualWrites) {
		usual := e.UsualWrites[key]
		surplus -= usual
		lacksRecord := (usual-writes[key])*len(e.inputsOf(key)) >= usual
		if lacksRecord && !e.has(func(l *story.Line) bool { return carries(l, key, isUnusual) && arrived(l) }) {
			keys = append(keys, key)
		}
	}
	if surplus >= 0 { // A write may have been attributed to another key, as a small number can be.
		return nil
	}
	return keys
}

// HiddenLosses finds committed records that lack their writes, and returns the key of one for each output that cannot show the loss.
// That happens if the record changes nothing, or if a later record overwrites its change.
// They do not count as lost, because a program may rightly skip an update that is out of date.
//
// It needs a visible write for each record, so it finds nothing with batches, TLS, files or SQLite.
func (e *Observation) HiddenLosses() map[string]string {
	hidden := map[string]string{}
	for _, key := range slices.Backward(e.SkippedWrites()) {
		records := e.recordsOf(key)
		if slices.ContainsFunc(records, func(r *kgo.Record) bool { return e.appliedCommit(r) == nil }) {
			continue
		}
		for _, y := range e.Usual {
			if e.isQueried(y.Effect) && y.Results()[key] < len(records) {
				hidden[y.Effect] = key
			}
		}
	}
	return hidden
}

// isQueried reports whether the output named effect comes from a command of --effects.
func (e *Observation) isQueried(effect string) bool {
	source := e.Sources[effect]
	return source != "" && source != "stdout" && !strings.HasPrefix(source, "file:")
}

// requireExtraWrites clears Value.Overshoots in w for the keys that got no more writes than without a failure. Their number has
// counted nothing, and may be a status. In a share group, the broker counts the attempts.
func (e *Observation) requireExtraWrites(w *Wrong) {
	if len(w.Differs) == 0 || !e.isQueried(w.Effect) || e.InShareGroup() {
		return
	}
	sent, _ := e.countWrites(func(*story.Line) bool { return true })
	for i, v := range w.Values {
		if usual, known := e.UsualWrites[v.Key]; known && sent[v.Key] <= usual {
			w.Values[i].Overshoots = false
		}
	}
}
