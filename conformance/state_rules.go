package conformance

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The disruptions that a state must survive. Only a crash reaches the coordinators.
var (
	everyDisruption = []string{crashArea, leaderArea, compactionArea}
	crashOrLeader   = []string{crashArea, leaderArea}
	onlyCrash       = []string{crashArea}
)

// stateRules gives the cases of the areas crash, leader and compaction. They are prepared for a crash in this order.
var stateRules = slices.Concat(topicStateRules, producerStateRules, txnStateRules, headerStateRules, offsetStateRules, lastStateRules)

// After a restart, Kafka forgets a producer whose records were all deleted, so each producer keeps some.
var producerStateRules = []stateRule{{
	id:          "sequence/1",
	title:       "a retry of the newest batch is acknowledged as a duplicate, and no retry is stored again",
	requirement: "KIP-98; UnifiedLog.rebuildProducerState, ProducerStateEntry.findDuplicateBatch",
	areas:       everyDisruption,
	prepare: func(s *state) func() {
		p := s.t.idempotent()
		s.write(p, "first")
		s.cut("first")
		s.write(p, "older")
		newest := s.write(p, filler, filler, filler) // compaction removes these records
		return func() {
			end := s.t.highWatermark(s.log)
			if retry := s.send(p, 2, filler, filler, filler); retry.ErrorCode == kerr.DuplicateSequenceNumber.Code {
				s.t.observe("retry of the newest batch", codeName(retry.ErrorCode)) // a success for clients, without an offset
			} else {
				s.t.accepted("retry of the newest batch", retry, newest)
			}
			// Kafka's snapshots hold only the newest batch, so it may reject these.
			s.t.observe("retry of an older batch", codeName(s.send(p, 1, "older").ErrorCode))
			s.t.observe("retry of the first batch", codeName(s.send(p, 0, "first").ErrorCode))
			s.t.equal("records that the retries added", s.t.highWatermark(s.log)-end, 0)
			s.shows("records", "older")
		}
	},
}, {
	id:          "sequence/2",
	title:       "Produce rejects a gap in the sequence numbers, and accepts the next sequence number",
	requirement: "KIP-98; UnifiedLog.rebuildProducerState, ProducerAppendInfo.checkSequence",
	areas:       crashOrLeader,
	prepare: func(s *state) func() {
		p := s.t.idempotent()
		s.write(p, "first")
		s.cut("first")
		s.write(p, "a", "b")
		return func() {
			s.rejected("Produce with a gap", s.send(p, 4, "gap").ErrorCode)
			s.write(p, "next")
			s.shows("records", "a", "b", "next")
		}
	},
}, {
	id:          "fencing/1",
	title:       "Produce rejects an old producer epoch, and accepts the current one",
	requirement: "KIP-360; UnifiedLog.rebuildProducerState, ProducerAppendInfo.checkProducerEpoch",
	areas:       crashOrLeader,
	prepare: func(s *state) func() {
		old := s.t.idempotent()
		p := old.clone()
		p.epoch++
		s.write(old, "first")
		s.cut("first")
		s.write(p, "bumped")
		return func() {
			s.rejected("Produce with the old epoch", s.send(old, 1, "late").ErrorCode)
			s.write(p, "next")
			s.shows("records", "bumped", "next")
		}
	},
}, {
	id:          "fencing/2",
	title:       "a producer that InitProducerId has fenced can neither write nor commit",
	requirement: "KIP-98; TransactionStateManager.loadTransactionsForTxnTopicPartition",
	areas:       onlyCrash,
	protocols:   (*T).protocols,
	prepare: func(s *state) func() {
		zombie := s.openAfterCommit()
		s.t.producerOf(zombie.txid, s.tv)
		s.t.stable(s.log)
		return func() {
			s.fenced(zombie)
			s.showsFinally("records committed", "committed")
		}
	},
}, {
	id:          "fencing/3",
	title:       "InitProducerId for a known transactional id returns a higher epoch or another producer id, and fences the idle producer",
	requirement: "KIP-98; TransactionStateManager.loadTransactionsForTxnTopicPartition",
	areas:       onlyCrash,
	protocols:   (*T).protocols,
	coordinator: true,
	prepare: func(s *state) func() {
		first := s.transactional()
		s.transact(first, true, "committed")
		old := s.t.producerOf(first.txid, s.tv) // no partition has seen this epoch
		return func() {
			p := s.t.producerOf(old.txid, s.tv)
			s.t.record("epoch", p.id != old.id || p.epoch > old.epoch, fmt.Sprint("above ", old.epoch), fmt.Sprint(p.epoch))
			s.transact(p, true, "successor")
			s.fenced(old)
			s.showsFinally("records committed", "committed", "successor")
		}
	},
}}

// crashTimeout is the timeout of a transaction that must be open at the crash, and time out soon afterwards.
const crashTimeout = 10 * time.Second

// lastStateRules are prepared just before the crash: a timeout is running, and the newest producer ids must be in no log.
var lastStateRules = []stateRule{{
	id:          "timeout/1",
	title:       "an open transaction is still aborted when it exceeds transaction_timeout_ms",
	requirement: "KIP-98; TransactionStateManager.timedOutTransactions",
	areas:       onlyCrash,
	protocols:   (*T).protocols,
	coordinator: true,
	prepare: func(s *state) func() {
		abortTime := crashTimeout + s.t.cluster.abortDelay() // a broker may start the timeout anew
		if deadline, _ := s.t.ctx.Deadline(); time.Until(deadline) < abortTime {
			s.t.skipf("needs a longer --timeout: the abort may take %v", abortTime)
		}
		p := s.t.producerWith(initCall{txid: s.t.name("txid"), timeout: int32(crashTimeout.Milliseconds())}, s.tv)
		began := time.Now()
		s.write(p, "open")
		return func() {
			if open := s.crash.at.Sub(began); open >= crashTimeout {
				s.t.skipf("needs a crash within the timeout of %v, but it came after %v", crashTimeout, open.Round(time.Second))
			}
			s.t.patience = max(s.t.patience, abortTime)
			s.showsFinally("records committed")
			s.rejected("EndTxn commit after the timeout", p.endFinally(true).ErrorCode)
		}
	},
}, {
	id:          "id/1",
	title:       "InitProducerId gives no new producer an id that it has given out before",
	requirement: "KIP-98, KIP-730; ProducerIdControlManager.generateNextProducerId",
	areas:       onlyCrash,
	coordinator: true,
	prepare: func(s *state) func() {
		const producers = 10
		s.write(s.t.idempotent(), "first")
		for range producers {
			s.t.idempotent()
		}
		return func() {
			var reused []int64
			for range producers {
				resp := s.t.initProducerID(initCall{})
				s.t.quietly(func() { s.t.requireCode("InitProducerId", resp.ErrorCode, codeNone) })
				if s.crash.producerIDs[resp.ProducerID] {
					reused = append(reused, resp.ProducerID)
				}
			}
			s.t.equal("producer ids that were given out again", reused, []int64{})
		}
	},
}}
