package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/members"
	"github.com/oncelog/oncelog/internal/schema/serde"
	"github.com/oncelog/oncelog/protocol/event"
)

// A cluster holds the brokers of one run. Each instance of the program reaches them through its own proxy; oncelog
// itself connects directly.
type cluster struct {
	rig           rig.Rig
	faults        *fault.Set // for instances that start from now on
	serviceFaults *fault.Set // the same, for their requests outside Kafka
	events        *event.Ring
	seeds         []string // the brokers' direct addresses
	nodes         []proxy.Node
	plain         *kgo.Client
	traffic       *traffic
	ends          map[story.TopicPartition]int64 // end offsets of the input
	input         []*kgo.Record                  // as it was written, with offsets
	login         *login.Setup
	commands      *proxy.Proxy // for --before and --effects; nil until one runs
	created       []string     // topics that the program requested before they existed

	programPorts freeport.Reservation // on which the instances of the program listen

	shareSettings map[string]string // for each share group that the program joins

	schemas      *http.Server // a schema registry
	schemasAt    string       // its URL
	schemaClient *serde.Client

	mu     sync.Mutex // guards the fields below; startShareGroup holds it during its request to the brokers
	shared []string   // share groups that the program has joined
	failed error      // the error from configuring the last of them
}

const (
	maxEvents = 4096
	// consumerSession is the session timeout of members of the new group protocol, in ms: Kafka's default.
	consumerSession = 45_000
	// closeTime limits the time that brokers may take to close. They persist nothing.
	closeTime = 10 * time.Second
)

func startCluster(ctx context.Context, s *config.Settings) (c *cluster, err error) {
	c = &cluster{events: event.NewRing(maxEvents), traffic: newTraffic(), ends: map[story.TopicPartition]int64{}, login: &s.Setup}
	c.traffic.secrets, c.traffic.working = s.Secrets, s.IsProducer()
	c.shareSettings = shareSettings(s)
	c.resetFaults()
	properties := map[string]string{
		"num.partitions": fmt.Sprint(s.Partitions), "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
		"share.coordinator.state.topic.num.partitions": "1",
		"group.initial.rebalance.delay.ms":             "0", "auto.create.topics.enable": "true", "auto.leader.rebalance.enable": "false",
		"group.consumer.min.heartbeat.interval.ms": "500", "group.consumer.heartbeat.interval.ms": "500",
		"group.consumer.assignment.interval.ms": "0",
		"group.consumer.session.timeout.ms":     fmt.Sprint(consumerSession),

		"group.share.min.heartbeat.interval.ms": "500",
		"group.share.heartbeat.interval.ms":     "500",
		"group.share.assignment.interval.ms":    "0",
		"group.share.session.timeout.ms":        fmt.Sprint(consumerSession),
	}
	if s.DeadLetterTopic != "" {
		properties["errors.deadletterqueue.topic.name.prefix"] = ""
	}
	maps.Copy(properties, behindProxy(c.login))
	if err := c.rig.OpenMemory(ctx, s.Brokers, broker.Config{Events: c.events, Properties: properties}); err != nil {
		return nil, err
	}
	c.seeds = c.rig.Bootstrap()
	for _, b := range c.rig.Brokers() {
		c.nodes = append(c.nodes, proxy.Node{ID: b.NodeID(), Upstream: b.Addr().String(), Listen: "127.0.0.1:0"})
	}
	partitioner := kgo.StickyKeyPartitioner(nil)
	if s.InOrder || s.Fixture {
		partitioner = kgo.ManualPartitioner()
	}
	c.plain, err = kgo.NewClient(append(c.directOpts(), kgo.RecordPartitioner(partitioner))...)
	if err == nil {
		err = c.login.StoreUsers(ctx, c.rig.Broker(1))
	}
	if err == nil {
		err = c.createTopics(ctx, s)
	}
	if err == nil && s.DeadLetterTopic != "" {
		err = c.enableDeadLetters(ctx, s.DeadLetterTopic)
	}
	if err == nil {
		err = c.openRegistry()
	}
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

// directOpts returns the options for a client that bypasses the proxies, so that no fault hits it. Compression is off,
// because not every program can read compressed records.
func (c *cluster) directOpts() []kgo.Opt {
	return append(asBroker(c.login),
		kgo.SeedBrokers(c.seeds...), kgo.ClientID(story.OwnClient), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
}

func (c *cluster) createTopics(ctx context.Context, s *config.Settings) error {
	bySize := map[int32][]string{}
	all := slices.Concat(s.Inputs, s.Outputs, slices.Collect(maps.Keys(s.Topics)))
	if s.DeadLetterTopic != "" {
		all = append(all, s.DeadLetterTopic)
	}
	slices.Sort(all)
	for _, topic := range slices.Compact(all) {
		partitions := cmp.Or(s.OwnPartitions[topic], s.Topics[topic], s.Partitions)
		bySize[partitions] = append(bySize[partitions], topic)
	}
	for partitions, topics := range bySize {
		created, err := kadm.NewClient(c.plain).CreateTopics(ctx, partitions, -1, nil, topics...)
		if err != nil {
			return fmt.Errorf("create the topics: %w", err)
		}
		for _, topic := range created.Sorted() {
			if topic.Err != nil {
				return fmt.Errorf("create topic %q: %s", topic.Topic, cmp.Or(topic.ErrMessage, topic.Err.Error()))
			}
		}
	}
	return nil
}

// ownPartitions returns the partition count of each output topic whose count differs from s.Partitions.
func (c *cluster) ownPartitions(ctx context.Context, s *config.Settings) (map[string]int32, error) {
	topics, err := kadm.NewClient(c.plain).ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the topics: %w", err)
	}
	own := map[string]int32{}
	for _, topic := range s.Outputs {
		if n := int32(len(topics[topic].Partitions)); n > 0 && n != s.Partitions {
			own[topic] = n
		}
	}
	return own, nil
}

// createMissing creates, with the given number of partitions, the nonexistent topics that the program has requested
// since the last call.
func (c *cluster) createMissing(ctx context.Context, partitions int32) error {
	for _, topic := range c.traffic.takeMissing() {
		_, err := kadm.NewClient(c.plain).CreateTopic(ctx, partitions, -1, nil, topic)
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) && !errors.Is(err, kerr.InvalidTopicException) {
			return fmt.Errorf("create topic %s, which the program asks for: %w", topic, err)
		}
		if !slices.Contains(c.created, topic) {
			c.created = append(c.created, topic)
		}
	}
	return nil
}

