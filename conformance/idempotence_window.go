package conformance

var idempotenceWindowCases = []Case{{
	ID:          "idempotence/window/1",
	Title:       "a retry of the newest batch returns its original base_offset",
	Requirement: "KIP-98; ProducerStateEntry.findDuplicateBatch",
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		p.appendEach(log, 6)
		t.accepted("retry of sequence 5 of 0..5", p.send(log, 5, 1), 5)
		t.equal("high watermark", t.highWatermark(log), 6)
	},
}, {
	ID:          "idempotence/window/2",
	Title:       "a retry of the fifth-newest batch returns its original base_offset",
	Requirement: "KIP-98; ProducerStateEntry.NUM_BATCHES_TO_RETAIN = 5",
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		p.appendEach(log, 6)
		t.accepted("retry of sequence 1 of 0..5", p.send(log, 1, 1), 1)
		t.equal("high watermark", t.highWatermark(log), 6)
	},
}, {
	ID:          "idempotence/window/3",
	Title:       "a retry of the sixth-newest batch returns OUT_OF_ORDER_SEQUENCE_NUMBER",
	Requirement: "KIP-98; ProducerStateEntry.NUM_BATCHES_TO_RETAIN = 5",
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		p.appendEach(log, 6)
		again := p.send(log, 0, 1)
		t.code("retry of sequence 0 of 0..5", again.ErrorCode, codeOutOfOrderSequence)
		t.equal("high watermark", t.highWatermark(log), 6)
	},
}, {
	ID:          "idempotence/window/4",
	Title:       "only a batch with the same first and last sequence is a duplicate",
	Requirement: "KIP-98; ProducerStateEntry.batchWithSequenceRange",
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		p.append(log, 5)
		p.append(log, 5)
		t.code("first part of a batch", p.send(log, 0, 3).ErrorCode, codeOutOfOrderSequence)
		t.code("last part of a batch", p.send(log, 7, 3).ErrorCode, codeOutOfOrderSequence)
		t.code("two batches as one", p.send(log, 0, 10).ErrorCode, codeOutOfOrderSequence)
		t.accepted("retry of the first batch", p.send(log, 0, 5), 0)
		t.equal("high watermark", t.highWatermark(log), 10)
	},
}, {
	ID:          "idempotence/window/5",
	Title:       "a retry is deduplicated across connections and versions of Produce",
	Requirement: "KIP-98; the window belongs to the partition",
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		t.fill(log, 2)
		p.append(log, 2)
		for _, version := range []int16{3, 7, 9, 12} {
			again := t.produce(log, call{version: at(t.cluster.nearest(keyProduce, version)), on: t.dialNode(log.leader())}, p.batch(0, 2))
			t.accepted("retry on a new connection", again, 2)
		}
		t.equal("high watermark", t.highWatermark(log), 4)
	},
}, {
	ID:          "idempotence/window/6",
	Title:       "a retry is deduplicated even after DeleteRecords removed the batch",
	Requirement: "KIP-360; producer state outlives the records until producer.id.expiration.ms",
	Needs:       []Need{api(keyDeleteRecords, 0)},
	Run: func(t *T) {
		log, p := t.oneLog(), t.idempotent()
		p.appendEach(log, 3)
		cut := t.deleteRecords(log, -1)
		t.code("DeleteRecords", cut.ErrorCode, codeNone)
		t.equal("low watermark", cut.LowWatermark, 3)
		for seq := range int32(3) {
			t.accepted("retry", p.send(log, seq, 1), int64(seq))
		}
		t.code("a gap", p.send(log, 4, 1).ErrorCode, codeOutOfOrderSequence)
		p.append(log, 1)
		t.equal("high watermark", t.highWatermark(log), 4)
	},
}}
