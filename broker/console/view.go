package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance/wire"
	"github.com/oncelog/oncelog/protocol"
)

// What a State holds at most. More is left out, and a warning says so.
const (
	maxPartitions   = 300
	maxTransactions = 100
	maxGroups       = 100
	maxProducers    = 50 // of a partition
)

// limits are the most partitions that a view lists, and the most groups of each broker.
type limits struct{ partitions, groups int }

// A view asks a cluster what it holds. It remembers the ends of the logs, so that
// only new batches are asked for. One goroutine uses it at a time.
type view struct {
	client   *kgo.Client
	cfg      *Config
	limits   limits
	software string
	tails    map[place]*tail
	up       []int32 // the nodes that answered last time
	readers  readers
}

// A place is one partition of one topic, which may have been made again.
type place struct {
	topic     string
	id        [16]byte
	partition int32
}

func newView(client *kgo.Client, cfg *Config) *view {
	return &view{client: client, cfg: cfg, limits: limits{maxPartitions, maxGroups}, software: cfg.Software, tails: map[place]*tail{}}
}

// state asks each broker for what it leads, all at the same time. A broker that
// does not answer is told of in the warnings.
func (v *view) state(ctx context.Context) (*State, error) {
	s := &State{
		At:      time.Now().UTC().Format(time.RFC3339Nano),
		Command: cmp.Or(v.cfg.Command, "oncelog"),

		ReadOnly: v.cfg.Faults == nil && v.cfg.Demos == nil,
		Faults:   v.cfg.Faults != nil,
		Records:  v.cfg.Records != nil,

		Transactions: []Transaction{},
		Groups:       []Group{},
		Warnings:     slices.Clone(v.cfg.Notes),
	}
	if v.cfg.Events != nil {
		s.Event, s.Live = v.cfg.Events.Last(), true
	}
	answer, err := v.metadata(ctx)
	if err != nil {
		return nil, err
	}
	s.Software = v.named(ctx)
	s.ClusterID = protocol.ValueOr(answer.ClusterID, "")
	asking := v.nodes(answer)
	partitions := v.layOut(s, answer, asking)
	var all sync.WaitGroup
	all.Go(func() { v.askNodes(ctx, s, answer) })
	for _, n := range asking {
		if n.silent = !v.mayAnswer(n.id); !n.silent {
			all.Go(func() { n.ask(ctx) })
		}
	}
	all.Wait()
	most := min(max(allBatches/max(len(partitions), 1), fewBatches), maxBatches)
	for _, l := range partitions {
		l.tail.remember(l.Partition, most)
	}
	v.collect(s, asking)
	if v.cfg.Inside != nil {
		v.lookInside(s)
	}
	if v.cfg.Events != nil && slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Rack != "" }) {
		v.readers.update(v.cfg.Events)
		v.readers.addTo(s)
	}
	s.leaveOutUnbegun()
	return s, nil
}

// nodes returns a node for each broker of the metadata.
func (v *view) nodes(m *kmsg.MetadataResponse) (all []*node) {
	names := map[[16]byte]string{}
	for _, t := range m.Topics {
		names[t.TopicID] = nameOf(t)
	}
	for _, b := range m.Brokers {
		all = append(all, &node{id: b.NodeID, broker: v.client.Broker(int(b.NodeID)), names: names, cfg: v.cfg, limits: v.limits})
	}
	return all
}

// metadata asks a node that answered last time, so that one that hangs holds nobody up.
func (v *view) metadata(ctx context.Context) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = false
	if answer, err := request.RequestWith(ctx, v.anyone()); err == nil {
		return answer, nil
	}
	v.up = nil
	return request.RequestWith(ctx, v.client)
}

// anyone is whom to ask what each node knows.
func (v *view) anyone() kmsg.Requestor {
	if at := slices.IndexFunc(v.up, v.mayAnswer); at >= 0 {
		return v.client.Broker(int(v.up[at]))
	}
	return v.client
}

