package judge

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// Causes returns the programming mistakes that explain the lost and duplicate results in wrong, labeled with the number
// run. Harm has no cause unless the requests of the run show one.
func (e *Observation) Causes(run int, wrong []Wrong) (found []Cause) {
	add := func(name, effect string, harm Harm, seen ...string) {
		if e.InShareGroup() {
			name = e.ofShareGroup(name)
		}
		if name == "" {
			return
		}
		at := slices.IndexFunc(found, func(c Cause) bool { return c.Name == name && c.Harm == harm })
		if at < 0 {
			at = len(found)
			found = append(found, e.Explain(name, run))
			found[at].Harm = harm
			if name == "ignores-service-error" && e.has((*story.Line).GotServiceError) {
				found[at].Advice += " In a transaction, roll back and repeat all of it."
			}
			found[at].What = strings.Join(append([]string{found[at].What}, seen...), " ")
		}
		found[at].Effects = append(found[at].Effects, effect)
	}
	for _, w := range wrong {
		if len(w.Lost) == 0 {
			continue
		}
		if seen := FindReusedSequence(e.Story, w.Effect); seen != "" {
			add(ReusedSequence, w.Effect, Lost, seen)
		} else if name := cmp.Or(e.forgotState(w, Lost), e.lost(w)); name == markedBeforeSend {
			add(name, w.Effect, Lost, e.waitedForResend())
		} else {
			add(name, w.Effect, Lost)
		}
	}
	for _, w := range wrong {
		if len(w.Doubled) > 0 {
			key := w.Doubled[0]
			add(cmp.Or(e.keyMistake(w), e.doubledOutside(key, w.Effect), e.doubled(key, w.Effect)), w.Effect, Doubled)
		}
		if len(w.Differs) > 0 && !w.Broken() {
			add(cmp.Or(e.overwritten(w.Differs[0], w.Effect), e.forgotState(w, "")), w.Effect, "")
		}
	}
	if e.CommitsNever && !e.InShareGroup() {
		return e.WithoutCommits(found)
	}
	return found
}

// endsInFailure reports whether the last of writes, which go to one output, has failed.
func endsInFailure(writes []*story.Line) bool {
	return len(writes) > 0 && writes[len(writes)-1].Failed()
}

// assumedStored reports whether a loss is explained by acks=0 or acks=1: the program treated a record as stored when it
// had only been sent. writes are the record's Produce requests, and commit is the commit of its offset, or nil.
//
// A record whose offset is committed before it is sent is lost in a kill with any acks. A run proves that only for a
// program that always commits first, because a write with acks=0 can be overtaken by the commit that follows it.
func (e *Observation) assumedStored(writes []*story.Line, commit *story.Line) bool {
	isOutput := func(topic string) bool { return slices.Contains(e.Outputs, topic) }
	blindly := func(l story.Line) bool { return !l.ExpectsResponse() && slices.ContainsFunc(l.Topics(), isOutput) }
	if !e.CommitsEarly && slices.ContainsFunc(e.Story, blindly) {
		return true
	}
	if len(writes) == 0 {
		// Records that a producer with acks=0 sends on a failed connection leave no trace.
		return slices.ContainsFunc(e.Story, func(l story.Line) bool { return !l.ExpectsResponse() && l.Failed() })
	}
	leaderFailed := e.has(func(l *story.Line) bool { return l.Act == fault.Kill })
	return slices.ContainsFunc(writes, func(l *story.Line) bool {
		killed := l.Act != "" && l.Hangs
		return l.Acks == 1 && l.OK() && leaderFailed || !l.ExpectsResponse() && !(killed && commit != nil && commit.Precedes(l))
	})
}

// rebalancedBefore reports whether the instance that sent commit had already received REBALANCE_IN_PROGRESS for a heartbeat.
func (e *Observation) rebalancedBefore(commit *story.Line) bool {
	return slices.ContainsFunc(e.Story, func(l story.Line) bool {
		return l.Program == commit.Program && l.Ms < commit.Ms && l.API == "Heartbeat" && slices.Contains(l.Codes, "REBALANCE_IN_PROGRESS")
	})
}

// inGroup reports whether the program used a consumer group: it joined one, named one in a request, or sent a commit.
func (e *Observation) inGroup() bool {
	return slices.ContainsFunc(e.Story, func(l story.Line) bool { return l.Joins || l.Group != "" || l.Commits() })
}

// restarted reports whether more than one instance of the program sent requests.
func (e *Observation) restarted() bool {
	return slices.ContainsFunc(e.Story, func(l story.Line) bool { return l.Program > 1 })
}

// resumes reports whether a later instance began to read a partition behind its first record, but not at its end, as a
// program does that stores its own offsets.
func (e *Observation) resumes() bool {
	for _, l := range e.Story {
		if l.Program > 1 && l.HasRecords() {
			return !e.FromEnd && slices.ContainsFunc(l.Parts, func(p story.Part) bool { return p.Offset > 0 })
		}
	}
	return false
}

