package judge

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// NeverCommits reports whether the program consumes in a group but committed no offset, in this run or in the baseline
// run. It returns false for Kafka Streams, whose commit interval of 30 s is not waited for.
func (e *Observation) NeverCommits() bool {
	if e.Producer || e.Client == "Kafka Streams" || e.UsualCommits || !e.inGroup() {
		return false
	}
	return !slices.ContainsFunc(e.Story, func(l story.Line) bool { return l.Commits() })
}

// WithoutCommits returns causes with each "offset is committed separately" cause replaced by "never-commits", and with
// duplicates merged.
func (e *Observation) WithoutCommits(causes []Cause) (all []Cause) {
	for _, c := range causes {
		if c.Name == "output-and-offset-apart" || c.Name == "effect-and-offset-apart" {
			never := e.Explain("never-commits", c.Run)
			never.Harm = c.Harm
			never.Effects = c.Effects
			c = never
		}
		same := slices.IndexFunc(all, func(o Cause) bool { return o.Name == c.Name && o.Harm == c.Harm })
		if same < 0 {
			all = append(all, c)
			continue
		}
		all[same].Effects = slices.Concat(all[same].Effects, c.Effects)
	}
	return all
}

// CommitsFirst reports whether the program committed the offset before it wrote the result, for every input record that
// has both and for at least one.
func (e *Observation) CommitsFirst() bool {
	before, after := e.commits()
	return before > 0 && after == 0
}

// CalledAfterCommit returns the services that the program called for an input record only after it had committed that record.
func (e *Observation) CalledAfterCommit() []string {
	return slices.DeleteFunc(slices.Clone(e.Services), func(service string) bool {
		return !slices.ContainsFunc(e.Input, func(r *kgo.Record) bool {
			key := story.Identity(r.Key, r.Value)
			calls, commit := e.calls(service, key), e.committed(key)
			return len(calls) > 0 && commit != nil && commit.Precedes(calls[0])
		})
	})
}

// commits counts the input records whose offset was committed before their first result was written, and those whose
// offset was committed after.
func (e *Observation) commits() (before, after int) {
	for _, r := range e.Input {
		key := story.Identity(r.Key, r.Value)
		writes, commit := e.writes(key), e.committed(key)
		switch {
		case len(writes) == 0 || commit == nil:
		case commit.Precedes(writes[0]):
			before++
		default:
			after++
		}
	}
	return before, after
}

// Overtaken returns the time of the last commit that followed the request which the failure hit, or 0 if there is none.
// passed reports whether such a commit covers the record of that request; if the record is not known, any commit does.
// A later commit of a lower offset takes that back.
func (e *Observation) Overtaken() (ms float64, passed bool) {
	hit := slices.IndexFunc(e.Story, func(l story.Line) bool { return l.Act != "" && !l.HeldBack })
	if hit < 0 {
		return 0, false
	}
	names := []string{e.Story[hit].Record}
	for _, p := range e.Story[hit].Parts {
		names = append(names, p.Names()...)
	}
	at := slices.IndexFunc(e.Written, func(r *kgo.Record) bool { return slices.Contains(names, story.Identity(r.Key, r.Value)) })
	for i := hit + 1; i < len(e.Story); i++ {
		if l := &e.Story[i]; l.Commits() && l.OK() && !l.EmptyPoll {
			ms = l.AnsweredMs
			passed = at < 0 || covers(l, e.Written[at]) || passed && !setsOffsetOf(l, e.Written[at])
		}
	}
	return ms, passed
}

// setsOffsetOf reports whether the commit l replaces the committed offset of the partition of r.
func setsOffsetOf(l *story.Line, r *kgo.Record) bool {
	return !l.Acknowledges() &&
		slices.ContainsFunc(l.Parts, func(p story.Part) bool { return p.Topic == r.Topic && p.Partition == r.Partition })
}

// covers reports whether l commits or acknowledges the record r, and neither failed nor was kept from the broker.
func covers(l *story.Line, r *kgo.Record) bool {
	return l.Commits() && !l.Failed() && !l.Unsent() && slices.ContainsFunc(l.Parts, func(p story.Part) bool {
		return p.Topic == r.Topic && p.Partition == r.Partition && p.Finishes(r.Offset)
	})
}

// firstCommit returns the first commit that covers the record r, or nil.
func (e *Observation) firstCommit(r *kgo.Record) *story.Line {
	for i := range e.Story {
		if covers(&e.Story[i], r) {
			return &e.Story[i]
		}
	}
	return nil
}
