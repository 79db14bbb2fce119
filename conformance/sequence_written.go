package conformance

import "slices"

// These sequences have shown bugs of brokers, so they must not depend on a seed. Each runs with the producer x in the
// topic a, and with y in b: so with both transaction protocols, if the broker has them.

const restartSection = sequenceArea + "/restart"

var sequenceWrittenCases = []Case{
	written(Case{
		ID:          "sequence/written/1",
		Title:       "after DeleteRecords into a batch of an open transaction, read_committed does not get the rest of that batch",
		Requirement: "KIP-98, KIP-107; UnifiedLog.maybeIncrementFirstUnstableOffset",
	}, step{do: writeInTxn, n: 1}, step{do: deleteRecords, n: 1}),
	written(Case{
		ID:          "sequence/written/2",
		Title:       "a topic does not get the offset that an open transaction had for its deleted predecessor",
		Requirement: "OffsetMetadataManager.onTopicsDeleted",
	}, do(commitOffset, offsetInTxn, deleteTopic, commitTxn, writePlain)...),
	written(Case{
		ID:          "sequence/written/3",
		Title:       "OffsetFetch with require_stable returns UNSTABLE_OFFSET_COMMIT while the first offset of a new group is in a transaction",
		Requirement: "KIP-447", Needs: []Need{api(keyOffsetFetch, 7)},
	}, do(offsetInTxn)...),
	written(Case{
		ID:          "sequence/written/4",
		Title:       "the commit of a transaction that wrote to a deleted topic changes no record of a new topic with that name",
		Requirement: "KIP-98, KIP-516",
	}, aroundARecreation(commitTxn)...),
	written(Case{
		ID:          "sequence/written/5",
		Title:       "the abort of a transaction that wrote to a deleted topic changes no record of a new topic with that name",
		Requirement: "KIP-98, KIP-516",
	}, aroundARecreation(abortTxn)...),

	written(Case{
		ID:          "sequence/restart/1",
		Title:       "after a restart, an open transaction whose first records were deleted still blocks read_committed",
		Requirement: "KIP-98, KIP-107; ProducerStateManager",
	}, do(writeInTxn, deleteRecords, writePlain, restart, commitSurvivor)...),
	written(Case{
		ID:          "sequence/restart/2",
		Title:       "after a restart, a deleted group has no offsets",
		Requirement: "KIP-229",
	}, do(commitOffset, deleteGroup, restart)...),
	written(Case{
		ID:          "sequence/restart/3",
		Title:       "after a restart, an offset that OffsetDelete has deleted stays deleted",
		Requirement: "KIP-496",
	}, do(commitOffset, deleteOffset, restart)...),
	written(Case{
		ID:          "sequence/restart/4",
		Title:       "after a restart, a topic does not have the offsets of its deleted predecessor",
		Requirement: "OffsetMetadataManager.onTopicsDeleted",
	}, do(commitOffset, deleteTopic, writePlain, restart)...),
	written(Case{
		ID:          "sequence/restart/5",
		Title:       "after a restart, an open transaction that wrote to a deleted topic does not block a new topic with that name",
		Requirement: "KIP-98, KIP-516",
	}, do(writeInTxn, deleteTopic, writePlain, restart, commitSurvivor)...),
	written(Case{
		ID:          "sequence/restart/6",
		Title:       "after a restart, a transaction that is still open can write to a partition that AddPartitionsToTxn has added",
		Requirement: "KIP-98, KIP-890",
	}, do(addToTxn, restart, writeInTxn, commitSurvivor)...),
	written(Case{
		ID:          "sequence/restart/7",
		Title:       "after a restart, records that DeleteRecords has deleted stay deleted; a crash may undo the latest deletions",
		Requirement: "KIP-107; LogManager.checkpointLogStartOffsets", Level: Should,
	}, do(writePlain, deleteRecords, saveLogStart, restart)...),
}

func aroundARecreation(end *action) []step {
	steps := do(writeInTxn, writeInTxn, writeInTxn, deleteTopic, writeIdempotent, end, writeIdempotent)
	for i := range steps {
		steps[i].n = 1 // two records in each batch
	}
	return steps
}

// commitSurvivor commits, and skips a case about an open transaction if the broker has aborted that in the restart.
var commitSurvivor = newAction(func(s *sequence, st step) {
	if s.end(st, true); s.sawAbort {
		s.check()
		s.t.skipf("needs a transaction that stays open in a restart; the broker has aborted it, as it may")
	}
})

// saveLogStart makes Kafka save the log start offsets of a broker, so that it passes with SIGKILL too. It does that once
// a minute, in a clean stop, and when it deletes a partition. The second topic shows that it has done so.
var saveLogStart = newAction(func(s *sequence, st step) {
	p := s.partition(st)
	s.say("Create and delete another topic on the leader of %s.", s.nameOf(p))
	s.t.requireCode("DeleteTopics", s.t.deleteTopic(s.t.assigned([]int32{p.leader()})), codeNone)
	s.t.assigned([]int32{p.leader()})
	s.logOf(p).startIsSaved = true
}, deleteTopic.needs...)

func do(actions ...*action) (steps []step) {
	for _, a := range actions {
		steps = append(steps, step{do: a})
	}
	return steps
}

// written completes c with its steps, and with the needs of all of them.
func written(c Case, steps ...step) Case {
	var both []step
	for _, st := range steps {
		if both = append(both, st); st.do != restart {
			both = append(both, step{do: st.do, producer: 1, topic: 1, group: 1, n: st.n})
		}
		for _, need := range slices.Concat(sequenceNeeds, st.do.needs) {
			if !slices.Contains(c.Needs, need) {
				c.Needs = append(c.Needs, need)
			}
		}
	}
	c.Run = func(t *T) { t.runSteps(both, waitTime) }
	return c
}
