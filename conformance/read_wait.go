package conformance

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var readWaitCases = []Case{{
	ID:          "read/wait/1",
	Title:       "a waiting read_committed Fetch returns when the transaction commits",
	Requirement: "DelayedFetch completes when the last stable offset moves",
	Run: eachProtocol(func(t *T, tv int) {
		log, p := t.openTransaction(tv, 1)
		c := fetchCall{isolation: readCommitted, wait: 30000}
		result := send[*kmsg.FetchResponse](t, t.dialNode(log.leader()), t.fetchRequest(log, c))
		started := time.Now()
		p.end(true)
		t.equal("records shown", len(visible(t.readFetch(result()))), 1)
		t.record("wait", time.Since(started) < 10*time.Second, "below 10 s", time.Since(started).String())
	}),
}, {
	ID:          "read/wait/2",
	Title:       "a read_committed Fetch keeps waiting while an open transaction appends records, and returns when it aborts",
	Requirement: "DelayedFetch completes when the last stable offset moves",
	Run: eachProtocol(func(t *T, tv int) {
		log, p := t.openTransaction(tv, 1)
		began := time.Now()
		sleeping := send[*kmsg.FetchResponse](t, t.dialNode(log.leader()), t.fetchRequest(log, fetchCall{isolation: readCommitted, wait: 300}))
		p.append(log, 1)
		t.equal("batches while it is open", len(t.readFetch(sleeping()).batches), 0)
		t.record("wait", time.Since(began) >= 290*time.Millisecond, "300 ms", time.Since(began).String())
		began = time.Now()
		waking := send[*kmsg.FetchResponse](t, t.dialNode(log.leader()), t.fetchRequest(log, fetchCall{isolation: readCommitted, wait: 30000}))
		p.end(false)
		f := t.readFetch(waking())
		t.equal("batches once it is aborted, its marker among them", len(f.batches), 3)
		t.equal("records shown", len(visible(f)), 0)
		t.record("wait", time.Since(began) < 10*time.Second, "below 10 s", time.Since(began).String())
	}),
}, {
	ID:          "read/wait/3",
	Title:       "a read_committed Fetch waits for min_bytes below the last stable offset, even if a transaction ends meanwhile",
	Requirement: "DelayedFetch.tryComplete; fetch.min.bytes",
	Level:       Should,
	Run: eachProtocol(func(t *T, tv int) {
		for _, commit := range []bool{true, false} {
			const minBytes = 1000 // more than one record and a marker, and less than 200 records
			log, small := t.openTransaction(tv, 1)
			large := t.transactional(tv).begin(log)
			large.append(log, 200)
			req := t.fetchRequest(log, fetchCall{isolation: readCommitted, wait: 30000})
			req.MinBytes = minBytes
			result := send[*kmsg.FetchResponse](t, t.dialNode(log.leader()), req)
			t.fetch(log, fetchCall{isolation: readCommitted, wait: 100}) // when this fetch returns, the other one is waiting too
			small.end(commit)
			t.until("the last stable offset advances", func() (string, bool) {
				lso := t.lastStable(log)
				return fmt.Sprintf("LSO %d", lso), lso > 0
			})
			began := time.Now()
			large.end(commit)
			t.equal("the response has min_bytes", len(t.readFetch(result()).RecordBatches) >= minBytes, true)
			t.record("wait", time.Since(began) < 10*time.Second, "below 10 s", time.Since(began).String())
		}
	}),
}}
