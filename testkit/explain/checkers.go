package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// This file leaves out the mistakes that oncelog conformance and oncelog verify make on purpose.

// maxHeldWarnings limits the warnings about these mistakes that a Warner keeps, in case a rule has hit their requests.
const maxHeldWarnings = 1000

// within returns q for the events of h. It begins no earlier than the last clear. Unless it names a client, a topic, a group or a
// producer, it leaves out the mistakes of the two commands.
func (q Query) within(h *history.History) Query {
	q.Since = h.SinceClear(q.Since)
	if q.Topic+q.Client+q.Group+q.TransactionalID == "" && q.ProducerID == nil {
		q.checkers = h.Checkers()
	}
	return q
}

// omits reports whether q leaves out the problem of e as a mistake on purpose.
func (q Query) omits(e *event.Event) bool {
	return q.checkers != nil && q.checkers.IsOwn(e) && isProvoked(q.checkers, e)
}

// omitsName reports whether q leaves out what concerns only this topic, group or transactional id.
func (q Query) omitsName(name string) bool { return q.checkers != nil && q.checkers.Owns(name) }

// omitsClient reports whether q leaves out advice on the settings of a client id.
func (q Query) omitsClient(id string) bool { return q.checkers != nil && checkers.OfClient(id) != "" }

// omission returns a sentence on the commands whose mistakes q leaves out of h, or "" if there are none.
func (q Query) omission(h *history.History) string {
	found := map[string]bool{}
	for _, r := range h.Rejections {
		if q.matches(r.Event.Event) && q.omits(r.Event.Event) {
			found[history.CheckerOf(r.Event.Event)] = true
		}
	}
	for _, f := range h.Fences {
		if q.matches(f.Event.Event) && q.omits(f.Event.Event) {
			found[history.CheckerOf(f.Event.Event)] = true
		}
	}
	if len(found) == 0 {
		return ""
	}
	ids := slices.Sorted(maps.Keys(found))
	verb := "makes"
	if len(ids) > 1 {
		verb = "make"
	}
	return fmt.Sprintf("Not shown: errors of %s, which %s mistakes on purpose. Use --client %s to see them.",
		strings.ReplaceAll(strings.Join(ids, " and "), "-", " "), verb, strings.Join(ids, " or "))
}

// A heldWarning is the warning for a mistake on purpose.
type heldWarning struct {
	request   event.RequestID // zero for a timeout
	txid      string          // of a timeout
	cause, do string
}

// unlessDeliberate returns the given warning for e, unless e is a mistake on purpose. A fault is reported after its effect, so for a
// fault it returns the warning that it has withheld from the same request, or from the timeout that the fault has forced.
func (w *Warner) unlessDeliberate(e *event.Event, cause, do string) (string, string) {
	w.checkers.Limit = maxWatchedClients
	w.checkers.Add(e)
	request, isOfRequest := e.RequestID()
	if e.Kind == event.Fault && history.CheckerOf(e) != "" {
		expires := e.State == string(fault.Expire) && e.TransactionalID != ""
		isHit := func(h heldWarning) bool {
			return isOfRequest && h.request == request || expires && h.txid == e.TransactionalID
		}
		if i := slices.IndexFunc(w.held, isHit); i >= 0 {
			cause, do = w.held[i].cause, w.held[i].do
			w.held = slices.Delete(w.held, i, i+1)
		}
		return cause, do
	}
	if cause == "" || !w.checkers.IsOwn(e) || !isProvoked(&w.checkers, e) {
		return cause, do
	}
	held := heldWarning{request: request, cause: cause, do: do}
	if !isOfRequest {
		held.txid = e.TransactionalID
	}
	w.held = append(w.held[max(len(w.held)+1-maxHeldWarnings, 0):], held)
	return "", ""
}