// onlyRebalanced reports whether the program commits offsets in its transactions, and a second instance joined the
// group while no instance was killed, paused or exited.
func (e *Observation) onlyRebalanced() bool {
	return slices.ContainsFunc(e.Story, func(l story.Line) bool { return l.API == "TxnOffsetCommit" }) &&
		slices.ContainsFunc(e.Story, func(l story.Line) bool { return l.Program > 1 && l.Joins }) &&
		!slices.ContainsFunc(e.Story, func(l story.Line) bool { return l.Change != "" && l.Change != story.Started })
}

// readBetween reports whether the program may have fetched the record key between the requests first and last. It is
// not certain, because the request log lists only some keys of a large Fetch.
func (e *Observation) readBetween(key string, first, last *story.Line) bool {
	mayHaveIt := func(p story.Part) bool { return slices.Contains(p.Keys, key) || p.Records > len(p.Keys) }
	return slices.ContainsFunc(e.Story, func(l story.Line) bool {
		between := first.Ms < l.AnsweredMs && l.AnsweredMs <= last.Ms
		return between && l.HasRecords() && slices.ContainsFunc(l.Parts, mayHaveIt)
	})
}

// withoutReportedLosses returns all without the lost records that no broker had acknowledged. It applies to a producer
// that exited with an error, and so has reported those records as failed.
func (e *Observation) withoutReportedLosses(all []Wrong) (wrong []Wrong) {
	for _, w := range all {
		w.Lost = slices.DeleteFunc(w.Lost, func(key string) bool {
			writes := e.writes(key)
			if slices.Contains(e.Outputs, w.Effect) { // another topic may have accepted the record
				writes = e.workOn(key, w.Effect)
			}
			return !slices.ContainsFunc(writes, func(l *story.Line) bool { return l.Acks == 0 || l.OK() && l.Act == "" })
		})
		if w.isNotable() {
			wrong = append(wrong, w)
		}
	}
	return wrong
}

// writes returns the Produce requests that write a result of the input record key to an output topic.
func (e *Observation) writes(key string) (all []*story.Line) {
	for i := range e.Story {
		l := &e.Story[i]
		if carries(l, key, func(topic string) bool { return slices.Contains(e.Outputs, topic) }) {
			all = append(all, l)
		}
	}
	return all
}

// committed returns the first commit that covers the input record key and neither failed nor was kept from the broker, or nil.
func (e *Observation) committed(key string) *story.Line {
	topic, at, read := story.ReadAt(e.Story, key)
	if !read {
		return nil
	}
	return e.firstCommit(&kgo.Record{Topic: topic, Partition: at.Partition, Offset: at.Offset})
}

// commitRejected reports whether the broker rejected a commit because the member had lost its partitions in a rebalance.
// A commit that it sent before it was paused does not count: it still had them then.
func (e *Observation) commitRejected() bool {
	paused := e.last(func(l *story.Line) bool { return l.Change == story.Paused })
	return slices.ContainsFunc(e.Story, func(l story.Line) bool {
		return l.Commits() && (paused == nil || l.Ms > paused.Ms) && slices.ContainsFunc(l.Codes, func(code string) bool {
			return code == "ILLEGAL_GENERATION" || code == "UNKNOWN_MEMBER_ID" || code == "REBALANCE_IN_PROGRESS"
		})
	})
}

// InShareGroup reports whether the program reads with a share group.
func (e *Observation) InShareGroup() bool {
	return slices.ContainsFunc(e.Story, func(l story.Line) bool { return l.API == "ShareFetch" || l.Acknowledges() })
}

// ofShareGroup translates the name of a consumer group mistake into its equivalent for a program that reads with a
// share group. Other names are returned unchanged.
func (e *Observation) ofShareGroup(name string) string {
	said := func(is func(*story.Line) bool) bool {
		return slices.ContainsFunc(e.Story, func(l story.Line) bool { return l.Acknowledges() && is(&l) })
	}
	switch name {
	case "commit-before-work", "commit-during-work", "commit-past-unfinished", "skipped-in-rebalance", "gives-up", CommittedAtShutdown:
		if said(func(l *story.Line) bool {
			return l.OK() && slices.ContainsFunc(l.Parts, func(p story.Part) bool { return p.Ack == story.Reject })
		}) {
			return "rejected"
		}
		if name == "gives-up" {
			return name
		}
		return "acknowledged-early"
	case "output-and-offset-apart", "effect-and-offset-apart", "revoked-partition":
		if said(func(l *story.Line) bool { return slices.Contains(l.Codes, "INVALID_RECORD_STATE") }) {
			return "locks-expired"
		}
		if name == "effect-and-offset-apart" {
			return "effect-and-acknowledgement-apart"
		}
		return "output-and-acknowledgement-apart"
	}
	return name
}
