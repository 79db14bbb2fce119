package judge

import (
	"slices"
	"strings"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/apiname"
)

// Situations is a set of circumstances in which a faulty program does harm. A run checks a hazard only if its requests
// show the situation, whichever failure was planned.
type Situations uint

// The situations. A write is a request that carries a result to the output in question. A crash is a kill of an
// instance that has input.
const (
	CrashAfterWrite    Situations = 1 << iota // a write had arrived, also in a transaction, and no commit had followed
	CrashBeforeWrite                          // a write was still undone, or the program could do nothing after a commit
	CrashBeforeEndTxn                         // a transaction had writes, and its commit did not arrive
	CrashAfterEndTxn                          // the commit of a transaction arrived, and its response did not
	RestartAfterCommit                        // the successor had to find its position
	RestartWithinKey                          // the restart came between two records with the same key
	OtherBatches                              // after CrashAfterWrite, it got more records of a partition than its predecessor
	FailedWrite                               // an error left a write undone
	RejectedWrite                             // that error came from the broker, and clients do not retry it
	ThrottledWrite                            // that error was the HTTP status 429
	LongOutage                                // that error lasted for as long as the program retried; set by the caller
	UncertainWrite                            // a write arrived twice, or its response was lost or an error
	LostAck                                   // the response to a Produce was lost
	OvertakenWrite                            // an instance was paused at a write to a service, and another one wrote meanwhile
	Shutdown                                  // SIGTERM came amid the work
	Rebalance                                 // a rebalance came amid the work, and no held request hid it from the program
	AbortedInput                              // the input had aborted records
	ServiceError                              // a service of --uses responded to a write with an error, and the connection stayed
	PassableWrite                             // a write was undone, and those of later records could go on
)

// Has reports whether s contains all of the given situations.
func (s Situations) Has(all Situations) bool { return s&all == all }

// when returns s if it was seen, and otherwise the empty set.
func (s Situations) when(seen bool) Situations {
	if seen {
		return s
	}
	return 0
}

// unseenWorkMs is the assumed time from a delivery to a write that oncelog cannot observe, such as one to a file.
const unseenWorkMs = 50

// Situations returns the situations that the run has put each output in, by the name of the output.
func (e *Observation) Situations() map[string]Situations {
	all := map[string]Situations{}
	for i := range e.Usual {
		if y := &e.Usual[i]; !y.IsEmpty() {
			all[y.Effect] = e.exposureOf(y.Effect).situations()
		}
	}
	return all
}

// An exposure relates the failure of a run to the work on one output.
type exposure struct {
	*Observation
	writes []*story.Line
	unseen bool        // no request shows the writes, as with a file, SQLite or TLS
	hit    *story.Line // the first request that a fault hit; an empty line if there is none
}

func (e *Observation) exposureOf(effect string) *exposure {
	x := &exposure{Observation: e, hit: new(story.Line)}
	if hits := e.lines(isHit); len(hits) > 0 {
		x.hit = hits[0]
	}
	switch source := e.Sources[effect]; {
	case slices.Contains(e.Outputs, effect):
		x.writes = e.lines(func(l *story.Line) bool { return l.API == "Produce" && slices.Contains(l.Topics(), effect) })
	case slices.Contains(e.Services, effect):
		x.writes = e.lines(func(l *story.Line) bool { return l.Service == effect && !l.ServiceStep().OnlyReads() })
		if len(x.writes) == 0 { // Calls such as GET are the results of a program that makes no others.
			x.writes = e.lines(func(l *story.Line) bool { return l.Service == effect })
		}
	case source == "stdout", strings.HasPrefix(source, "file:"):
		x.unseen = true
	default:
		x.writes = e.databaseWrites()
		x.unseen = len(x.writes) == 0
	}
	return x
}

// databaseWrites returns the requests to services of --uses that may change data, from each instance's first write of a
// record on. That omits what a driver sends when it connects.
func (e *Observation) databaseWrites() []*story.Line {
	working := map[int]bool{}
	return e.lines(func(l *story.Line) bool {
		if l.API != story.APIRequest || l.ServiceStep().OnlyReads() {
			return false
		}
		working[l.Program] = working[l.Program] || l.BelongsToRecord()
		return working[l.Program]
	})
}