// write produces a copy of the input records to each of the topics, and records their offsets in c.input and c.ends.
func (c *cluster) write(ctx context.Context, topics []string, input []*kgo.Record) error {
	return c.writeWith(ctx, c.plain, topics, input, true)
}

// writeWith is like write with another producer. Records that will not be committed do not count as input.
func (c *cluster) writeWith(ctx context.Context, producer *kgo.Client, topics []string, input []*kgo.Record, committed bool) error {
	var records []*kgo.Record
	for _, topic := range topics {
		records = append(records, copiesFor(topic, input)...)
	}
	for _, r := range producer.ProduceSync(ctx, records...) {
		if r.Err != nil {
			return fmt.Errorf("write the input to %s: %w", r.Record.Topic, r.Err)
		}
	}
	if !committed {
		return nil
	}
	for _, r := range records {
		at := story.At(r.Topic, r.Partition)
		c.ends[at] = max(c.ends[at], r.Offset+1)
		stored := *r
		stored.Context = nil // it has no form in JSON
		c.input = append(c.input, &stored)
	}
	return nil
}

// copiesFor returns copies of the records for topic. It omits those that name another topic, as a fixture's do.
func copiesFor(topic string, records []*kgo.Record) (copies []*kgo.Record) {
	for _, r := range records {
		if r.Topic == "" || r.Topic == topic {
			one := *r
			one.Topic = topic
			copies = append(copies, &one)
		}
	}
	return copies
}

// resetFaults installs empty sets of fault rules for future instances of the program under test, so that the current
// rules apply only to instances that are already running.
func (c *cluster) resetFaults() {
	c.faults = new(fault.Set)
	c.faults.Tell(c.events)
	c.serviceFaults = new(fault.Set)
}

// openProxy starts the proxy through which one instance of the program under test reaches the brokers; program is that
// instance's number. The proxy applies faults and records the traffic.
func (c *cluster) openProxy(program int) (*proxy.Proxy, error) {
	observe := func(m proxy.Message) {
		c.startShareGroup(m)
		c.traffic.observe(program, m)
	}
	config := proxy.Config{Nodes: c.nodes, Faults: c.faults, Inside: &c.rig, Observe: observe}
	if err := accept(c.login, &config); err != nil {
		return nil, err
	}
	return proxy.Open(config)
}

