package judge

import "github.com/oncelog/oncelog/internal/library"

// ReusedSequence is a mistake that the same failure shows only occasionally, so a run with it gets more attempts.
const ReusedSequence = "reused-sequence"

// CommittedAtShutdown is the mistake of committing an unfinished record after SIGTERM.
const CommittedAtShutdown = "committed-at-shutdown"

// A mistake describes a bug of a program, and how to fix it.
type mistake struct {
	what, advice string
	remedy       library.Remedy
}

// mistakes holds the recognized mistakes by name. The advice is used for clients that have no wording of their own for the remedy.
var mistakes = map[string]mistake{
	"commit-before-work": {
		"The program commits the offset before the work is done.",
		"Commit after the work: then records can be processed twice, but none is lost.", library.WaitForWork,
	},
	"commit-during-work": {
		"Offsets are committed while the work on their records still goes on.",
		"Turn off auto-commit (enable.auto.commit=false) and commit an offset only when the results of all records before it are acknowledged.",
		library.WaitForWork,
	},
	"commit-past-unfinished": {
		what:   "After a failed write, the program committed an offset beyond a record that it had not written yet.",
		advice: commitInOrder,
	},
	"state-not-restored": {
		what:   "A new instance continues at the committed offsets, but without the state that the earlier records had built.",
		advice: "Commit the state, or its changelog, together with the offsets, and restore it before you process a partition.",
	},
	"no-group": {
		"The program has no consumer group, so after a restart it does not know which records it has processed.",
		"Set group.id, and auto.offset.reset=earliest.", library.JoinGroup,
	},
	"starts-at-end": {
		"The group had no committed offset when the program started again, so it began at the end of the topic.",
		"Set auto.offset.reset=earliest.", library.StartAtBeginning,
	},
	"acks": {
		"The producer does not wait until its records are stored (acks=0 or acks=1).",
		"Set acks=all.", library.WaitForAcks,
	},
	"gives-up": {
		"The write of a record got an error or no response, and the program or its library went on without that record.",
		"Check the result of each send. If it failed, stop or try again before you commit the offset.", library.CheckSends,
	},
	"skipped-in-rebalance": {
		"The program gave up records when its group rebalanced, but committed their offsets.",
		"If a rebalance cancels the work on a record, do not mark or commit that record. " +
			"Let the error reach the client, and commit only what is done.", 0,
	},
	ReusedSequence: {
		"The client sent a new record with the sequence number of an earlier one. The broker took it for a retry, and did not store it.",
		"This is a fault of the client. Try a newer version of it, or turn its idempotence off: then records can be duplicated.",
		library.UpdateClient,
	},
	"no-idempotence": {
		"The producer sent a record again after a timeout or a lost response, and the broker could not see that it was the same one.",
		"Set enable.idempotence=true and acks=all" + library.RemoveConflicts + ".", library.UseIdempotence,
	},
	"sent-as-new": {
		"After an error or a lost response, the program or its client sent a record again with a new sequence number or producer id. " +
			"So the broker could not see that it was the same one.",
		"Leave retries to the client. If it was the client, try a newer version of it. Or make duplicates harmless.", 0,
	},
	"resent-with-rejected": {
		"A request failed only for some of its partitions. The program or its client also sent a record again that the broker had acknowledged.",
		"Send only the failed records again, or write them all in a transaction. Or make duplicates harmless.", 0,
	},
	"offset-outside-transaction": {
		"The output is written in a transaction, but the offset is not part of it.",
		"Add the offsets to the transaction (sendOffsetsToTransaction).", library.AddOffsets,
	},
	CommittedAtShutdown: {
		"After SIGTERM, the program committed the offset of a record whose work was not done.",
		"At a shutdown, finish the records that were fetched, or commit only the offsets of those that are done.", 0,
	},
	"abort-without-seek": {
		"The program aborted a transaction, did not fetch its records again, and committed a later offset.",
		"After an abort, seek back to the committed offsets, or exit. An abort does not move the consumer's position.", 0,
	},
	"skipped-in-retry": {
		"After an abort or a failed request, the program fetched the record's batch again, but committed the record without a new attempt.",
		"If the program remembers the records that it has seen, forget those whose work failed or was aborted. " +
			"Also check that it seeks all the way back to the committed offsets.", 0,
	},
	"commit-after-failed-send": {
		"A write failed, and the program committed the transaction without it.",
		"Check the result of each write before you commit. If one failed, abort and exit, so that the program restarts at " +
			"the committed offsets. Some producers, such as that of aiokafka, cannot go on after a rejected write.", 0,
	},
	"offsets-ahead-of-results": {
		"A transaction committed the offset of a record whose work was not done.",
		"Add only the offsets of finished records to the transaction, and not the consumer's position.", 0,
	},
	"offsets-in-later-transaction": {
		"A transaction committed the result of a record without its offset.",
		"Commit a transaction only after it has accepted the offsets of all records whose results it contains.", 0,
	},
	"offsets-without-generation": {
		"A replaced instance could still commit, because its transaction sent the offsets without the member's generation.",
		"Send the consumer's group metadata with the offsets. If the client cannot, use one fixed transactional id " +
			"for each input partition. Initialize its producer when you get the partition, and exit when it is fenced.", 0,
	},
	"pending-offsets": {
		"A new instance read the record again while the offsets of a committed transaction were still pending.",
		"Use a client that waits for pending offsets; librdkafka does so only with isolation.level=read_committed. If the client cannot, " +
			"use one fixed transactional id for each input partition, and initialize its producer before the consumer fetches the offsets.", 0,
	},
	"transaction-repeated": {
		"A commit succeeded, but its response was lost, and the program repeated the transaction.",
		"If the outcome of a commit is not known, retry the commit itself, or restart from the committed offsets.", 0,
	},
	"offset-one-behind": {
		"The program commits the offset of a record that it has processed, so the next instance begins with that record.",
		"Commit the offset of the next record: that of the last processed one plus 1.", 0,
	},
	"client-delivers-aborted": {
		"The program fetches with read_committed, but its client delivered records of aborted transactions.",
		"This is a fault of the client. Read this topic with another client, or with a version that drops them.", 0,
	},
	"reads-uncommitted": {
		"The program fetches with read_uncommitted, so it gets the records of aborted transactions.",
		"Set isolation.level=read_committed for the consumer.", library.ReadOnlyCommitted,
	},
	"revoked-partition": {
		"The program went on with records of partitions that its group had given to another instance.",
		"When partitions are revoked, finish or drop the work on their records before the callback returns, or use transactions.",
		library.FinishRevoked,
	},
	"output-and-offset-apart": {
		"The output and the offset are committed separately.",
		"Use a transaction (transactional.id, sendOffsetsToTransaction), or make duplicates harmless.", library.UseTransaction,
	},
	"never-commits": {
		"The program never commits its offsets, so every restart begins again.",
		"Commit the offset of a record when the work on it is done (commitSync).", library.CommitOffsets,
	},
	"effect-and-offset-apart": {
		"The effect happens outside the brokers, and the offset is committed separately.",
		"Store the event's id with the result, in one transaction of the database, and skip a record that is there. " +
			"If the effect is a call to another service, only an idempotency key helps.", 0,
	},
	"revoked-in-transaction": {
		"The program lost a partition while its transaction was open, and committed the results without the offsets of that partition.",
		"Commit or abort the transaction in the callback for revoked partitions (onPartitionsRevoked, on_revoke).", 0,
	},

	// Mistakes of programs that read with a share group.
	"acknowledged-early": {
		"The program acknowledges records before the work on them is done.",
		"Ask for more records only when the work on those before is done, or set share.acknowledgement.mode=explicit " +
			"and acknowledge each record after its work.",
		library.AckAfterWork,
	},
	"rejected": {
		"The program rejected a record, so its group did not deliver it again.",
		"Reject only records that nobody can process. Release the others (AcknowledgeType.RELEASE): then the group delivers them again. " +
			"If the group has a dead-letter topic, name it with --dead-letter-topic.",
		library.ReleaseFailed,
	},
	"deliveries-used-up": {
		"The program released a record at each delivery, and its share group gave the record up after the fifth.",
		"Retry the work before you release the record, or stop while it fails. A dead-letter topic keeps the records that the group gives up.", 0,
	},
	"locks-expired": {
		"The locks of the records had expired before the program acknowledged them, so the group delivered them again.",
		"Make duplicates harmless. Locks last longer with share.record.lock.duration.ms, or if the program renews them (AcknowledgeType.RENEW).",
		library.RenewLocks,
	},
	"output-and-acknowledgement-apart": {
		"The output and the acknowledgement are stored separately.",
		"Make duplicates harmless, or let readers drop duplicates by their key: share groups have no transactions.", 0,
	},
	"effect-and-acknowledgement-apart": {
		"The effect happens outside the brokers, and the record is acknowledged separately.",
		"Let a unique key refuse the second write.", 0,
	},
}