func (x *exposure) situations() Situations {
	s := x.atFault() | AbortedInput.when(len(x.Aborted) > 0) | ServiceError.when(x.hit.GotServiceError())
	s |= PassableWrite.when(x.hitsWrite() && x.letsLaterWritesPass())
	disturbed := false // an instance was paused or has ended, so the next one replaces it
	for _, event := range x.lines(func(l *story.Line) bool { return l.Change != "" }) {
		switch event.Change {
		case story.Killed, story.Exited:
			s |= x.atEnd(event)
		case story.Paused:
			overtaken := slices.ContainsFunc(x.writes, func(w *story.Line) bool { return w.Program > event.Program })
			s |= OvertakenWrite.when(overtaken && x.hit.Service != "" && x.hitsWrite())
		case story.Interrupted:
			s |= Shutdown.when(x.isAtWork(event))
		case story.Started:
			s |= Rebalance.when(event.Program == 2 && !disturbed && x.joinsAmidWork(event))
			continue
		}
		disturbed = true
	}
	return s
}

// hitsWrite reports whether the fault hit a write. If the writes are unseen, any request that may be work stands for them.
func (x *exposure) hitsWrite() bool {
	if x.unseen {
		return x.hit.API == "Produce" || x.hit.Service != "" && x.hit.API != story.APIPost
	}
	return slices.Contains(x.writes, x.hit)
}

// arrived reports whether the request l reached its server and was not rejected. Its response may have been lost.
func arrived(l *story.Line) bool { return !l.Unsent() && len(l.Codes) == 0 || l.StoredDespiteError() }

// atFault returns the situations of a program that outlives the fault at one of its writes.
func (x *exposure) atFault() Situations {
	hit := x.hit
	if !x.hitsWrite() {
		return 0
	}
	if arrived(hit) {
		lost := hit.Act == fault.LoseAnswer && !hit.Hangs
		return UncertainWrite.when(lost || hit.Act == fault.Duplicate || hit.AtResponse) | LostAck.when(lost && hit.API == "Produce")
	}
	// Without a response, the program cannot tell a lost write from one that has arrived.
	uncertain := UncertainWrite.when(!hit.ExpectsResponse() && !hit.Hangs)
	killedWaiting := hit.Hangs && !x.KilledInOutage && x.has(func(l *story.Line) bool { return l.Change == story.Killed })
	redirected := slices.Contains(hit.Codes, apiname.NotLeader)
	if killedWaiting || redirected {
		return 0 // The program's own code saw no error.
	}
	// The rejected write may also be that of the error handler, on which the record now depends.
	rejected := x.has(func(l *story.Line) bool { return l.API == "Produce" && isHit(l) && len(l.Codes) > 0 })
	return FailedWrite | uncertain | RejectedWrite.when(rejected) | ThrottledWrite.when(slices.Contains(hit.Codes, "429"))
}

// atEnd returns the situations at end, the end of an instance.
func (x *exposure) atEnd(end *story.Line) Situations {
	succeeded := x.has(func(l *story.Line) bool { return l.Program > end.Program && l.Ms >= end.Ms })
	if !succeeded || !x.hadInput(end) {
		return 0
	}
	commits := x.lines(func(l *story.Line) bool { return precedes(l, end) && x.movesOffsets(l) })
	committedMs := -1.0
	if len(commits) > 0 {
		committedMs = commits[len(commits)-1].Ms
	}
	s := RestartAfterCommit.when(len(commits) > 0 || !x.UsualCommits) | RestartWithinKey.when(x.splitsKey(commits) || x.continuesOwnKey())
	if end.Change != story.Killed {
		return s // An instance that exits can put its work in order first.
	}
	if x.hasUncommittedWrite(end, committedMs) {
		s |= CrashAfterWrite | OtherBatches.when(x.successorReadsFurther(end))
	}
	if x.waitsAt(end) && x.hit.API == "EndTxn" && !x.hit.Abort {
		s |= CrashBeforeEndTxn.when(!arrived(x.hit)) | CrashAfterEndTxn.when(arrived(x.hit))
	}
	return s | CrashBeforeWrite.when(x.hasUndoneWrite(end))
}

// precedes reports whether l belongs to the instance of event, and did not come after it.
func precedes(l, event *story.Line) bool { return l.Program == event.Program && l.Ms <= event.Ms }

// waitsAt reports whether the instance was still waiting for the response to the hit request at event.
func (x *exposure) waitsAt(event *story.Line) bool { return x.hit.Hangs && precedes(x.hit, event) }

// waitsAfterCommit reports whether the last thing that the instance could do before end was to commit.
func (x *exposure) waitsAfterCommit(end *story.Line) bool {
	commits := x.hit.Commits() || x.hit.API == "EndTxn" && !x.hit.Abort
	return commits && x.waitsAt(end) && arrived(x.hit)
}

// movesOffsets reports whether l is a commit of offsets, or an acknowledgement, that took effect.
func (x *exposure) movesOffsets(l *story.Line) bool {
	return l.Commits() && arrived(l) && !x.inUnfinishedTransaction(l)
}

