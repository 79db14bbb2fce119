// Package bench measures a Kafka-compatible broker from the outside, as its clients would: its throughput, its latency,
// and the correctness of the data. A run creates a topic, puts load on it, checks the count, order and contents of its
// own records, and deletes the topic.
//
// It uses only franz-go, and none of this broker's code.
package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/internal/wire"
)

// Options configures a run: the benchmark, the connection to the cluster, and the progress output.
type Options struct {
	Kind     Kind
	Settings Settings
	Brokers  []string // as given, for the report
	Client   string   // name of the measuring program, for the report
	Dial     func(context.Context, ...kgo.Opt) (*kgo.Client, error)
	Timeout  time.Duration // for the steps around the load: listing offsets, reading the rest, deleting the topic
	Progress io.Writer     // receives one line per second; may be nil
}

// A run is one benchmark against one cluster.
//
// Canceling ctx ends the load. The later steps (reading the rest, checking, and deleting the topic) are bounded by
// Options.Timeout instead, so that an interrupted run still reports its results and leaves nothing behind.
type run struct {
	Options
	s        Settings
	id       uint64
	format   *valueFormat
	meter    *meter
	admin    *kadm.Client
	clients  []*kgo.Client // closed when the load ends
	senders  []*sender
	own      bool            // the run created the topic and deletes it
	begin    map[int32]int64 // end offsets before the run, or start offsets if it only reads; 0 if absent
	sources  sources
	stopping atomic.Bool
	report   Report
}

// Run runs one benchmark and returns its report. An error means that the run could not start or did not finish; the
// measurements and the result of the data check are in the report.
func Run(ctx context.Context, o Options) (Report, error) {
	if err := o.Settings.Check(o.Kind); err != nil {
		return Report{}, err
	}
	for _, addr := range o.Brokers {
		if err := checkLocal(ctx, addr, o.Settings.AllowRemote); err != nil {
			return Report{}, err
		}
	}
	client, err := o.Dial(ctx, kgo.AlwaysRetryEOF()) // also repeats a connection's first request, such as CreateTopics
	if err != nil {
		return Report{}, err
	}
	defer client.Close()
	r := &run{Options: o, s: o.Settings, id: rand.Uint64(), meter: newMeter(), admin: kadm.NewClient(client)}
	if err := r.describeCluster(ctx); err != nil {
		return Report{}, err
	}
	defer context.AfterFunc(ctx, func() { r.stopping.Store(true) })()
	prepare := r.createTopic
	if o.Kind == Consume && r.s.Records == 0 {
		prepare = r.findRecords
	}
	if err := prepare(ctx); err != nil {
		return Report{}, errors.Join(err, r.removeTopic(ctx))
	}
	r.format = newValueFormat(r.id, r.s.Size)
	r.report.Check.Stored, r.report.Check.Read = -1, -1
	switch o.Kind {
	case Produce:
		err = r.produce(ctx)
	case Consume:
		err = r.consume(ctx)
	case EndToEnd, Txn:
		err = r.sendAndRead(ctx)
	default:
		err = fmt.Errorf("%w: no benchmark is named %q", ErrSettings, o.Kind)
	}
	for _, client := range r.clients {
		client.Close()
	}
	if err == nil && r.s.Rack != "" {
		err = r.countFromFollowers(ctx)
	}
	err = errors.Join(err, r.removeTopic(ctx))
	r.finish(ctx, err)
	return r.report, err
}

// dial creates a client that is closed at the end of the benchmark run.
func (r *run) dial(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	client, err := r.Dial(ctx, opts...)
	if err == nil {
		r.clients = append(r.clients, client)
	}
	return client, err
}

// checkLocal returns an error if the broker at addr is not on this machine, unless remote is set.
func checkLocal(ctx context.Context, addr string, remote bool) error {
	if remote {
		return nil
	}
	err := conformance.Local(ctx, addr)
	if errors.Is(err, conformance.ErrRemote) {
		return fmt.Errorf("%w: a benchmark loads every broker; add --yes-this-cluster to run it there", err)
	}
	return err
}

