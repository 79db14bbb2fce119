package try

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// afterQuiet returns the end of the input that a restart after a quiet spell holds back. Its first record is one that has a result,
// and it has a record for the next instance if that is possible. If only the first input record has a result, it returns nil.
// A record without a result could not be duplicated. All later records are held back too, so the input keeps its order.
//
// Only that record is at stake, so the run shows nothing for an output to which it does not go.
func afterQuiet(input []*kgo.Record, hasResult map[int]bool) []*kgo.Record {
	last := len(input) - 1
	for i := last - 1; i > 0; i-- {
		if hasResult[i] || len(hasResult) == 0 { // If no result names its record, any may have one.
			return input[i:]
		}
	}
	if last > 0 && (hasResult[last] || len(hasResult) == 0) {
		return input[last:]
	}
	return nil
}

// restartAfterQuiet gives an idle program one record, and kills it when it has committed that. If it does so in a transaction,
// the markers are late, so the offsets are still pending when the next instance asks for them.
// A pause cannot replace this run: it shows that a client ignores pending offsets only if it ends before the transaction times out,
// and trial.wait aborts the transaction of a paused instance as soon as nothing else goes on.
func (t *trial) restartAfterQuiet(ctx context.Context, _ *program, in *injection) (err error) {
	if err := t.settle(ctx); err != nil {
		return err
	}
	markers := t.delayMarkers(ctx)
	defer func() { err = errors.Join(err, markers.release(ctx)) }()
	if len(t.withheld) > 0 {
		t.failure.afterQuiet = story.Identity(t.withheld[0].Key, t.withheld[0].Value)
	}
	if err := t.feedWithheld(ctx, 1); err != nil {
		return err
	}
	if err := t.awaitLastCommit(ctx, markers.committed); err != nil {
		return err
	}
	if len(t.programs) == 0 {
		return t.startIfExited()
	}
	old, held := t.starts, isClosed(markers.committed)
	decided := t.cluster.traffic.watch(func(l *story.Line) bool { return l.Program > old && t.waitsOrReads(l) })
	if err := t.killAmidInput(ctx, t.programs[0], in); err != nil || !held {
		return err
	}
	return t.awaitSuccessor(ctx, decided)
}

// awaitLastCommit waits until the channel ended is closed, or the program is idle and has committed its input or had time for that.
func (t *trial) awaitLastCommit(ctx context.Context, ended <-chan struct{}) error {
	commits := t.learned.Commits() && !t.evidence().InShareGroup()
	for until := time.Now().Add(slowestTimer + t.usualPause()); len(t.programs) > 0; {
		if reached, err := t.wait(ctx, ended); reached || err != nil {
			return err
		}
		if !commits || t.cluster.traffic.committed(t.cluster.ends) || time.Now().After(until) {
			break
		}
	}
	return nil
}

// waitsOrReads reports whether l shows what a new instance does about a transaction without markers: it waits, or it reads input.
func (t *trial) waitsOrReads(l *story.Line) bool {
	reads := l.HasRecords() && slices.ContainsFunc(l.Topics(), func(topic string) bool { return slices.Contains(t.settings.Inputs, topic) })
	return reads || l.AwaitsOffsets() || slices.Contains(l.Codes, kerr.ConcurrentTransactions.Message)
}

// awaitSuccessor waits until decided is closed, and then for the quiet period, in which an impatient client may stop waiting. It
// returns earlier if the newest instance exits, or takes much longer than the baseline run. The markers then do not count as late.
func (t *trial) awaitSuccessor(ctx context.Context, decided <-chan struct{}) error {
	defer func() {
		if isClosed(decided) {
			t.failure.markersMs = t.cluster.traffic.now()
		}
	}()
	exited := t.programs[len(t.programs)-1].process.Done()
	patience := time.NewTimer(slowestTimer + time.Duration(t.learned.Seconds*float64(time.Second)))
	defer patience.Stop()
	select {
	case <-decided:
		_, err := waitFor(ctx, t.settings.Quiet, exited)
		t.cluster.traffic.noteActivity() // A client that waits has only polled.
		return err
	case <-exited:
	case <-patience.C:
		t.cluster.traffic.noteActivity()
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// A markerDelay holds back the markers of the next transaction that commits records or offsets.
type markerDelay struct {
	traffic   *traffic
	committed <-chan struct{} // closed when the broker has confirmed that commit, or after release

	// The mutex of traffic guards these.
	end      proxy.End // nil until the markers are held
	err      error
	released bool
}

// delayMarkers starts a markerDelay. The caller must call its release.
// The delay begins only at the EndTxn, or a program with empty transactions would be blocked before it gets its record.
func (t *trial) delayMarkers(ctx context.Context) *markerDelay {
	d := &markerDelay{traffic: t.cluster.traffic}
	d.committed = d.traffic.watch(func(l *story.Line) bool {
		if d.released || l.API != "EndTxn" || l.Abort || l.EmptyPoll {
			return d.released
		}
		if d.end == nil && d.err == nil { // The proxy has yet to forward the request.
			rule := fault.Rule{Act: fault.HoldMarkers, Match: fault.Match{Transactional: "*"}}
			_, d.end, d.err = t.cluster.rig.Do(ctx, rule, fault.Event{})
		}
		return l.OK()
	})
	return d
}

// release lets the brokers write the markers. It returns the error if they could not be held.
func (d *markerDelay) release(ctx context.Context) error {
	d.traffic.mu.Lock()
	defer d.traffic.mu.Unlock()
	if d.released = true; d.end == nil {
		return d.err
	}
	_, err := d.end(ctx)
	return err
}
