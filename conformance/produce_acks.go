package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var produceAcksCases = []Case{{
	ID:          "produce/acks/1",
	Title:       "Produce with acks other than -1, 0 or 1 returns INVALID_REQUIRED_ACKS",
	Requirement: "ReplicaManager.isValidRequiredAcks",
	Run: func(t *T) {
		log := t.oneLog()
		t.code("acks=2", t.produce(log, call{acks: at(2)}, plain("a")).ErrorCode, codeInvalidRequiredAcks)
		t.code("acks=1", t.produce(log, call{acks: at(1)}, plain("b")).ErrorCode, codeNone)
		t.equal("high watermark", t.highWatermark(log), 1)
	},
}, {
	ID:          "produce/acks/2",
	Title:       "Produce with acks=0 appends without a response; an error closes the connection",
	Requirement: "KafkaApis.handleProduceRequest, acks == 0",
	Run: func(t *T) {
		log := t.oneLog()
		c := t.dialNode(log.leader())
		t.post(c, t.produceRequest(log, call{acks: at(0)}, plain("a").encode()))
		next := t.apiVersions(c, 3)
		t.code("the next answer on the connection is ApiVersions", next.ErrorCode, codeNone)
		t.untilEqual("high watermark once the record is there", 1, func() any { return t.highWatermark(log) })
		broken := plain("a")
		broken.spoil = func(raw []byte) { raw[atCRC]++ }
		t.post(c, t.produceRequest(log, call{acks: at(0)}, broken.encode()))
		t.closed("after a broken batch with acks=0", c)
		t.equal("high watermark", t.highWatermark(log), 1)
	},
}, {
	ID:          "produce/acks/3",
	Title:       "Produce with invalid acks to an unknown topic returns UNKNOWN_TOPIC_OR_PARTITION, not INVALID_REQUIRED_ACKS",
	Requirement: "KafkaApis.handleProduceRequest",
	Level:       Observed,
	Run: func(t *T) {
		log := t.oneLog()
		ghost := &topic{name: t.name("ghost"), leaders: log.topic.leaders}
		t.code("acks=5 to an unknown topic", t.produce(ghost.at(0), call{version: at(12), acks: at(5)}, plain("a")).ErrorCode, codeUnknownTopicOrPartition)
		t.code("acks=5 to a known one", t.produce(log, call{version: at(12), acks: at(5)}, plain("a")).ErrorCode, codeInvalidRequiredAcks)
	},
}, {
	ID:          "produce/acks/4",
	Title:       "Produce with acks=all and timeout_ms of -1, 0 or 1 succeeds on a new partition with one replica",
	Requirement: "ReplicaManager.appendRecords; timeout_ms is for other replicas",
	Run: func(t *T) {
		for _, timeout := range []int32{-1, 0, 1} {
			log := t.oneLog()
			req := t.produceRequest(log, call{}, plain("a").encode())
			req.TimeoutMillis = timeout
			result := t.produced(rpc[*kmsg.ProduceResponse](t, log.leader(), req))
			t.code(fmt.Sprintf("Produce with a timeout of %d", timeout), result.ErrorCode, codeNone)
			t.equal("base offset", result.BaseOffset, 0)
		}
	},
}}
