package diagnosis

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// This file finds the fault rule behind a timeout or a failed attempt, which is then no reason to change the program.
// The mere presence of a rule excuses nothing.

const (
	// retryPause is the longest time, in nanoseconds, between two attempts of a client that keeps trying.
	retryPause = int64(5 * time.Second)
	// halfSession is half of the shortest session timeout that brokers allow by default, in nanoseconds.
	halfSession = int64(3 * time.Second)
)

// A blockage is a time in which a fault kept requests from succeeding.
type blockage struct {
	fault       *history.Event
	from, until int64
}

// blockages returns the outages that rules have caused at the given brokers, and the faults of the requests that concerns selects.
func blockages(h *history.History, concerns func(*history.Event) bool, nodes ...int32) (all []blockage) {
	hits := h.Hits()
	for _, hit := range hits {
		if act := fault.Act(hit.State); !act.Apart() && act != fault.Duplicate && concerns(hit.Event) {
			all = append(all, blockageOf(hit))
		}
	}
	if len(hits) == 0 {
		return nil
	}
	for _, o := range h.Outages() {
		if o.Cause != nil && slices.Contains(nodes, o.Node) {
			all = append(all, blockageOf(o.Cause))
		}
	}
	return all
}

func blockageOf(hit *history.Hit) blockage {
	b := blockage{hit.Event, hit.Began(), hit.At}
	switch {
	case hit.End != nil:
		b.until = hit.End.At
	case hit.Lasting:
		b.until = math.MaxInt64
	}
	return b
}

// blockedUntil returns a fault of a rule that had begun to block by the time from, and still did so at the timeout, or nil.
func blockedUntil(all []blockage, from int64, timeout *history.Event) *history.Event {
	for _, last := range all {
		isRetried := func(b blockage) bool { return b.fault.Rule == last.fault.Rule && b.from <= from }
		switch gap := timeout.At - last.until; {
		case last.from > timeout.At, last.until <= from:
		case last.from <= from && gap <= history.ResponseWindow:
			return last.fault
		case last.from > from && gap <= retryPause && slices.ContainsFunc(all, isRetried):
			return last.fault
		}
	}
	return nil
}

// TransactionBlocker returns the fault that held up the producer or the coordinator for at least the second half of the
// transaction whose timeout is f, or nil.
func TransactionBlocker(h *history.History, f *history.Fence) *history.Event {
	t := f.Transaction
	if t == nil || t.Begin == nil {
		return nil
	}
	written := t.Begin.At
	if last := history.Newest(t.Batches); last != nil {
		written = last.At
	}
	all := blockages(h, func(e *history.Event) bool { return e.TransactionalID == t.ID }, t.Begin.Node, f.Node)
	all = slices.DeleteFunc(all, func(b blockage) bool { return b.until < written || b.from < written-history.ResponseWindow })
	for i, b := range all {
		if hangsUntil(h, b.fault, f.Event) {
			all[i].until = f.At
		}
	}
	return blockedUntil(all, t.Begin.At+(f.At-t.Begin.At)/2, f.Event)
}

// hangsUntil reports whether the fault hit has left its client without a response, and no retry has arrived before the timeout.
func hangsUntil(h *history.History, hit, timeout *history.Event) bool {
	if !hit.Hangs() {
		return false
	}
	for i := hit.Position(); i < timeout.Position(); i++ {
		if e := h.At(i); e.Client == hit.Client && e.API == hit.API && e.Connection() != hit.Connection() {
			return false
		}
	}
	return true
}

// memberRequests lists the requests that keep a session alive, or that heartbeats must wait for on their connection.
var memberRequests = []kmsg.Key{
	kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.OffsetCommit, kmsg.OffsetFetch,
}

// GroupBlocker returns the fault that held up the member or the coordinator until a change of their group, such as a timeout.
// For a leave, it returns the fault that has removed the member. It returns nil if there is none.
func GroupBlocker(h *history.History, change *history.Event) *history.Event {
	if change == nil {
		return nil
	}
	if change.Action != "" && change.Action != event.Expire {
		return h.DismissalOf(change)
	}
	concerns := func(e *history.Event) bool {
		isOwn := e.Group == change.Group && e.Client == change.Client
		return change.Action == event.Expire && isOwn && slices.Contains(memberRequests, kmsg.Key(e.API))
	}
	return blockedUntil(blockages(h, concerns, change.Node), change.At-halfSession, change)
}

var commitRequests = []kmsg.Key{kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.EndTxn}

// faultOf returns the fault that has ended an attempt of the group's client between two times, or nil. An error that clients
// retry ends none.
func (f *facts) faultOf(client string, from, until int64) *history.Event {
	for _, hit := range history.During(f.hits, from, until) {
		isOwn := hit.Client == client || hit.Group == f.name || f.transactionalIDs[hit.TransactionalID]
		fences := hit.State == string(fault.BumpEpoch) || hit.State == string(fault.Expire)
		isDropped := hit.State == string(fault.Drop) || hit.Forwarded == event.Dropped && hit.Delivered == event.Dropped
		dropsCommit := isDropped && slices.Contains(commitRequests, kmsg.Key(hit.API))
		if isFinal := hit.Code != 0 && !hit.Err().Retriable; isOwn && (fences || dropsCommit || isFinal) {
			return hit.Event
		}
	}
	for _, fence := range history.During(f.history.Fences, from, until) {
		if !fence.ByClient && f.transactionalIDs[fence.TransactionalID] {
			return TransactionBlocker(f.history, fence)
		}
	}
	return nil
}

