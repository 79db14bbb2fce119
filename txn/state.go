package txn

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// A transactional id is the name under which an application runs its transactions, one after the other. The coordinator
// maps it to a producer id and an epoch, and accepts requests only with these. Raising the epoch, a bump, fences the
// producer that had the old one. The participants of a transaction are the partitions that it may write to. It ends in
// each of them with a marker, a control batch that says commit or abort.
//
//	                 +------------------ next transaction -------------------+
//	                 v                                                       |
//	Empty ------> Ongoing --+--> PrepareCommit --markers--> CompleteCommit --+
//	  ^                     +--> PrepareAbort  --markers--> CompleteAbort  --+
//	  |                                                                      |
//	  +--------------------------- InitProducerId ---------------------------+
//
// validPreviousStates has all transitions.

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
	TV1 int16 = 1 // the same protocol; only in Kafka does it select another storage format
	TV2 int16 = 2 // KIP-890 part 2: each transaction has its own epoch
)

// A Participant is a partition that was added to a transaction, whether or not the producer has written to it. Two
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

// A Transaction is the state of one transactional id: the fields of Kafka's TransactionMetadata. It is never changed in
// place. A function such as decideEnd returns a new value, which the coordinator appends to __transaction_state, and which takes
// effect when Raft has committed it. The client gets its response only then, so a new coordinator finds all that was promised.
//
// Invariants of the stored states of one id, from its first record until it expires:
//
//   - A Prepare state is final: the only next state is the matching Complete state, whatever request, timeout or
//     failover comes. It is stored before the first marker is sent, so all participants get the same outcome. Only
//     an operator's abort (WriteTxnMarkers, KIP-664) bypasses the coordinator: as in Kafka, that partition then aborts
//     even if the transaction commits. Below TV2, a replaced coordinator must also send no more markers, so the
//     broker confirms the coordinator's leadership before each one.
//   - A Complete state is stored only when each participant has committed its marker, or its topic is deleted. So the
//     next transaction begins after the markers of this one. A participant that already has the marker's epoch, and no
//     open transaction of the producer, commits an entry without offsets instead.
//   - Participants is sorted, and has no duplicates. It only grows in Ongoing, is unchanged in the Prepare state, and is
//     empty in Empty and the Complete states. So a marker is sent to each partition that was added.
//   - The epoch of a producer id rises by one at a time, and never falls. It does not change from the start of a
//     transaction to the decision on its end. The Prepare state has the next epoch under TV2, and whenever the
//     coordinator aborts by itself, unless the epoch is already the largest int16. The markers then carry that epoch,
//     and fence late batches of the transaction.
//   - The producer id is replaced only when its epochs are exhausted, and the new one begins with epoch 0.
//     NextProducerID is set only in a Prepare state of TV2 whose epoch is above LastEpoch, because the markers still
//     need the old id.
//   - Dead and PrepareEpochFence are never stored as states.
//
// All this assumes that no committed entry is lost. A power failure or an unclean recovery can break that; see
// docs/concepts/guarantees.md. An id can then return to an earlier state and epoch, and its participants can get
// different outcomes.
type Transaction struct {
	State         State
	ProducerID    int64
	ProducerEpoch int16
	// LastProducerEpoch is the epoch before the last bump. An InitProducerId request with that epoch counts as a retry, and gets the
	// current epoch (KIP-360). It is NoProducerEpoch after a new producer was initialized, and after a fence below TV2.
	LastProducerEpoch int16
	// PrevProducerID is the producer id before the last state change. It lets the coordinator recognize a retry of the
	// request that has replaced the id. A retry of InitProducerId leaves it unchanged, so that further retries are recognized too.
	PrevProducerID int64
	// NextProducerID replaces ProducerID when the Prepare state completes (KIP-890). It is NoProducerID if the id stays.
	NextProducerID int64
	Timeout        time.Duration // whole ms (transaction.timeout.ms)
	Participants   []Participant
	StartTime      int64 // of the newest transaction, in ms since 1970; -1 in Empty
	LastUpdate     int64 // ms since 1970
	// ClientVersion is the protocol, TV0 to TV2, under which the newest partition was added or the newest end was decided.
	// In a Prepare state, it selects the rules for the markers.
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
