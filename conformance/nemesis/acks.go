package nemesis

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/checkers"
)

// Parameters of CompareAcks.
const (
	acksPartitions = 6   // so that one broker leads at least two
	acksLoad       = 200 // acknowledgements to wait for before a fault, and again after it
	acksBehind     = 50  // acknowledgements of records that the followers lack when the leader is killed
	acksTimeout    = time.Minute
)

// An AcksResult counts how many of one producer's acknowledged records were lost when the leader that acknowledged them
// was replaced.
type AcksResult struct {
	Fault string   `json:"fault"`
	Acks  string   `json:"acks"`
	Acked int      `json:"acked"`
	Lost  int      `json:"lost"`
	Gone  []string `json:"gone"` // the first few lost records, with their acknowledged offsets
}

// CompareAcks measures the data loss of acks=1 and acks=all. Two producers, one with each setting, write to partitions
// of topic on the same leader, first while it is isolated from its followers, then while it is killed with its
// followers behind. CompareAcks reads the partitions back and returns one result per fault and producer. It reports
// progress through logf.
func CompareAcks(ctx context.Context, c Cluster, topic string, logf func(format string, args ...any)) ([]AcksResult, error) {
	client, err := newClient(c.Bootstrap())
	if err != nil {
		return nil, err
	}
	defer client.Close()
	created, err := kadm.NewClient(client).CreateTopic(ctx, acksPartitions, -1, nil, topic)
	if err = errors.Join(err, created.Err); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return nil, fmt.Errorf("create topic %s: %w", topic, err)
	}
	b := &acksTrial{cluster: c, client: client, topic: topic, logf: logf}
	var results []AcksResult
	for _, f := range []struct {
		name string
		do   func(context.Context) error
	}{{"leader isolated", b.isolate}, {"leader killed", b.kill}} {
		found, err := b.run(ctx, f.name, f.do)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.name, err)
		}
		results = append(results, found...)
	}
	return results, nil
}

// An acksTrial runs one fault while two producers write.
type acksTrial struct {
	cluster Cluster
	client  *kgo.Client
	topic   string
	logf    func(format string, args ...any)

	leader    int32
	producers []*ackedProducer
}

// run starts an acks=1 and an acks=all producer on one leader, injects the fault while they write, and lets them write
// on. It then reads their partitions and returns how many acknowledged records each has lost. name labels the fault in
// the results.
func (b *acksTrial) run(ctx context.Context, name string, fault func(context.Context) error) (results []AcksResult, err error) {
	ctx, cancel := context.WithTimeout(ctx, acksTimeout)
	defer cancel()
	leader, partitions, err := b.pickLeader(ctx)
	if err != nil {
		return nil, err
	}
	b.leader, b.producers = leader, nil
	defer func() {
		for _, p := range b.producers {
			p.close()
		}
	}()
	for i, acks := range []string{"1", "all"} {
		p, err := newAckedProducer(b.cluster.Bootstrap(), b.topic, partitions[i], acks, name)
		if err != nil {
			return nil, err
		}
		b.producers = append(b.producers, p)
	}
	if err := b.progress(ctx, acksLoad); err != nil {
		return nil, err
	}
	b.logf("%s: broker %d, which leads %s-%d (acks=1) and %s-%d (acks=all)", name, leader, b.topic, partitions[0], b.topic, partitions[1])
	if err := fault(ctx); err != nil {
		return nil, err
	}
	if err := b.progress(ctx, acksLoad); err != nil {
		return nil, err
	}
	for _, p := range b.producers {
		p.close()
		r, err := b.compare(ctx, p)
		if err != nil {
			return nil, err
		}
		r.Fault = name
		b.logf("%s, acks=%s: %d acknowledged, %d lost", name, r.Acks, r.Acked, r.Lost)
		results = append(results, r)
	}
	return results, nil
}

// isolate cuts the leader off from the other brokers until they have elected new leaders, and then heals the network.
func (b *acksTrial) isolate(ctx context.Context) error {
	var errs []error
	for _, other := range without(b.cluster.Nodes(), b.leader) {
		errs = append(errs, b.cluster.Cut(b.leader, other), b.cluster.Cut(other, b.leader))
	}
	return errors.Join(append(errs, b.awaitOther(ctx), b.cluster.Heal())...)
}

// kill blocks replication from the leader until the followers are behind, kills it, waits for new leaders, and restarts it.
func (b *acksTrial) kill(ctx context.Context) error {
	var errs []error
	for _, other := range without(b.cluster.Nodes(), b.leader) {
		errs = append(errs, b.cluster.Cut(b.leader, other))
	}
	errs = append(errs, b.producers[0].await(ctx, acksBehind), b.cluster.Kill(b.leader), b.awaitOther(ctx), b.cluster.Heal(), b.cluster.Start(b.leader))
	return errors.Join(append(errs, b.cluster.AwaitServing(ctx, b.leader))...)
}

// pickLeader waits until all partitions have leaders, and returns a broker that leads at least two, with those partitions.
func (b *acksTrial) pickLeader(ctx context.Context) (leader int32, partitions []int32, err error) {
	err = b.until(ctx, b.client, func(led map[int32][]int32) bool {
		total := 0
		leader, partitions = 0, nil
		for node, of := range led {
			total += len(of)
			if len(of) >= 2 && (len(of) > len(partitions) || node < leader) {
				leader, partitions = node, of
			}
		}
		return total == acksPartitions && len(partitions) >= 2
	})
	return leader, partitions, err
}

