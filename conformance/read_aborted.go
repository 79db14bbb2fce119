package conformance

import (
	"fmt"
	"slices"
)

var readAbortedCases = []Case{{
	ID:          "read/aborted/1",
	Title:       "a read_committed Fetch returns aborted records with aborted_transactions; that list is null for read_uncommitted",
	Requirement: "KIP-98; LocalLog.addAbortedTransactions",
	Run: eachProtocol(func(t *T, tv int) {
		log := t.oneLog()
		t.fill(log, 1)
		p := t.transactional(tv).begin(log)
		id := p.id
		p.append(log, 2)
		p.append(log, 1)
		p.endSettled(false, log)
		f := t.fetch(log, fetchCall{isolation: readCommitted})
		t.equal("batches returned", len(f.batches), 4)
		t.equal("records shown", len(visible(f)), 1)
		if t.equal("aborted transactions listed", len(f.AbortedTransactions), 1) {
			a := f.AbortedTransactions[0]
			t.equal("producer id and first offset", fmt.Sprint(a.ProducerID, a.FirstOffset), fmt.Sprint(id, 1))
		}
		open := t.fetch(log, fetchCall{})
		t.equal("list is null for read_uncommitted", open.AbortedTransactions == nil, true)
		t.equal("list is null for read_committed", f.AbortedTransactions == nil, false)
	}),
}, {
	ID:          "read/aborted/2",
	Title:       "of two interleaved transactions, read_committed hides only the one that aborts",
	Requirement: "KIP-98; consumer side filtering by producer id",
	Run: eachProtocol(func(t *T, tv int) {
		log := t.oneLog()
		bad, good := t.transactional(tv), t.transactional(tv)
		var want []string
		for range 3 {
			bad.begin(log)
			good.begin(log)
			bad.append(log, 1)
			want = append(want, good.batch(good.next[log], 1).values...)
			good.append(log, 1)
			bad.append(log, 2)
			want = append(want, good.batch(good.next[log], 2).values...)
			good.append(log, 2)
			open := t.highWatermark(log)
			bad.end(false)
			t.until("the first marker is written", func() (string, bool) {
				hw := t.highWatermark(log)
				return fmt.Sprintf("high watermark %d", hw), hw > open
			})
			good.endSettled(true, log)
		}
		got := t.committed(log)
		t.record("records shown", slices.Equal(got, want), fmt.Sprint(want), fmt.Sprint(got))
		t.equal("records stored", len(t.values(log)), 18)
	}),
}, {
	ID:          "read/aborted/3",
	Title:       "aborted_transactions of Fetch omits the transactions that ended before fetch_offset",
	Requirement: "KIP-98; TransactionIndex.collectAbortedTxns",
	Level:       Should,
	Run: eachProtocol(func(t *T, tv int) {
		log := t.oneLog()
		p := t.transactional(tv)
		for range 3 {
			p.transact(log, 1, false)
		}
		t.fill(log, 1)
		whole := t.fetch(log, fetchCall{isolation: readCommitted})
		t.equal("listed from offset 0", len(whole.AbortedTransactions), 3)
		middle := t.fetch(log, fetchCall{offset: 2, isolation: readCommitted})
		t.equal("listed from offset 2, behind the first marker", len(middle.AbortedTransactions), 2)
		tail := t.fetch(log, fetchCall{offset: 6, isolation: readCommitted})
		t.equal("listed from offset 6, behind all markers", len(tail.AbortedTransactions), 0)
		t.delivers("records shown", log, []string{"plain-0"})
		t.readBack(func() { t.equal("records shown from offset 2", t.committedFrom(log, 2), []string{"plain-0"}) })
	}),
}, {
	ID:          "read/aborted/4",
	Title:       "a Fetch that begins or ends inside an aborted transaction lists it in aborted_transactions",
	Requirement: "KIP-98; TransactionIndex.collectAbortedTxns",
	Run: eachProtocol(func(t *T, tv int) {
		log := t.oneLog()
		p := t.transactional(tv)
		began := p.begin(log).clone()
		p.appendEach(log, 3)
		p.endSettled(false, log)
		t.fill(log, 1)
		for from := range int64(4) {
			f := t.fetch(log, fetchCall{offset: from, isolation: readCommitted})
			t.equal(fmt.Sprintf("aborted, read from offset %d", from), describeAborted(f, began.id), "[own from 0]")
			t.equal("records shown", len(visible(f)), 1)
		}
		first := t.fetch(log, fetchCall{isolation: readCommitted, maxBytes: 1})
		t.equal("batches of a fetch of 1 byte", len(first.batches), 1)
		t.equal("aborted, as far as that reaches", describeAborted(first, began.id), "[own from 0]")
		t.equal("aborted, read from offset 4", describeAborted(t.fetch(log, fetchCall{offset: 4, isolation: readCommitted}), began.id), "[]")
	}),
}}

// describeAborted formats each aborted transaction of a Fetch response as "own from N" if it has the producer id id,
// and otherwise as "another's from N". N is its first offset.
func describeAborted(f fetched, id int64) []string {
	all := []string{}
	for _, a := range f.AbortedTransactions {
		whose := "another's"
		if a.ProducerID == id {
			whose = "own"
		}
		all = append(all, fmt.Sprintf("%s from %d", whose, a.FirstOffset))
	}
	return all
}
