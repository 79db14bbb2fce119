package await_test

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/sleep"
)

// A plant is a broker with workers, in virtual time.
type plant struct {
	stage
	notes   *notebook
	ctx     context.Context // ends with the test
	running sync.WaitGroup
}

// inPlant runs test on a broker with the settings, which are pairs such as "a=1 b=2".
func inPlant(t *testing.T, settings string, test func(*plant)) {
	inPlantOf(t, 0, settings, test)
}

// inPlantOf is like inPlant for a cluster, unless brokers is 0.
func inPlantOf(t *testing.T, brokers int, settings string, test func(*plant)) {
	synctest.Test(t, func(t *testing.T) {
		options := brokertest.Options{Logger: slog.New(slog.DiscardHandler), Properties: map[string]string{}}
		for pair := range strings.FieldsSeq(settings) {
			name, value, _ := strings.Cut(pair, "=")
			options.Properties[name] = value
		}
		for topic := range strings.FieldsSeq("orders receipts retry retry2 dead beats prices sales-changelog") {
			options.Topics = append(options.Topics, broker.NewTopic{Name: topic, Partitions: 1})
		}
		ctx, cancel := context.WithCancel(t.Context())
		p := &plant{notes: &notebook{T: t}, ctx: ctx}
		if brokers == 0 {
			p.stage = newStage(t, brokertest.Start(p.notes, options))
		} else {
			p.stage = newStage(t, brokertest.StartCluster(p.notes, brokers, options).Servers[0])
		}
		defer p.running.Wait()
		defer cancel()
		test(p)
	})
}

// A worker copies each record of a topic to another. The zero value is the group billing, which reads orders from their
// start, writes receipts, and then commits.
type worker struct {
	group, client, from, to string
	options                 []kgo.Opt

	late, work time.Duration // before it starts, and before each write
	relay      time.Duration // if not 0, it commits first, and writes that much later
	interval   time.Duration // if not 0, it commits on a timer
	assigns    bool          // it is no member of its group
	transacts  bool
	noCommit   string // a value that it does not commit; "*" for all
	onRecord   ending // what a record does to it
}

type ending int

const (
	survives ending = iota
	crashes         // it closes its consumer
	dies            // it loses its connections
)

// latest makes a consumer skip the records that are there.
var latest = kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())

// A process is a running worker.
type process struct {
	worker
	*plant
	cancel context.CancelFunc
	ended  chan struct{}

	mu     sync.Mutex
	conns  []net.Conn
	killed bool
}

func (p *plant) start(w worker) *process {
	w.group, w.from, w.to = cmp.Or(w.group, "billing"), cmp.Or(w.from, "orders"), cmp.Or(w.to, "receipts")
	ctx, cancel := context.WithCancel(p.ctx)
	pr := &process{worker: w, plant: p, cancel: cancel, ended: make(chan struct{})}
	p.running.Go(func() {
		defer close(pr.ended)
		if sleep.For(ctx, w.late) {
			pr.run(ctx)
		}
	})
	return pr
}

func (p *process) stop() {
	p.cancel()
	<-p.ended
}

func (p *process) kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.killed = true
	for _, c := range p.conns {
		_ = c.Close() // the client may have closed it
	}
	p.cancel()
}

func (p *process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := p.server.Dial(ctx, network, address)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil && p.killed {
		return nil, errors.Join(errors.New("the process is dead"), c.Close())
	} else if err == nil {
		p.conns = append(p.conns, c)
	}
	return c, err
}

