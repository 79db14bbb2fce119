package console

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/apiname"
	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/internal/wire"
	"github.com/oncelog/oncelog/protocol"
)

// Limits on the contents of a State. Anything beyond them is omitted, with a warning.
const (
	maxPartitions   = 300
	maxTransactions = 100
	maxGroups       = 100
	maxProducers    = 50 // of a partition
)

// limits holds the maximum number of partitions in a view, and of groups per broker.
type limits struct{ partitions, groups int }

// A view queries the contents of a cluster. It caches the tails of the logs, so that it fetches only new batches. It is
// not safe for concurrent use.
type view struct {
	client   *kgo.Client
	cfg      *Config
	limits   limits
	software string
	tails    map[place]*tail
	ledgers  map[place]*ledger // shared by all views of a Server
	up       []int32           // the nodes that responded last time
	readers  readers
}

// A place identifies a partition. The topic ID distinguishes a topic that was recreated.
type place struct {
	topic     string
	id        [16]byte
	partition int32
}

func newView(client *kgo.Client, cfg *Config, ledgers map[place]*ledger) *view {
	return &view{
		client: client, cfg: cfg, limits: limits{maxPartitions, maxGroups}, software: cfg.Software, tails: map[place]*tail{}, ledgers: ledgers,
	}
}

// emptyState returns a State as of now that has only what the configuration determines.
func (c *Config) emptyState() *State {
	s := &State{
		At:      time.Now().UTC().Format(time.RFC3339Nano),
		Command: cmp.Or(c.Command, "oncelog"),

		ReadOnly: c.Faults == nil && c.Demos == nil,
		Faults:   c.Faults != nil,
		Commands: c.Commands != nil,
		Records:  c.Records != nil,

		Topics:       []Topic{},
		Transactions: []Transaction{},
		Groups:       []Group{},
		Warnings:     slices.Clone(c.Notes),
	}
	if c.Events != nil {
		s.Event, s.Live = c.Events.Last(), true
	}
	return s
}

// state queries all brokers concurrently and returns the cluster's State. A broker that does not respond is reported in
// the warnings.
func (v *view) state(ctx context.Context) (*State, error) {
	s := v.cfg.emptyState()
	response, err := v.metadata(ctx)
	if err != nil {
		return nil, err
	}
	s.Software = v.softwareName(ctx)
	s.ClusterID = protocol.ValueOr(response.ClusterID, "")
	nodes := v.nodes(response)
	partitions := v.layOut(s, response, nodes, v.partitionsInUse(ctx, response))
	var all sync.WaitGroup
	all.Go(func() { v.queryNodes(ctx, s, response) })
	for _, n := range nodes {
		if n.silent = !v.mayRespond(n.id); !n.silent {
			all.Go(func() { n.query(ctx) })
		}
	}
	all.Wait()
	limit := min(max(allBatches/max(len(partitions), 1), fewBatches), maxBatches)
	for _, l := range partitions {
		l.tail.remember(l.Partition, limit)
		l.setCounts()
	}
	v.collect(s, nodes)
	s.Warnings = append(s.Warnings, missingCoordinators(response)...)
	if v.cfg.Inside != nil {
		v.addInternals(s)
	}
	if v.cfg.Events != nil && slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Rack != "" }) {
		v.readers.update(v.cfg.Events)
		v.readers.addTo(s)
	}
	if v.cfg.Events != nil {
		s.LastEvent = v.cfg.Events.Last()
	}
	if v.cfg.Copies != nil {
		v.cfg.Copies(ctx, v.client, s)
	}
	dropUnstarted(s)
	return s, nil
}

// missingCoordinators returns warnings if m shows that groups or transactional ids have no coordinator. No broker lists those.
func missingCoordinators(m *kmsg.MetadataResponse) (warnings []string) {
	contents := map[string]string{leaders.Groups: "groups", leaders.Transactions: "transactional ids"}
	for _, t := range m.Topics {
		var missing leaders.MissingError
		for _, p := range t.Partitions {
			if p.Leader < 0 && contents[nameOf(t)] != "" {
				missing = append(missing, fmt.Sprintf("%s-%d", nameOf(t), p.Partition))
			}
		}
		if len(missing) > 0 {
			warnings = append(warnings, fmt.Sprintf("some %s may be missing: %v", contents[nameOf(t)], missing))
		}
	}
	return warnings
}

