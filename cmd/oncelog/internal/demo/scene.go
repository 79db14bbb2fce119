package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
)

// A Plan defines one scene: its setup, the function that plays it, and its expected outcome.
type Plan struct {
	Name string
	Play func(context.Context, *Scene)

	Code  []string // the functions of its client code; if nil, Demo.Code
	About Subjects // in addition to Demo.About

	Lost, Doubled Count
	Dirty         Count  // aborted records that have an effect
	Effect        string // the effect of processing a record, such as "charged"; if empty, only the log is checked

	Partitions int32             // 0 means one
	Replicas   int16             // 0 means the default of Scene.replicationFactor
	On         []int32           // the brokers for the replicas of its one partition; if nil, the cluster chooses
	Configs    map[string]string // of the topic
	Quiet      bool              // report no steps for single records, because there are too many
	Follow     string            // the only record whose steps are reported; the ledger counts all
	Away       time.Duration     // delay of each response, to simulate distant brokers
}

// with binds the last argument of play to how, and returns a function for Plan.Play, so that several scenes of a demo
// can share one function with different parameters.
func with[T any](play func(context.Context, *Scene, T), how T) func(context.Context, *Scene) {
	return func(ctx context.Context, sc *Scene) { play(ctx, sc, how) }
}

// A Scene is a Plan being played. It has its own topic and group, and counts the outcome of each record.
type Scene struct {
	Topic, Group string

	stage  *Stage
	ctx    context.Context // of the whole scene, for steps that wait
	plan   *Plan
	ledger *ledger

	conclusion    *conclusion // nil if the counts are the outcome
	inTransaction bool        // the rest of the scene needs a transaction that is open now

	brokerFaults map[int32]proxy.End // ends each active broker fault, by node id
	working      *sync.WaitGroup     // the scene's goroutines, which end with its rules and clients
}

// must aborts the demo scene with err if it is not nil, as Fatal ends a test. Only the goroutine that plays the scene
// may call it; other goroutines return their errors.
func (sc *Scene) must(err error) {
	if err != nil {
		sc.stage.broken = errors.Join(sc.stage.broken, err)
		runtime.Goexit()
	}
}

// Brokers returns the bootstrap address for the demo scene's clients, which is that of the fault proxy.
func (sc *Scene) Brokers() string { return sc.stage.proxy.Address() }

// Check records a failed expectation of the demo with the formatted message, prefixed by the scene's name, if ok is
// false. The scene continues.
func (sc *Scene) Check(ok bool, format string, args ...any) {
	sc.stage.Check(ok, "%s: %s", sc.plan.Name, fmt.Sprintf(format, args...))
}

// NewTopic creates an additional topic, named sc.Topic plus the suffix what, and returns its name.
func (sc *Scene) NewTopic(ctx context.Context, what string) string {
	name := sc.Topic + "-" + what
	sc.createTopic(ctx, name)
	return name
}

// from returns a copy of the demo scene that uses the given topic, and a group of the same name, for a downstream consumer.
func (sc *Scene) from(topic string) *Scene {
	next := *sc
	next.Topic, next.Group = topic, topic
	return &next
}

func (sc *Scene) createTopic(ctx context.Context, name string) {
	configs := map[string]*string{}
	for key, value := range sc.plan.Configs {
		configs[key] = &value
	}
	if err := sc.createNow(ctx, name, configs); err != nil {
		sc.must(fmt.Errorf("create topic %s: %w", name, err))
	}
	sc.stage.topics = append(sc.stage.topics, name)
	ends, err := sc.awaitEnds(ctx, name, kgo.ReadUncommitted())
	sc.must(err)
	sc.from(name).awaitMetadata(ctx, ends)
}

// metadataTime limits how long a scene waits for a broker to learn of a new topic's leaders.
const metadataTime = 2 * time.Second

// awaitMetadata waits until each broker reports a leader for these partitions of sc.Topic. Otherwise a producer could ask a broker
// that lags, and lose its first record if it does not retry.
func (sc *Scene) awaitMetadata(ctx context.Context, partitions map[int32]int64) {
	ctx, cancel := context.WithTimeout(ctx, metadataTime)
	defer cancel()
	cluster, err := kadm.NewClient(sc.stage.plain).BrokerMetadata(ctx)
	if err != nil {
		return // the scene's own clients report a cluster that does not respond
	}
	for _, node := range cluster.Brokers.NodeIDs() {
		for partition := range partitions {
			err := until(ctx, func() error {
				_, err := sc.reportedLeader(ctx, node, partition)
				return err
			})
			if err != nil {
				return // the broker is down or paused, and a demo can run without it
			}
		}
	}
}

func (sc *Scene) createNow(ctx context.Context, name string, configs map[string]*string) error {
	if len(sc.plan.On) > 0 {
		return sc.createOn(ctx, name, configs)
	}
	created, err := kadm.NewClient(sc.stage.plain).CreateTopic(ctx, max(sc.plan.Partitions, 1), sc.replicationFactor(), configs, name)
	return errors.Join(err, created.Err)
}

