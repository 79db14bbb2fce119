package proxy

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/internal/wire"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
)

// This file has a client that sends single requests and never retries, so that tests see exactly what a fault has done.

type partition struct {
	topic string
	index int32
}

func (p partition) String() string { return fmt.Sprint(p.topic, "-", p.index) }

// Rules select orders, and not audit.
var orders, audit = partition{"orders", 1}, partition{"audit", 0}

// pass lets virtual time pass.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// finish ends a rule with its test, and returns the note and the verdict.
func (s *stand) finish(id string) (string, error) {
	err := s.faults.Finish(s.Context(), id)
	note, _ := traffic.Of(s.faults).Contents.Judge(id) // Finish has returned the error
	return note, err
}

// A rawConn is a connection with at most one request in flight.
type rawConn struct {
	t *testing.T
	*side
	done     chan struct{} // closed when the newest request has its response, or the connection has ended
	response kmsg.Response // nil in the latter case
}

func (s *stand) connect(address string) *rawConn {
	c, err := s.broker.Dial(s.Context(), "tcp", address)
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { c.Close() })
	return &rawConn{t: s.T, side: newSide(c)}
}

func (c *rawConn) start(r kmsg.Request) {
	if _, err := c.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("shop")).AppendRequest(nil, r, 7)); err != nil {
		c.t.Fatal(err)
	}
	c.done, c.response = make(chan struct{}), nil
	go func() {
		defer close(c.done)
		size, _, err := c.beginFrame(minResponse, 1<<20)
		if err != nil {
			return
		}
		if frame, err := c.readFrame(size); err == nil {
			if c.response, err = decodeResponse(protocol.Request{Key: r.Key(), Version: r.GetVersion()}, frame); err != nil {
				c.t.Error(err)
			}
		}
	}()
}

func (c *rawConn) call(r kmsg.Request) kmsg.Response {
	c.start(r)
	<-c.done
	return c.response
}

// must repeats a request until it succeeds, because coordinators take a moment to load.
func (c *rawConn) must(r kmsg.Request) kmsg.Response {
	c.t.Helper()
	for range 100 {
		if response := c.call(r); outcomeOf(response) == "ok" {
			return response
		}
		pass(10 * time.Millisecond)
	}
	c.t.Fatalf("%T: %s", r, outcomeOf(c.response))
	return nil
}

// result returns what the newest request has got for p so far. A Fetch must have either records or an error.
func (c *rawConn) result(p partition) string {
	select {
	case <-c.done:
	default:
		return gotNothing
	}
	switch r := c.response.(type) {
	case nil:
		return gotClosed
	case *kmsg.ProduceResponse:
		for _, t := range r.Topics {
			for _, got := range t.Partitions {
				if t.Topic == p.topic && got.Partition == p.index {
					return wire.CodeName(got.ErrorCode)
				}
			}
		}
	case *kmsg.FetchResponse:
		for _, t := range r.Topics {
			for _, got := range t.Partitions {
				if t.Topic == p.topic && got.Partition == p.index && (got.ErrorCode == 0) == (len(got.RecordBatches) > 0) {
					return wire.CodeName(got.ErrorCode)
				}
			}
		}
		if r.ErrorCode != 0 {
			return wire.CodeName(r.ErrorCode)
		}
	default:
		if codes := ErrorCodes(r); len(codes) == 1 {
			return codes[0]
		}
	}
	return "no result"
}

// A shop is a stand with the topics of orders and audit. One broker leads both, and is the group coordinator.
type shop struct {
	*stand
	node   int32               // that broker
	others map[int32]partition // the other brokers, each with a further partition of the topic of orders
	direct *rawConn            // to that broker
	events *event.Ring
	trials int
}

func newShop(t *testing.T, brokers int) *shop {
	all := openBrokers(t, brokers)
	s := &shop{stand: &stand{T: t, broker: all[0], faults: new(fault.Set)}, others: map[int32]partition{}, events: event.NewRing(4096)}
	s.proxy = openBefore(t, s.faults, s.broker.Network, s.broker.Address())
	s.faults.Tell(s.events)
	for _, kind := range []int8{1, 0} {
		found := s.connect(s.proxy.Address()).must(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "any", CoordinatorType: kind})
		s.node = found.(*kmsg.FindCoordinatorResponse).NodeID
	}
	type assignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment
	var ofOrders assignment
	for index := range int32(max(brokers, 2)) {
		node := (s.node+index+int32(brokers)-2)%int32(brokers) + 1
		if ofOrders = append(ofOrders, assignment{{Partition: index, Replicas: []int32{node}}}...); node != s.node {
			s.others[node] = partition{orders.topic, index}
		}
	}
	s.direct = s.connect(all[s.node-1].Address())
	s.direct.must(&kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: orders.topic, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: ofOrders},
		{Topic: audit.topic, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: assignment{{Replicas: []int32{s.node}}}},
	}})
	if brokers > 1 { // the proxy learns their addresses, and the coordinator loads
		s.connect(s.proxy.Address()).must(&kmsg.MetadataRequest{Version: 9})
		s.direct.must(committing("any", 0, audit))
	}
	return s
}