// mayAnswer says whether it is worth while to ask a node. What one says that is cut off from
// the others is out of date.
func (v *view) mayAnswer(node int32) bool {
	if v.cfg.Inside == nil {
		return true
	}
	state := v.cfg.Inside.State(node)
	return state != "down" && state != "paused" && state != "isolated"
}

// named is what the broker is, as far as its requests tell.
func (v *view) named(ctx context.Context) string {
	if v.software == "" {
		answer, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, v.client)
		if err != nil {
			return ""
		}
		v.software = "like Kafka " + wire.FirstRelease(answer)
	}
	return v.software
}

// askNodes lists the nodes, also those that are gone, which Metadata leaves out.
// Apache Kafka's Metadata names any node as the controller; its quorum tells the truth.
func (v *view) askNodes(ctx context.Context, s *State, m *kmsg.MetadataResponse) {
	ctx, cancel := context.WithTimeout(ctx, nodePatience)
	defer cancel()
	controller := m.ControllerID
	if v.cfg.Inside == nil {
		request := kmsg.NewPtrDescribeQuorumRequest()
		request.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
		if q, err := request.RequestWith(ctx, v.anyone()); err == nil && len(q.Topics) == 1 && len(q.Topics[0].Partitions) == 1 && q.Topics[0].Partitions[0].ErrorCode == 0 {
			controller = q.Topics[0].Partitions[0].LeaderID
		} // otherwise it has none: it is older than its quorum, or lets nobody ask
	}
	add := func(id int32, host string, port int32, rack *string, state string) {
		address := net.JoinHostPort(host, strconv.Itoa(int(port)))
		s.Nodes = append(s.Nodes, Node{
			ID: id, Address: address, Controller: id == controller, State: state, Rack: protocol.ValueOr(rack, ""), Console: v.cfg.Consoles[id],
		})
	}
	for _, b := range m.Brokers {
		add(b.NodeID, b.Host, b.Port, b.Rack, "up")
	}
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeFencedBrokers = true
	if all, err := request.RequestWith(ctx, v.anyone()); err == nil { // otherwise those that are up are all that is known
		for _, b := range all.Brokers {
			if !slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.ID == b.NodeID }) {
				add(b.NodeID, b.Host, b.Port, b.Rack, "down")
			}
		}
	}
	slices.SortFunc(s.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
}

