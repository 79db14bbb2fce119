// Package event defines the events that a broker reports, and a bounded buffer that stores them.
//
// Each layer adds its events to a Sink, which costs one comparison while recording is off. A Ring keeps the newest
// events of all nodes that share it, numbered in the order in which they were added. Commands, the console, demos and
// tests read the same ring.
//
// The package depends on no layer: the code that emits an event fills in the fields that its kind requires. Programs
// must decide by these fields. Reason, Outcome and the sentence that String returns are only for people.
package event

// The files of this package:
//
//   - event.go defines the kinds and their fields; sentence.go formats an event as a sentence.
//   - ring.go stores the newest events; json.go encodes and decodes them.
//   - aside.go has the states of the events of the strict mode and of the schema registry.

import "time"

// SchemaVersion is the version of the JSON form. Fields and kinds may be added, but the meaning of a field does not change.
const SchemaVersion = 1

// A Kind is the type of an event.
type Kind uint8

// The event kinds. Each comment lists the fields that are set besides N, At and Node. Client, Conn and Correlation are
// set whenever a client's request caused the event.
const (
	// Request: the broker responded to a request that changed something or was rejected: API, Code, Took, and Topic if it
	// was rejected. Action is Disconnect if a producer had closed the connection before its response was ready. An event
	// for Metadata with that Action and a Topic reports that the client has disconnected without asking again for the topic that it created.
	Request Kind = iota + 1
	// Append: a leader stored a client's batch: Topic, Partition, producer, Sequence to LastSequence, Offset to LastOffset, LeaderEpoch, TransactionalID.
	Append
	// Advance: the high watermark, last stable offset or log end offset has moved: Topic, Partition, HighWatermark,
	// LastStableOffset, LogEndOffset.
	Advance
	// Duplicate: a batch was already stored, and the response has the offsets of the original. The fields are those of Append.
	Duplicate
	// Refused: a batch, a topic, or a request about a transaction or group was rejected: Code, Reason, and the names from
	// the request. RealCode is the actual error if the client received Code instead, as when it is too old to know it. Principal,
	// Operation and Resource describe a missing permission; State is "deny" if an ACL forbids the operation. Offset is set
	// for a batch that is stored despite the error. If the client cannot use its connection at all, Action is the reason ("wrong-protocol",
	// "untrusted-broker", "tls-handshake", "tls-timeout", "login", "no-token-keys", "version", "too-large" or "too-many"), and State is the listener's
	// security protocol. Code is then -1 if the connection was closed without a response.
	// For EndTxn, State is "commit" or "abort". For a batch with INVALID_RECORD, State is "compacted"
	// or "not-compacted", as its topic is, or "large-record" if a record exceeds max.decompressed.message.bytes. If a batch fails while
	// the broker stops, Action is Disconnect, Code is -1, and RealCode is its error.
	Refused
	// Transaction: the state of a transactional id changed: TransactionalID, producer, From, State, Reason, LeaderEpoch
	// (of its coordinator), and Topic and Partition if a partition was added. Offset is the offset of its record in
	// __transaction_state. When a new coordinator resumes the transaction, there is no Offset and From equals State.
	Transaction
	// Fence: earlier producers may no longer write: TransactionalID, producer (the new one), Reason (the client and the
	// cause). If Client is empty, the transaction has timed out.
	Fence
	// Marker: a control batch ends a transaction on a partition: Topic, Partition, producer, Offset, State ("commit" or
	// "abort"). The coordinator's event has TransactionalID instead of Offset, and Code and Reason while the marker is
	// pending.
	Marker
	// Truncate: a replica dropped records that its new leader does not have: Topic, Partition, Offset to LastOffset, LeaderEpoch.
	Truncate
	// Group: the state of a consumer group changed: Group, From, State, Generation, Reason. From equals State if only
	// Member has changed. Assigned is set if the member receives partitions. Replaces is the member that it replaces. If
	// Topic, Partition and Offset are set, a share group delivers records starting at that offset. Action is Leave if
	// Member has left, and Expire if it is removed after a timeout. ClientReason is set if the client gave a reason for
	// leaving, or for a join that starts a rebalance.
	Group
	// Commit: offsets of a group were stored: Group, Topic, Partition, Offset, and within a transaction also producer and
	// TransactionalID. Member and Generation are set if a member sent the offsets. If the request has timed out, it also has a Refused event.
	Commit
	// Leader: a partition has a new leader, as its replica on Node sees it: Topic, Partition, Leader, LeaderEpoch.
	Leader
	// Broker: a broker's own state changed: State ("started", "stopped", "paused"...), Reason.
	// "killed" follows the broker's last event; its Took, if set, is the time since the kill began.
	// State is "clock" if it has moved the clock of the cluster, and "reset", with Took and Abandoned, if it has reset the cluster.
	// It is "cleared", with Topic, Partition and Offset to LastOffset, if it has deleted these records in a clear. One event
	// with "clear" and Took follows those of all partitions. It is "deleted", with Topic, if it has deleted that topic.
	Broker
	// Fault: a fault rule fired: Rule, API, State (the rule's action), Outcome, Reason (the rule's text and the outcome),
	// Code if it responds with an error, and the names from the request. Lasting is set if the fault continues until the
	// rule ends or a user releases it; another event reports its end. Took is the time since the rule fired. Action is
	// NoResponse, Disconnect if the connection has ended before the fault, or Hang or Crash if it stays open without responses. Forwarded
	// and Delivered have the effect on the request and its response, whatever the rule's action is.
	Fault
	// Delivery: records of a share group changed state: Group, Topic, Partition, Offset to LastOffset, State ("acquired",
	// "available", "acknowledged" or "archived"), Deliveries. Member holds or held the records, and Client is its client
	// id. Action is the cause of the change. Records that return from their last delivery are archived, whatever the
	// Action. If the group has a dead-letter topic, their State is "archiving" first, and an event with the Action
	// DeadLetter follows.
	Delivery
	// Reader: a consumer reads a partition from a different broker than before: Topic, Partition, Offset, Leader,
	// LeaderEpoch, Rack, State (such as Redirected) and Replica. Only followers, and leaders that select replicas by rack,
	// report it.
	Reader
	// Strict: the strict mode has changed a response or made Client wait: State (such as LateMetadata), API, and Topic, Group or
	// TransactionalID. Reason follows the client's name in a sentence.
	Strict
	// Registry: the schema registry has refused a request or accepted a registration, or a test has sent JSON without a schema: State
	// (such as SchemaRefused), Action (such as RegisterSchema), Resource ("subject:NAME" or "schema:ID"), Software (the User-Agent),
	// and Reason, which follows "the registry" in a sentence.
	Registry
	kinds
)

