package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

func TestEachChangeOfTheRecordsIsFound(t *testing.T) {
	want := (&log{ends: make([]int64, 2)}).next(6, "")
	if err := sameRecords(slices.Concat(want[1:2], want[:1], want[2:]), want); err != nil {
		t.Errorf("partitions have no common order, but got %v", err)
	}
	for i, r := range want {
		moved, changed := r, r
		moved.Offset++
		changed.Contents += "00"
		for _, replacement := range [][]harness.Record{nil, {r, r}, {moved}, {changed}, delivery(2, r), {want[(i+2)%6]}} {
			got := slices.Concat(want[:i], replacement, want[i+1:])
			if sameRecords(got, want) == nil || sameInAnyOrder(got, want) == nil {
				t.Errorf("%v passes in place of %v", replacement, r)
			}
		}
	}
	reordered := slices.Concat(want[2:], want[:2])
	if sameRecords(reordered, want) == nil || sameInAnyOrder(reordered, want) != nil {
		t.Error("only sameRecords must reject another order")
	}
}

func TestOnlyWhatIsRecordedForKafkaPasses(t *testing.T) {
	const rebalance = "WARNING aiokafka.consumer.group_coordinator Heartbeat failed for group interop-17-in because it is rebalancing\n\n"
	for _, c := range []struct {
		observed
		passes bool
	}{
		{observed{warnings: normalize("aiokafka", rebalance)}, true},
		{observed{warnings: normalize("sarama", rebalance)}, false},
		{observed{warnings: normalize("aiokafka", rebalance+"another")}, false},
		{observed{warnings: normalize("kafka-python", closeRace)}, true},
		{observed{warnings: normalize("kafka-python", strings.Replace(closeRace, " (closed)", "", 1))}, false},
		{observed{warnings: normalize("kafka-python", strings.Replace(closeRace, "AttributeError", "OSError", 1))}, false},
		{observed{odd: []string{"java\tfollowed: 0=word 1=end", "sarama\tlz4-checksum: unreadable: in other words"}}, true},
		{observed{odd: []string{"java\tfollowed: 1=end"}}, false},
		{observed{odd: []string{"java\tfollowed: unreadable: a reason"}}, false},
		{observed{odd: []string{"sarama\tlz4-checksum: 1=end"}}, false},
		{observed{failed: []string{"a cell"}}, false},
	} {
		if err := c.compare(".."); (err == nil) != c.passes {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// closeRace is what kafka-python 3.0.13 logs, also with Apache Kafka, if a response arrives during close.
const closeRace = `ERROR kafka.net.transport <KafkaTCPTransport [none] (closed)>: Error receiving network data closing socket
Traceback (most recent call last):
  File "kafka/net/transport.py", line 110, in _sock_recv
    data = self._sock.recv(4096)
           ^^^^^^^^^^^^^^^
AttributeError: 'NoneType' object has no attribute 'recv'
`
