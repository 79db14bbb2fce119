package try

import (
	"context"
	"slices"
	"time"
)

// slowestTimer is slightly more than the longest default auto-commit interval: 10 s for Pekko Connectors, 5 s for most
// other clients.
const slowestTimer = 11 * time.Second

// commits reports whether the program under test committed offsets or acknowledged records in its run without failures.
func (l *Learned) commits() bool {
	return l.Kinds["OffsetCommit"]+l.Kinds["TxnOffsetCommit"]+l.Kinds["ShareAcknowledge"] > 0
}

// awaitCommit waits up to slowestTimer for an offset commit, if the program under test is running, is in a group and
// has never committed. Most clients commit on a timer whose interval is longer than a run.
func (t *trial) awaitCommit(ctx context.Context) error {
	committed := t.cluster.traffic.watch((*Line).commits)
	if len(t.programs) == 0 || !t.evidence().neverCommits(t.learned) {
		return nil
	}
	_, err := waitFor(ctx, slowestTimer, committed)
	return err
}

// neverCommits reports whether the program consumes in a group but committed no offset, in this run or in the baseline
// run l. It returns false for Kafka Streams, whose commit interval of 30 s is not waited for.
func (e *evidence) neverCommits(l *Learned) bool {
	if e.producer || e.client == "Kafka Streams" || l.commits() || !e.inGroup() {
		return false
	}
	return !slices.ContainsFunc(e.story, func(l Line) bool { return l.commits() })
}

// explainRestarts changes the cause of each run's harm from "offset is committed separately" to "never-commits" if the
// program under test turned out never to commit offsets. Runs may have ended before that was known.
func (r *Result) explainRestarts() {
	e := evidence{outputs: r.Settings.Outputs, client: r.Learned.Client.Name}
	for i := range r.Tried {
		run := &r.Tried[i]
		if r.Learned.NeverCommits {
			run.Causes = e.withoutCommits(run.Causes)
		}
	}
}

// withoutCommits returns causes with each "offset is committed separately" cause replaced by "never-commits", and with
// duplicates merged.
func (e *evidence) withoutCommits(causes []Cause) (all []Cause) {
	for _, c := range causes {
		if c.Name == "output-and-offset-apart" || c.Name == "effect-and-offset-apart" {
			never := e.explain("never-commits", c.Run)
			never.Harm = c.Harm
			never.effects = c.effects
			c = never
		}
		same := slices.IndexFunc(all, func(o Cause) bool { return o.Name == c.Name && o.Harm == c.Harm })
		if same < 0 {
			all = append(all, c)
			continue
		}
		all[same].effects = slices.Concat(all[same].effects, c.effects)
	}
	return all
}

// commitsFirst reports whether the program committed the offset before it wrote the result, for every input record that
// has both and for at least one.
func (e *evidence) commitsFirst() bool {
	before, after := e.commits()
	return before > 0 && after == 0
}

// commits counts the input records whose offset was committed before their first result was written, and those whose
// offset was committed after.
func (e *evidence) commits() (before, after int) {
	for _, r := range e.input {
		key := identity(r.Key, r.Value)
		writes, commit := e.writes(key), e.committed(key)
		switch {
		case len(writes) == 0 || commit == nil:
		case commit.precedes(writes[0]):
			before++
		default:
			after++
		}
	}
	return before, after
}

// precedes reports whether the commit l happened before the Produce request write. A client does not wait for a write
// with acks=0, so a commit that follows it on another connection can overtake it. In that case the commit's response
// must also precede the write.
func (l *Line) precedes(write *Line) bool {
	if write.expectsResponse() {
		return l.Ms < write.Ms
	}
	return l.AnsweredMs > 0 && l.AnsweredMs < write.Ms
}