var kindNames = [kinds]string{
	"", "request", "append", "advance", "duplicate", "refused", "transaction", "fence", "marker", "truncate", "group", "commit", "leader", "broker", "fault", "delivery", "reader",
	"strict", "registry",
}

func (k Kind) String() string {
	if k < kinds {
		return kindNames[k]
	}
	return ""
}

// frequent reports whether events of this kind can occur for every batch. A Ring stores them separately, so that they
// do not evict the other kinds.
func (k Kind) frequent() bool { return k <= Advance || k == Delivery }

// The actions of a Delivery event. Accept, Release, Reject and Gap are Kafka's acknowledgment types, which the member sends.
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
	// DeadLetter has no Member. If DeadLetterOffset is set, the dead letters start at that offset in DeadLetterTopic and
	// DeadLetterPartition, and Reason explains why they lack the key and the value, if they should have them. Otherwise
	// Reason explains why they are lost (State "archived") or not written yet (State "archiving").
	DeadLetter = "dead-letter"
)

// NoResponse is the action of a Fault, Append or Refused event whose request is due no response: a Produce with acks=0.
const NoResponse = "no-response"

// A Transit is what became of a request or a response in a proxy. It is empty if there is no such message yet.
type Transit string

// The values of Forwarded and Delivered.
const (
	Passed   Transit = "yes"
	Dropped  Transit = "no"       // it did not arrive whole
	Delayed  Transit = "late"     // it was held back
	Repeated Transit = "twice"    // the request was also sent on another connection
	Replaced Transit = "replaced" // the client got the proxy's error as its response
)

// The states of a Reader event.
const (
	Redirected = "redirected" // the leader sends the consumer to the follower Replica
	AtFollower = "follower"   // a follower serves it
	Returned   = "returned"   // a follower sends it to the leader; Reason says why
	AtLeader   = "leader"     // the leader serves it
	Left       = "left"       // it no longer reads the partition on this connection
)