// layOut makes the topics and partitions of a State, and hands each partition to
// its leader, if that is there.
func (v *view) layOut(s *State, m *kmsg.MetadataResponse, asking []*node) (all []*led) {
	s.Topics = []Topic{}
	known := map[place]*tail{}
	total, left := 0, 0
	slices.SortFunc(m.Topics, func(a, b kmsg.MetadataResponseTopic) int { // users' own come first
		if a.IsInternal == b.IsInternal {
			return cmp.Compare(nameOf(a), nameOf(b))
		}
		if a.IsInternal {
			return 1
		}
		return -1
	})
	for _, t := range m.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			s.Warnings = append(s.Warnings, fmt.Sprintf("topic %s: %v", nameOf(t), err))
			continue
		}
		slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) })
		if room := v.limits.partitions - total; len(t.Partitions) > room {
			left += len(t.Partitions) - room
			t.Partitions = t.Partitions[:room]
		}
		total += len(t.Partitions)
		topic := Topic{Name: nameOf(t), Internal: t.IsInternal, Partitions: make([]Partition, len(t.Partitions)), id: t.TopicID}
		for i, p := range t.Partitions {
			one := &topic.Partitions[i]
			*one = Partition{
				Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR,
				LogStartOffset: -1, LastStableOffset: -1, HighWatermark: -1, LogEndOffset: -1, Batches: []Batch{}, Producers: []Producer{},
			}
			at := place{topic.Name, t.TopicID, p.Partition}
			known[at] = v.tails[at]
			if known[at] == nil {
				known[at] = new(tail)
			}
			l := &led{place: at, internal: t.IsInternal, Partition: one, tail: known[at], size: -1}
			all = append(all, l)
			if n := slices.IndexFunc(asking, func(n *node) bool { return n.id == p.Leader }); n >= 0 {
				asking[n].led = append(asking[n].led, l)
			}
		}
		s.Topics = append(s.Topics, topic)
	}
	v.tails = known
	if left > 0 {
		s.Warnings = append(s.Warnings, fmt.Sprintf("%d partitions are not shown (limit: %d)", left, v.limits.partitions))
	}
	slices.SortFunc(s.Topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

func nameOf(t kmsg.MetadataResponseTopic) string { return protocol.ValueOr(t.Topic, "") }

// collect puts together what the brokers have said.
func (v *view) collect(s *State, asked []*node) {
	v.up = nil
	for _, n := range asked {
		s.Transactions = append(s.Transactions, n.transactions...)
		s.Groups = append(s.Groups, n.groups...)
		for _, err := range n.failed {
			s.Warnings = append(s.Warnings, fmt.Sprintf("node %d: %v", n.id, err))
		}
		if i := slices.IndexFunc(s.Nodes, func(known Node) bool { return known.ID == n.id }); n.silent {
			s.Nodes[i].State = "down"
		} else {
			v.up = append(v.up, n.id)
		}
	}
	for i := range s.Topics {
		if t := &s.Topics[i]; t.Internal {
			t.Partitions = slices.DeleteFunc(t.Partitions, func(p Partition) bool { return p.HighWatermark == p.LogStartOffset && p.HighWatermark >= 0 })
		}
	}
	slices.SortFunc(s.Transactions, func(a, b Transaction) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(s.Groups, func(a, b Group) int { return cmp.Compare(a.ID, b.ID) })
	ends := map[TopicAndPart]int64{}
	for _, t := range s.Topics {
		for _, p := range t.Partitions {
			ends[TopicAndPart{t.Name, p.Partition}] = p.HighWatermark
		}
	}
	for _, g := range s.Groups {
		if g.Type == shareType {
			continue // its broker tells the lag: records may be done with that lie between others
		}
		for i := range g.Offsets {
			o := &g.Offsets[i]
			if end, ok := ends[o.TopicAndPart]; ok && end >= 0 {
				o.Lag = max(end-o.Committed, 0)
			}
		}
	}
}

// A node is one broker while it is asked.
type node struct {
	id     int32
	broker *kgo.Broker
	led    []*led
	index  map[TopicAndPart]*led // of led, built by find
	names  map[[16]byte]string   // of topics
	cfg    *Config
	limits limits

	transactions []Transaction
	groups       []Group
	failed       []error
	silent       bool
	allGroups    bool // groups contains every group that the broker lists
}

// A led partition is one of those that the node leads.
type led struct {
	place
	internal bool
	*Partition
	tail *tail
	err  error // of ListOffsets
	size int64 // of the leader's log in bytes, -1 if unknown; only a survey sets it
}

// nodePatience bounds how long one broker may take: one that hangs must not hide
// what the others say.
const nodePatience = time.Second

// ask asks one thing after the other, until the broker is found silent.
func (n *node) ask(ctx context.Context) {
	n.askEach(ctx, nodePatience, []question{
		{"offsets", n.askOffsets}, {"batches", n.askBatches}, {"producers", n.askProducers}, {"transactions", n.askTransactions}, {"groups", n.askGroups},
	})
}

// A question is one step of asking a broker. about names it in warnings.
type question struct {
	about string
	put   func(context.Context) error
}

func (n *node) askEach(ctx context.Context, timeout time.Duration, questions []question) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, question := range questions {
		err := question.put(ctx)
		if err == nil {
			continue
		}
		n.failed = append(n.failed, fmt.Errorf("%s: %w", question.about, err))
		var network *net.OpError
		if n.silent = ctx.Err() != nil || errors.As(err, &network); n.silent {
			return
		}
	}
}

// Request sends a request to the broker, again when the connection had ended since the last
// one. So a node is a kmsg.Requestor.
func (n *node) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	answer, err := n.broker.Request(ctx, request)
	if err != nil && ctx.Err() == nil {
		return n.broker.Request(ctx, request)
	}
	return answer, err
}