func (s *shop) eventsOf(rule string) []event.Event {
	return slices.DeleteFunc(s.events.Kept(), func(e event.Event) bool { return e.Rule != rule })
}

// endOf returns the high watermark of p.
func (s *shop) endOf(p partition) int64 {
	r := &kmsg.ListOffsetsRequest{Version: 2, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: p.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: p.index, Timestamp: -1}}},
	}}
	return s.direct.must(r).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
}

// recordSize is more than the overhead of a batch, so that a Fetch can wait for a number of records.
const recordSize = 500

func (s *shop) producing(options record.BuilderOptions, partitions ...partition) *kmsg.ProduceRequest {
	r := &kmsg.ProduceRequest{Version: 12, Acks: -1, TimeoutMillis: 5000}
	for _, p := range partitions {
		b := record.NewBuilder(options)
		b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: make([]byte, recordSize)})
		batch := kmsg.ProduceRequestTopicPartition{Partition: p.index, Records: b.Build()}
		r.Topics = append(r.Topics, kmsg.ProduceRequestTopic{Topic: p.topic, Partitions: []kmsg.ProduceRequestTopicPartition{batch}})
	}
	return r
}

func (s *shop) write(partitions ...partition) {
	s.direct.must(s.producing(record.NoProducer(), partitions...))
}

// fetching returns a Fetch without a session that waits for the next record of each partition.
func (s *shop) fetching(partitions ...partition) *kmsg.FetchRequest {
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.MaxWaitMillis, r.MinBytes = 12, 5000, int32(len(partitions)*recordSize)
	for _, p := range partitions {
		one := kmsg.NewFetchRequestTopicPartition()
		one.Partition, one.FetchOffset, one.PartitionMaxBytes = p.index, s.endOf(p), 1<<20
		r.Topics = append(r.Topics, kmsg.FetchRequestTopic{Topic: p.topic, Partitions: []kmsg.FetchRequestTopicPartition{one}})
	}
	return r
}

// beginSession begins a session with the partitions of full, and returns its next request, which names none.
func (c *rawConn) beginSession(full kmsg.FetchRequest) *kmsg.FetchRequest {
	full.SessionEpoch = 0
	full.SessionID = c.must(&full).(*kmsg.FetchResponse).SessionID
	full.SessionEpoch, full.Topics = 1, nil
	return &full
}

func committing(group string, offset int64, partitions ...partition) *kmsg.OffsetCommitRequest {
	r := &kmsg.OffsetCommitRequest{Version: 8, Group: group, Generation: -1}
	for _, p := range partitions {
		offsets := []kmsg.OffsetCommitRequestTopicPartition{{Partition: p.index, Offset: offset}}
		r.Topics = append(r.Topics, kmsg.OffsetCommitRequestTopic{Topic: p.topic, Partitions: offsets})
	}
	return r
}

// A trial is an effectCase that is ready to send its request.
type trial struct {
	*shop
	effectCase
	name       string // of its group and its transactional id
	pid        int64
	partitions []partition
	ends       map[partition]int64 // before the request
	request    kmsg.Request
	conn       *rawConn
}

func (c effectCase) isTransactional() bool {
	return c.api == kmsg.TxnOffsetCommit || c.api == kmsg.EndTxn || slices.Contains([]string{"txid", "pid", "seq"}, c.key)
}

func (s *shop) prepare(c effectCase) *trial {
	s.trials++
	x := &trial{shop: s, effectCase: c, name: fmt.Sprint("billing-", s.trials), partitions: []partition{audit, orders}[2-c.topics:]}
	produce := s.producing(record.NoProducer(), x.partitions...)
	if c.isTransactional() {
		x.pid = x.initProducer()
		produce = s.producing(record.BuilderOptions{ProducerID: x.pid, Transactional: true}, x.partitions...)
		produce.TransactionID = &x.name
	}
	switch c.api {
	case kmsg.Produce:
		x.request = produce
	case kmsg.Fetch:
		x.request = s.fetching(x.partitions...)
	case kmsg.OffsetCommit:
		x.request = committing(x.name, 1, x.partitions...)
	case kmsg.TxnOffsetCommit:
		r := &kmsg.TxnOffsetCommitRequest{Version: 5, TransactionalID: x.name, Group: x.name, ProducerID: x.pid, Generation: -1}
		for _, p := range x.partitions {
			offsets := []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: p.index, Offset: 1}}
			r.Topics = append(r.Topics, kmsg.TxnOffsetCommitRequestTopic{Topic: p.topic, Partitions: offsets})
		}
		x.request = r
	case kmsg.EndTxn:
		s.direct.must(produce)
		x.request = &kmsg.EndTxnRequest{Version: 5, TransactionalID: x.name, ProducerID: x.pid, Commit: true}
	}
	x.ends = map[partition]int64{orders: s.endOf(orders), audit: s.endOf(audit)}
	return x
}

