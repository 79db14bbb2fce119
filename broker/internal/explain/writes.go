package explain

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

const (
	// inFlight is how many of a connection's last batches in a partition may have been without a response when it ended.
	inFlight = 16
	// moment is the longest time between a write and a failure that may have cost the write its response.
	moment = int64(time.Second)
)

// A write is a batch that a leader has appended, with what the events show about its response.
type write struct {
	*event.Event
	at       int  // index of the event
	replaced bool // a newer leader, or a newer topic of this name, has used its offsets again
	opens    bool // it is among the first of its connection, and its client had written on another before
	closes   bool // it is among the last of its connection
	until    int  // index of the last write of its connection

	doubt    Cause // why its records may come again; "" if the events show no reason
	evidence int   // index of the event that shows the doubt; without a doubt, of a nearby failure; otherwise -1
	held     int   // index of the fault that held it back on its way, or -1

	transaction *transaction  // nil if it has none
	recognized  bool          // its retry was acknowledged, and not stored
	records     []fingerprint // nil if they were not read
}

type connection struct{ node, port int32 }

func connectionOf(e *event.Event) connection { return connection{e.Node, e.Port} }

// A sender is a client, as far as a broker can recognize it on another connection.
type sender struct{ client, principal string }

func senderOf(e *event.Event) sender { return sender{e.Client, e.Principal} }

// A requestIndex finds the events that show what became of a response.
type requestIndex struct {
	*ledger
	all      []event.Event
	outcomes map[event.RequestID][]int // responses, rejections and faults
	faults   map[connection][]int      // the faults and slow requests that affect other requests too
	injected map[string][]int          // faults, by transactional id
	outages  []int
	appended map[sequenced]int // the newest append
}

// A sequenced identifies a batch of an idempotent producer.
type sequenced struct {
	topic            string
	partition, first int32
	producer         int64
	epoch            int16
}

func sequenceOf(e *event.Event) sequenced {
	return sequenced{e.Topic, e.Partition, e.Sequence, e.ProducerID, e.ProducerEpoch}
}

func indexRequests(all []event.Event) *requestIndex {
	x := &requestIndex{
		all: all, outcomes: map[event.RequestID][]int{}, faults: map[connection][]int{},
		appended: map[sequenced]int{}, injected: map[string][]int{}, ledger: newLedger(all),
	}
	dropped := map[connection]bool{}
	for i := range all {
		e := &all[i]
		id, ofRequest := e.RequestID()
		if e.Kind == event.Fault && e.TransactionalID != "" {
			x.injected[e.TransactionalID] = append(x.injected[e.TransactionalID], i)
		}
		switch {
		case e.Kind == event.Broker && (isDown(e) || e.State == "resumed"):
			x.outages = append(x.outages, i)
		case e.Kind == event.Append && e.ProducerID >= 0:
			x.appended[sequenceOf(e)] = i
		case e.Kind == event.Fault && e.State == "drop" && dropped[connectionOf(e)]: // the first one has ended the connection
		case ofRequest && e.Kind == event.Fault && (endsConnection(e) || holdsBack(e)):
			dropped[connectionOf(e)] = e.State == "drop"
			x.faults[connectionOf(e)] = append(x.faults[connectionOf(e)], i)
		case ofRequest && (e.Kind == event.Request || e.Kind == event.Refused || e.Kind == event.Fault):
			x.outcomes[id] = append(x.outcomes[id], i)
			if holdsBack(e) {
				x.faults[connectionOf(e)] = append(x.faults[connectionOf(e)], i)
			}
		}
	}
	return x
}

func endsConnection(fault *event.Event) bool {
	ends := fault.State == "lose-answer" || fault.State == "close" || fault.State == "drop" || fault.Action == event.Disconnect
	return ends && fault.Action != event.NoResponse
}

// holdsBack reports whether e is the end of a delay in which a client may have stopped waiting.
func holdsBack(e *event.Event) bool {
	if e.Kind == event.Request {
		return e.API == kmsg.Produce.Int16() && int64(e.Took) >= moment
	}
	return !e.Lasting && (e.State == "delay" || e.State == "hold" || e.State == "reorder")
}

// writes returns the writes to each topic that satisfies wanted, oldest first.
func (x *requestIndex) writes(wanted func(topic string) bool) map[string][]*write {
	topics := map[string][]*write{}
	for i := range x.all {
		if e := &x.all[i]; e.Kind == event.Append && wanted(e.Topic) {
			w := x.writeAt(i)
			switch again := x.appended[sequenceOf(e)]; {
			case again > i:
				w.doubt, w.evidence = Forgotten, again
			case e.TransactionalID != "":
				w.doubt, w.evidence = x.doubtOfCommit(w.transaction)
			}
			topics[e.Topic] = append(topics[e.Topic], w)
		}
	}
	for _, writes := range topics {
		markBeginnings(writes)
		markEnds(writes)
	}
	return topics
}

