package explain

import "github.com/oncelog/oncelog/internal/library"

// The problems that show in no error, but only in a comparison of what was stored, sent and committed.
const (
	Partial       Problem = "partial-transaction" // a transaction has ended without all that its producer meant it to contain
	AbortedSent   Problem = "aborted-sent"        // aborted records were sent to a reader that had not asked for read_committed
	InputPassed   Problem = "input-passed"        // a group has committed past the input of an aborted transaction
	InputRepeated Problem = "input-repeated"      // two committed transactions cover the same input
)

// The causes of mismatches.
const (
	UncleanElection       Cause = "an unclean election: the records were replicated, but a replica without them became the leader"
	LogShortened          Cause = "the broker became the leader again without records that it had stored"
	CommitRepeated        Cause = "the commit succeeded without a successful response, and the client repeated the transaction"
	LateEnd               Cause = "a late request to end an earlier transaction has ended this one"
	MaybeLateEnd          Cause = "a late request to end an earlier transaction may have ended this one"
	SendFailed            Cause = "a send failed, and the client committed the transaction without it"
	MaybeSendFailed       Cause = "a send failed before the first record of the transaction, and may have belonged to it"
	ReadUncommitted       Cause = "the consumer asked for read_uncommitted"
	NoSeekBack            Cause = "the consumer did not fetch the records again after an abort"
	CommittedOutside      Cause = "the offset was committed outside the transaction"
	NoGeneration          Cause = "offsets were sent without the member's generation"
	LastNotNext           Cause = "the committed offset is that of the last record, not the next one"
	ResultsWithoutOffsets Cause = "a transaction was committed without the group's offsets"
	AttemptAborted        Cause = "the first attempt was aborted"
	MaybeLowOffset        Cause = "the offset in a transaction may have covered only a part of its results"
	MaybeInFlight         Cause = "the consumer may have kept records from before a rebalance, which it then fetched again"
	OffsetsPending        Cause = "a transaction that had not ended held an offset of the group"
)

const (
	useTV2 = "check these records: the end of a transaction cannot be undone. Only the newer transaction protocol prevents this. " +
		"It needs transaction.version=2, and a client that supports it"
	offsetsInside = "commit the offsets in the same transaction as their results, so " + library.SendOffsets + ". Also " +
		library.NoAutoCommit
	onlyOutside  = "make work outside of Kafka safe to repeat: an abort undoes only the records and offsets of the transaction"
	repeatCommit = "after a commit times out, repeat only the commit, not the transaction"
)
