package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var shareLockCases = []Case{{
	ID:          "share/lock/1",
	Title:       "after an acquisition lock expires, another member gets the records; a late acknowledgement gets INVALID_RECORD_STATE",
	Requirement: "KIP-932; share.record.lock.duration.ms; SharePartition.releaseAcquisitionLockOnTimeout",
	Needs:       shareGroups(api(keyDescribeConfigs, 1)),
	Run: func(t *T) {
		lock := t.shortestLock()
		log, group := t.oneLog(), t.shareGroup("share.record.lock.duration.ms", fmt.Sprint(lock.Milliseconds()))
		t.store(log, 5)
		a, b := t.shareConsumer(group, log.topic), t.shareConsumer(group, log.topic)
		first := a.take(log, shareFetch{})
		t.equal("records of the first member", first, "0-4 (delivery 1)")
		t.equal("time until the lock expires, as the answer has it", first.lock, lock)
		late := b.fetch(log, shareFetch{wait: int32((lock + waitTime).Milliseconds())})
		t.equal("records of the second member, whose fetch waits", late, "0-4 (delivery 2)")
		t.code("the first accepts them too late", a.accept(log, 0, 4), codeInvalidRecordState)
		t.code("the second accepts them", b.accept(log, 0, 4), codeNone)
	},
}}

var shareRenewCases = []Case{{
	ID:          "share/renew/1",
	Title:       "a Renew acknowledgement extends the acquisition lock of its records",
	Requirement: "KIP-1222; AcknowledgeType.RENEW",
	Needs:       shareGroups(api(keyShareAcknowledge, 2), api(keyDescribeConfigs, 1)),
	Run: func(t *T) {
		lock := t.shortestLock()
		log, group := t.oneLog(), t.shareGroup("share.record.lock.duration.ms", fmt.Sprint(lock.Milliseconds()))
		t.store(log, 5, 5)
		a, b := t.shareConsumer(group, log.topic), t.shareConsumer(group, log.topic)
		t.equal("first records", a.take(log, shareFetch{records: 1}), "0-4 (delivery 1)")
		t.equal("next records", a.take(log, shareFetch{records: 1}), "5-9 (delivery 1)")
		t.pause(lock / 2)
		t.code("renew the first ones", a.renew(log, 0, 4), codeNone)
		late := b.fetch(log, shareFetch{wait: int32((lock + waitTime).Milliseconds())})
		t.equal("records of another member, whose fetch waits", late, "5-9 (delivery 2)")
		t.code("accept the renewed ones", a.accept(log, 0, 4), codeNone)
	},
}, {
	ID:          "share/renew/2",
	Title:       "a Renew acknowledgement returns INVALID_REQUEST without is_renew_ack, or in a ShareFetch that requests records",
	Requirement: "KIP-1222; KafkaApis.validateAcknowledgementBatches, handleShareFetchRequest",
	Needs:       shareGroups(api(keyShareFetch, 2), api(keyShareAcknowledge, 2)),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 5, 5)
		c := t.shareConsumer(group, log.topic)
		t.equal("records", c.take(log, shareFetch{records: 1}), "0-4 (delivery 1)")
		renewed := ack{0, 4, []int8{typeRenew}}
		t.code("ShareAcknowledge that does not say so", c.acknowledge(log, renewed), codeInvalidRequest)
		older := c.acknowledgeRequest(log, renewed)
		older.Version = 1
		t.code("ShareAcknowledge 1", c.sendAcks(log, older), codeInvalidRequest)
		t.code("ShareAcknowledge that says so", c.renew(log, 0, 4), codeNone)
		fetch := func(edit func(*kmsg.ShareFetchRequest)) delivery {
			req := c.fetchRequest(log, shareFetch{acks: []ack{renewed}})
			req.IsRenewAck = true
			edit(req)
			return c.read(log, rpcOn[*kmsg.ShareFetchResponse](t, c.conn, req))
		}
		t.code("ShareFetch that wants records", fetch(func(*kmsg.ShareFetchRequest) {}).code, codeInvalidRequest)
		d := fetch(func(r *kmsg.ShareFetchRequest) {
			r.MaxBytes, r.MaxRecords = 0, 0
		})
		t.equal("records of one that wants none", d, "nothing")
		t.code("its answer for the renewed ones", d.acks, codeNone)
		t.code("accept them", c.accept(log, 0, 4), codeNone)
	},
}, {
	ID:          "share/renew/3",
	Title:       "with share.renew.acknowledge.enable=false, a Renew acknowledgement returns INVALID_RECORD_STATE",
	Requirement: "KIP-1222; share.renew.acknowledge.enable",
	Needs:       shareGroups(api(keyShareAcknowledge, 2)),
	Run: func(t *T) {
		log, c := t.sharedByOne(5, "share.renew.acknowledge.enable", "false")
		t.code("renew the lock", c.renew(log, 0, 4), codeInvalidRecordState)
		t.code("accept the records", c.accept(log, 0, 4), codeNone)
	},
}}
