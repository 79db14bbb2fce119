package conformance

import (
	"fmt"
	"time"
)

var readLSOCases = []Case{{
	ID:          "read/lso/1",
	Title:       "an open transaction holds back the last stable offset while the high watermark advances",
	Requirement: "KIP-98; UnifiedLog.lastStableOffset, ListOffsets per isolation level",
	Run: eachProtocol(func(t *T, tv int) {
		log := t.oneLog()
		t.fill(log, 1)
		p := t.transactional(tv).begin(log)
		p.append(log, 2)
		t.fill(log, 1)
		t.equal("latest, read_uncommitted", t.highWatermark(log), 4)
		t.equal("latest, read_committed", t.lastStable(log), 1)
		f := t.fetch(log, fetchCall{isolation: readCommitted})
		t.equal("LSO and HW of a fetch", fmt.Sprintf("%d %d", f.LastStableOffset, f.HighWatermark), "1 4")
		p.endSettled(true, log)
		t.equal("latest after the commit, read_committed", t.lastStable(log), 5)
	}),
}, {
	ID:          "read/lso/2",
	Title:       "the last stable offset is the first offset of the earliest open transaction",
	Requirement: "KIP-98; ProducerStateManager.firstUnstableOffset",
	Run: eachProtocol(func(t *T, tv int) {
		log := t.oneLog()
		a, b := t.transactional(tv).begin(log), t.transactional(tv).begin(log)
		a.append(log, 1)
		b.append(log, 1)
		b.end(true)
		t.untilEqual("high watermark behind the marker of the second", 3, func() any { return t.highWatermark(log) })
		t.equal("last stable offset, the first still open", t.lastStable(log), 0)
		t.equal("records shown", len(t.committed(log)), 0)
		a.endSettled(false, log)
		t.equal("last stable offset, both ended", t.lastStable(log), 4)
		t.equal("records shown", len(t.committed(log)), 1)
	}),
}, {
	ID:          "read/lso/3",
	Title:       "a read_committed Fetch returns nothing at or after the last stable offset, not even non-transactional records",
	Requirement: "KIP-98; fetch isolation TXN_COMMITTED stops at the last stable offset",
	Run: eachProtocol(func(t *T, tv int) {
		log := t.oneLog()
		p := t.transactional(tv).begin(log)
		t.fill(log, 1)
		p.append(log, 1)
		t.fill(log, 3)
		t.equal("batches, read_committed", len(t.batches(log, readCommitted)), 1)
		t.equal("batches, read_uncommitted", len(t.batches(log, readUncommitted)), 5)
		behind := t.fetch(log, fetchCall{offset: 3, isolation: readCommitted})
		t.code("fetch between LSO and HW", behind.ErrorCode, codeNone)
		t.equal("batches between LSO and HW", len(behind.batches), 0)
		p.endSettled(true, log)
		t.equal("records after the commit", len(t.committed(log)), 5)
	}),
}, {
	ID:          "read/lso/4",
	Title:       "ListOffsets by timestamp with read_committed finds nothing at or after the last stable offset",
	Requirement: "KIP-98; Partition.fetchOffsetForTimestamp",
	Run: eachProtocol(func(t *T, tv int) {
		log := t.oneLog()
		p := t.transactional(tv).begin(log)
		b := p.batch(0, 1)
		now := time.Now().UnixMilli()
		b.timestamp = now
		t.mustCode("produce", t.produce(log, p.call(), b).ErrorCode, codeNone)
		t.equal("offset, read_uncommitted", t.listOffset(log, now, readUncommitted).Offset, 0)
		hidden := t.listOffset(log, now, readCommitted)
		t.code("read_committed", hidden.ErrorCode, codeNone)
		t.equal("offset, read_committed", hidden.Offset, -1)
		p.endSettled(true, log)
		t.equal("offset after the commit", t.listOffset(log, now, readCommitted).Offset, 0)
	}),
}, {
	ID:          "read/lso/5",
	Title:       "DeleteRecords into an open transaction leaves the last stable offset at the log start or above",
	Requirement: "KIP-107, KIP-98; UnifiedLog.maybeIncrementFirstUnstableOffset",
	Needs:       []Need{api(keyDeleteRecords, 0)},
	Run: eachProtocol(func(t *T, tv int) {
		log, p := t.openTransaction(tv, 4)
		p.append(log, 1)
		t.mustCode("DeleteRecords before 4", t.deleteRecords(log, 4).ErrorCode, codeNone)
		t.equal("last stable offset", t.lastStable(log), 4)
		p.endSettled(true, log)
		t.equal("last stable offset after the commit", t.lastStable(log), 6)
		f := t.fetch(log, fetchCall{offset: 4, isolation: readCommitted})
		t.equal("records shown from the log start", len(visible(f)), 1)
	}),
}}
