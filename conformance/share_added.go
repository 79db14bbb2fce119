package conformance

import "fmt"

var shareAddedCases = []Case{{
	ID:          "share/added/1",
	Title:       "a share group gets all records of a partition that is added to its topic, also with share.auto.offset.reset=latest",
	Requirement: "Kafka 4.4; GroupMetadataManager.maybeCreateInitializeShareGroupStateRequest",
	Needs:       shareGroups2(api(keyCreatePartitions, 0)),
	Run: func(t *T) {
		tp := t.newTopic(1)
		c := t.shareConsumer(t.shareGroup("share.auto.offset.reset", "latest"), tp)
		t.mustCode("CreatePartitions", t.createPartitions(tp.name, 2), codeNone)
		t.until("the new partition has a leader", func() (string, bool) { return t.located(tp, 2) })
		t.store(tp.at(1), 3)
		c.awaitPartitions(2)
		t.equal("records that were written before the member had the partition", c.take(tp.at(1), shareFetch{}), "0-2 (delivery 1)")
	},
}, {
	ID:          "share/added/2",
	Title:       "a topic that a running share group subscribes to later still begins where share.auto.offset.reset says",
	Requirement: "KIP-932; GroupMetadataManager.maybeCreateInitializeShareGroupStateRequest",
	Needs:       shareGroups(),
	Run: func(t *T) {
		first, later := t.newTopic(1), t.oneLog()
		t.store(later, 3)
		c := t.shareConsumer(t.shareGroup("share.auto.offset.reset", "latest"), first)
		c.topics = append(c.topics, later.topic)
		req := c.request(c.epoch)
		req.SubscribedTopicNames = []string{first.name, later.topic.name}
		t.mustCode("subscribe to a second topic", c.send(req), codeNone)
		c.awaitPartitions(2)
		var got delivery
		t.until("a new record of the second topic", func() (string, bool) { // the first fetch determines the group's start offset
			if got = c.fetch(later, shareFetch{wait: 200}); len(got.acquired) == 0 {
				t.store(later, 1)
			}
			return got.String(), len(got.acquired) > 0
		})
		t.races()
		t.record("first offset", got.acquired[0].FirstOffset >= 3, "3 or more", fmt.Sprint(got.acquired[0].FirstOffset))
	},
}}