// commandBrokers returns the bootstrap addresses for the commands of --before and --effects, and starts their proxy on
// first use. Their requests are not recorded in the run's request log.
func (c *cluster) commandBrokers() (brokers string, err error) {
	if c.commands == nil {
		config := proxy.Config{Nodes: c.nodes}
		if err := accept(c.login, &config); err != nil {
			return "", err
		}
		if c.commands, err = proxy.Open(config); err != nil {
			return "", err
		}
	}
	return c.bootstrap(c.commands), nil
}

// removeMembers removes the members of a dead instance from their groups, so that their partitions are reassigned
// immediately. Unknown members are ignored.
// Otherwise each restart would wait for the session timeout.
func (c *cluster) removeMembers(ctx context.Context, dead []member) error {
	for _, m := range dead {
		err := members.Remove(ctx, c.plain, members.Member{Group: m.group, ID: m.id, Static: m.static, Shares: m.shares})
		if err != nil {
			return err
		}
	}
	return nil
}

// expire advances the brokers' clock by a second more than session, so that the sessions of dead members time out.
func (c *cluster) expire(ctx context.Context, session time.Duration) error {
	if b := c.rig.Healthy(); b != nil {
		return b.PassTime(ctx, session+time.Second)
	}
	return nil // no broker is running, so there are no sessions
}

// abortOpen aborts all ongoing transactions, as their timeout would.
func (c *cluster) abortOpen(ctx context.Context) error {
	listed, err := kadm.NewClient(c.plain).ListTransactions(ctx, nil, []string{"Ongoing"})
	if err != nil {
		return fmt.Errorf("look for open transactions: %w", err)
	}
	for _, t := range listed {
		for _, b := range c.rig.Brokers() {
			err := b.ExpireTransaction(ctx, t.TxnID)
			endedMeanwhile := errors.Is(err, kerr.InvalidTxnState)
			if err != nil && !endedMeanwhile && !errors.Is(err, kerr.NotCoordinator) {
				return fmt.Errorf("abort the transaction of %s: %w", t.TxnID, err)
			}
		}
	}
	return nil
}

// allEvents returns all broker events that the cluster's ring buffer still holds.
func (c *cluster) allEvents() []event.Event {
	events := make([]event.Event, 2*maxEvents)
	n, _ := c.events.Read(0, events)
	return events[:n]
}

func (c *cluster) close() error {
	defer c.programPorts.Release()
	if c.plain != nil {
		c.plain.Close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	var err error
	if c.schemas != nil {
		err = c.schemas.Close()
	}
	if c.commands != nil {
		err = errors.Join(err, c.commands.Close())
	}
	return errors.Join(err, c.rig.Close(ctx))
}

// endsOf returns the end offset of each partition of topic, or nil if the topic does not exist. It retries retriable errors.
func (c *cluster) endsOf(ctx context.Context, topic string) (map[int32]int64, error) {
	for {
		listed, err := kadm.NewClient(c.plain).ListEndOffsets(ctx, topic)
		if err == nil {
			err = listed.Error()
		}
		switch {
		case err == nil:
			ends := map[int32]int64{}
			listed.Each(func(end kadm.ListedOffset) { ends[end.Partition] = end.Offset })
			return ends, nil
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			return nil, nil
		case !kerr.IsRetriable(err): // such as a partition that has no leader yet
			return nil, err
		}
		if _, err := waitFor(ctx, checkInterval, nil); err != nil {
			return nil, err
		}
	}
}

// read calls each for every record of topic, from the beginning to the current end, at the given isolation level.
func (c *cluster) read(ctx context.Context, topic string, level kgo.IsolationLevel, each func(*kgo.Record)) error {
	ends, err := c.endsOf(ctx, topic)
	if err != nil {
		return fmt.Errorf("read %s: %w", topic, err)
	}
	return clients.Read(ctx, topic, ends, each, append(c.directOpts(), kgo.FetchIsolationLevel(level))...)
}

// commitBeginning commits offset 0 of all partitions of the topics for each of the groups.
func (c *cluster) commitBeginning(ctx context.Context, groups, topics []string) error {
	admin := kadm.NewClient(c.plain)
	var offsets kadm.Offsets
	for _, topic := range topics {
		ends, err := c.endsOf(ctx, topic)
		if err != nil {
			return err
		}
		for partition := range ends {
			offsets.AddOffset(topic, partition, 0, -1)
		}
	}
	for _, group := range groups {
		if err := admin.CommitAllOffsets(ctx, group, offsets); err != nil {
			return fmt.Errorf("commit the first offsets of group %s: %w", group, err)
		}
	}
	return nil
}
