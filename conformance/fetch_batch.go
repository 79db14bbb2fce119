package conformance

import (
	"fmt"
	"strings"
)

var fetchBatchCases = []Case{{
	ID:          "fetch/batch/1",
	Title:       "Fetch returns the whole first batch, even if it exceeds partition_max_bytes or fetch_offset is inside it",
	Requirement: "KIP-74; minOneMessage",
	Run: func(t *T) {
		log := t.oneLog()
		long := plain(strings.Repeat("a", 500), strings.Repeat("b", 500), "c")
		t.mustCode("Produce", t.produce(log, call{}, long).ErrorCode, codeNone)
		t.fill(log, 1)
		small := t.fetch(log, fetchCall{maxBytes: 1})
		if t.equal("batches with a limit of 1 byte", len(small.batches), 1) {
			t.equal("records of it", len(small.batches[0].values), 3)
		}
		inside := t.fetch(log, fetchCall{offset: 1})
		if t.equal("batches from inside the first", len(inside.batches), 2) {
			t.equal("offsets of the first", fmt.Sprint(inside.batches[0].FirstOffset, inside.batches[0].lastOffset()), "0 2")
		}
	},
}, {
	ID:          "fetch/batch/2",
	Title:       "Fetch returns a batch byte for byte as produced, except for its base offset and partition leader epoch",
	Requirement: "KIP-98; the CRC begins behind the leader epoch",
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		t.fill(log, 2)
		raw := p.batch(0, 3).encode()
		t.mustCode("Produce", t.produceRaw(log, call{}, raw).ErrorCode, codeNone)
		f := t.fetch(log, fetchCall{offset: 2})
		if !t.equal("batches", len(f.batches), 1) {
			return
		}
		b := f.batches[0]
		t.equal("offsets", fmt.Sprint(b.FirstOffset, b.lastOffset()), "2 4")
		t.equal("leader epoch", b.PartitionLeaderEpoch, log.topic.epochs[0])
		t.equal("bytes from the magic on", fmt.Sprintf("%x", f.RecordBatches[atMagic:]), fmt.Sprintf("%x", raw[atMagic:]))
	},
}}
