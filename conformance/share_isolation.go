package conformance

import "fmt"

var shareIsolationCases = []Case{{
	ID:          "share/isolation/1",
	Title:       "by default a share group gets records of open and of aborted transactions, too",
	Requirement: "KIP-932; share.isolation.level=read_uncommitted",
	Needs:       shareGroups(),
	Run: eachProtocol(func(t *T, tv int) {
		log, p := t.openTransaction(tv, 2)
		c := t.shareConsumer(t.shareGroup(), log.topic)
		t.equal("records of an open transaction", c.take(log, shareFetch{}), "0-1 (delivery 1)")
		p.endSettled(false, log)
		later := t.shareConsumer(t.shareGroup(), log.topic)
		t.equal("values of the aborted transaction, for another group", len(later.take(log, shareFetch{}).values), 2)
	}),
}, {
	ID:          "share/isolation/2",
	Title:       "with share.isolation.level=read_committed, ShareFetch stops at an open transaction and skips aborted records",
	Requirement: "KIP-932; share.isolation.level=read_committed; SharePartition.maybeFilterAbortedTransactionalAcquiredRecords",
	Needs:       shareGroups(),
	Run: eachProtocol(func(t *T, tv int) {
		log, group := t.oneLog(), t.shareGroup("share.isolation.level", "read_committed")
		t.store(log, 1)
		p := t.transactional(tv).begin(log)
		p.append(log, 2)
		t.store(log, 1)
		c := t.shareConsumer(group, log.topic)
		t.equal("values before an open transaction", fmt.Sprint(c.take(log, shareFetch{}).values), "[0]")
		t.equal("records behind its beginning", c.fetch(log, shareFetch{}), "nothing")
		p.endSettled(false, log)
		t.equal("values once it is aborted", fmt.Sprint(c.take(log, shareFetch{}).values), "[3]")
		p.begin(log).append(log, 2)
		p.endSettled(true, log)
		t.equal("values of a committed transaction", len(c.take(log, shareFetch{}).values), 2)
	}),
}}