// replicationFactor returns that of the scene's topics, or -1 for the brokers' default. On brokers in this process, a demo
// that needs one broker gets one replica. On a slow device, a leader would otherwise reject writes whenever its followers are late,
// and the scene would show losses that its faults have not caused.
func (sc *Scene) replicationFactor() int16 {
	if sc.plan.Replicas == 0 && sc.stage.inside != nil && sc.stage.demo.Needs.Brokers == 1 {
		return 1
	}
	return cmp.Or(sc.plan.Replicas, -1)
}

// createOn creates a topic with one partition whose replicas are on the brokers in Plan.On.
func (sc *Scene) createOn(ctx context.Context, name string, configs map[string]*string) error {
	request := kmsg.NewPtrCreateTopicsRequest()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: sc.plan.On}}
	for key, value := range configs {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: value})
	}
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, sc.stage.plain)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].ErrorCode)
}

// Fault parses a fault rule, activates it in the demo's proxy until the scene ends, and returns its id.
func (sc *Scene) Fault(line string) (id string) {
	rule, err := fault.Parse(line)
	sc.must(err)
	rule.Idle = "" // a scene sends no idle commits, so its learners need not meet this key
	id, err = sc.stage.faults.Add(rule)
	sc.must(err)
	sc.Breaks("network", "%s", rule)
	sc.working.Go(func() { sc.reportHits(id) })
	return id
}

// reportHits adds each request that the fault rule with the given id affects to the demo's narration, until the rule is
// removed or the scene ends. With Plan.Quiet, it adds only the first.
func (sc *Scene) reportHits(id string) {
	for reported := 0; ; {
		err := sc.stage.faults.Wait(sc.ctx, id, int64(reported+1))
		hits := sc.stage.faults.Hits(id) // none after a reset
		for _, hit := range hits[min(reported, len(hits)):] {
			if reported++; reported == 1 || !sc.plan.Quiet {
				sc.Breaks("network", "%s request from %s: %s", hit.API, hit.Event.ClientID, hit.Outcome)
			}
		}
		if err != nil {
			return
		}
	}
}

// Struck waits until the fault rule with the given id has affected at least one request.
func (sc *Scene) Struck(ctx context.Context, id string) { sc.must(sc.stage.faults.Wait(ctx, id, 1)) }

// Processed counts r as processed once more in the demo's table of outcomes. Unless Plan.Quiet is set, it also adds the
// formatted text to the narration as an action of who.
func (sc *Scene) Processed(who string, r *kgo.Record, format string, args ...any) {
	sc.ledger.count(keyOf(r), func(row *Row) { row.Processed++ })
	if !sc.plan.Quiet {
		sc.works(who, keyOf(r), format, args...)
	}
}

// found is like Processed, for a result that is read from a topic after the processing has ended.
func (sc *Scene) found(who string, r *kgo.Record, format string, args ...any) {
	sc.ledger.count(keyOf(r), func(row *Row) { row.Processed++ })
	if !sc.plan.Quiet {
		sc.Does(who, keyOf(r), format, args...)
	}
}

// end cleans up after a demo scene: it ends the brokers' faults, removes the fault rules, closes the clients, and waits
// for the scene's goroutines.
func (sc *Scene) end() error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(sc.ctx), closeTime) // the brokers may outlive the demo
	defer cancel()
	err := sc.healAll(ctx)
	sc.stage.faults.Clear()
	for _, c := range sc.stage.clients {
		c.Close()
	}
	sc.stage.clients = nil
	sc.stage.narrated.Clear()
	sc.working.Wait()
	return err
}

// readBack reads sc.Topic, and enters the number of copies and the offsets of each record in the demo's table of outcomes.
func (sc *Scene) readBack(ctx context.Context) error {
	return sc.read(ctx, sc.Topic, kgo.ReadUncommitted(), func(r *kgo.Record) {
		sc.ledger.count(keyOf(r), func(row *Row) { row.Stored, row.Offsets = row.Stored+1, append(row.Offsets, r.Offset) })
	})
}

// Log returns the keys of the records in sc.Topic, by partition and in log order, and shows them in the demo's narration.
func (sc *Scene) Log(ctx context.Context) map[int32][]string {
	log := map[int32][]string{}
	sc.must(sc.read(ctx, sc.Topic, kgo.ReadUncommitted(), func(r *kgo.Record) {
		log[r.Partition] = append(log[r.Partition], keyOf(r))
	}))
	for partition, keys := range log {
		sc.Does(fmt.Sprintf("%s-%d", sc.Topic, partition), "", "holds %s", strings.Join(keys, " "))
	}
	return log
}

// Collect reads all committed records of a topic and counts each as processed by who. format gives the text for the
// demo's narration, with the record's key as its argument.
func (sc *Scene) Collect(ctx context.Context, who, topic, format string) {
	sc.must(sc.ReadCommitted(ctx, topic, func(r *kgo.Record) { sc.found(who, r, format, r.Key) }))
}

