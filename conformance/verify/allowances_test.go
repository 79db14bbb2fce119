package verify

import (
	"slices"
	"testing"
	"time"
)

// An allowance is an exception that a check makes. Each one can hide a fault, so it needs a test with a history that a
// correct broker can cause. The tests in this file also remove the cause from that history, and then require the anomaly.

// either returns yes if cause is set, and otherwise no.
func either[T any](cause bool, yes, no T) T {
	if cause {
		return yes
	}
	return no
}

// checkAllowance requires that check finds nothing in the history with the cause, and the anomaly want without it.
func checkAllowance(t *testing.T, check func(*index), want string, history func(cause bool) History) {
	t.Helper()
	if found := newIndex(history(true)).run(check); len(found) > 0 {
		t.Errorf("the correct history has %v", found)
	}
	if found := newIndex(history(false)).run(check); !slices.ContainsFunc(found, func(a Anomaly) bool { return a.Name == want }) {
		t.Errorf("without the cause: found %v, want %s", found, want)
	}
}

// shareAllowances continue a history whose last event is the first delivery of a record, to worker a.
var shareAllowances = map[string]struct {
	want string
	then func(q *queue, cause bool)
}{
	"the broker sees a cut connection before the worker closes it": {"share-two-workers", func(q *queue, cause bool) {
		q.add(Mishap, "a", 0, 0, "").Value = either(cause, Cut, LateCopy)
		q.gives("b", 0, 2)
		q.takes("b", accept, 0, 2)
	}},
	"the time of the fetch was not recorded": {"share-two-workers", func(q *queue, cause bool) {
		if cause {
			q.History[len(q.History)-1].Since = 0
		}
		q.gives("b", 0, 2)
		q.takes("b", accept, 0, 2)
	}},
	"a release takes effect before its response arrives": {"share-two-workers", func(q *queue, cause bool) {
		q.add(Acknowledge, "a", 0, 1, either(cause, release, renew))
		q.gives("b", 0, 2)
		q.takes("b", accept, 0, 2)
	}},
	"an outdated acknowledgement arrives after the record is complete": {"share-two-workers", func(q *queue, cause bool) {
		q.now += time.Minute
		q.gives("b", 0, 2)
		q.add(Acknowledge, "a", 0, 1, accept)
		q.takes("b", either(cause, accept, renew), 0, 2)
		q.add(Acknowledged, "a", 0, 1, accept)
	}},
	"the lock was renewed": {"share-lock-kept", func(q *queue, cause bool) {
		for range 4 {
			q.now += 6 * time.Second
			if cause {
				q.takes("a", renew, 0, 1)
			}
		}
		q.takes("a", accept, 0, 1)
	}},
	"the duration of the lock was not recorded": {"share-lock-kept", func(q *queue, cause bool) {
		q.History[len(q.History)-1].Within = either(cause, 0, time.Millisecond)
		q.takes("a", accept, 0, 1)
	}},
	"a busy broker ends a lock late": {"share-lock-kept", func(q *queue, cause bool) {
		q.now += either(cause, 18*time.Second, 20*time.Second)
		q.takes("a", accept, 0, 1)
	}},
	"a paused broker handles an acknowledgement before its timers": {"share-lock-kept", func(q *queue, cause bool) {
		q.happens(either(cause, Fault, Round), "broker 1")
		q.now += time.Minute
		q.takes("a", accept, 0, 1)
	}},
	"the response of such a paused broker is lost": {"share-lost-record", func(q *queue, cause bool) {
		q.happens(either(cause, Fault, Round), "broker 1")
		q.now += time.Minute
		q.add(Acknowledge, "a", 0, 1, accept)
	}},
	"a late acknowledgement finds the record given up after an unseen delivery": {"share-lock-kept", func(q *queue, cause bool) {
		q.History[1].Deliveries = either[int32](cause, 2, 3)
		q.now += time.Minute
		q.happens(Disconnect, "b")
		q.takes("a", accept, 0, 1)
	}},
	"an acceptance is repeated on a new connection, and refused": {"share-lost-record", func(q *queue, cause bool) {
		q.add(Acknowledge, "a", 0, 1, accept)
		q.happens(Disconnect, either(cause, "a", "b"))
		q.add(Acknowledged, "a", 0, 1, accept).Error = "INVALID_RECORD_STATE"
	}},
	"the response to a rejection is lost": {"share-lost-record", func(q *queue, cause bool) {
		q.add(Acknowledge, "a", 0, 1, either(cause, reject, release))
	}},
	"a deposed leader delivers the record, too": {"share-lost-record", func(q *queue, cause bool) {
		q.happens(either(cause, Fault, Round), "broker 1")
		q.gives("b", 0, 2)
		q.takes("a", accept, 0, 1)
	}},
	"a worker gets a record again, accepts one copy and rejects the other": {"dead-letter-lost", func(q *queue, cause bool) {
		q.History[1].To = "dlq.t"
		q.now += time.Minute
		q.gives("a", 0, 2)
		q.takes("a", either(cause, accept, reject), 0, 1)
		q.takes("a", reject, 0, 2)
	}},
	"a worker decodes a response after its connection was closed": {"share-redelivered", func(q *queue, cause bool) {
		q.takes("a", release, 0, 1)
		fetched := len(q.History)
		q.happens(Disconnect, either(cause, "a", "c"))
		q.gives("b", 0, 3)
		q.takes("b", accept, 0, 3)
		e := q.add(Take, "a", 0, 2, "")
		e.Since, e.Within = fetched, 10*time.Second
	}},
}

