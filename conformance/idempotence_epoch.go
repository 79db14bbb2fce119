package conformance

var idempotenceEpochCases = []Case{{
	ID:          "idempotence/epoch/1",
	Title:       "a new producer epoch must start at sequence 0, or Produce returns OUT_OF_ORDER_SEQUENCE_NUMBER",
	Requirement: "KIP-98, KIP-360; ProducerAppendInfo.checkSequence",
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		p.appendEach(log, 3)
		p.epoch++
		t.code("next epoch with sequence 3", p.send(log, 3, 1).ErrorCode, codeOutOfOrderSequence)
		t.accepted("next epoch with sequence 0", p.send(log, 0, 1), 3)
	},
}, {
	ID:          "idempotence/epoch/2",
	Title:       "Produce with an old producer epoch returns INVALID_PRODUCER_EPOCH, never PRODUCER_FENCED",
	Requirement: "KIP-360, KIP-588; ProducerAppendInfo.checkProducerEpoch",
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		p.append(log, 1)
		old := p.clone()
		p.epoch++
		t.code("first of the next epoch", p.send(log, 0, 1).ErrorCode, codeNone)
		t.code("next sequence of the old epoch", old.send(log, 1, 1).ErrorCode, codeInvalidProducerEpoch)
		t.code("retry of the old epoch's batch", old.send(log, 0, 1).ErrorCode, codeInvalidProducerEpoch)
		t.equal("high watermark", t.highWatermark(log), 2)
	},
}}
