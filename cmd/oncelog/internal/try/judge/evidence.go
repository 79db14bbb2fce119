package judge

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// last returns the last matching line of the run, or nil.
func (e *Observation) last(is func(*story.Line) bool) *story.Line {
	for i := len(e.Story) - 1; i >= 0; i-- {
		if is(&e.Story[i]) {
			return &e.Story[i]
		}
	}
	return nil
}

func (e *Observation) has(is func(*story.Line) bool) bool { return e.last(is) != nil }

// lines returns the matching lines of the run, in their order.
func (e *Observation) lines(is func(*story.Line) bool) (all []*story.Line) {
	for i := range e.Story {
		if is(&e.Story[i]) {
			all = append(all, &e.Story[i])
		}
	}
	return all
}

// isHit reports whether the failure of the run hit the request l.
func isHit(l *story.Line) bool { return l.Act != "" && !l.HeldBack }

// transacts reports whether the program uses transactions.
func (e *Observation) transacts() bool {
	return e.has(func(l *story.Line) bool { return l.Txid != "" })
}

// redelivered reports whether the program got records with this key more often than without a failure.
func (e *Observation) redelivered(key string) bool { return e.deliveries(key) > e.usualDeliveries(key) }

// carries reports whether l is a Produce request with a record that names key, for a topic that to accepts.
func carries(l *story.Line, key string, to func(topic string) bool) bool {
	return l.API == "Produce" && slices.ContainsFunc(l.Parts, func(p story.Part) bool {
		return to(p.Topic) && slices.ContainsFunc(p.Names(), func(written string) bool { return story.Mentions(written, key) })
	})
}

// workOn returns the requests that may carry a result of the record key to the output effect. For an output of
// --effects, these are the writes to any database.
func (e *Observation) workOn(key, effect string) (all []*story.Line) {
	queried := !slices.Contains(e.Outputs, effect) && !slices.Contains(e.Services, effect)
	for i := range e.Story {
		l := &e.Story[i]
		outside := l.Record == key && (l.Service == effect || queried && l.API == story.APIRequest) && !l.ServiceStep().OnlyReads()
		if outside || carries(l, key, func(topic string) bool { return topic == effect }) {
			all = append(all, l)
		}
	}
	return all
}

// recordsOf returns the input records with this key, with their offsets.
func (e *Observation) recordsOf(key string) []*kgo.Record {
	all := slices.DeleteFunc(slices.Clone(e.Written), func(r *kgo.Record) bool { return story.Identity(r.Key, r.Value) != key })
	if topic, at, read := story.ReadAt(e.Story, key); read && len(all) == 0 {
		return []*kgo.Record{{Topic: topic, Partition: at.Partition, Offset: at.Offset}}
	}
	return all
}

// commitOf returns the EndTxn request that committed the transaction of the request of, or nil.
func (e *Observation) commitOf(of *story.Line) *story.Line {
	for i := range e.Story {
		switch l := &e.Story[i]; {
		case l.Txid == "" || l.Txid != of.Txid || l.Program != of.Program || l.Ms < of.Ms:
		case l.Abort || l.API == "InitProducerID":
			return nil
		case l.API == "EndTxn" && len(l.Codes) == 0 && !l.Unsent():
			return l
		}
	}
	return nil
}

// applied reports whether the request l arrived and was not rejected, and its transaction, if any, was committed.
func (e *Observation) applied(l *story.Line) bool {
	arrived := l.OK() || l.StoredDespiteError() || l.Commits() && len(l.Codes) == 0 // a ShareFetch with acknowledgements waits for records
	return arrived && !l.Unsent() && (l.Txid == "" || e.commitOf(l) != nil)
}

// appliedCommit returns the first commit that passed the record r and took effect, or nil.
func (e *Observation) appliedCommit(r *kgo.Record) *story.Line {
	for i := range e.Story {
		if l := &e.Story[i]; covers(l, r) && e.applied(l) {
			return l
		}
	}
	return nil
}