// failureOf is like apparentFailure, but gives no advice for a failure that a fault rule has caused.
func (f *facts) failureOf(p progress.Place, r, next *readers.Range) Failure {
	failure, until := f.apparentFailure(p, r, next), f.now.UnixNano()
	if failure.Cause == "" || len(f.hits) == 0 {
		return failure
	}
	if next != nil {
		until = next.Began.At
	}
	if kept := f.faultOfResponse(p, r, r.First, until); kept != nil && isLost(kept) {
		return Failure{} // the program has not got the record
	}
	if failure.Cause == injected {
		return failure
	}
	hit := f.faultOf(r.Client, r.SentAt(r.First).From, until)
	if failure.Cause == tooSlow {
		hit = GroupBlocker(f.history, failure.Evidence)
	}
	if hit == nil {
		return failure
	}
	return Failure{injected, failure.Text + ", after a fault of rule " + hit.Rule, "", hit}
}

// faultOfResponse returns the fault that has lost, replaced or held the response in which r was sent offset, or nil. It
// considers the faults that began by the time until.
func (f *facts) faultOfResponse(p progress.Place, r *readers.Range, offset, until int64) *history.Hit {
	if !r.Share && r.Position > offset { // it has fetched on
		return nil
	}
	sent := r.SentAt(offset)
	return history.First(history.During(f.hits, sent.From, math.MaxInt64), func(hit *history.Hit) bool {
		isOwn := protocol.IsFetch(hit.API) && hit.Client == r.Client && hit.Node == r.Node
		isAffected := isLost(hit) || hit.Delivered == event.Delayed
		isThatFetch := hit.Forwarded == event.Passed && hit.Began() <= min(until, sent.To+history.ResponseWindow)
		return isOwn && isAffected && isThatFetch && !slices.Contains(strings.Fields(hit.Served), p.String())
	})
}

// refetchedUntil returns until when a rule that has kept failing the given ranges explains their repeats, or 0. A client can fetch
// thousands of times a second then, so the oldest faults have lost their events, and the newest came after the events were read.
func (f *facts) refetchedUntil(p progress.Place, repeats []*readers.Range) int64 {
	var lost []*history.Hit
	for _, r := range slices.Backward(repeats) {
		hit := f.faultOfResponse(p, r, r.First, math.MaxInt64)
		if hit == nil || !isLost(hit) || hit == history.Newest(lost) {
			continue
		}
		if lost = append(lost, hit); len(lost) == minFailures {
			return lost[0].At + retryPause
		}
	}
	return 0
}

// isLost reports whether the client has not got the response that hit has affected, and never will.
func isLost(hit *history.Hit) bool {
	delivered := cmp.Or(hit.End, hit.Event).Delivered
	return delivered == event.Dropped || delivered == event.Replaced
}

// keptBack describes the fault because of which r has not got offset, or has got it only just now. It returns "" if there is none.
func (f *facts) keptBack(p progress.Place, r *readers.Range, offset int64) string {
	hit := f.faultOfResponse(p, r, offset, math.MaxInt64)
	if hit == nil || !isLost(hit) && blockageOf(hit).until < f.now.UnixNano()-history.ResponseWindow {
		return ""
	}
	const format = "fault rule %s has kept back the response with offset %d of %s for %s"
	return fmt.Sprintf(format, hit.Rule, offset, p, cmp.Or(r.Client, "a member"))
}

// skippedAfterError finds a consumer that has fetched on although a fault had replaced the response with offset, as after a reset to
// the end of the log. Its position then does not show that it has got the record. The broker keeps one time for the records of
// a second, so the text names no offset.
func (f *facts) skippedAfterError(p progress.Place, r *readers.Range, offset int64) finding {
	sent := r.SentAt(offset)
	hit := history.First(history.During(f.hits, sent.From, r.Last.At), func(hit *history.Hit) bool {
		if hit.Delivered != event.Replaced || hit.Request == nil || hit.Request.Response == nil {
			return false
		}
		served := hit.Request.Response
		isThatFetch := served.Node == r.Node && served.Conn == r.Conn && served.Began() < sent.To && served.At >= sent.From-int64(time.Microsecond)
		return hit.API == kmsg.Fetch.Int16() && isThatFetch && !slices.Contains(strings.Fields(hit.Served), p.String())
	})
	if hit == nil || r.Position <= offset {
		return finding{}
	}
	const format = "fault rule %s has replaced a response with records of %s by %s, and %s went on without fetching them again"
	found := finding{text: fmt.Sprintf(format, hit.Rule, p, hit.CodeName(), cmp.Or(r.Client, "a member"))}
	if hit.Err() == kerr.OffsetOutOfRange {
		found.do = "if it must not skip records after this error, " + library.SetEarliest
	}
	return found
}