// doubtOfCommit returns why a client may repeat the transaction t although it is committed, and the index of the evidence.
// If a retry of the commit has succeeded, the program may or may not have waited for it.
func (x *requestIndex) doubtOfCommit(t *transaction) (Cause, int) {
	if t == nil || !t.committed || x.all[t.ended].API != kmsg.EndTxn.Int16() {
		return "", -1
	}
	end := x.writeAt(t.ended)
	switch {
	case end.doubt == "" && end.evidence >= 0 && holdsBack(&x.all[end.evidence]):
		return Delayed, end.evidence
	case end.doubt == "" || end.doubt == DeliveredTwice:
		return "", -1
	}
	for i := t.ended; i < len(x.all) && (x.of[i] == nil || x.of[i].previous != t); i++ {
		e := &x.all[i]
		isRetry := e.Kind == event.Request && e.API == end.API && e.Client == end.Client && !sameRequest(e, end.Event)
		if isRetry && e.Code == 0 && x.writeAt(i).doubt == "" {
			return Delayed, end.evidence
		}
	}
	return CommitRepeated, end.evidence
}

// writeAt returns the write of the event all[at], which is an append, a retry, or the end of a transaction.
func (x *requestIndex) writeAt(at int) *write {
	w := &write{Event: &x.all[at], at: at, evidence: -1, held: -1, transaction: x.of[at]}
	id, ofRequest := w.RequestID()
	if !ofRequest {
		return w
	}
	responded := false
	for _, i := range x.outcomes[id] {
		e := &x.all[i]
		responded = responded || e.Kind == event.Request
		switch {
		case i < at && e.Kind != event.Fault, e.Client != w.Client: // an earlier connection had this port
		case e.Action == event.Disconnect:
			w.doubt, w.evidence = GaveUp, i
		case e.State == "duplicate":
			w.doubt, w.evidence = DeliveredTwice, i
		case e.Code != 0 && w.doubt == "": // of any partition: some clients repeat the whole request
			w.doubt, w.evidence = ErrorAfterAppend, i
		}
	}
	x.applyFaults(w)
	for _, i := range x.outages {
		switch e := &x.all[i]; {
		case e.Node != w.Node || w.doubt != "":
		case !responded && i > at:
			w.doubt, w.evidence = BrokerFailed, i
		case max(e.At-w.At, w.At-e.At) <= moment:
			w.evidence = i
		}
	}
	return w
}

// applyFaults notes in w the faults of its connection. Responses are sent in order, so a fault also affects the requests behind it.
func (x *requestIndex) applyFaults(w *write) {
	faults := x.faults[connectionOf(w.Event)]
	next, _ := slices.BinarySearch(faults, w.at)
	for _, i := range faults[max(next-inFlight, 0):min(next+inFlight, len(faults))] {
		e := &x.all[i]
		behind := w.Correlation >= e.Correlation
		switch {
		case e.Client != w.Client, w.At-e.At > int64(retryTime), w.doubt == AnswerLost:
		case behind && e.Action == event.Disconnect && e.State != "close" && e.State != "lose-answer":
			w.doubt, w.evidence = GaveUp, i
		case behind && endsConnection(e):
			w.doubt, w.evidence = AnswerLost, i
		case w.At < e.At-int64(e.Took)-moment, w.At > e.At+moment && w.Correlation != e.Correlation:
		case behind || endsConnection(e):
			if behind && i < w.at && e.Kind == event.Fault {
				w.held = i
			}
			if w.doubt == "" {
				w.evidence = i
			}
		}
	}
}

// A route is the writes of one connection to one partition.
type route struct {
	connection
	partition int32
}

// markBeginnings sets opens in the writes of a topic.
func markBeginnings(writes []*write) {
	count, first := map[route]int{}, map[sender]connection{}
	for _, w := range writes {
		r := route{connectionOf(w.Event), w.Partition}
		if _, seen := first[senderOf(w.Event)]; !seen {
			first[senderOf(w.Event)] = r.connection
		}
		count[r]++
		w.opens = w.ProducerID < 0 && count[r] <= inFlight && first[senderOf(w.Event)] != r.connection
	}
}

// markEnds sets closes, until and replaced in the writes of a topic.
func markEnds(writes []*write) {
	count, last := map[route]int{}, map[connection]int{}
	lowest := map[int32]int64{}
	for _, w := range slices.Backward(writes) {
		r := route{connectionOf(w.Event), w.Partition}
		count[r]++
		last[r.connection] = max(last[r.connection], w.at)
		w.until = last[r.connection]
		w.closes = w.ProducerID < 0 && count[r] <= inFlight
		later, seen := lowest[w.Partition]
		w.replaced = seen && later <= w.LastOffset
		if !seen || w.Offset < later {
			lowest[w.Partition] = w.Offset
		}
	}
}
