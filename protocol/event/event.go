// Package event is the vocabulary of what happens in a broker, and a bounded
// memory of it.
//
// Each layer adds its events to a Sink, which costs a comparison while none are recorded. A Ring
// keeps the newest events of all nodes that share it, numbered in the order in
// which they were told. Commands, the console, demos and tests read the same ring.
//
// The package knows no layer: who tells an event fills in what the kind asks for. Code decides by
// these fields. Only people read Reason, Outcome and the sentence that String makes of an event.
//
//   - event.go has the kinds and their fields, sentence.go says an event in words.
//   - ring.go keeps the newest events, json.go writes and reads them.
//   - older.go reads the events of earlier releases, which told in sentences what has fields here.
package event

import "time"

// SchemaVersion is the version of the JSON form. Fields and kinds are added to it;
// what a field means does not change.
const SchemaVersion = 1

// A Kind says what happened.
type Kind uint8

// The kinds. Behind each: the fields it has beyond N, At and Node. Client, Conn and
// Correlation are there wherever a client's request is the cause.
const (
	// Request: a request that changed something, or was refused, was answered: API, Code, Took, and Topic if it was refused.
	Request Kind = iota + 1
	// Append: a leader stored a client's batch: Topic, Partition, producer, Sequence to LastSequence, Offset to LastOffset, LeaderEpoch, TransactionalID.
	Append
	// Advance: High watermark, last stable offset or log end offset have moved: Topic, Partition, HighWatermark, LastStableOffset, LogEndOffset.
	Advance
	// Duplicate: a batch was there already and is answered with the original's offsets; the fields of Append.
	Duplicate
	// Refused: a batch, a topic, or a request about a transaction or group was refused: Code, Reason, and what it named.
	// RealCode is the error if the client is too old to know it, and got Code instead.
	// Principal, Operation and Resource are the permission that was missing; State is "deny" if an ACL forbids it.
	// A batch that is stored all the same has its Offset.
	Refused
	// Transaction: a transactional id has moved: TransactionalID, producer, From, State, Reason, LeaderEpoch (of its coordinator), Topic and Partition when one was added.
	// Offset is that of its record in __transaction_state; there is none, and From is State, when a new leader of the coordinator goes on with it.
	Transaction
	// Fence: the producers before this one may write no more: TransactionalID, producer (the new one), Reason (who, and why). No Client: the transaction has timed out.
	Fence
	// Marker: a control batch ends a transaction on a partition: Topic, Partition, producer, Offset, State ("commit" or "abort").
	// Its coordinator tells TransactionalID in place of Offset, and Code and Reason while it is outstanding.
	Marker
	// Truncate: a replica dropped what its new leader does not have: Topic, Partition, Offset to LastOffset, LeaderEpoch.
	Truncate
	// Group: a consumer group has moved: Group, From, State, Generation, Reason.
	// From is State if only Member has changed. Assigned: it gets partitions. Replaces is the member whose place it takes.
	// With Topic, Partition and Offset: from there on, a share group delivers the records.
	Group
	// Commit: offsets of a group were stored: Group, Topic, Partition, Offset, producer and TransactionalID when within a transaction.
	// Generation is that of the member, if a member has sent them.
	Commit
	// Leader: a partition has a new leader, as its replica on Node sees it: Topic, Partition, Leader, LeaderEpoch.
	Leader
	// Broker: a broker's own state changed: State ("started", "stopped", "paused"...), Reason.
	// State is "clock" if it has moved the clock of the cluster.
	Broker
	// Fault: a rule hit: Rule, API, State (what it does), Outcome, Reason (the rule's text and the outcome), Code if it answers one, and what the request named.
	// Lasting: it goes on until the rule ends or somebody lets it go. Another event tells its end.
	Fault
	// Delivery: records of a share group have moved: Group, Topic, Partition, Offset to LastOffset, State ("acquired", "available",
	// "acknowledged" or "archived"), Deliveries. Member has the records, or had them, and Client is its client id. Action is what moved them.
	// Records that come back from their last delivery are archived, whatever the Action. If the group has a dead-letter topic, their
	// State is "archiving" first, and an event with the Action DeadLetter follows.
	Delivery
	// Reader: a consumer reads a partition from another broker than before: Topic, Partition, Offset, Leader, LeaderEpoch, Rack, State
	// (such as Redirected) and Replica. Only followers report it, and leaders that select replicas by rack.
	Reader
	kinds
)

var kindNames = [kinds]string{"", "request", "append", "advance", "duplicate", "refused", "transaction", "fence", "marker", "truncate", "group", "commit", "leader", "broker", "fault", "delivery", "reader"}

func (k Kind) String() string {
	if k < kinds {
		return kindNames[k]
	}
	return ""
}

// frequent says that the kind comes with each batch, so that it must not push out
// the others.
func (k Kind) frequent() bool { return k <= Advance || k == Delivery }

