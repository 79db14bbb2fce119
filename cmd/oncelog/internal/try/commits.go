package try

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// slowestTimer is slightly more than the longest default auto-commit interval: 10 s for Pekko Connectors, 5 s for most
// other clients.
const slowestTimer = 11 * time.Second

// errOpenTransaction ends a run whose missing results were in a transaction that the program might still have committed.
var errOpenTransaction = errors.New("the program's transaction was still open at the end of the run. Shorten its commit interval")

// awaitCommit waits up to slowestTimer for an offset commit, if the program under test is running, is in a group and
// has never committed. Most clients commit on a timer whose interval is longer than a run.
func (t *trial) awaitCommit(ctx context.Context) error {
	committed := t.cluster.traffic.watch((*story.Line).Commits)
	if len(t.programs) == 0 || !t.evidence().NeverCommits() {
		return nil
	}
	_, err := waitFor(ctx, slowestTimer, committed)
	return err
}

// awaitPendingCommit must precede each stop that is not the run's failure. It waits while the program may still commit: its
// transaction is open, or its input is not committed and lacksResults returns true. An earlier stop would abort that
// transaction, and the restart would repair a loss that the commit makes final.
//
// cutShort reports that the wait has ended although the program's timer may not have fired yet.
func (t *trial) awaitPendingCommit(ctx context.Context, lacksResults func(context.Context) (bool, error)) (cutShort bool, err error) {
	traffic := t.cluster.traffic
	fired := traffic.watch(func(l *story.Line) bool { return l.API == "OffsetCommit" })
	for began, lacks := time.Now(), false; len(t.programs) > 0; {
		inTransaction := t.holdsTransaction()
		if !inTransaction {
			if may, err := t.mayCommitOffsets(ctx); err != nil || !may {
				return false, err
			}
		}
		if t.hasWaitedForCommit(ctx, began) {
			return t.mayAwaitTimer() && (inTransaction || !isClosed(fired)), nil
		}
		if !inTransaction && !lacks {
			if lacks, err = lacksResults(ctx); err != nil || !lacks {
				return false, err
			}
		}
		// A program that goes in circles still has its timer.
		if err := t.pause(ctx); err != nil && (!errors.Is(err, errStalled) || len(t.programs) == 0) {
			return false, err
		}
	}
	return false, nil
}

// hasWaitedForCommit reports whether a wait for a commit that began at the given time must end: the program has done no new
// work for longer than a timer takes, the wait has lasted twice that time, or the run needs the rest of its --timeout.
func (t *trial) hasWaitedForCommit(ctx context.Context, began time.Time) bool {
	limit := t.settings.Patience()
	if !t.learned.CommitsLast {
		limit = max(limit, slowestTimer)
		if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < t.timeToFinish() {
			return true
		}
	}
	_, circling := t.cluster.traffic.progressed()
	return max(t.cluster.traffic.quiet(), circling) >= limit || time.Since(began) >= 2*limit
}

// mayAwaitTimer reports whether a program that has not committed in time may be waiting for a slower timer, instead of hanging.
// A prompt commit in the baseline run does not rule that out, because a full batch may have caused it.
func (t *trial) mayAwaitTimer() bool {
	inTransaction := t.holdsTransaction()
	if !inTransaction && !t.learned.CommitsLast {
		return true
	}
	_, circling := t.cluster.traffic.progressed()
	for _, l := range slices.Backward(t.cluster.traffic.story()) {
		switch {
		case inTransaction && l.API == "AddOffsetsToTxn": // TxnOffsetCommit would have followed at once
			return false
		case l.API == "EndTxn", l.Commits(), l.Change == story.Started:
			return inTransaction || l.Abort && circling == 0 // The next commit may pass over the aborted records.
		case !inTransaction && l.IsWork():
			return l.OK() && !l.Failed() && circling == 0
		}
	}
	return inTransaction
}

// timeToFinish estimates how long the run needs to stop the program, and to restart it unless it has done so.
func (t *trial) timeToFinish() time.Duration {
	if t.phase == rechecking {
		return 2 * t.settings.Quiet
	}
	return 7*t.settings.Quiet + time.Duration(t.learned.Seconds*float64(time.Second))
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
