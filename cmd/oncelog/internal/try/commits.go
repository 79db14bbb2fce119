package try

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// This file decides how long a run waits for a commit before it stops the program under test. A run is one execution of
// that program, usually with one injected failure, and a trial is its state. The baseline run has no failure; t.learned
// describes what the program did there. A result is what the program writes for an input record.
//
// Many programs commit their offsets, or their transaction, on a timer. If such a program has skipped a record, the
// record is lost only when that commit comes. If the run stopped the program earlier, the restarted program would read
// the record again, and the run would miss the loss.
//
// Invariants:
//
//   - awaitPendingCommit goes on waiting only while a commit can still change the outcome: the program runs, and either
//     it has an open transaction, or it has uncommitted input and results were found missing.
//   - The wait is bounded (hasWaitedForCommit), because the program may hang, or its timer may take hours.
//   - If the bound ends the wait although a timer may still fire, the wait counts as cut short. If results are missing
//     and the program is then restarted, the callers record that (Run.WaitCutShort), and the run does not count as
//     evidence that the program loses nothing.
//
// A program is quiet while it only polls, and loops while it only repeats work that the same instance has already done,
// such as reading, failing and aborting again and again. Neither is new work. An instance is one start of the program.

// slowestTimer is slightly more than the longest default auto-commit interval: 10 s for Pekko Connectors, 5 s for most
// other clients.
const slowestTimer = 11 * time.Second

// errOpenTransaction ends a run whose missing results were in a transaction that the program might still have committed.
var errOpenTransaction = errors.New("the program's transaction was still open at the end of the run. Shorten its commit interval")

// awaitCommit waits up to slowestTimer for an offset commit, if the program under test is running, is in a group and
// has never committed. Most clients commit on a timer whose interval is longer than a run. Only the control run, which
// repeats the baseline run, spends this time to find out whether the program commits at all.
func (t *trial) awaitCommit(ctx context.Context) error {
	committed := t.cluster.traffic.watch((*story.Line).Commits)
	if len(t.programs) == 0 || !t.evidence().NeverCommits() {
		return nil
	}
	_, err := waitFor(ctx, slowestTimer, committed)
	return err
}

