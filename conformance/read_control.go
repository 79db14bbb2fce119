package conformance

import "fmt"

var readControlCases = []Case{{
	ID:          "read/control/1",
	Title:       "a transaction ends with a control batch that takes one offset",
	Requirement: "KIP-98; EndTransactionMarker, ControlRecordType",
	Run: eachProtocol(func(t *T, tv int) {
		log := t.oneLog()
		p := t.transactional(tv)
		for round, commit := range []bool{true, false} {
			began := p.begin(log).clone()
			p.append(log, 2)
			p.endSettled(commit, log)
			end := int64(round+1) * 3
			t.equal("high watermark", t.highWatermark(log), end)
			markers := t.markers(log)
			if !t.equal("control batches", len(markers), round+1) {
				return
			}
			t.checkMarkers(markers)
			m := markers[round]
			t.equal("offset", fmt.Sprint(m.FirstOffset, m.lastOffset()), fmt.Sprint(end-1, end-1))
			t.equal("transactional", m.transactional(), true)
			t.equal("sequence", m.FirstSequence, -1)
			t.equal("commit", m.commit, commit)
			epoch := began.epoch
			if tv == 2 {
				epoch++ // the marker carries the epoch of the next transaction (KIP-890)
			}
			t.equal("producer id and epoch", fmt.Sprint(m.ProducerID, m.ProducerEpoch), fmt.Sprint(began.id, epoch))
		}
	}),
}, {
	ID:          "read/control/2",
	Title:       "each partition of a transaction gets exactly one commit or abort marker",
	Requirement: "KIP-98; TransactionMarkerChannelManager (Kafka may repeat a marker after a lost response)",
	Level:       Should,
	Run: eachProtocol(func(t *T, tv int) {
		tp := t.newTopic(3)
		p := t.transactional(tv)
		all := []partition{tp.at(0), tp.at(1), tp.at(2)}
		var committed []string // the same in each partition
		for _, commit := range []bool{true, false, true} {
			p.begin(all...)
			if commit {
				committed = append(committed, p.batch(p.next[all[0]], 1).values...)
			}
			for _, log := range all {
				p.append(log, 1)
			}
			p.endSettled(commit, all...)
		}
		for _, log := range all {
			var ends []bool
			for _, m := range t.markers(log) {
				ends = append(ends, m.commit)
			}
			t.equal("markers commit", fmt.Sprint(ends), "[true false true]")
			t.delivers("records shown", log, committed)
		}
	}),
}, {
	ID:          "read/control/3",
	Title:       "a partition added by AddPartitionsToTxn gets a commit marker even if nothing was produced to it",
	Requirement: "KIP-98; markers go to every added partition",
	Level:       Observed,
	Needs:       tv1(),
	Run: func(t *T) {
		tp := t.newTopic(2)
		p := t.transactional(1).begin(tp.at(0), tp.at(1))
		p.append(tp.at(0), 1)
		p.endSettled(true, tp.at(0))
		t.untilEqual("markers in the untouched partition", 1, func() any { return len(t.markers(tp.at(1))) })
	},
}}