// ReadCommitted waits until no transaction is open in a topic, and then calls each for all its committed records. The
// wait is needed because markers are written after the producer gets its response.
func (sc *Scene) ReadCommitted(ctx context.Context, topic string, each func(*kgo.Record)) error {
	err := until(ctx, func() error {
		stable, err := sc.endsFor(ctx, topic, kgo.ReadCommitted())
		if err != nil {
			return err
		}
		ends, err := sc.ends(ctx, topic)
		if err == nil && !maps.Equal(stable, ends) {
			err = fmt.Errorf("a transaction is open in %s: its last stable offsets are %v, its ends %v: %w", topic, stable, ends, errNotYet)
		}
		return err
	})
	if err != nil {
		return err
	}
	return sc.read(ctx, topic, kgo.ReadCommitted(), each)
}

// read calls each for the records of a topic, up to the high watermark or, with read_committed, the last stable offset.
// It bypasses the proxy.
func (sc *Scene) read(ctx context.Context, topic string, level kgo.IsolationLevel, each func(*kgo.Record)) error {
	ends, err := sc.awaitEnds(ctx, topic, level)
	if err != nil {
		return err
	}
	direct := sc.stage.options.Access.direct(sc.stage.address)
	return clients.Read(ctx, topic, ends, each, append(direct, kgo.FetchIsolationLevel(level))...)
}

// Reaches waits for up to a minute until the high watermark of a partition of sc.Topic is at least n.
func (sc *Scene) Reaches(ctx context.Context, partition int32, n int64) {
	sc.must(sc.awaitOffset(ctx, partition, n, time.Minute)) // a demo that pauses for the learner has no deadline
}

// awaitOffset is like Reaches, but returns an error after timeout.
func (sc *Scene) awaitOffset(ctx context.Context, partition int32, n int64, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return until(ctx, func() error {
		ends, err := sc.ends(ctx, sc.Topic)
		if err == nil && ends[partition] < n {
			err = fmt.Errorf("%s-%d ends at %d, want %d: %w", sc.Topic, partition, ends[partition], n, errNotYet)
		}
		return err
	})
}

// ends returns the high watermark of each partition of a topic.
func (sc *Scene) ends(ctx context.Context, topic string) (map[int32]int64, error) {
	return sc.endsFor(ctx, topic, kgo.ReadUncommitted())
}

// awaitEnds retries endsFor for up to a minute. Brokers learn of a topic and its leaders at different times, so a
// request can fail after an earlier one has succeeded.
func (sc *Scene) awaitEnds(ctx context.Context, topic string, level kgo.IsolationLevel) (ends map[int32]int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute) // a demo that pauses for the learner has no deadline
	defer cancel()
	err = until(ctx, func() error {
		ends, err = sc.endsFor(ctx, topic, level)
		return err
	})
	return ends, err
}

func (sc *Scene) endsFor(ctx context.Context, topic string, level kgo.IsolationLevel) (map[int32]int64, error) {
	list := kadm.NewClient(sc.stage.plain).ListEndOffsets
	if level == kgo.ReadCommitted() {
		list = kadm.NewClient(sc.stage.plain).ListCommittedOffsets
	}
	listed, err := list(ctx, topic)
	if err = errors.Join(err, listed.Error()); err != nil {
		return nil, fmt.Errorf("ask for the end of %s: %w", topic, err)
	}
	ends := map[int32]int64{}
	listed.Each(func(end kadm.ListedOffset) { ends[end.Partition] = end.Offset })
	return ends, nil
}

// Sent counts the record with the given key as sent in the demo's table of outcomes. It is for records that bypass the
// client's hooks.
func (sc *Scene) Sent(key string) { sc.ledger.count(key, func(row *Row) { row.Sent++ }) }

// Acked counts an acknowledgment of the record with the given key in the demo's table of outcomes. It is for records
// that bypass the client's hooks.
func (sc *Scene) Acked(key string) { sc.ledger.count(key, func(row *Row) { row.Acked++ }) }

// Aborted marks the records with these keys as belonging to aborted transactions, so the demo expects that they are not processed.
func (sc *Scene) Aborted(keys ...string) {
	for _, key := range keys {
		sc.ledger.count(key, func(row *Row) { row.Aborted = true })
	}
}

// awaitCoordinator waits until the group sc.Group has a coordinator. A cluster that never had a group first creates the
// offsets topic.
func (sc *Scene) awaitCoordinator(ctx context.Context) {
	sc.must(until(ctx, func() error {
		_, err := kadm.NewClient(sc.stage.plain).FetchOffsets(ctx, sc.Group)
		return err
	}))
}

// Committed waits until the group sc.Group has committed exactly the given offset for partition 0 of sc.Topic.
func (sc *Scene) Committed(ctx context.Context, offset int64) {
	sc.must(until(ctx, func() error {
		offsets, err := kadm.NewClient(sc.stage.plain).FetchOffsets(ctx, sc.Group)
		at, _ := offsets.Lookup(sc.Topic, 0)
		if err == nil && at.At != offset {
			err = fmt.Errorf("group %s has committed %d, want %d: %w", sc.Group, at.At, offset, errNotYet)
		}
		return err
	}))
}