// finish completes the report with the measurements, the settings and the check result. A non-nil err is recorded as a problem.
func (r *run) finish(ctx context.Context, err error) {
	r.meter.fill(&r.report)
	r.report.Settings = r.s
	r.report.Interrupted = ctx.Err() != nil
	c := &r.report.Check
	if err != nil {
		c.undecided = len(c.Problems) == 0
		c.problemf("the run was not finished: %v", err)
	}
	if c.Problems == nil {
		c.Problems = []string{}
	}
	c.OK = len(c.Problems) == 0
}

// describeCluster initializes the report with the cluster's id, brokers and Kafka version. It fails if a broker is not
// on this machine, unless that is allowed.
func (r *run) describeCluster(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	meta, err := r.admin.BrokerMetadata(ctx)
	if err != nil {
		return fmt.Errorf("ask for the brokers: %w", err)
	}
	for _, b := range meta.Brokers {
		if err := checkLocal(ctx, fmt.Sprintf("%s:%d", b.Host, b.Port), r.s.AllowRemote); err != nil {
			return fmt.Errorf("advertised by the cluster: %w", err)
		}
	}
	versions, err := r.admin.ApiVersions(ctx)
	if err != nil {
		return fmt.Errorf("ask for API versions: %w", err)
	}
	speaks := map[string]bool{}
	versions.Each(func(v kadm.BrokerApiVersions) {
		if v.Err == nil {
			speaks[wire.FirstRelease(v.Raw())] = true
		}
	})
	r.report = Report{
		Schema: Schema, Bench: r.Kind, Started: time.Now().UTC(), Client: r.Client + ", franz-go " + moduleVersion("github.com/twmb/franz-go"),
		Broker: Broker{
			Addresses: r.Brokers, ClusterID: meta.Cluster, Brokers: len(meta.Brokers),
			Speaks: strings.Join(slices.Sorted(maps.Keys(speaks)), ", "),
		},
	}
	return nil
}

// moduleVersion returns the version of a module that this program was built with, or "of unknown version".
func moduleVersion(path string) string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range info.Deps {
			if m.Path == path {
				return m.Version
			}
		}
	}
	return "of unknown version"
}

// cleanupContext returns a context for the steps after the benchmark's load, such as reading the rest and deleting the
// topic. It ignores the cancellation of ctx and expires after the run's Timeout.
func (r *run) cleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), r.Timeout)
}

// createTopic creates the topic of the run. If the settings name a topic that exists, it records that topic's partition
// count and end offsets instead.
func (r *run) createTopic(ctx context.Context) error {
	r.own = r.s.Topic == ""
	if r.own {
		r.s.Topic = fmt.Sprintf("oncelog-bench-%08x", uint32(r.id))
	}
	bounded, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	_, err := r.admin.CreateTopic(bounded, r.s.Partitions, r.s.Replicas, nil, r.s.Topic)
	exists := errors.Is(err, kerr.TopicAlreadyExists)
	if err == nil || r.own && exists { // only a repeated request can find a topic with the random name
		return nil
	}
	if !exists {
		return fmt.Errorf("create topic %s: %w", r.s.Topic, err)
	}
	return r.describeTopic(bounded)
}

// describeTopic records the partition count and the end offsets of the topic that the settings name.
func (r *run) describeTopic(ctx context.Context) error {
	meta, err := r.admin.Metadata(ctx, r.s.Topic)
	if err == nil {
		err = meta.Topics[r.s.Topic].Err
	}
	if err != nil {
		return fmt.Errorf("ask for topic %s: %w", r.s.Topic, err)
	}
	r.s.Partitions = int32(len(meta.Topics[r.s.Topic].Partitions))
	r.begin, err = r.offsets(ctx, r.admin.ListEndOffsets)
	return err
}

