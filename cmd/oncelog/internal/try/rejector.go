package try

import (
	"context"
	"errors"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

const (
	maxRejections = 5
	// minRejections is the number of rejected writes for which further input arrives, if the backlog took too few requests.
	// It is also the limit in a share group, which gives a record up after its fifth delivery.
	minRejections = 3
	// backlogParts determines the input that arrives after a backlog: one such part of each partition.
	backlogParts = 20
)

// rejectAmidBacklog starts the program, and rejects some of its writes until it has worked off its backlog. came is false if
// it never writes to the topic of f.
func (t *trial) rejectAmidBacklog(ctx context.Context, f plan.Failure) (came bool, err error) {
	r, err := t.newRejector(f)
	if err != nil {
		return false, err
	}
	defer func() {
		err = errors.Join(err, r.stop())
		t.failure.rejected = r.count // It no longer changes.
	}()
	rejected := r.traffic.watch(isRejected)
	r.traffic.watch(r.observe)
	if _, err := t.start(); err != nil {
		return false, err
	}
	if _, err := t.wait(ctx, rejected); err != nil || !isClosed(rejected) {
		return false, err
	}
	t.failure.happened = true
	t.watchProgress()
	if err := t.feedForRejections(ctx, r); !errors.Is(err, errStalled) { // finish deals with a program that has stalled
		return true, err
	}
	return true, nil
}

func isRejected(l *story.Line) bool { return l.API == "Produce" && l.Act == fault.Error }

// feedForRejections waits until the program is idle. While it has had too few rejected writes, it gets a part of the withheld
// input for another one. A part remains, so that a last commit can pass over lost records.
func (t *trial) feedForRejections(ctx context.Context, r *rejector) error {
	part := len(t.withheld) / (minRejections + 1)
	for fed := 0; ; fed++ {
		if err := t.finishBatch(ctx); err != nil || part == 0 || fed == minRejections {
			return err
		}
		armed, wanted := r.armWhenIdle()
		for until := time.Now().Add(slowestTimer); wanted && !armed && len(t.programs) > 0 && time.Now().Before(until); {
			if _, err := t.wait(ctx, nil); err != nil { // for a commit by a timer
				return err
			}
			armed, wanted = r.armWhenIdle()
		}
		if !armed || !wanted {
			return nil
		}
		if err := t.feedWithheld(ctx, part); err != nil {
			return err
		}
	}
}

// A rejector decides which writes of a run with a backlog are rejected. It arms a rule for the next write whenever the program has
// got over the last one, so that no record fails twice, and no retry limit is used up. The mutex of traffic guards its state.
type rejector struct {
	traffic *traffic
	faults  *fault.Set
	rule    fault.Rule
	inputs  *inputIndex
	most    int           // rejections
	stride  int           // the new records that must be written between two rejections
	period  time.Duration // from the first rejection to the last
	commits bool          // the program commits offsets
	prompt  bool          // it does so directly after its work, or in a transaction, so each rejection waits for a commit

	ruleID  string // "" unless a rule is armed
	count   int
	firstMs float64
	stopped bool
	err     error

	written     map[string]bool // by topic and name
	failed      map[string]bool // the names of the records in failed writes; true until they are written again
	writtenThen int             // len(written) at the last rejection
	committed   bool            // some offset has moved since then
	repeats     bool            // the program repeats work after an error, so a record is safe only when it is committed
	instance    int             // that sent the last write
}

// newRejector returns a rejector for the topic of f, which is armed for the first write.
func (t *trial) newRejector(f plan.Failure) (r *rejector, err error) {
	l, shares := t.learned, t.learned.Kinds["ShareAcknowledge"] > 0
	r = &rejector{
		traffic: t.cluster.traffic, faults: t.cluster.faults, most: maxRejections, period: t.settings.Outage(),
		commits: l.Commits() && !shares, prompt: l.CommitsLast && !l.CommitsLate || l.Kinds["EndTxn"] > 0,
		written: map[string]bool{}, failed: map[string]bool{},
	}
	if shares {
		r.most = minRejections
	}
	r.stride = max(l.Written/(r.most+1), 1)
	if r.inputs, err = t.newInputIndex(); err != nil {
		return nil, err
	}
	if r.rule, err = fault.Parse(f.Kind().RuleFor(&story.Step{API: "Produce", Topic: f.Step.Topic, Nth: 1})); err != nil {
		return nil, err
	}
	r.ruleID, err = r.faults.Add(r.rule)
	return r, err
}

// observe is a watch of traffic. The proxy calls it before it forwards a response, so a new rule is in time for the next write.
func (r *rejector) observe(l *story.Line) (over bool) {
	switch {
	case r.stopped:
		return true
	case l.AnsweredMs == 0:
		if isRejected(l) {
			r.noteRejection(l)
		}
		return false
	case l.HasRecords():
		r.inputs.noteDelivery(l)
	case l.API == "Produce":
		r.noteWrite(l)
	case l.API == "OffsetCommit" || l.API == "EndTxn" && !l.Abort:
		r.committed = r.committed || l.OK() && !l.EmptyPoll
	default:
		return false
	}
	if len(r.written)-r.writtenThen >= r.stride {
		r.armLocked(l.AnsweredMs)
	}
	return false
}

func (r *rejector) noteRejection(l *story.Line) {
	if r.count++; r.count == 1 {
		r.firstMs = l.Ms
	}
	r.ruleID = "" // It hits only once.
	r.writtenThen, r.committed = len(r.written), false
	r.noteFailed(l) // now, because other responses may come before that of l
}

func (r *rejector) noteFailed(l *story.Line) {
	for _, p := range l.Parts {
		for _, name := range p.Names() {
			if p.Failed {
				r.failed[r.inputs.keyOf(name)] = true
			}
		}
	}
}

func (r *rejector) noteWrite(l *story.Line) {
	r.noteFailed(l)
	r.repeats, r.instance = r.repeats || r.instance != 0 && r.instance != l.Program, l.Program
	for _, p := range l.Parts {
		if p.Failed {
			continue
		}
		for _, name := range p.Names() {
			r.repeats, r.written[p.Topic+" "+name] = r.repeats || r.written[p.Topic+" "+name], true
			if key := r.inputs.keyOf(name); r.failed[key] {
				r.failed[key] = false
			}
		}
	}
}

// hasRecovered reports whether no record of a failed write will be sent again.
// If the program retries whole batches, that takes a commit, because its retry limit may count the failures of a batch.
func (r *rejector) hasRecovered() bool {
	needsCommit := r.commits && (r.prompt || r.repeats)
	for key, unwritten := range r.failed {
		isCommitted := r.committed // for a record that names no input
		if read := r.inputs.read[key]; len(read) > 0 {
			isCommitted = r.traffic.offsets.furthest(read[0].TopicPartition) > read[0].offset
		}
		if !isCommitted && (unwritten || needsCommit) {
			return false
		}
	}
	return true
}

// isOpen reports whether another write may be rejected at the time ms.
func (r *rejector) isOpen(ms float64) bool {
	return r.count < r.most && ms-r.firstMs < float64(r.period.Milliseconds()) && r.err == nil
}

func (r *rejector) armLocked(ms float64) {
	if r.ruleID == "" && r.isOpen(ms) && r.hasRecovered() {
		r.ruleID, r.err = r.faults.Add(r.rule)
	}
}

func (r *rejector) disarmLocked() (err error) {
	if r.ruleID != "" {
		err, r.ruleID = r.faults.Remove(r.ruleID), ""
	}
	return err
}

// armWhenIdle arms the rule for a program that has finished its input, however few records that were since the last rejection.
// wanted reports whether the run needs more rejections.
func (r *rejector) armWhenIdle() (armed, wanted bool) {
	r.traffic.mu.Lock()
	defer r.traffic.mu.Unlock()
	now := r.traffic.sinceLocked()
	if wanted = r.count < minRejections && r.isOpen(now); wanted {
		r.armLocked(now)
	}
	return r.ruleID != "", wanted
}

// stop ends the rejections, and returns the error that a rule has had.
func (r *rejector) stop() error {
	r.traffic.mu.Lock()
	defer r.traffic.mu.Unlock()
	r.stopped = true
	return errors.Join(r.err, r.disarmLocked())
}
