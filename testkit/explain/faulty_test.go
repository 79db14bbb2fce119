package explain_test

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/explain"
)

// A rawProducer writes Produce requests without a producer id, and does not wait for their responses.
type rawProducer struct {
	*stage
	dial        func(ctx context.Context, network, address string) (net.Conn, error)
	address     string
	conn        net.Conn
	name        string
	correlation int32
	partition   int32
	acks        int16
	restamps    bool // as KafkaJS and kafka-go do
	headers     []record.Header
	others      []kmsg.ProduceRequestTopic // are sent in each request
}

// A faultyNetwork leads to the brokers through a proxy.
type faultyNetwork struct {
	*memnet.Network
	proxy *proxy.Proxy
	rules *fault.Set
}

func (s *stage) newFaultyNetwork() *faultyNetwork {
	n := &faultyNetwork{Network: memnet.New(), rules: new(fault.Set)}
	n.rules.Tell(s.ring)
	var err error
	n.proxy, err = proxy.Open(proxy.Config{
		Upstream: []string{s.servers[0].Address()}, Dial: s.servers[0].Dial, Listen: "127.0.0.1:0", Listener: n.Listen, Faults: n.rules,
	})
	s.must(err)
	s.t.Cleanup(func() { s.must(n.proxy.Close()) })
	client, err := kgo.NewClient(kgo.SeedBrokers(n.proxy.Address()), kgo.Dialer(n.Dial))
	s.must(err)
	defer client.Close()
	_, err = kmsg.NewPtrMetadataRequest().RequestWith(s.t.Context(), client) // the proxy learns the brokers from it
	s.must(err)
	return n
}

func (n *faultyNetwork) add(text string) error {
	rule, err := fault.Parse(text)
	if err == nil {
		_, err = n.rules.Add(rule)
	}
	return err
}

// behindFaults returns a producer whose requests pass a proxy with the given rules, by default for Produce.
func (s *stage) behindFaults(rules ...string) *rawProducer {
	n := s.newFaultyNetwork()
	for _, text := range rules {
		if !strings.Contains(text, "api=") {
			text += " api=Produce"
		}
		s.must(n.add(text))
	}
	return &rawProducer{stage: s, dial: n.Dial, address: n.proxy.AddressOf(1), name: "shop", acks: -1}
}

// play runs a script of words. "ab" sends a batch with the values a and b, "/" closes the connection, and "." waits five seconds.
// The other signs change the following batches: ">" their partition, "@" their client id, "#" their headers, and "0" their acks.
func (p *rawProducer) play(script string) {
	for word := range strings.FieldsSeq(script + " . /") {
		switch word {
		case "/":
			if p.conn != nil {
				p.must(p.conn.Close())
			}
			p.conn = nil
		case ".":
			time.Sleep(5 * time.Second)
		case ">":
			p.partition++
		case "@":
			p.name += "-2"
		case "#":
			p.headers = append(p.headers, record.Header{Key: "id"})
		case "0":
			p.acks = 0
		default:
			p.write(word)
		}
		time.Sleep(150 * time.Millisecond)
	}
}

func (p *rawProducer) write(values string) {
	var err error
	if p.conn == nil {
		p.conn, err = p.dial(p.t.Context(), "tcp", p.address)
		p.must(err)
	}
	builder := record.NewBuilder(record.BuilderOptions{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1})
	for _, value := range []byte(values) {
		r := record.Record{Timestamp: 1, Value: []byte{value}, Headers: p.headers}
		if p.restamps {
			r.Timestamp = time.Now().UnixMilli()
		}
		builder.Append(r)
	}
	r := &kmsg.ProduceRequest{Version: 9, Acks: p.acks, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.partition, Records: builder.Build()}}},
	}}
	r.Topics = append(r.Topics, p.others...)
	p.correlation++
	_, err = p.conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(p.name)).AppendRequest(nil, r, p.correlation))
	p.must(err)
}

// problems returns what oncelog why finds in the given events.
func (s *stage) problems(all []event.Event) ([]explain.Explanation, *explain.Audit) {
	s.t.Helper()
	audit, err := explain.Check(s.t.Context(), s.client("asks"), queryOf(all))
	s.must(err)
	return explain.Newest(all, audit, func(e *event.Event) bool { return e.Client != "asks" }, 100), audit
}

// logs returns the partitions of the test topic as the view of logs gets them.
func (s *stage) logs() []console.Partition {
	options := []kgo.Opt{kgo.SeedBrokers(s.servers[0].Address()), kgo.Dialer(s.servers[0].Dial)}
	page := console.New(console.Config{Client: options, Events: s.ring, Copies: explain.MarkCopies(s.ring)})
	defer page.Close()
	state, err := page.State(s.t.Context())
	s.must(err)
	return state.Topics[len(state.Topics)-1].Partitions
}