// An Event is one occurrence in a broker. Numbers that do not apply are -1, and such strings are empty; Of creates an
// event with these defaults.
type Event struct {
	N    uint64 `json:"n"` // sequence number within the ring, from 1
	At   int64  `json:"-"` // nanoseconds since 1970
	Kind Kind   `json:"-"`
	Node int32  `json:"node"`

	Client      string        `json:"client"`      // the client id
	Software    string        `json:"software"`    // the client's software name, if it has sent one in ApiVersions
	Conn        int64         `json:"connection"`  // connection number, assigned by the node or by the proxy in front of it
	Port        int32         `json:"client_port"` // the client's port as the node sees it; 0 if unknown
	Correlation int32         `json:"correlation"` // the request's correlation id
	API         int16         `json:"api"`         // the request's key
	Code        int16         `json:"code"`        // the error code of the response; 0 if none
	RealCode    int16         `json:"real_code"`   // the actual error, if Code replaces it
	Took        time.Duration `json:"-"`

	Topic           string `json:"topic"`
	Partition       int32  `json:"partition"`
	Group           string `json:"group"`
	TransactionalID string `json:"txid"`

	ProducerID       int64 `json:"pid"`
	ProducerEpoch    int16 `json:"epoch"`
	Sequence         int32 `json:"seq"`
	LastSequence     int32 `json:"last_seq"`
	WantSequence     int32 `json:"want_seq"` // the expected sequence number
	Offset           int64 `json:"offset"`
	LastOffset       int64 `json:"last_offset"`
	HighWatermark    int64 `json:"hw"`
	LastStableOffset int64 `json:"lso"`
	LogEndOffset     int64 `json:"leo"`
	Leader           int32 `json:"leader"`
	LeaderEpoch      int32 `json:"leader_epoch"` // equal to the Raft term
	Generation       int32 `json:"generation"`
	Deliveries       int16 `json:"deliveries"` // how often a share group has delivered the records
	LockMillis       int32 `json:"lock_ms"`    // how long the records are locked for Member

	Replica int32  `json:"replica"` // the broker from which a consumer reads
	Rack    string `json:"rack"`    // the consumer's client.rack

	Principal string `json:"principal"` // the client's identity, such as User:alice; empty if it did not log in
	Operation string `json:"operation"` // the denied operation, as oncelog acl names it
	Resource  string `json:"resource"`  // the denied resource, as TYPE:NAME

	Member   string `json:"member"`   // the id of a group member
	Replaces string `json:"replaces"` // the member that Member replaces
	Assignor string `json:"assignor"` // the assignor that a member of a classic group prefers
	Assigned bool   `json:"assigned"` // Member receives partitions
	Action   string `json:"action"`   // why records of a share group changed state, such as Expire

	DeadLetterTopic     string `json:"dead_letter_topic"`
	DeadLetterPartition int32  `json:"dead_letter_partition"`
	DeadLetterOffset    int64  `json:"dead_letter_offset"`

	Rule    string `json:"rule"`    // the id of a fault rule
	Outcome string `json:"outcome"` // the effect of the fault
	Lasting bool   `json:"lasting"`

	ForMillis int32 `json:"for_ms"` // the duration of a lasting fault; 0 if it lasts until its rule is removed

	Forwarded Transit `json:"forwarded"` // whether the proxy has forwarded the request that a fault hit
	Delivered Transit `json:"delivered"` // whether it has delivered the response

	// Rejected has the partitions of a Produce or Fetch request to which a fault has given its error, such as "audit-0 audit-1".
	// Forwarded, Delivered and Digests then describe only these. A very long list is cut short.
	Rejected string `json:"rejected"`
	// Served has the other partitions of that request, for which the client has got the broker's own response.
	Served string `json:"served"`

	// Digests identifies records that were not appended, in Duplicate, Refused and Fault events: see record.Batch.Digests. A Fault
	// has TOPIC:PARTITION:DIGESTS for each batch of the request, with spaces between them.
	Digests string `json:"digests"`
	// DigestsWithoutHeaders is like Digests, for only the keys and values. It leaves out the batches that have no headers.
	DigestsWithoutHeaders string `json:"digests_without_headers"`

	// Abandoned has the groups whose members had all ended their connections before a reset, with spaces between them. It can lack some.
	Abandoned string `json:"abandoned"`

	From   string `json:"from"` // previous state, by Kafka's name
	State  string `json:"state"`
	Reason string `json:"reason"`

	ClientReason string `json:"client_reason"` // the client's own words on why it leaves or joins a group (KIP-800)
}

// A RequestID identifies a client's request. All events that a request causes have the same RequestID, including those
// of a proxy in front of the broker.
type RequestID struct {
	Node        int32
	Port        int32
	Correlation int32
}

// RequestID returns the id of the request that caused the event. ok is false if the event does not belong to a request.
func (e *Event) RequestID() (id RequestID, ok bool) {
	return RequestID{e.Node, e.Port, e.Correlation}, e.Port > 0 && e.Correlation >= 0
}

// Of returns an event of the given kind with all other fields unset: numbers for which 0 is a valid value are -1.
func Of(kind Kind) Event {
	return Event{
		Kind: kind, Node: -1, Conn: -1, Correlation: -1, API: -1, Partition: -1, ProducerID: -1, ProducerEpoch: -1, Sequence: -1, LastSequence: -1, WantSequence: -1,
		Offset: -1, LastOffset: -1, HighWatermark: -1, LastStableOffset: -1, LogEndOffset: -1, Leader: -1, LeaderEpoch: -1, Generation: -1,
		Replica:             -1,
		DeadLetterPartition: -1, DeadLetterOffset: -1,
	}
}

// ReconnectTime is how long a broker waits for a client to return before it reports a missing retry. Some clients close their
// first connection as soon as they have the brokers' addresses.
const ReconnectTime = 500 * time.Millisecond

// Hang is the Action of a Fault event after which the client's connection stays open without responses.
const Hang = "hang"

// Crash is like Hang, but the client's process is then killed, so the client never repeats its request.
const Crash = "crash"

// Hangs reports whether the connection of a Fault event has stayed open without responses.
func (e *Event) Hangs() bool { return e.Action == Hang || e.Action == Crash }

// Deletes reports whether e marks the end of a topic, by its deletion or by a reset. Later events
// with that name are those of another topic.
func (e *Event) Deletes(topic string) bool {
	return e.Kind == Broker && (e.State == "reset" || e.State == "deleted" && e.Topic == topic)
}
