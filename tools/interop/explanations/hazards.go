package main

import "github.com/oncelog/oncelog/tools/interop/internal/driver"

// The libraries that try each hazard, if they can have it.
const franz, confluent, java = "franz-go", "confluent-kafka", "java"

var allThree = []string{franz, confluent, java}

// A hazard is a way in which delivery goes wrong. Its function plays the faulty program or, in twinMode, the repaired one.
type hazard struct {
	name    string
	play    func(*scene)
	harm    string
	clients []string // the libraries that run it
	immune  []string // those of them that prevent the harm
	noTwin  []string // those for which no repair exists

	// These are regular expressions.
	says     string // what the first entry of why must say; empty if a broker cannot see the harm
	advice   string // what that entry must advise, and the twin does
	noRepair string // what why must say for the libraries of noTwin
	causes   string // the other causes that are true, for both programs
}

// Regular expressions for causes.
const (
	reusedSequence = "already had this producer id"
	tooLarge       = "batch too large"
	fenced         = "fenced by a newer instance"
	crashed        = "timed out before it committed|was not committed"
	rewound        = "first attempt was aborted|transaction with the offset was aborted"
	newLeader      = "another broker leads|knows an older leader|not known to be safe|no response in time|NOT_AVAILABLE|no leader"
	lostResponse   = "(answer|response) was lost" // in JSON, and in the text
)

// Regular expressions for advice, in the words of each library.
const (
	acksAll     = "use (acks=all|kgo.RequiredAcks)"
	idempotence = "enable.idempotence=true|remove kgo.DisableIdempotentWrite"
)

var hazards = []hazard{
	{name: "acks=0", play: (*scene).sendWithoutAcks, harm: loss, clients: allThree,
		says: "never reached the broker", advice: acksAll},
	{name: "unchecked send", play: (*scene).ignoreResult, harm: loss, clients: allThree,
		says: tooLarge, advice: "raise max.message.bytes"},
	{name: "acks=1", play: (*scene).failLeader, harm: loss, clients: allThree,
		says: "only the leader had the records", advice: acksAll, causes: newLeader},
	{name: "unclean election", play: (*scene).electUncleanly, harm: loss, clients: allThree,
		says: "an unclean election", advice: "unclean.leader.election.enable=false", causes: newLeader},
	{name: "retry", play: (*scene).retry, harm: duplicate, clients: allThree,
		says: lostResponse, advice: idempotence},
	{name: "restarted producer", play: (*scene).restartProducer, harm: duplicate, clients: allThree, noTwin: allThree,
		says: lostResponse, advice: "give each record an id", noRepair: "[Ii]dempotence (cannot|does not)"},
	{name: "reused sequence", play: (*scene).reuseSequence, harm: loss, clients: []string{"kafkajs"},
		says: reusedSequence, advice: "wait for each send", causes: lostResponse},
	{name: "epoch bump", play: (*scene).bumpEpoch, harm: duplicate, clients: []string{confluent, java}, immune: []string{java},
		says: "got an error although the batch was stored", advice: "new epoch.*delivery.timeout.ms", causes: "^a fault rule$"},

	{name: "commit timeout", play: (*scene).timeOutCommit, harm: duplicate, clients: allThree,
		says: "the client repeated the transaction", advice: "repeat only the commit", causes: fenced},
	{name: "late commit", play: (*scene).lateCommit, harm: torn, clients: allThree, noTwin: []string{confluent},
		says: "a late request to end", advice: "transaction.version=2", noRepair: "Only the newer transaction protocol", causes: "epoch bump"},
	{name: "late abort", play: (*scene).lateAbort, harm: torn, clients: allThree, noTwin: []string{confluent},
		says: "a late request to end", advice: "transaction.version=2", noRepair: "Only the newer transaction protocol", causes: "epoch bump"},
	{name: "failed send", play: (*scene).commitWithoutSend, harm: torn, clients: allThree, immune: []string{confluent, java},
		says: "committed the transaction without it", advice: "abort if one has failed", causes: tooLarge},
	{name: "shared id", play: (*scene).shareID, harm: noProgress, clients: allThree,
		says: fenced, advice: "its own (transactional.id|kgo.TransactionalID)"},
	{name: "slow work", play: (*scene).outlastTimeout, harm: noProgress, clients: allThree,
		says: `(?m)(^|  )timeout$`, advice: "raise (transaction.timeout.ms|kgo.TransactionTimeout)"},
	{name: "expired id", play: (*scene).expireID, harm: noProgress, clients: allThree, immune: []string{confluent},
		says: "expired id", advice: "new producer", causes: "expired id"},
	{name: "open transaction", play: (*scene).holdBack, harm: noProgress, clients: allThree,
		says: "Group billing waits .* transaction " + transactionalID, advice: "oncelog txn (abort|explain) " + transactionalID,
		causes: "fenced by an oncelog command"},

	{name: "abort before offsets", play: func(s *scene) { s.abortWithoutSeek(false) }, harm: loss, clients: allThree,
		says: "did not fetch the records again", advice: "seek", causes: rewound},
	{name: "abort after offsets", play: func(s *scene) { s.abortWithoutSeek(true) }, harm: loss, clients: []string{confluent, java},
		says: "did not fetch the records again", advice: "seek", causes: rewound},
	{name: "last offset", play: (*scene).commitLastOffset, harm: duplicate, clients: allThree,
		says: "not the next one", advice: `offset \+ 1`, causes: fenced},
	{name: "offsets before", play: (*scene).commitOutsideFirst, harm: loss, clients: allThree,
		says: "committed outside the transaction", advice: "in the same transaction", causes: fenced + "|" + crashed + "|" + rewound},
	{name: "offsets after", play: (*scene).commitOutside, harm: duplicate, clients: allThree,
		says: "without the group's offsets", advice: "in the same transaction", causes: fenced},
	{name: "deferred offsets", play: (*scene).deferOffsets, harm: duplicate, clients: allThree,
		says: "without the group's offsets", advice: "in the same transaction", causes: fenced},
	{name: "no generation", play: (*scene).commitWithoutGeneration, harm: duplicate, clients: []string{confluent, java, "aiokafka"},
		says: "without the member's generation", advice: "group metadata.*one transactional id for each input partition",
		causes: fenced + "|" + crashed + "|" + rewound + "|no member of the group|older generation"},

	{name: "read_uncommitted", play: (*scene).readUncommitted, harm: abortedRead, clients: allThree,
		says: "asked for read_uncommitted", advice: "isolation.level=read_committed|kgo.ReadCommitted"},
	{name: "ignored abort", play: func(s *scene) { s.readAborted(driver.Settings{}) }, harm: abortedRead,
		clients: []string{"kafka-go"}, noTwin: []string{"kafka-go"}, noRepair: "kafka-go .*aborted records even with"},
	{name: "crash", play: (*scene).crashBeforeCommit, harm: duplicate, clients: allThree,
		says: crashed, advice: "skip a record that is already there", causes: crashed},
	{name: "dead letter", play: (*scene).failDeadLetter, harm: loss, clients: allThree,
		says: tooLarge, advice: "raise max.message.bytes"},
}
