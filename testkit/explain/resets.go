package explain

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// AfterReset is the cause of an error for something that a reset has deleted.
const AfterReset Cause = "a reset has deleted what the client still uses"

var remnantAdvice = map[history.Remnant]string{
	history.OldMember:   "if the consumer does not join its group again by itself, create a new one after each reset",
	history.OldProducer: "create a new transactional producer after each reset: the broker no longer has the producer id of this one",
	history.OldSequence: "send the records again, and create a new producer after each reset",
	history.OldTopic:    "create the topic again after each reset, or stop the clients that no longer need it",
	history.OldPosition: "if the client does not go on, create a new one after each reset: it has the id or the offsets of a deleted topic",
}

// survivedReset reports whether the client has got past the rejection r, which a reset has caused.
func (a *Audit) survivedReset(r *history.Rejection) bool {
	fates, _ := a.fatesOf(r)
	// A transaction fails as a whole, and a new producer repeats it.
	mayBeLost := (fates[fateMissing] || fates[fateOtherHeaders]) && r.TransactionalID == ""
	return !mayBeLost && a.history.WentOn(r)
}

// These limit the memory of a Warner.
const maxWatchedGroups, maxWatchedClients = 1000, 10_000

// A Warner is like Warning for a sequence of events, but does not blame consumers whose group a reset has deleted. It also
// omits the mistakes that oncelog conformance and oncelog verify make on purpose.
type Warner struct {
	shrunk    map[string]bool    // the groups that have lost a member since the last reset; nil if there was no reset
	fences    map[[2]int64]Cause // by the producer id and the epoch that was fenced
	libraries history.Libraries
	checkers  history.Checkers
	held      []heldWarning // the newest last
}

// Warning returns the warning for the next event, in the words of its client's library.
func (w *Warner) Warning(e *event.Event) (cause, do string) {
	w.libraries.Limit = maxWatchedClients
	w.libraries.Add(e)
	watches := w.shrunk != nil && len(w.shrunk) < maxWatchedGroups
	switch {
	case history.IsReset(e):
		w.shrunk = map[string]bool{}
	case e.Code == kerr.UnknownMemberID.Code:
		if watches && !w.shrunk[e.Group] {
			return "", ""
		}
	case watches && e.Kind == event.Group && e.Action != "":
		w.shrunk[e.Group] = true
	}
	w.addFence(e)
	cause, do = Warning(e)
	if fence := w.fences[[2]int64{e.ProducerID, int64(e.ProducerEpoch)}]; do == newProducer && fence != "" {
		do = fence.Do()
	}
	if do != "" {
		do = w.libraries.Of(e).Reword(do)
	}
	return w.unlessDeliberate(e, cause, do)
}

// addFence records what has ended an epoch, if e is a fence.
func (w *Warner) addFence(e *event.Event) {
	if w.fences == nil || len(w.fences) >= maxWatchedClients || history.IsReset(e) {
		w.fences = map[[2]int64]Cause{}
	}
	if e.Kind == event.Fence {
		fence := &history.Fence{Event: &history.Event{Event: e}, ByClient: e.API >= 0}
		w.fences[[2]int64{e.ProducerID, int64(e.ProducerEpoch) - 1}] = fenceCause(fence)
	}
}
