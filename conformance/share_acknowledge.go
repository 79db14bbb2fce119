package conformance

var shareAcknowledgeCases = []Case{{
	ID:          "share/acknowledge/1",
	Title:       "a released record is delivered again, and accepted records, rejected ones and gaps never are",
	Requirement: "KIP-932; AcknowledgeType",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, c := t.sharedByOne(4)
		each := ack{0, 3, []int8{typeAccept, typeRelease, typeReject, typeGap}}
		t.code("accept, release, reject, gap", c.acknowledge(log, each), codeNone)
		t.equal("records after that", c.take(log, shareFetch{}), "1-1 (delivery 2)")
		t.code("accept the released one", c.accept(log, 1, 1), codeNone)
		t.store(log, 1)
		t.equal("records after another is written", c.take(log, shareFetch{}), "4-4 (delivery 1)")
	},
}, {
	ID:          "share/acknowledge/2",
	Title:       "ShareAcknowledge that includes records acquired by another member returns INVALID_RECORD_STATE and changes nothing",
	Requirement: "KIP-932; SharePartition.acknowledge, rollbackOrProcessStateUpdates",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 5, 5)
		a, b := t.shareConsumer(group, log.topic), t.shareConsumer(group, log.topic)
		t.equal("records of the first member", a.take(log, shareFetch{records: 1}), "0-4 (delivery 1)")
		t.equal("records of the second member", b.take(log, shareFetch{}), "5-9 (delivery 1)")
		t.code("the second accepts those of the first", b.accept(log, 0, 4), codeInvalidRecordState)
		t.code("the first accepts all", a.accept(log, 0, 9), codeInvalidRecordState)
		t.code("the first accepts its own", a.accept(log, 0, 4), codeNone)
		t.code("the second accepts its own", b.accept(log, 5, 9), codeNone)
		t.equal("records after that", a.fetch(log, shareFetch{}), "nothing")
	},
}, {
	ID:          "share/acknowledge/3",
	Title:       "a repeated ShareAcknowledge returns INVALID_RECORD_STATE until all earlier records are acknowledged too",
	Requirement: "SharePartition.acknowledge ignores what lies before its start offset",
	Level:       Observed,
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, c := t.sharedByOne(5)
		t.code("accept the last two", c.accept(log, 3, 4), codeNone)
		t.code("accept them again", c.accept(log, 3, 4), codeInvalidRecordState)
		t.code("accept the first three", c.accept(log, 0, 2), codeNone)
		t.code("accept all again", c.accept(log, 0, 4), codeNone)
	},
}, {
	ID:          "share/acknowledge/4",
	Title:       "ShareAcknowledge returns INVALID_REQUEST or INVALID_RECORD_STATE for records that were never acquired",
	Requirement: "SharePartition.fetchSubMapForAcknowledgementBatch",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 5, 5)
		c := t.shareConsumer(group, log.topic)
		t.equal("records", c.take(log, shareFetch{records: 1}), "0-4 (delivery 1)")
		t.code("accept the next batch, too", c.accept(log, 0, 9), codeInvalidRequest)
		t.code("accept only the next batch", c.accept(log, 5, 9), codeInvalidRequest)
		t.code("accept what it has", c.accept(log, 0, 4), codeNone)
		t.code("accept the next batch while nobody has records", c.accept(log, 5, 9), codeInvalidRecordState)
		t.equal("records after that", c.take(log, shareFetch{}), "5-9 (delivery 1)")
	},
}, {
	ID:          "share/acknowledge/5",
	Title:       "ShareAcknowledge returns INVALID_REQUEST for reversed or overlapping ranges, and for malformed acknowledge_types",
	Requirement: "KafkaApis.validateAcknowledgementBatches",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, c := t.sharedByOne(5)
		accepted := []int8{typeAccept}
		for _, one := range []struct {
			what string
			acks []ack
		}{
			{"an end before the beginning", []ack{{4, 0, accepted}}},
			{"ranges that overlap", []ack{{0, 3, accepted}, {2, 4, accepted}}},
			{"no type", []ack{{0, 4, nil}}},
			{"two types for five records", []ack{{0, 4, []int8{typeAccept, typeAccept}}}},
			{"an unknown type", []ack{{0, 4, []int8{5}}}},
		} {
			t.code(one.what, c.acknowledge(log, one.acks...), codeInvalidRequest)
		}
		t.code("two ranges in order", c.acknowledge(log, ack{0, 1, accepted}, ack{2, 4, accepted}), codeNone)
	},
}, {
	ID:          "share/acknowledge/6",
	Title:       "ShareFetch can carry acknowledgements, and acquires new records even if they fail",
	Requirement: "KIP-932; KafkaApis.handleShareFetchRequest",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 5, 5, 5)
		c := t.shareConsumer(group, log.topic)
		t.equal("records", c.take(log, shareFetch{records: 1}), "0-4 (delivery 1)")
		second := c.fetch(log, shareFetch{records: 1, wait: 1000, acks: []ack{{0, 4, []int8{typeAccept}}}})
		t.code("accept them with the next fetch", second.acks, codeNone)
		t.equal("its records", second, "5-9 (delivery 1)")
		third := c.fetch(log, shareFetch{records: 1, wait: 1000, acks: []ack{{5, 5, []int8{typeAccept}}, {20, 20, []int8{typeAccept}}}})
		t.code("accept a record that does not exist, too", third.acks, codeInvalidRequest)
		t.equal("records of that fetch", third, "10-14 (delivery 1)")
		t.code("accept all", c.accept(log, 5, 14), codeNone)
	},
}}
