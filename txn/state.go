package txn

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// A State is the state of a transactional id. Its numbers are those that Kafka stores (class
// TransactionState).
type State int8

// The states of a transactional id.
const (
	Empty             State = 0 // no transaction since the producer was initialized
	Ongoing           State = 1 // has participants, not ended
	PrepareCommit     State = 2 // will be committed; markers are being written
	PrepareAbort      State = 3 // will be aborted; markers are being written
	CompleteCommit    State = 4 // committed, every marker is committed
	CompleteAbort     State = 5 // aborted, every marker is committed
	Dead              State = 6 // expired; stored as a tombstone
	PrepareEpochFence State = 7 // in memory only: an abort with a newer epoch follows
)

var stateNames = [...]string{
	Empty:             "Empty",
	Ongoing:           "Ongoing",
	PrepareCommit:     "PrepareCommit",
	PrepareAbort:      "PrepareAbort",
	CompleteCommit:    "CompleteCommit",
	CompleteAbort:     "CompleteAbort",
	Dead:              "Dead",
	PrepareEpochFence: "PrepareEpochFence",
}

// String returns Kafka's name for the state, as ListTransactions shows it.
func (s State) String() string {
	if s < 0 || int(s) >= len(stateNames) {
		return fmt.Sprintf("State(%d)", int8(s))
	}
	return stateNames[s]
}

// ParseState returns the state with the given Kafka name, and reports whether there is one.
func ParseState(name string) (State, bool) {
	i := slices.Index(stateNames[:], name)
	return State(i), i >= 0
}

// validPreviousStates lists, for each state, the states from which it may be entered
// (class TransactionState of Kafka 4.3.1). PrepareAbort follows Empty and Complete* when
// an empty transaction of KIP-890 is aborted.
var validPreviousStates = [...][]State{
	Empty:             {Empty, CompleteCommit, CompleteAbort},
	Ongoing:           {Ongoing, Empty, CompleteCommit, CompleteAbort},
	PrepareCommit:     {Ongoing},
	PrepareAbort:      {Ongoing, PrepareEpochFence, Empty, CompleteCommit, CompleteAbort},
	CompleteCommit:    {PrepareCommit},
	CompleteAbort:     {PrepareAbort},
	Dead:              {Empty, CompleteCommit, CompleteAbort},
	PrepareEpochFence: {Ongoing},
}

// isValidTransition reports whether a transactional id may change from the state before to the state to.
func isValidTransition(to, before State) bool {
	return slices.Contains(validPreviousStates[to], before)
}

// isPrepared reports whether s is PrepareCommit or PrepareAbort: the end is decided and markers are being written.
func (s State) isPrepared() bool { return s == PrepareCommit || s == PrepareAbort }

// isFinished reports whether s is Empty or a Complete state, so that no transaction is open or ending.
func (s State) isFinished() bool { return s == Empty || s == CompleteCommit || s == CompleteAbort }

const (
	// NoProducerID and NoProducerEpoch mean "none", in records and on the wire.
	NoProducerID    = int64(-1)
	NoProducerEpoch = int16(-1)
	// LastEpoch is the largest epoch a client may hold. The one above it exists
	// only to fence, so a producer can always be fenced.
	LastEpoch = int16(math.MaxInt16 - 1)

	noTime = int64(-1)
)

// The levels of the finalized feature transaction.version. A client's level
// follows from the versions of its requests.
const (
	TV0 int16 = 0 // KIP-98
	TV1 int16 = 1 // the same protocol, stored form v1
	TV2 int16 = 2 // KIP-890 part 2: each transaction has its own epoch
)

// A Participant is a partition that holds records of a transaction. Two
// partitions of the same name and different topic ids are different.
type Participant struct {
	TopicID   [16]byte // zero if unknown (in a record that Kafka wrote)
	Topic     string
	Partition int32
}

// String returns the participant in the form topic-partition.
func (p Participant) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

func compareParticipants(a, b Participant) int {
	return cmp.Or(
		strings.Compare(a.Topic, b.Topic),
		slices.Compare(a.TopicID[:], b.TopicID[:]),
		cmp.Compare(a.Partition, b.Partition),
	)
}

// A Transaction is the state of one transactional id: the fields of Kafka's
// TransactionMetadata. It is a value; its participants are sorted and are never
// changed in place.
type Transaction struct {
	State         State
	ProducerID    int64
	ProducerEpoch int16
	// LastProducerEpoch is the previous epoch if the same producer requested the bump (KIP-360), and NoProducerEpoch if
	// another producer did.
	LastProducerEpoch int16
	// PrevProducerID is the producer id before the last state change.
	PrevProducerID int64
	// NextProducerID replaces ProducerID when a Prepare* completes whose epoch
	// was the last (KIP-890), NoProducerID otherwise.
	NextProducerID int64
	Timeout        time.Duration // whole ms (transaction.timeout.ms)
	Participants   []Participant
	StartTime      int64 // ms since 1970, -1 before the first transaction
	LastUpdate     int64 // ms since 1970
	// ClientVersion is the transaction.version of the client that made the last change.
	ClientVersion int16
}

// has reports whether all the partitions ps belong to the transaction.
func (t *Transaction) has(ps []Participant) bool {
	for _, p := range ps {
		if !t.hasOne(p) {
			return false
		}
	}
	return true
}

func (t *Transaction) hasOne(p Participant) bool {
	_, ok := slices.BinarySearchFunc(t.Participants, p, compareParticipants)
	return ok
}

// union returns the participants of t and ps, sorted and without duplicates.
func (t *Transaction) union(ps []Participant) []Participant {
	all := slices.Concat(t.Participants, ps)
	slices.SortFunc(all, compareParticipants)
	return slices.Compact(all)
}

// isEpochExhausted reports whether the epoch has reached LastEpoch, so that a bumped epoch cannot be given to a client.
func (t *Transaction) isEpochExhausted() bool { return t.ProducerEpoch >= LastEpoch }

// timeoutMs returns the timeout in ms, as it is stored.
func (t *Transaction) timeoutMs() int32 { return int32(t.Timeout / time.Millisecond) }
