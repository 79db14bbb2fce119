package conformance

var shareLimitCases = []Case{{
	ID:          "share/limit/1",
	Title:       "a record that has reached share.delivery.count.limit is not delivered again",
	Requirement: "KIP-932; share.delivery.count.limit",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup("share.delivery.count.limit", "2")
		t.store(log, 1)
		c := t.shareConsumer(group, log.topic)
		for _, want := range []string{"0-0 (delivery 1)", "0-0 (delivery 2)"} {
			t.equal("records", c.take(log, shareFetch{}), want)
			t.code("release", c.release(log, 0, 0), codeNone)
		}
		t.equal("records after two deliveries", c.fetch(log, shareFetch{}), "nothing")
		t.store(log, 1)
		t.equal("records after another is written", c.take(log, shareFetch{}), "1-1 (delivery 1)")
	},
}, {
	ID:          "share/limit/2",
	Title:       "ShareFetch acquires fewer records as they near share.delivery.count.limit, and only one for the last delivery",
	Requirement: "SharePartition.acquireSubsetBatchRecords: one bad record shall not use up the deliveries of its batch",
	Level:       Observed,
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup("share.delivery.count.limit", "5")
		t.store(log, 4)
		c := t.shareConsumer(group, log.topic)
		for _, want := range []string{
			"0-3 (delivery 1)", "0-3 (delivery 2)", "0-3 (delivery 3)", "0-1 (delivery 4)", "0-0 (delivery 5)", "1-1 (delivery 5)",
			"2-3 (delivery 4)", "2-2 (delivery 5)", "3-3 (delivery 5)",
		} {
			d := c.take(log, shareFetch{})
			t.equal("records", d, want)
			for _, a := range d.acquired {
				t.mustCode("release", c.release(log, a.FirstOffset, a.LastOffset), codeNone)
			}
		}
		t.equal("records after five deliveries of each", c.fetch(log, shareFetch{}), "nothing")
	},
}, {
	ID:          "share/limit/3",
	Title:       "ShareFetch acquires no new records while the range of in-flight offsets is at share.partition.max.record.locks",
	Requirement: "KIP-932; share.partition.max.record.locks; SharePartition.numInFlightRecords",
	Needs:       shareGroups(),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup("share.partition.max.record.locks", "100")
		t.store(log, 50, 50, 50)
		a, b := t.shareConsumer(group, log.topic), t.shareConsumer(group, log.topic)
		t.equal("records", a.take(log, shareFetch{}), "0-99 (delivery 1)")
		t.equal("records of another member", b.fetch(log, shareFetch{}), "nothing")
		t.code("accept all but the first", a.accept(log, 1, 99), codeNone)
		t.equal("records of the other member after that", b.fetch(log, shareFetch{}), "nothing")
		t.code("accept the first", a.accept(log, 0, 0), codeNone)
		t.equal("records of the other member when all are finished", b.take(log, shareFetch{}), "100-149 (delivery 1)")
	},
}}