// awaitOther waits until the brokers other than b.leader report that all partitions have a leader and that b.leader leads none.
func (b *acksTrial) awaitOther(ctx context.Context) error {
	var seeds []string
	for i, node := range b.cluster.Nodes() {
		if node != b.leader {
			seeds = append(seeds, b.cluster.Bootstrap()[i])
		}
	}
	client, err := newClient(seeds)
	if err != nil {
		return err
	}
	defer client.Close()
	return b.until(ctx, client, func(led map[int32][]int32) bool {
		total := 0
		for _, of := range led {
			total += len(of)
		}
		return len(led[b.leader]) == 0 && total == acksPartitions
	})
}

// until polls the topic's metadata until ok accepts the map from each leader to its partitions, or ctx is done. It
// queries only the client's seed brokers, in round-robin order.
func (b *acksTrial) until(ctx context.Context, client *kgo.Client, ok func(led map[int32][]int32) bool) error {
	seeds, attempts := client.SeedBrokers(), 0
	return retry(ctx, func(ctx context.Context) error {
		led := map[int32][]int32{}
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &b.topic}}
		raw, err := seeds[attempts%len(seeds)].RetriableRequest(ctx, req)
		attempts++
		if resp, ok := raw.(*kmsg.MetadataResponse); ok && err == nil && len(resp.Topics) == 1 {
			for _, p := range resp.Topics[0].Partitions {
				if p.Leader >= 0 {
					led[p.Leader] = append(led[p.Leader], p.Partition)
				}
			}
		}
		if ok(led) {
			return nil
		}
		return fmt.Errorf("the partitions of %s are led by %v", b.topic, led)
	})
}

// progress waits until each of the two producers has received the given number of further acknowledgements.
func (b *acksTrial) progress(ctx context.Context, more int) error {
	for _, p := range b.producers {
		if err := p.await(ctx, more); err != nil {
			return err
		}
	}
	return nil
}

// compare reads a producer's partition and counts the acknowledged records that are missing from it.
func (b *acksTrial) compare(ctx context.Context, p *ackedProducer) (AcksResult, error) {
	acked := p.acked.History() // taken before the read, because a closed client may still deliver acknowledgements
	there, err := b.read(ctx, p.partition)
	if err != nil {
		return AcksResult{}, err
	}
	r := AcksResult{Acks: p.acks, Acked: len(acked), Gone: []string{}}
	for _, a := range acked {
		if there[a.Value] {
			continue
		}
		if r.Lost++; r.Lost <= 3 {
			r.Gone = append(r.Gone, fmt.Sprintf("%s, acknowledged at %s-%d@%d", a.Value, b.topic, p.partition, a.Offset))
		}
	}
	return r, nil
}

// read writes a sentinel record to a partition with acks=all, and returns the set of values read up to it. That covers
// everything committed, even if followers were briefly behind.
func (b *acksTrial) read(ctx context.Context, partition int32) (map[string]bool, error) {
	start := map[string]map[int32]kgo.Offset{b.topic: {partition: kgo.NewOffset().AtStart()}}
	client, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Bootstrap()...), kgo.ClientID(checkers.Verify),
		kgo.ConsumePartitions(start), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	end := &kgo.Record{Topic: b.topic, Partition: partition, Value: []byte("end")}
	if err := client.ProduceSync(ctx, end).FirstErr(); err != nil {
		return nil, fmt.Errorf("write to the end of %s-%d: %w", b.topic, partition, err)
	}
	there := map[string]bool{}
	for at := int64(0); at < end.Offset; {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil, fmt.Errorf("read %s-%d to %d, came to %d: %w", b.topic, partition, end.Offset, at, context.Cause(ctx))
		}
		fetches.EachRecord(func(r *kgo.Record) {
			there[string(r.Value)] = true
			at = r.Offset + 1
		})
	}
	return there, nil
}

// An ackedProducer writes as fast as a small window allows, and records the acknowledgements.
type ackedProducer struct {
	partition int32
	acks      string
	client    *kgo.Client
	acked     *verify.Recorder // has an event for each acknowledgement
	stop      context.CancelFunc
	writing   sync.WaitGroup
	closing   sync.Once
}

func newAckedProducer(bootstrap []string, topic string, partition int32, acks, name string) (*ackedProducer, error) {
	options := []kgo.Opt{
		kgo.SeedBrokers(bootstrap...), kgo.MetadataMinAge(20 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MaxBufferedRecords(20), kgo.ClientID(checkers.Verify),
	}
	if acks == "1" {
		options = append(options, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &ackedProducer{partition: partition, acks: acks, client: client, acked: verify.NewRecorder(), stop: stop}
	p.writing.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			value := fmt.Sprintf("%s/acks=%s/%d", strings.ReplaceAll(name, " ", "-"), acks, n)
			client.Produce(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)}, func(r *kgo.Record, err error) {
				if err == nil {
					p.acked.Add(verify.Event{Kind: verify.Ack, Value: value, Offset: r.Offset})
				}
			})
		}
	})
	return p, nil
}

// await blocks until the given number of further records has been acknowledged, or ctx is done.
func (p *ackedProducer) await(ctx context.Context, more int) error {
	want := p.acked.Tally().Acked + more
	if err := p.acked.Await(ctx, func(t verify.Tally) bool { return t.Acked >= want }); err != nil {
		return fmt.Errorf("the producer with acks=%s got only %d of %d acknowledgements: %w", p.acks, p.acked.Tally().Acked, want, err)
	}
	return nil
}

// close stops the producer and waits for its goroutine. It may be called more than once.
func (p *ackedProducer) close() {
	p.closing.Do(func() {
		p.stop()
		p.client.Close()
		p.writing.Wait()
	})
}
