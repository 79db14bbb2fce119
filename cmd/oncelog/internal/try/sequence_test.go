package try

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/protocol/record"
)

// A sentBatch is the batch of a Produce request for one partition of receipts, and the error code that it gets.
type sentBatch struct {
	record.BuilderOptions
	partition int32
	values    []string
	code      int16
	act       fault.Act
}

// produce makes traffic observe a Produce request with the given batches for the topic receipts, and a response with
// their error codes. All records have the same key.
func produce(traffic *traffic, timestamp int64, batches []sentBatch) {
	request, response := kmsg.NewPtrProduceRequest(), kmsg.NewPtrProduceResponse()
	request.Version, response.Version = 7, 7
	request.Acks = -1
	request.Topics = []kmsg.ProduceRequestTopic{{Topic: "receipts"}}
	response.Topics = []kmsg.ProduceResponseTopic{{Topic: "receipts"}}
	var hit *fault.Hit
	for _, b := range batches {
		builder := record.NewBuilder(b.BuilderOptions)
		for _, value := range b.values {
			builder.Append(record.Record{Timestamp: timestamp, Key: []byte("customer"), Value: []byte(value)})
		}
		asked, answered := &request.Topics[0].Partitions, &response.Topics[0].Partitions
		*asked = append(*asked, kmsg.ProduceRequestTopicPartition{Partition: b.partition, Records: builder.Build()})
		*answered = append(*answered, kmsg.ProduceResponseTopicPartition{Partition: b.partition, ErrorCode: b.code})
		if b.act != "" {
			hit = &fault.Hit{Act: b.act, Rule: fault.Rule{Act: b.act}}
		}
	}
	e := &fault.Event{Key: request.Key(), Version: request.Version}
	traffic.observe(1, proxy.Message{Raw: kmsg.NewRequestFormatter().AppendRequest(nil, request, 1)[4:], Event: e, Hit: hit})
	traffic.observe(1, proxy.Message{Raw: response.AppendTo([]byte{0, 0, 0, 1}), Event: e, Hit: hit, Answer: true})
}

func TestReusedSequences(t *testing.T) {
	type request = []sentBatch
	a, b := sentBatch{values: []string{"a"}}, sentBatch{values: []string{"b"}}
	refused := sentBatch{partition: 1, values: a.values, code: kerr.OutOfOrderSequenceNumber.Code}
	for name, c := range map[string]struct {
		first, second request
		want          bool
	}{
		"another record":                    {request{a}, request{b}, true},
		"after a lost answer":               {request{{values: a.values, act: fault.LoseAnswer}}, request{b}, true},
		"after a timeout":                   {request{{values: a.values, code: kerr.RequestTimedOut.Code}}, request{b}, true},
		"beside errors of other partitions": {request{a, refused}, request{b, refused}, true},
		"a retry":                           {request{a}, request{a}, false},
		"the first never arrived":           {request{{values: a.values, act: fault.Drop}}, request{b}, false},
		"the first was refused":             {request{{values: a.values, code: kerr.MessageTooLarge.Code}}, request{b}, false},
		"another last sequence":             {request{{values: []string{"a", "c"}}}, request{b}, false},
		"the next sequence":                 {request{a}, request{{BaseSequence: 1, values: b.values}}, false},
		"another epoch":                     {request{a}, request{{ProducerEpoch: 1, values: b.values}}, false},
		"another producer":                  {request{a}, request{{ProducerID: 1, values: b.values}}, false},
		"another partition":                 {request{a}, request{{partition: 1, values: b.values}}, false},
		"no idempotence": {
			request{{BuilderOptions: record.NoProducer(), values: a.values}},
			request{{BuilderOptions: record.NoProducer(), values: b.values}},
			false,
		},
	} {
		traffic := newTraffic()
		produce(traffic, 1, c.first)
		produce(traffic, 2, c.second)
		e := judge.Observation{Story: traffic.story(), Outputs: []string{"receipts"}, Producer: true, Client: "Watermill"}
		causes := e.Causes(1, []judge.Wrong{{Effect: "receipts", Lost: []string{"order-1"}}})
		causes = append(causes, judge.Cause{})
		harm := append(e.HarmWithoutFailure(0), judge.Cause{})
		if got := harm[0].Name == judge.ReusedSequence; got != c.want {
			t.Errorf("%s: as a baseline: %+v", name, harm)
		}
		if got := causes[0].Name == judge.ReusedSequence; got != c.want {
			t.Errorf("%s: %+v; want a reused sequence: %t", name, causes, c.want)
		}
		told := strings.Contains(causes[0].What, "receipts-0, two different batches had sequence 0") && causes[0].Advice == library.NewerSarama
		if told != c.want {
			t.Errorf("%s: %+v; want the batches and Sarama's version named: %t", name, causes, c.want)
		}
		if judge.FindReusedSequence(e.Story, "mails") != "" {
			t.Errorf("%s: a sequence is reused in a topic that nobody wrote to", name)
		}
	}
}
