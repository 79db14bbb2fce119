package conformance

var produceMinISRCases = []Case{{
	ID:          "produce/minisr/1",
	Title:       "Produce with acks=all succeeds if min.insync.replicas exceeds the replication factor",
	Requirement: "Partition.effectiveMinIsr = min(min.insync.replicas, replicas)",
	Run: func(t *T) {
		log := t.oneLog("min.insync.replicas", "3")
		result := t.produce(log, call{}, plain("one"))
		t.code("acks=all, one replica, min.insync.replicas=3", result.ErrorCode, codeNone)
		t.equal("high watermark", t.highWatermark(log), 1)
	},
}}
