package conformance

var idempotenceWrapCases = []Case{{
	ID:          "idempotence/wrap/1",
	Title:       "sequences wrap from 2147483647 to 0",
	Requirement: "KIP-98; DefaultRecordBatch.incrementSequence",
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		t.fill(log, 1)
		for i, seq := range []int32{1<<31 - 2, 1<<31 - 1, 0} {
			t.accepted("next sequence in order", p.send(log, seq, 1), int64(i+1))
		}
		t.accepted("retry of sequence 2147483647", p.send(log, 1<<31-1, 1), 2)
		t.code("sequence 2 when 1 is next", p.send(log, 2, 1).ErrorCode, codeOutOfOrderSequence)
		t.equal("high watermark", t.highWatermark(log), 4)
	},
}, {
	ID:          "idempotence/wrap/2",
	Title:       "sequences can wrap from 2147483647 to 0 within one batch",
	Requirement: "KIP-98; DefaultRecordBatch.incrementSequence",
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		t.fill(log, 1)
		// Its sequences are 2147483640..2147483647, 0, 1.
		t.accepted("10 records from sequence 2147483640", p.send(log, 1<<31-8, 10), 1)
		t.code("then sequence 2", p.send(log, 2, 1).ErrorCode, codeNone)
		t.accepted("retry of the batch across the wrap", p.send(log, 1<<31-8, 10), 1)
		t.equal("high watermark", t.highWatermark(log), 12)
	},
}}