func TestAllowancesForShareGroups(t *testing.T) {
	for name, c := range shareAllowances {
		t.Run(name, func(t *testing.T) {
			checkAllowance(t, shares, c.want, func(cause bool) History {
				q := newQueue()
				q.gives("a", 0, 1)
				c.then(q, cause)
				return q.ends(1)
			})
		})
	}
}

var allowances = map[string]struct {
	check   func(*index)
	want    string
	history func(cause bool) History
}{
	"responses to concurrent InitProducerId requests change places": {producerIDs, "epoch-regress", func(cause bool) History {
		return History{{Kind: Round}, {Kind: Grant, Process: "a", Epoch: 2}, {Kind: Grant, Process: "b", Epoch: 1, Since: either(cause, 1, 2)}}
	}},
	"two producers have no id": {producerIDs, "pid-reuse", func(cause bool) History {
		id := either[int64](cause, -1, 7)
		return History{
			{Kind: Send, Process: "a", Value: "x"}, {Kind: Send, Process: "b", Value: "y"},
			{Kind: Log, Value: "x", ProducerID: id}, {Kind: Log, Value: "y", ProducerID: id, Offset: 1},
		}
	}},
	"a program records only watermarks": {gaps, "offset-gap", func(cause bool) History {
		return History{{Kind: Watermark, HighWatermark: 2}, {Kind: either(cause, Round, Log)}}
	}},
	"retention has deleted the first record": {gaps, "offset-gap", func(cause bool) History {
		return History{{Kind: Watermark, HighWatermark: 2, Start: either[int64](cause, 1, 0)}, {Kind: Log, Offset: 1}}
	}},
	"a program does not read with read_committed": {markers, "marker-mismatch", func(cause bool) History {
		return History{{Kind: Log}, {Kind: Log, Offset: 1}, {Kind: either(cause, Round, View)}}
	}},
	"a coordinator repeats a marker of the KIP-98 protocol": {doubled, "marker-mismatch", func(cause bool) History {
		epoch := either[int16](cause, 0, 1)
		return History{
			{Kind: Log, Transactional: true},
			{Kind: Log, Offset: 1, Control: true, Epoch: epoch}, {Kind: Log, Offset: 2, Control: true, Epoch: epoch},
		}
	}},
	"the next transaction adds a partition, and writes nothing to it": {doubled, "marker-mismatch", func(cause bool) History {
		return History{
			{Kind: Log, Transactional: true},
			{Kind: Log, Offset: 1, Control: true, Epoch: 1, Commit: true},
			{Kind: Log, Offset: 2, Control: true, Epoch: either[int16](cause, 2, 1)},
		}
	}},
	"a record was stored before the takeover": {zombies, "zombie-write", func(cause bool) History {
		return History{{Kind: Send, Value: "x"}, {Kind: Ack, Value: "x"}}.insert(either(cause, 1, 0), Event{Kind: Zombie})
	}},
	"a commit was stored before the takeover": {zombies, "zombie-commit", func(cause bool) History {
		return History{
			{Kind: Send, Txn: "t", Value: "x"}, {Kind: End, Txn: "t", Commit: true}, {Kind: Ended, Txn: "t", Commit: true},
			{Kind: View, Value: "x"},
		}.insert(either(cause, 2, 1), Event{Kind: Zombie})
	}},
	"a new epoch was requested before the takeover": {zombieEpochs, "zombie-epoch", func(cause bool) History {
		return History{{Kind: Round}, {Kind: Zombie}, {Kind: bump, Since: either(cause, 1, 2)}}
	}},
	"a zombie is refused a new epoch": {zombieEpochs, "zombie-epoch", func(cause bool) History {
		return History{{Kind: Zombie}, {Kind: bump, Since: 1, Error: either(cause, "PRODUCER_FENCED", "")}}
	}},
	"the owner repeats its request for a new epoch": {zombieEpochs, "zombie-epoch", func(cause bool) History {
		return History{
			{Kind: bump, Process: "a", Epoch: 3}, {Kind: Zombie, Process: either(cause, "b", "a")},
			{Kind: bump, Process: "a", Epoch: 3, Since: 2},
		}
	}},
	"the owner recovers after its transaction has timed out": {zombieEpochs, "zombie-epoch", func(cause bool) History {
		return History{
			{Kind: End, Txn: "t", Commit: true}, {Kind: Unsure, Txn: "t", Error: "INVALID_PRODUCER_EPOCH"},
			{Kind: either(cause, Round, Zombie)}, {Kind: bump, Since: 3},
		}
	}},
	"a group reads uncommitted records": {isolation, "G1a-aborted-read", func(cause bool) History {
		return History{{Kind: Send, Txn: "t", Value: "x"}, {Kind: Take, Value: "x", Stable: !cause}}
	}},
	"a consumer reads half of an open transfer": {balances, "bank-imbalance", func(cause bool) History {
		return History{{Kind: Send, Txn: "t", Value: "x", Account: "a", Amount: 1}, {Kind: Read, Value: "x", Stable: !cause}}
	}},
	"no client fetches the offset that a transaction committed": {transactions, "torn-txn", func(cause bool) History {
		return History{
			{Kind: Include, Txn: "t", Offset: 1}, {Kind: End, Txn: "t", Commit: true}, {Kind: Ended, Txn: "t", Commit: true},
			{Kind: either(cause, Round, Position)},
		}
	}},
	"a group has not committed yet": {positions, "group-offset-phantom", func(cause bool) History {
		return History{{Kind: Position, Offset: either[int64](cause, -1, 0)}}
	}},
	"the first attempt of a repeated commit arrives late": {registers, "group-offset-nonlinearizable", func(cause bool) History {
		return History{
			{Kind: either(cause, Commit, Round), Offset: 1}, {Kind: Commit, Offset: 1}, {Kind: Committed, Offset: 1},
			{Kind: Commit, Offset: 2}, {Kind: Committed, Offset: 2}, {Kind: Position, Offset: 1, Since: 5},
		}
	}},
	"a share group reads only one of the topics": {taken, "group-lost-record", func(cause bool) History {
		return History{{Kind: Take, Topic: "t", Deliveries: either[int32](cause, 1, 0)}, {Kind: View, Topic: "t"}, {Kind: View, Topic: "u"}}
	}},
	"a member is assigned its own partition again": {owners, "group-two-owners", func(cause bool) History {
		return History{{Kind: Own, Process: "a"}, {Kind: Own, Process: either(cause, "a", "b")}}
	}},
	"a client begins to read in the middle of a log": {polls, "poll-skip", func(cause bool) History {
		return History{
			{Kind: Poll, Process: "a"}, {Kind: Poll, Process: either(cause, "b", "a"), Offset: 2},
			{Kind: Log}, {Kind: Log, Offset: 2}, {Kind: View, Offset: 1},
		}
	}},
	"a response without a leader epoch came from a newer leader": {watermarks, "hw-regress", func(cause bool) History {
		return History{
			{Kind: Watermark, HighWatermark: 2, LeaderEpoch: either[int32](cause, 0, 1)},
			{Kind: Watermark, HighWatermark: 1, LeaderEpoch: 1, Since: 1},
		}
	}},
	"a slow response shows a transaction that has ended since": {hanging, "hung-txn", func(cause bool) History {
		return History{
			{Kind: Left, Within: time.Second}, {Kind: Round, At: time.Minute},
			{Kind: Watermark, At: time.Minute, HighWatermark: 1, Since: either(cause, 1, 2)},
			{Kind: Watermark, At: time.Minute, HighWatermark: 2, LastStable: 2, Since: 3},
		}
	}},
	"a response has no last stable offset": {watermarks, "lso-regress", func(cause bool) History {
		return History{
			{Kind: Watermark, HighWatermark: 1, LastStable: 1}, {Kind: Watermark, HighWatermark: 1, LastStable: either[int64](cause, -1, 0)},
		}
	}},
	"a response has no high watermark": {watermarks, "lso-above-hw", func(cause bool) History {
		return History{{Kind: Watermark, HighWatermark: either[int64](cause, -1, 0), LastStable: 1}}
	}},
	"a response after the last transaction has no last stable offset": {hanging, "hung-txn", func(cause bool) History {
		return History{
			{Kind: Left}, {Kind: Watermark, At: time.Minute, Since: 1},
			{Kind: Watermark, At: time.Minute, Since: 2, HighWatermark: 1, LastStable: either[int64](cause, -1, 0)},
		}
	}},
	"a program sets no time limit for single partitions": {progress, "no-progress", func(cause bool) History {
		return History{{Kind: Send}, {Kind: Healed, Within: time.Hour, Each: either(cause, 0, time.Second)}, {Kind: Ack, At: time.Minute}}
	}},
	"a pipeline waits for a rebalance": {progress, "no-progress", func(cause bool) History {
		return History{
			{Kind: Pipeline, To: either(cause, "t", "u")}, {Kind: Send, Topic: "t"},
			{Kind: Healed, Within: time.Minute, Each: 10 * time.Second}, {Kind: Ack, Topic: "t", At: 15 * time.Second},
		}
	}},
	"the producers stop soon after the last fault": {progress, "no-progress", func(cause bool) History {
		return History{
			{Kind: Send}, {Kind: Healed, Within: time.Hour, Each: time.Second},
			{Kind: either(cause, Left, Round)}, {Kind: Round, At: time.Minute},
		}
	}},
}

func TestAllowances(t *testing.T) {
	for name, c := range allowances {
		t.Run(name, func(t *testing.T) { checkAllowance(t, c.check, c.want, c.history) })
	}
}