// nodes returns a new node, which queries one broker and holds its results, for each broker in m.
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

// metadata requests the metadata of all topics. It first tries a node that responded last time, so that a hanging node
// causes no delay, and then any node.
func (v *view) metadata(ctx context.Context) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = false
	if response, err := request.RequestWith(ctx, v.anyNode()); err == nil {
		return response, nil
	}
	v.up = nil
	return request.RequestWith(ctx, v.client)
}

// anyNode returns the target for a request that every broker can serve: a node that responded last time, or else the client itself.
func (v *view) anyNode() kmsg.Requestor {
	if at := slices.IndexFunc(v.up, v.mayRespond); at >= 0 {
		return v.client.Broker(int(v.up[at]))
	}
	return v.client
}

// mayRespond reports whether a node is worth querying, that is, not known to be down, paused or isolated. The responses
// of an isolated node are stale.
func (v *view) mayRespond(node int32) bool {
	if v.cfg.Inside == nil {
		return true
	}
	state := v.cfg.Inside.State(node)
	return state != "down" && state != "paused" && state != "isolated"
}

// softwareName returns the configured name of the broker software, or else a cached guess from ApiVersions, such as
// "like Kafka 3.9". It returns "" if that request fails.
func (v *view) softwareName(ctx context.Context) string {
	if v.software == "" {
		response, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, v.client)
		if err != nil {
			return ""
		}
		v.software = "like Kafka " + wire.FirstRelease(response)
	}
	return v.software
}

// queryNodes fills s.Nodes with the brokers of m and with the fenced ones, which Metadata omits. It takes the
// controller from DescribeQuorum if necessary, because Apache Kafka's Metadata names an arbitrary node.
func (v *view) queryNodes(ctx context.Context, s *State, m *kmsg.MetadataResponse) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	controller := m.ControllerID
	if v.cfg.Inside == nil {
		request := kmsg.NewPtrDescribeQuorumRequest()
		request.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
		if q, err := request.RequestWith(ctx, v.anyNode()); err == nil && len(q.Topics) == 1 && len(q.Topics[0].Partitions) == 1 && q.Topics[0].Partitions[0].ErrorCode == 0 {
			controller = q.Topics[0].Partitions[0].LeaderID
		} // otherwise the broker predates KRaft, or denies the request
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
	if all, err := request.RequestWith(ctx, v.anyNode()); err == nil { // otherwise only the running brokers are known
		for _, b := range all.Brokers {
			if !slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.ID == b.NodeID }) {
				add(b.NodeID, b.Host, b.Port, b.Rack, "down")
			}
		}
	}
	slices.SortFunc(s.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
}