// awaitPendingCommit waits while the program may still commit: its transaction is open, or its input is not committed and
// lacksResults returns true. Call it before a stop after which losses are counted. A stop that is the run's injected
// failure does not wait.
//
// cutShort reports that the wait has ended although the program's timer may not have fired yet.
func (t *trial) awaitPendingCommit(ctx context.Context, lacksResults func(context.Context) (bool, error)) (cutShort bool, err error) {
	timerFired := t.cluster.traffic.watch(func(l *story.Line) bool { return l.API == "OffsetCommit" })
	began := time.Now()
	lacks := false // once true, it is not computed again
	for len(t.programs) > 0 {
		inTransaction := t.holdsTransaction()
		if !inTransaction {
			mayCommit, err := t.mayCommitOffsets(ctx)
			if err != nil || !mayCommit {
				return false, err
			}
		}
		if t.hasWaitedForCommit(ctx, began) {
			return t.mayAwaitTimer() && (inTransaction || !isClosed(timerFired)), nil
		}
		if !inTransaction && !lacks {
			lacks, err = lacksResults(ctx)
			if err != nil || !lacks {
				return false, err
			}
		}
		err := t.pause(ctx)
		if errors.Is(err, errStalled) && len(t.programs) > 0 {
			continue // A program that makes no progress still has its timer.
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}

// hasWaitedForCommit reports whether a wait for a commit that began at the given time must end. The limit is
// Settings.Patience, which is longer than a usual timer. The wait ends when the program has been quiet, or has looped, for
// that long, and after twice that time in any case.
//
// If the baseline run has not ended with a commit of all input (CommitsLast), the program probably has a slow timer. The
// limit is then at least slowestTimer, but the wait also ends when the run needs the rest of its --timeout.
func (t *trial) hasWaitedForCommit(ctx context.Context, began time.Time) bool {
	limit := t.settings.Patience()
	if !t.learned.CommitsLast {
		limit = max(limit, slowestTimer)
		if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < t.timeToFinish() {
			return true
		}
	}
	_, looping := t.cluster.traffic.progressed()
	return max(t.cluster.traffic.quiet(), looping) >= limit || time.Since(began) >= 2*limit
}

// mayAwaitTimer reports whether a program that has not committed in time may be waiting for a slower timer, instead of hanging.
// A prompt commit in the baseline run does not rule that out, because a full batch may have caused it. So the newest
// request that shows what the program was doing decides.
func (t *trial) mayAwaitTimer() bool {
	inTransaction := t.holdsTransaction()
	if !inTransaction && !t.learned.CommitsLast {
		return true
	}
	_, looping := t.cluster.traffic.progressed()
	for _, l := range slices.Backward(t.cluster.traffic.story()) {
		switch {
		case inTransaction && l.API == "AddOffsetsToTxn": // It hangs, because TxnOffsetCommit would have followed at once.
			return false
		case l.API == "EndTxn", l.Commits(), l.Change == story.Started:
			return inTransaction || l.Abort && looping == 0 // The next commit may pass over the aborted records.
		case !inTransaction && l.IsWork(): // After a successful write, only the commit is left to do.
			return l.OK() && !l.Failed() && looping == 0
		}
	}
	return inTransaction
}

// timeToFinish estimates how long the run needs after a wait for a commit. It stops the program. Unless it has done so
// before, it then restarts it to check whether the missing results still come, which is the phase rechecking.
func (t *trial) timeToFinish() time.Duration {
	quiet := t.settings.Quiet // the value of --quiet
	stop := 2 * quiet
	if t.phase == rechecking {
		return stop
	}
	work := time.Duration(t.learned.Seconds * float64(time.Second)) // as long as the baseline run
	settle := 5 * quiet                                             // see quietPeriod
	return stop + work + settle
}

// mayCommitOffsets reports whether the program uses the offsets of a group, and has not committed all its input.
func (t *trial) mayCommitOffsets(ctx context.Context) (bool, error) {
	open, known, err := t.hasOpenInput(ctx)
	if err != nil || known {
		return open, err
	}
	usesOffsets := len(t.learned.Groups) > 0 || t.learned.Kinds["OffsetFetch"] > 0
	return usesOffsets && !t.evidence().InShareGroup(), nil
}

// lacksResults reports whether results or writes may be missing for the input that the running program has got so far.
// If it cannot tell, it returns true, so that the run waits. It ignores t.withheld, the input that the run has yet to produce.
func (t *trial) lacksResults(ctx context.Context) (bool, error) {
	if t.cluster.traffic.any(func(l *story.Line) bool { return l.Abort && !l.EmptyPoll }) {
		return true, nil // The count would include the aborted records.
	}
	yields, err := t.count(ctx, kgo.ReadUncommitted())
	if err != nil {
		return true, nil // The program may have locked its database. If the error lasts, the final count reports it.
	}
	missing, err := t.missing(ctx, yields)
	missing = append(missing, t.evidence().SkippedWrites()...)
	if len(t.withheld) > 0 {
		var written []string
		for _, r := range t.cluster.input {
			written = append(written, story.Identity(r.Key, r.Value))
		}
		missing = t.evidence().Among(missing, written)
	}
	return len(missing) > 0, err
}

// timeToCommit returns for how long a running instance may be silent before it ends its open transaction, or 0 if none has one.
// It may end it by a timer, and an abort before that would be a failure that the run has not planned.
func (t *trial) timeToCommit() time.Duration {
	if t.holdsTransaction() {
		return t.settings.Patience()
	}
	return 0
}

// holdsTransaction reports whether an instance that is not paused has a transaction that it has yet to end.
func (t *trial) holdsTransaction() bool {
	return slices.ContainsFunc(t.programs, func(p *program) bool { return !p.paused && t.cluster.traffic.holdsTransaction(p.number) })
}

// holdsTransaction reports whether an instance has added records or offsets to a transaction since it last started a producer,
// and has not tried to end it. A failed write counts unless it was fenced, because a program may notice it only at its commit.
// A request that carries nothing new (EmptyPoll), such as a commit of unchanged offsets, does not count.
func (t *traffic) holdsTransaction(instance int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	ended := map[string]bool{} // by transactional id
	for _, l := range slices.Backward(t.lines) {
		switch {
		case l.Program != instance || l.Txid == "":
		case l.API == "InitProducerID":
			return false
		case l.API == "EndTxn", slices.Contains(l.Codes, "PRODUCER_FENCED"), slices.Contains(l.Codes, "INVALID_PRODUCER_EPOCH"):
			ended[l.Txid] = true
		case !ended[l.Txid] && !l.EmptyPoll:
			return true
		}
	}
	return false
}

// abortedLast reports whether the last transaction that the program has ended, apart from empty ones, was aborted.
func (t *traffic) abortedLast() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range slices.Backward(t.lines) {
		if l.API == "EndTxn" && !l.EmptyPoll {
			return l.Abort
		}
	}
	return false
}