// What moves the records of a share group. Accept, Release, Reject and Gap are what the member says of them, in Kafka's words.
const (
	Fetch      = "fetch" // LockMillis: how long they are locked for the member
	Renew      = "renew" // likewise, without Deliveries
	Accept     = "accept"
	Release    = "release"
	Reject     = "reject"
	Gap        = "gap"        // the log has no record there
	Expire     = "expire"     // the lock of the member has expired
	Leave      = "leave"      // the member has left
	Disconnect = "disconnect" // the connection of the member has ended
	// DeadLetter has no Member. With DeadLetterOffset, the dead letters are in DeadLetterTopic and DeadLetterPartition from that offset on,
	// and Reason says why they lack the key and the value, if they should have them. Without it, Reason says why they are lost
	// (State "archived") or not written yet (State "archiving").
	DeadLetter = "dead-letter"
)

// The states of a Reader event.
const (
	Redirected = "redirected" // the leader sends the consumer to the follower Replica
	AtFollower = "follower"   // a follower serves it
	Returned   = "returned"   // a follower sends it to the leader; Reason says why
	AtLeader   = "leader"     // the leader serves it
	Left       = "left"       // it no longer reads the partition on this connection
)

// An Event is one thing that happened. Numbers that do not apply are -1, strings
// are empty: Of makes such a one.
type Event struct {
	N    uint64 `json:"n"` // counts the events of a ring, from 1
	At   int64  `json:"-"` // nanoseconds since 1970
	Kind Kind   `json:"-"`
	Node int32  `json:"node"`

	Client      string        `json:"client"`      // the client id
	Conn        int64         `json:"connection"`  // as the node counts them, or the proxy before it
	Port        int32         `json:"client_port"` // of the sender, as the node sees it; 0 is unknown
	Correlation int32         `json:"correlation"` // the request's correlation id
	API         int16         `json:"api"`         // the request's key
	Code        int16         `json:"code"`        // the error code that was answered; 0 is none
	RealCode    int16         `json:"real_code"`   // what Code stands for, if that is another error
	Took        time.Duration `json:"-"`

	Topic           string `json:"topic"`
	Partition       int32  `json:"partition"`
	Group           string `json:"group"`
	TransactionalID string `json:"txid"`

	ProducerID       int64 `json:"pid"`
	ProducerEpoch    int16 `json:"epoch"`
	Sequence         int32 `json:"seq"`
	LastSequence     int32 `json:"last_seq"`
	WantSequence     int32 `json:"want_seq"` // the one that should have come
	Offset           int64 `json:"offset"`
	LastOffset       int64 `json:"last_offset"`
	HighWatermark    int64 `json:"hw"`
	LastStableOffset int64 `json:"lso"`
	LogEndOffset     int64 `json:"leo"`
	Leader           int32 `json:"leader"`
	LeaderEpoch      int32 `json:"leader_epoch"` // which is raft's term
	Generation       int32 `json:"generation"`
	Deliveries       int16 `json:"deliveries"` // how often a share group has delivered the records
	LockMillis       int32 `json:"lock_ms"`    // how long it has locked them for Member

	Replica int32  `json:"replica"` // the broker from which a consumer reads
	Rack    string `json:"rack"`    // its client.rack

	Principal string `json:"principal"` // who the client is, such as User:alice; empty if it did not log in
	Operation string `json:"operation"` // what the client may not do, as oncelog acl names it
	Resource  string `json:"resource"`  // with what, as TYPE:NAME

	Member   string `json:"member"`   // of a group
	Replaces string `json:"replaces"` // the member whose place it takes
	Assigned bool   `json:"assigned"` // it gets partitions
	Action   string `json:"action"`   // what moved the records of a share group, such as Expire

	DeadLetterTopic     string `json:"dead_letter_topic"`
	DeadLetterPartition int32  `json:"dead_letter_partition"`
	DeadLetterOffset    int64  `json:"dead_letter_offset"`

	Rule    string `json:"rule"`    // the id of a fault rule
	Outcome string `json:"outcome"` // what came of it
	Lasting bool   `json:"lasting"`

	From   string `json:"from"` // Kafka's names of states
	State  string `json:"state"`
	Reason string `json:"reason"`
}

// A RequestID names a request of a client. All events that a request causes have the same, also
// those of a proxy before the broker.
type RequestID struct {
	Node        int32
	Port        int32
	Correlation int32
}

// RequestID is the request that the event belongs to, if it belongs to one.
func (e *Event) RequestID() (id RequestID, ok bool) {
	return RequestID{e.Node, e.Port, e.Correlation}, e.Port > 0 && e.Correlation >= 0
}

// Of is an event of a kind in which nothing is said yet.
func Of(kind Kind) Event {
	return Event{
		Kind: kind, Node: -1, Conn: -1, Correlation: -1, API: -1, Partition: -1, ProducerID: -1, ProducerEpoch: -1, Sequence: -1, LastSequence: -1, WantSequence: -1,
		Offset: -1, LastOffset: -1, HighWatermark: -1, LastStableOffset: -1, LogEndOffset: -1, Leader: -1, LeaderEpoch: -1, Generation: -1,
		Replica:             -1,
		DeadLetterPartition: -1, DeadLetterOffset: -1,
	}
}
