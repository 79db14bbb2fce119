package conformance

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The other rules get their partitions from CreateTopics. These leave that topic empty, so that the suite can tell a
// lost partition from a broker that stores nothing.
var topicStateRules = []stateRule{{
	id:          "topic/1",
	title:       "a topic that Metadata has auto-created still has its records",
	requirement: "auto.create.topics.enable; AutoTopicCreationManager.createTopics",
	areas:       onlyCrash,
	coordinator: true,
	prepare:     func(s *state) func() { return s.keepsARecordIn(s.t.autoCreated()) },
}, {
	id:          "topic/2",
	title:       "a partition that CreatePartitions has added still has its records",
	requirement: "KIP-195; ReplicationControlManager.createPartitions",
	areas:       onlyCrash,
	needs:       []Need{api(keyCreatePartitions, 0)},
	coordinator: true,
	prepare:     func(s *state) func() { return s.keepsARecordIn(s.t.addPartition(s.log.topic)) },
}}

// keepsARecordIn moves the state to log, writes a record, and returns the function that checks it.
func (s *state) keepsARecordIn(log partition) (check func()) {
	s.log = log
	s.write(s.t.idempotent(), "first")
	return func() { s.shows("records", "first") }
}

// autoCreated returns a partition of a topic that Metadata has created. It skips the case if no topic appears.
func (t *T) autoCreated() partition {
	tp := &topic{name: t.name("auto"), wide: true}
	deadline, _ := t.ctx.Deadline() // every case has one
	began, limit := time.Now(), min(waitTime, time.Until(deadline)/2)
	var listed kmsg.MetadataResponseTopic
	for ; time.Since(began) < limit; t.pause(100 * time.Millisecond) {
		mark := t.wire.Mark()
		if listed = t.mayCreate(-1, tp.name, true); listed.ErrorCode == codeNone {
			t.topics = append(t.topics, tp)
			t.until("metadata and leaders of "+tp.name, func() (string, bool) { return t.located(tp, 1) })
			return tp.at(0)
		}
		t.wire.Retried(mark)
	}
	if listed.ErrorCode != codeTopicAuthorization { // it may still appear
		t.topics = append(t.topics, tp)
	}
	t.skipf("needs auto.create.topics.enable, but Metadata returned %s for %v", codeName(listed.ErrorCode), limit.Round(time.Second))
	return partition{}
}

// addPartition adds a partition to tp, waits until it is served, and returns it.
func (t *T) addPartition(tp *topic) partition {
	index := int32(len(tp.leaders))
	t.mustCode("CreatePartitions", t.createPartitions(tp.name, index+1), codeNone)
	t.until("metadata and leaders of "+tp.name, func() (string, bool) { return t.located(tp, int(index)+1) })
	return tp.at(index)
}
