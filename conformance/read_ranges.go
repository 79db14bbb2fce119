package conformance

import (
	"fmt"
	"slices"
	"strings"
)

// readRangeCases continue the section read/aborted with the boundaries of a Fetch response.
var readRangeCases = []Case{{
	ID:          "read/aborted/5",
	Title:       "wherever a read_committed Fetch begins and ends among interleaved transactions, it shows exactly the committed records",
	Requirement: "KIP-98; TransactionIndex.collectAbortedTxns",
	Run: eachProtocol(func(t *T, tv int) {
		log := t.oneLog()
		var committed []string
		var batches []stored
		t.quietly(func() {
			committed = t.interleave(log, tv)
			batches = t.log(log)
		})
		t.equal("records shown", t.committed(log), committed)
		for size := 1; size <= 3; size++ {
			t.quietly(func() {
				for first := 0; first+size <= len(batches); first++ {
					t.checkRange(log, batches[first:first+size], committed)
				}
			})
		}
	}),
}, {
	ID:          "read/aborted/6",
	Title:       "read_committed shows each committed record once and in order when Fetch responses and segments reach 1 MiB",
	Requirement: "KIP-74, KIP-98; LocalLog.read, LocalLog.addAbortedTransactions",
	Run: eachProtocol(func(t *T, tv int) {
		log, p := t.oneLog("segment.bytes", "1048576"), t.transactional(tv)
		var got, want []string
		t.quietly(func() {
			for i := range 40 {
				b, commit := p.batch(p.next[log], 1), i%3 != 0
				b.values[0] = fmt.Sprintf("%-65000d", i)
				p.begin(log).appendBatch(log, b)
				p.endSettled(commit, log)
				if commit {
					want = append(want, fmt.Sprint(i))
				}
			}
			for _, value := range t.committed(log) {
				got = append(got, strings.TrimRight(value, " "))
			}
		})
		t.equal("records shown", got, want)
	}),
}}

// interleave writes pairs of overlapping transactions of two producers to log, with each order of their ends and each
// outcome, and returns the values of the committed records.
func (t *T) interleave(log partition, tv int) (committed []string) {
	producers := []*producer{t.transactional(tv), t.transactional(tv)}
	for _, commits := range [][2]bool{{false, false}, {true, false}, {false, true}, {true, true}} {
		for endsFirst := range 2 {
			var last int64
			for i, p := range producers {
				b := p.batch(p.next[log], 1)
				last = p.begin(log).appendBatch(log, b)
				if commits[i] {
					committed = append(committed, b.values...)
				}
			}
			producers[endsFirst].end(commits[endsFirst])
			t.until("the first marker is written", func() (string, bool) {
				hw := t.highWatermark(log)
				return fmt.Sprintf("high watermark %d", hw), hw > last+1
			})
			producers[1-endsFirst].endSettled(commits[1-endsFirst], log)
		}
	}
	return committed
}

// checkRange sends a read_committed Fetch with the offset and the size of the given batches. It checks that the response
// begins with the first of them, and that a consumer sees those of its records whose values are in committed.
func (t *T) checkRange(log partition, batches []stored, committed []string) {
	c := fetchCall{offset: batches[0].FirstOffset, isolation: readCommitted}
	for _, b := range batches {
		c.maxBytes += atLength + 4 + b.Length
	}
	what := fmt.Sprintf("Fetch of offsets %d to %d", c.offset, batches[len(batches)-1].lastOffset())
	f := t.fetch(log, c)
	t.mustCode(what, f.ErrorCode, codeNone)
	t.equal(what+": begins with its first batch", len(f.batches) > 0 && f.batches[0].FirstOffset == c.offset, true)
	var want []string
	for _, b := range f.batches {
		want = append(want, b.values...)
	}
	t.equal(what+": records shown", visible(f), slices.DeleteFunc(want, func(v string) bool { return !slices.Contains(committed, v) }))
}