func (p *process) clientOptions() []kgo.Opt {
	options := []kgo.Opt{
		kgo.SeedBrokers(p.server.Address()), kgo.Dialer(p.dial), kgo.ClientID(cmp.Or(p.worker.client, p.group)), kgo.DisableClientMetrics(),
		kgo.ConsumeTopics(p.from), kgo.ProducerLinger(0), kgo.MetadataMinAge(backoff), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RetryBackoffFn(func(int) time.Duration { return backoff }),
	}
	switch {
	case p.assigns:
	case p.transacts:
		options = append(options, kgo.ConsumerGroup(p.group), kgo.TransactionalID(p.group))
	case p.interval > 0:
		options = append(options, kgo.ConsumerGroup(p.group), kgo.AutoCommitInterval(p.interval), kgo.GreedyAutoCommit())
	default:
		options = append(options, kgo.ConsumerGroup(p.group), kgo.DisableAutoCommit())
	}
	return append(options, p.options...)
}

func (p *process) run(ctx context.Context) {
	session, client, err := (*kgo.GroupTransactSession)(nil), (*kgo.Client)(nil), error(nil)
	if !p.transacts {
		client, err = kgo.NewClient(p.clientOptions()...)
	} else if session, err = kgo.NewGroupTransactSession(p.clientOptions()...); err == nil {
		client = session.Client()
	}
	if err != nil {
		p.Error(err)
		return
	}
	var closing sync.WaitGroup
	closing.Go(func() { // concurrently, because an idempotent write ignores its context
		<-ctx.Done()
		client.Close()
	})
	defer closing.Wait()
	defer p.cancel()
	for ctx.Err() == nil {
		for _, r := range client.PollRecords(ctx, 1).Records() {
			switch {
			case p.onRecord == dies:
				p.kill()
			case p.onRecord == crashes:
				return
			case !p.transacts:
				p.handle(ctx, client, r)
			case session.Begin() == nil:
				p.write(ctx, client, r, p.work)
				_, _ = session.End(ctx, kgo.TryCommit) // after a failure, it gets the record again
			}
		}
	}
}

func (p *process) handle(ctx context.Context, client *kgo.Client, r *kgo.Record) {
	if p.relay == 0 {
		p.write(ctx, client, r, p.work)
	}
	switch {
	case p.interval > 0, p.noCommit == "*", p.noCommit == string(r.Value):
	case p.assigns:
		_, _ = kadm.NewClient(client).CommitOffsets(ctx, p.group, kadm.OffsetsFromRecords(*r)) // it fails only at the end of the test
	default:
		_ = client.CommitRecords(ctx, r) // after a failure, it gets the record again
	}
	if p.relay > 0 {
		p.write(ctx, client, r, p.relay)
	}
}

func (p *process) write(ctx context.Context, client *kgo.Client, r *kgo.Record, after time.Duration) {
	if sleep.For(ctx, after) && p.to != "-" {
		_ = client.ProduceSync(ctx, &kgo.Record{Topic: p.to, Value: r.Value}) // the tests count the results
	}
}

// beat writes to a topic at an interval, until the test ends.
func (p *plant) beat(topic string, interval time.Duration) {
	client := p.stage.client(kgo.ProducerLinger(0))
	p.running.Go(func() {
		for sleep.For(p.ctx, interval) {
			client.ProduceSync(p.ctx, &kgo.Record{Topic: topic})
		}
	})
}

func (p *plant) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *plant) send(values ...string) {
	p.Helper()
	p.must(p.server.Send(p.ctx, "orders", values...))
}

func (p *plant) idle() {
	p.Helper()
	p.must(p.server.WaitUntilIdle(p.ctx))
}

// count returns the number of records that a read without a count finds.
func (p *plant) count(topic string) int {
	p.Helper()
	records, err := p.server.Records(p.ctx, topic, 0)
	p.must(err)
	return len(records)
}

// wantError checks that err has each of the texts, which are separated by "|". Without any, it must be nil.
func (p *plant) wantError(err error, texts string) {
	p.Helper()
	if (err == nil) != (texts == "") {
		p.Fatalf("error %v, want %q", err, texts)
	}
	for text := range strings.SplitSeq(texts, "|") {
		if absent, isAbsent := strings.CutPrefix(text, "!"); err != nil && strings.Contains(err.Error(), absent) == isAbsent {
			p.Errorf("error %q, want %q", err, text)
		}
	}
}
