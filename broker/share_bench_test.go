package broker

import (
	"bytes"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
)

// BenchmarkShareFetch measures one member that accepts every record. Each request fetches 640 records of 100 bytes in
// batches of 16 KiB, and acknowledges the previous ones.
func BenchmarkShareFetch(b *testing.B) {
	const batch, each = 160, 4
	server := onDisk(b)
	topic := withTopic(b, server, "t", 1)
	values := make([]string, batch)
	for i := range values {
		values[i] = strings.Repeat("x", 92)
	}
	whole := batchOf(record.NoProducer(), values...)
	w := newWire(b, server)
	produce := kmsg.NewPtrProduceRequest()
	produce.Version, produce.Acks = 9, -1
	produce.TimeoutMillis = 5000
	one := kmsg.ProduceRequestTopicPartition{Records: bytes.Clone(whole)}
	produce.Topics = append(produce.Topics, kmsg.ProduceRequestTopic{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{one}})
	frame := frameOf(produce)
	shareFrom(b, server, topic)
	s := &sharer{t: b, b: server, topic: topic, group: "g", member: "anna"}
	next := int64(0)
	b.ReportAllocs()
	b.SetBytes(int64(each * whole.Size()))
	for b.Loop() {
		b.StopTimer()
		for range each {
			w.ask(b, frame)
		}
		if next > 0 {
			s.ack(next-batch*each, next-1, 1)
		}
		request := frameOf(s.request())
		b.StartTimer()
		w.ask(b, request)
		b.StopTimer()
		got := decode(b, w, 2, kmsg.NewPtrShareFetchResponse())
		noError(b, got.ErrorCode)
		if a := got.Topics[0].Partitions[0].AcquiredRecords; len(a) != 1 || a[0].FirstOffset != next || a[0].LastOffset != next+batch*each-1 {
			b.Fatalf("got %+v from %d on", a, next)
		}
		s.epoch++
		next += batch * each
		b.StartTimer()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*batch*each), "ns/record")
}