// findRecords prepares a run that only reads the topic of the settings, from its start. It fails if there are no records.
func (r *run) findRecords(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	err := r.describeTopic(ctx)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return fmt.Errorf("topic %s does not exist; to create and fill it, pass --records N", r.s.Topic)
	}
	if err != nil {
		return err
	}
	ends := r.begin
	r.begin, err = r.offsets(ctx, r.admin.ListStartOffsets)
	if err == nil && maps.Equal(r.begin, ends) {
		return fmt.Errorf("topic %s has no records; to write some first, pass --records N", r.s.Topic)
	}
	return err
}

// removeTopic deletes the benchmark's topic, even after an interrupt, unless the user named it in the settings.
func (r *run) removeTopic(ctx context.Context) error {
	if !r.own {
		return nil
	}
	ctx, cancel := r.cleanupContext(ctx)
	defer cancel()
	results, err := r.admin.DeleteTopics(ctx, r.s.Topic)
	if err == nil {
		err = results[r.s.Topic].Err
	}
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) { // a repeated request finds it gone
		return fmt.Errorf("topic %s could not be removed; remove it with oncelog topic delete %s: %w", r.s.Topic, r.s.Topic, err)
	}
	return nil
}

// offsets calls list, such as ListEndOffsets, for the run's topic and returns the offsets by partition.
func (r *run) offsets(ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error)) (map[int32]int64, error) {
	listed, err := list(ctx, r.s.Topic)
	if err == nil {
		err = listed.Error()
	}
	if err != nil {
		return nil, fmt.Errorf("ask for the offsets of %s: %w", r.s.Topic, err)
	}
	found := make(map[int32]int64, r.s.Partitions)
	listed.Each(func(o kadm.ListedOffset) { found[o.Partition] = o.Offset })
	return found, nil
}

// endsToRead returns the offset of each partition at which readers stop: the end offset, or the last stable offset in a
// transaction benchmark. A broker responds to EndTxn before it writes the markers, so it waits up to half the timeout
// for the last stable offsets to reach the end. They may never do so in an existing topic with others' open
// transactions.
func (r *run) endsToRead(ctx context.Context) (map[int32]int64, error) {
	enough := time.After(r.Timeout / 2)
	all, err := r.offsets(ctx, r.admin.ListEndOffsets)
	for r.Kind == Txn && err == nil {
		var ends map[int32]int64
		if ends, err = r.offsets(ctx, r.admin.ListCommittedOffsets); err != nil || maps.Equal(ends, all) {
			return ends, err
		}
		select {
		case <-enough:
			return ends, nil
		case <-time.After(10 * time.Millisecond):
		}
		all, err = r.offsets(ctx, r.admin.ListEndOffsets)
	}
	return all, err
}

// stored returns the number of records that were appended to the topic since the run began. It polls until there are at
// least want or the timeout passes, because records with acks=0 or acks=1 can appear late.
func (r *run) stored(ctx context.Context, want int64) (int64, error) {
	ctx, cancel := r.cleanupContext(ctx)
	defer cancel()
	for {
		ends, err := r.offsets(ctx, r.admin.ListEndOffsets)
		if err != nil {
			return 0, err
		}
		count := int64(0)
		for partition, end := range ends {
			count += end - r.begin[partition]
		}
		if count >= want || !sleep.For(ctx, 50*time.Millisecond) {
			return count, nil
		}
	}
}

// progress starts a goroutine that prints the figures of each second to r.Progress, until stop is called.
func (r *run) progress() (stop func()) {
	if r.Progress == nil {
		return func() {}
	}
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		for {
			select {
			case <-quit:
				fmt.Fprint(r.Progress, "\r\x1b[K")
				return
			case <-ticker.C:
			}
			if s, ok := r.meter.latest(); ok {
				fmt.Fprintf(r.Progress, "\r\x1b[K%ds  %d records/s  %s MB/s  p50 %s ms  p99 %s ms  errors %d",
					s.Second+1, s.Records, figure(float64(s.Bytes)/1e6), figure(s.P50), figure(s.P99), s.Errors)
			}
		}
	}()
	return func() { close(quit); <-done }
}
