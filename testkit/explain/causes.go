package explain

import (
	"cmp"

	"github.com/oncelog/oncelog/internal/library"
)

// A Cause is a short reason why something went wrong. Programs compare causes, so their texts must not change. There
// are two tables: verdicts has the causes that follow from the error code alone, and meanings has those that are found
// in the history.
type Cause string

// The causes that are found in the history.
const (
	// Causes of rejected requests in a transaction.
	NewerInstance  Cause = "fenced by a newer instance"
	EndedByCommand Cause = "fenced by an oncelog command"
	TimedOut       Cause = "timeout"
	EndedByRule    Cause = "a fault rule ended the transaction"
	FencedByRule   Cause = "a fault rule fenced the producer"
	TimedOutByRule Cause = "a fault rule kept the transaction open"
	EpochBump      Cause = "epoch bump"
	ExpiredID      Cause = "expired id"
	UnknownMapping Cause = "unknown mapping"
	NotAdded       Cause = "partition not added"
	Concurrent     Cause = "concurrent transactions"
	SequenceGap    Cause = "sequence gap"
	NothingOpen    Cause = "no transaction open"

	// Causes of other rejected requests.
	MissingBatch    Cause = "a batch before it is missing"
	RepeatedLate    Cause = "repeated too late"
	Overtaken       Cause = "a later batch overtook this one"
	SequenceBehind  Cause = "the partition expects a later sequence number"
	NoMajority      Cause = "the partition has lost the majority of its replicas"
	Overlaps        Cause = "overlaps with a batch that is stored"
	UnknownProducer Cause = "unknown producer"
	OlderEpoch      Cause = "an older epoch"
	NoAnswer        Cause = "no response in time"
	StoredAnyway    Cause = "stored, but not known to be safe in time"
	Closed          Cause = "the connection was closed"
	Injected        Cause = "a fault rule"
	CoordinatorsOwn Cause = "a topic of the broker's own"
	NotYetCreated   Cause = "the topic did not exist yet"
	SimilarName     Cause = "a name too similar to another topic's"
	ImpossibleName  Cause = "a name that no topic can have"

	MissingPermission Cause = "a missing permission"
	ForbiddenByACL    Cause = "an ACL that forbids it"

	// Causes of duplicates.
	AnswerLost       Cause = "the response was lost, and the client sent the batch again"
	DeliveredTwice   Cause = "the request reached the broker twice"
	SentAgain        Cause = "the client sent the batch again"
	GaveUp           Cause = "the response did not come in time, and the client sent the batch again"
	ErrorAfterAppend Cause = "the client got an error although the batch was stored, and sent it again"
	BrokerFailed     Cause = "the broker failed before it responded, and the client sent the batch again"
	Forgotten        Cause = "the partition had forgotten the producer when its retry came"

	// Reasons to mention records that are only known to be equal.
	Reconnected Cause = "equal records came on a new connection, and the events do not show whether the first response arrived"
	Delayed     Cause = "equal records came during a delay, and the events do not show whether the client had stopped waiting"
	NewProducer Cause = "the client got no successful response, and a producer with another client id then sent equal records"
	Crashed     Cause = "the program was killed before it got the response, and wrote equal records after its restart"

	// Causes of lost records.
	LeaderReplaced Cause = "only the leader had the records, and another broker became the leader"
	NeverArrived   Cause = "the request never reached the broker"
	ReusedID       Cause = "other records already had this producer id and these sequence numbers"
	NoDeadLetter   Cause = "the share group could not write to its dead-letter topic"
)

// findsLeader is the advice for a response from a broker that is not the leader.
const findsLeader = "the client must look up the leader, and send the request there. " + ifRetries

// ifRetries is the advice for an error that can pass. The error alone does not show that a retry has followed, or has succeeded.
const ifRetries = "Most clients retry until their timeout: check that yours reported no error"

// ifRetried is the advice for equal records that may be copies.
const ifRetried = "check whether the application sent both. If it did not, " + noID

// ifSameRecords is the advice for a failed batch whose keys and values are stored with other headers.
const ifSameRecords = "nothing, if the program sets new headers for each send, as tracing does. " +
	"If the headers tell its records apart, send the first ones again"

// checkSends is the advice for a commit after a failed send.
const checkSends = "check the result of each send before you commit, and abort if one has failed"

// noID is the advice for a retry that the broker cannot recognize.
const noID = library.TurnOnIdempotence