func (x *exposure) inUnfinishedTransaction(l *story.Line) bool {
	return l.Txid != "" && x.commitOf(l) == nil
}

// lastDelivery returns the last request that gave records to the instance before event, or nil.
func (e *Observation) lastDelivery(event *story.Line) *story.Line {
	return e.last(func(l *story.Line) bool { return precedes(l, event) && (l.HasRecords() || l.API == story.APIPost) })
}

// hadInput reports whether the instance had records to work on before event. A producer brings its own.
func (e *Observation) hadInput(event *story.Line) bool {
	return e.Producer || e.lastDelivery(event) != nil
}

// hasUncommittedWrite reports whether the instance had made a write that its successor may repeat. committedMs is the
// time of its last commit.
func (x *exposure) hasUncommittedWrite(end *story.Line, committedMs float64) bool {
	if x.unseen {
		return x.hasUnseenWrite(end, committedMs)
	}
	return slices.ContainsFunc(x.writes, func(w *story.Line) bool {
		switch {
		case !precedes(w, end) || !arrived(w):
			return false
		case w == x.hit && x.waitsAt(end):
			return true
		case x.Producer: // It has no offsets, and may have marked each write as done whose response it got.
			return !w.ExpectsResponse()
		}
		return w.Ms > committedMs
	})
}

// hasUnseenWrite is hasUncommittedWrite for writes that no request shows. It infers one from the program's progress.
func (x *exposure) hasUnseenWrite(end *story.Line, committedMs float64) bool {
	if x.waitsAt(end) { // The program has got as far as another write, or as its commit.
		return !x.waitsAfterCommit(end)
	}
	delivery := x.lastDelivery(end)
	if delivery == nil || delivery.AnsweredMs < committedMs {
		return false
	}
	// A program that stores its position with its results sends no request that shows a better moment.
	return !x.UsualCommits || end.Ms-delivery.AnsweredMs >= unseenWorkMs
}

// hasUndoneWrite reports whether the instance ended at a point where an early commit loses a result.
func (x *exposure) hasUndoneWrite(end *story.Line) bool {
	switch {
	case x.waitsAfterCommit(end):
		return true
	case x.unseen: // Any point may precede a write, but a commit that never arrived cannot have been early.
		return !x.waitsAt(end) || !x.hit.Commits()
	}
	own := slices.DeleteFunc(slices.Clone(x.writes), func(w *story.Line) bool { return !precedes(w, end) })
	if len(own) == 0 {
		return false
	}
	last := own[len(own)-1]
	blocked := x.waitsAt(end) && x.hitsWrite() && !arrived(x.hit)
	return blocked || !arrived(last) || x.inUnfinishedTransaction(last)
}

// splitsKey reports whether the commits cover some input records of a key, and not the others.
func (x *exposure) splitsKey(commits []*story.Line) bool {
	next := map[story.TopicPartition]int64{}
	for _, l := range commits {
		for _, p := range l.Parts {
			next[story.At(p.Topic, p.Partition)] = p.Offset
			if p.Ack.Finishes() {
				next[story.At(p.Topic, p.Partition)] = p.Last + 1
			}
		}
	}
	begun := map[string]bool{}
	for _, r := range x.Written {
		key := story.Identity(r.Key, r.Value)
		if r.Offset < next[story.At(r.Topic, r.Partition)] {
			begun[key] = true
		} else if begun[key] {
			return true
		}
	}
	return false
}

// successorReadsFurther reports whether a later instance got more records of a partition than the one that ended at end.
func (x *exposure) successorReadsFurther(end *story.Line) bool {
	read := map[story.TopicPartition]int64{}
	for _, l := range x.lines((*story.Line).HasRecords) {
		for _, p := range l.Parts {
			at, next := story.At(p.Topic, p.Partition), p.Offset+int64(p.Records)
			if l.Program <= end.Program {
				read[at] = max(read[at], next)
			} else if read[at] > 0 && next > read[at] {
				return true
			}
		}
	}
	return false
}

// isAtWork reports whether the instance had input at event, and a request of it was stuck or its last records were uncommitted.
func (x *exposure) isAtWork(event *story.Line) bool {
	if isHit(x.hit) && precedes(x.hit, event) {
		atSetup := x.hit.API == story.APIRequest && !x.hitsWrite()
		return x.hadInput(event) && !atSetup
	}
	delivery := x.lastDelivery(event)
	return delivery != nil && !x.has(func(l *story.Line) bool { return precedes(l, event) && l.Ms > delivery.AnsweredMs && x.movesOffsets(l) })
}