func (x *trial) initProducer() int64 {
	r := &kmsg.InitProducerIDRequest{Version: 2, TransactionalID: &x.name, TransactionTimeoutMillis: 60_000}
	return x.direct.must(r).(*kmsg.InitProducerIDResponse).ProducerID
}

// selector returns the key of the case, with the value that selects its request.
func (x *trial) selector() string {
	if x.key == "api" {
		return ""
	}
	values := map[string]any{"client": "shop", "node": x.node, "topic": orders.topic, "partition": orders.index, "pid": x.pid, "seq": 0}
	return fmt.Sprint(x.key, "=", cmp.Or[any](values[x.key], x.name))
}

// send brings the client into its state, calls addRules, and sends the request. For a Fetch, it also writes the records.
func (x *trial) send(addRules func()) {
	fetch, isFetch := x.request.(*kmsg.FetchRequest)
	if x.client == starting {
		if addRules(); isFetch {
			x.write(x.partitions...)
		}
		x.conn = x.connect(x.proxy.AddressOf(x.node))
		x.conn.start(x.request)
		return
	}
	x.conn = x.connect(x.proxy.AddressOf(x.node))
	x.conn.must(new(kmsg.ApiVersionsRequest))
	if !isFetch {
		pass(3 * time.Second)
		addRules()
		x.conn.start(x.request)
		return
	}
	if x.client != idle {
		fetch = x.conn.beginSession(*fetch)
	}
	if x.client == idleSession {
		switch addRules(); {
		case x.selectsPartition() || x.skipsIdle: // a fetch without records must not use up the rule
			x.conn.must(fetch)
			fetch.SessionEpoch++
		case x.is(fault.Error): // the client must name its partitions
			x.want("the end of the session", outcomeOf(x.conn.call(fetch)), "INVALID_FETCH_SESSION_EPOCH")
			fetch = x.request.(*kmsg.FetchRequest)
		}
	}
	x.conn.start(fetch)
	if synctest.Wait(); x.client != idleSession {
		addRules()
	}
	x.write(x.partitions...)
}

// sendIdle sends each broker a request of the trial's API key that does nothing, and that must succeed.
func (x *trial) sendIdle() {
	send := func(node int32, request kmsg.Request) {
		conn := x.connect(x.proxy.AddressOf(node))
		defer conn.Close()
		if response := conn.call(request); response == nil || outcomeOf(response) != "ok" {
			x.Errorf("%v: an idle request to broker %d has got %+v", x.effectCase, node, response)
		}
	}
	if x.api == kmsg.OffsetCommit {
		send(x.node, committing(x.name, 0, x.partitions...))
		return
	}
	fetch := x.fetching(x.partitions...)
	fetch.MaxWaitMillis = 100
	send(x.node, fetch)
	for node, p := range x.others {
		fetch.Topics = []kmsg.FetchRequestTopic{{Topic: p.topic, Partitions: []kmsg.FetchRequestTopicPartition{
			{Partition: p.index, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, PartitionMaxBytes: 1 << 20},
		}}}
		send(node, fetch)
	}
}

// stored returns how many records, markers or offsets the trial has stored for p.
func (x *trial) stored(p partition) int64 {
	if x.api != kmsg.OffsetCommit && x.api != kmsg.TxnOffsetCommit {
		return x.endOf(p) - x.ends[p]
	}
	topics := []kmsg.OffsetFetchRequestTopic{{Topic: p.topic, Partitions: []int32{p.index}}}
	response := x.direct.call(&kmsg.OffsetFetchRequest{Version: 7, Group: x.name, Topics: topics, RequireStable: true})
	got := response.(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0]
	if got.ErrorCode == kerr.UnstableOffsetCommit.Code {
		return 1
	}
	return max(got.Offset, 0)
}

// cleanUp aborts the trial's transaction, whose markers would otherwise count for a later trial.
func (x *trial) cleanUp() {
	if x.isTransactional() {
		x.initProducer()
	}
	x.conn.Close()
}