// layOut creates the topics and partitions of s from the metadata m, up to the configured number of partitions, and
// adds each partition to the list of its leader among nodes. It returns all these partitions. At the limit, it prefers those of first.
func (v *view) layOut(s *State, m *kmsg.MetadataResponse, nodes []*node, first []TopicAndPart) (all []*led) {
	v.dropLedgers(m)
	known := map[place]*tail{}
	topics := topicsInOrder(m.Topics)
	omitted, left := keepPartitions(topics, first, v.limits.partitions, v.hasRecords), 0
	for _, t := range topics {
		left += omitted[nameOf(t)]
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			s.Warnings = append(s.Warnings, apiname.InErrorText(fmt.Sprintf("topic %s: %v", nameOf(t), err)))
			continue
		}
		topic := Topic{Name: nameOf(t), Internal: t.IsInternal, Partitions: make([]Partition, len(t.Partitions)), RawID: t.TopicID}
		topic.Omitted = omitted[topic.Name]
		if t.TopicID != [16]byte{} {
			topic.ID = base64.RawURLEncoding.EncodeToString(t.TopicID[:])
		}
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
			if v.ledgers[at] == nil {
				v.ledgers[at] = new(ledger)
			}
			l := &led{place: at, internal: t.IsInternal, Partition: one, tail: known[at], ledger: v.ledgers[at], size: -1}
			all = append(all, l)
			if n := slices.IndexFunc(nodes, func(n *node) bool { return n.id == p.Leader }); n >= 0 {
				nodes[n].led = append(nodes[n].led, l)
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

// dropLedgers drops the ledgers of the topics that m does not have.
func (v *view) dropLedgers(m *kmsg.MetadataResponse) {
	exists := map[place]bool{}
	for _, t := range m.Topics {
		exists[place{topic: nameOf(t), id: t.TopicID}] = true
	}
	maps.DeleteFunc(v.ledgers, func(at place, _ *ledger) bool { return !exists[place{topic: at.topic, id: at.id}] })
}

func nameOf(t kmsg.MetadataResponseTopic) string { return protocol.ValueOr(t.Topic, "") }

// collect merges the transactions, groups and errors of the queried nodes into s, marks unresponsive nodes as down,
// drops empty internal partitions, and computes the groups' lag.
func (v *view) collect(s *State, nodes []*node) {
	v.up = nil
	for _, n := range nodes {
		s.Transactions = append(s.Transactions, n.transactions...)
		s.Groups = append(s.Groups, n.groups...)
		for _, err := range n.failed {
			s.Warnings = append(s.Warnings, apiname.InErrorText(fmt.Sprintf("node %d: %v", n.id, err)))
		}
		if i := slices.IndexFunc(s.Nodes, func(known Node) bool { return known.ID == n.id }); n.silent && !n.responded.Load() {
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
			ends[TopicAndPart{Topic: t.Name, Partition: p.Partition}] = p.HighWatermark
		}
	}
	for _, g := range s.Groups {
		if g.Type == shareType {
			continue // its broker reports the lag, because finished records may lie between unfinished ones
		}
		for i := range g.Offsets {
			o := &g.Offsets[i]
			if end, ok := ends[o.TopicAndPart]; ok && end >= 0 {
				o.Lag = max(end-o.Committed, 0)
			}
		}
	}
}

// A node holds one broker's partitions and results during a query.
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
	responded    atomic.Bool // to some request; a coordinator without a majority leaves only some unanswered
	allGroups    bool        // groups contains every group that the broker lists
}

// A led is a partition, as queried from its leader.
type led struct {
	place
	internal bool
	*Partition
	tail   *tail
	ledger *ledger
	err    error // of ListOffsets
	size   int64 // of the leader's log in bytes, -1 if unknown

	counted  bool // the ledger has all its batches
	counting bool // it lacks some, which the next query will read
}

// nodeTimeout limits the time for querying one broker, so that a hanging broker does not hide the results of the others.
const nodeTimeout = time.Second

// query requests the broker's offsets, batches, producers, transactions, groups and counts in sequence, and stores the results
// and errors in n. It stops if the broker does not respond.
func (n *node) query(ctx context.Context) {
	n.queryEach(ctx, nodeTimeout, []queryStep{
		{"offsets", n.queryOffsets}, {"batches", n.queryBatches}, {"producers", n.queryProducers}, {"transactions", n.queryTransactions}, {"groups", n.queryGroups},
	})
	if !n.silent {
		n.queryEach(ctx, nodeTimeout, []queryStep{{"counts", n.queryCounts}})
	}
}

// A queryStep is one step of querying a broker. about names it in warnings.
type queryStep struct {
	about string
	run   func(context.Context) error
}

func (n *node) queryEach(ctx context.Context, timeout time.Duration, steps []queryStep) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, step := range steps {
		err := step.run(ctx)
		if err == nil {
			continue
		}
		n.failed = append(n.failed, fmt.Errorf("%s: %w", step.about, err))
		var network *net.OpError
		if n.silent = ctx.Err() != nil || errors.As(err, &network); n.silent {
			return
		}
	}
}

// Request sends a request to the broker, and retries once after an error, because the connection may have been closed
// since the last request. It implements kmsg.Requestor.
func (n *node) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	response, err := n.broker.Request(ctx, request)
	if err != nil && ctx.Err() == nil {
		response, err = n.broker.Request(ctx, request)
	}
	if err == nil {
		n.responded.Store(true)
	}
	return response, err
}