// The parts of advice that are also given alone, if the history decides a condition.
const (
	startAnew      = "create a new producer"
	startEpoch     = "start a new epoch at sequence 0, as most clients do automatically"
	resendsBoth    = "idempotent clients send both batches again, unless they give up first (delivery.timeout.ms)"
	correctMissing = "correct the error of the missing batch, and send again the records that the client reports as failed"
)

// A meaning holds the advice for a cause and, if the cause is not self-explanatory, an explanation. text, if set, is printed
// in place of the cause.
type meaning struct{ do, means, text string }

// meanings has the advice for the causes above. MissingPermission has no entry, because its advice depends on the permission.
var meanings = map[Cause]meaning{
	NewerInstance: {
		do:    "close this producer: the newer instance has its id. If both must run, give each its own transactional.id",
		means: "A newer instance has started with the same transactional id, so the broker no longer accepts writes from the older one.",
	},
	EndedByCommand: {
		do:    "create a new producer, and repeat the aborted transaction",
		means: "A command such as oncelog txn abort has aborted the transaction and fenced its producer.",
	},
	TimedOut: {
		do: "commit sooner or raise transaction.timeout.ms. Abort the transaction and repeat it. " +
			"If the client reports a fatal error, create a new producer first",
		means: "The transaction was open for longer than its timeout, so the coordinator aborted it and fenced the producer.",
	},
	EndedByRule: {
		do:    "check that the client repeats the transaction: a fault rule made it time out early",
		means: "A fault rule made the transaction time out early.",
	},
	FencedByRule: {
		do:    "check that the program goes on and repeats any aborted work: a fault rule fenced its producer",
		means: "A fault rule fenced the producer, as the start of a newer instance would.",
	},
	TimedOutByRule: {
		do:    "check that the program goes on and repeats any aborted work: a fault rule made its transaction time out",
		means: "A fault rule kept the transaction open until its timeout.",
	},
	EpochBump: {
		do:    "nothing, if the request was only late: the producer already uses its next epoch. Otherwise create a new producer",
		means: "The producer itself has a newer epoch, and this request still had the old one.",
	},
	ExpiredID: {do: "create a new producer, unless an abort lets yours recover. " +
		"If the id is often unused for so long, raise transactional.id.expiration.ms"},
	UnknownMapping: {
		text: "the transactional id does not have this producer id",
		do:   startAnew + ". If this one was idle for longer than transactional.id.expiration.ms of the broker, raise that",
	},
	NotAdded: {
		do:    "abort the transaction, and add the partition to the next one before writing to it. If the request was only late, do nothing",
		means: "The record belongs to no open transaction.",
	},
	Concurrent: {
		do:    "retry in a moment, as clients do automatically: the markers of the previous transaction are still being written",
		means: "The previous transaction is still being ended.",
	},
	SequenceGap: {
		do:    "abort the transaction and repeat it: an earlier batch is missing",
		means: "A batch before it is missing. To keep the order, the broker does not store this one.",
	},
	NothingOpen: {
		do:    "write a record before you commit. If the commit was only late, do nothing",
		means: "The producer has no open transaction.",
	},

	MissingBatch: {
		do:    "if the missing batch can be retried, " + resendsBoth + ". Otherwise " + correctMissing,
		means: "A batch before it is missing. To keep the order, the broker does not store this one.",
	},
	RepeatedLate: {
		do: "do not send it again: a batch with these sequence numbers is stored. " +
			"If max.in.flight.requests.per.connection is above 5, lower it: a broker recognizes only the newest five batches",
		means: "A batch with these sequence numbers is stored, but too many others followed for the broker to recognize a retry.",
	},
	Overtaken: {
		do:    "send the records again if the client reports an error: this batch was never stored, and no retry in this epoch can succeed",
		means: "A later batch overtook this one, and it was never stored: a partition accepts any sequence number from a new producer.",
	},
	SequenceBehind: {
		do:    "look for the records with oncelog find: it is not known whether they are stored, because the events do not show it",
		means: "The partition expects a later sequence number. The events do not show whether this batch was stored before.",
	},
	ReusedID: {
		do: "send the records again. If the producer has outlived the broker's data, restart it. " +
			"If its library reuses sequence numbers after an error, wait for each send before the next",
		means: "Other records were written with the same producer id and sequence numbers.",
	},
	Overlaps: {do: "resend batches unchanged: the broker cannot recognize records that are split into other batches"},
	UnknownProducer: {
		text:  "the partition has no earlier batch of this producer",
		do:    startEpoch + ". If the producer was idle for longer than producer.id.expiration.ms of the broker, raise that",
		means: "The partition has no earlier batch of this producer: it has forgotten them, or none has arrived.",
	},
	OlderEpoch: {
		do:    "nothing, if the request was only late: the producer already uses a newer epoch. Otherwise create a new producer",
		means: "A producer with the same id has already written with a newer epoch.",
	},
	NoAnswer: {text: "the broker could not finish the request in time", do: "the client must send the request again. " + ifRetries},
	StoredAnyway: {
		do: "let the client retry: a new leader may not have the batch. Without idempotence, a retry can be stored twice. " +
			"If fewer replicas than min.insync.replicas run, restart the others. " +
			"If they are only slow, raise request.timeout.ms, and keep the client's overall timeout (delivery.timeout.ms) above it",
		means: "The leader has stored the batch, but not enough replicas confirmed it in time.",
	},
	Injected: {
		do:    "check how the client handled this injected error. oncelog fault list shows the rules, oncelog fault remove deletes one",
		means: "The error was made by the fault rule, not by the broker.",
	},
	CoordinatorsOwn: {
		text: "the topic is internal",
		do:   "use another topic: only the broker's coordinators write to this one and delete from it",
	},
	NotYetCreated: {
		do:    "nothing, if the client asked again, as most do. Otherwise create the topic before the program starts",
		means: "The topic did not exist yet. It has been created since.",
	},
	SimilarName:    {do: "choose a name that differs in more than '.' and '_': metrics cannot tell these two characters apart"},
	ImpossibleName: {do: "choose a name of 1 to 249 ASCII letters, digits, '.', '_' and '-'"},

	ForbiddenByACL: {do: "if the client should be allowed to do this, find the ACL with oncelog acl list, and remove it with oncelog acl remove ... --deny"},

	AnswerLost:       {do: noID},
	DeliveredTwice:   {do: noID},
	SentAgain:        {do: noID},
	GaveUp:           {do: noID},
	ErrorAfterAppend: {do: noID},
	BrokerFailed:     {do: noID},
	Forgotten:        {do: "keep producer.id.expiration.ms and the topic's retention longer than the producer retries (delivery.timeout.ms)"},
	Reconnected:      {do: ifRetried},
	Delayed:          {do: ifResentOrRetried},
	NewProducer: {do: "if the program creates a new producer after an error and sends the records again, they are duplicates. " +
		"Idempotence cannot prevent those: " + ownKeys},
	Crashed: {do: "idempotence cannot prevent a duplicate after a restart. Commit the input's offsets in one transaction with the output, " +
		"or, " + ownKeys},

	UncleanElection: {do: "send the records again, and keep unclean.leader.election.enable=false: acks=all does not protect against this. " +
		"If it was false, an operator forced the election, or a majority of the replicas lost their data"},
	LogShortened:    {do: "send the records again. Keep three replicas, so that one disk is not the only copy, and " + library.UseAcksAll},
	CommitRepeated:  {do: repeatCommit + ". A new producer must first find out whether it succeeded, for example from the group's offsets"},
	LateEnd:         {do: useTV2},
	MaybeLateEnd:    {do: useTV2},
	SendFailed:      {do: checkSends},
	MaybeSendFailed: {do: "nothing, if the program gave up the transaction after that error. Otherwise " + checkSends},
	LastNotNext: {
		text: "the committed offset seems to be that of the last record, not the next one",
		do:   "if the program had processed that record, commit its offset + 1: a commit names the next record to read",
	},
	NoGeneration: {do: "send the consumer's group metadata with the offsets, not only the group's id. " +
		"If the client cannot, use one transactional id for each input partition. Initialize its producer when you get " +
		"the partition, and exit when it is fenced"},
	MaybeLowOffset: {do: "look for duplicates among the results. If there are any, send each partition's highest processed offset plus 1"},
	MaybeInFlight:  {do: "when partitions are revoked, commit or discard the records that the program still holds"},
	OffsetsPending: {do: "the consumer can start when that transaction ends; oncelog txn explain ID shows when it times out. " +
		"To shorten the wait after a crash, restart with the same transactional.id, or " + library.LowerTransactionTimeout},

	NoDeadLetter: {do: repairLetters},
	LeaderReplaced: {
		do: library.UseAcksAll + ". The broker then responds only when the in-sync replicas have the records",
	},
	NeverArrived: {do: "wait for the result of each send, and handle its error before you commit the input. Let the client retry"},
}

// Do returns the advice for a cause that was found in the history, or "" if there is none.
func (c Cause) Do() string { return meanings[c].do }

// text returns the cause in words for people.
func (c Cause) text() string { return cmp.Or(meanings[c].text, string(c)) }
