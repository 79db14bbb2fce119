package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/internal/checkers"
)

const partitionsOfTopic = 3

// Options configures a load.
type Options struct {
	Brokers            []string      // bootstrap addresses
	TransactionTimeout time.Duration // of the transactional producers
	Seed               uint64        // determines the clients' choices, but not their timing
	Settle             time.Duration // how long after its timeout an abandoned transaction may still appear open; 0 means 1 s
	Name               string        // prefix of every topic, group and transactional id; "" means "verify"

	Dial func(ctx context.Context, network, address string) (net.Conn, error) // nil for TCP
	// factor by which the clients' pauses are lengthened; 0 means 1
	Pace int
	Mishaps
	Transactors int // number of additional transactional producers
	Rate        int // records per second of each idempotent producer; 0 means as many as the pauses allow
	// nil means append, etl, idem and churn, without the processes that poll in transactions or come and go
	Workloads []string
	Upgrades  bool                      // also run the workload upgrade
	Shares    bool                      // also run the workload share
	Lock      time.Duration             // record lock duration of the share group; 0 means 15 s, Kafka's default minimum
	Racks     []string                  // assigned in round-robin order to readers and groups as client.rack; nil for none
	Shrinking bool                      // also write to topics from which the brokers drop records
	Only      func(process string) bool // selects the processes to run; nil for all. A complete load needs at least one of each kind

	// Style selects the request versions, group protocols and retries of the clients.
	Style Style
	// NoDeadLetters gives the share group no dead-letter topic, even if the brokers support one.
	NoDeadLetters bool
	// TV1 must be set if the brokers' transaction.version is below 2. Such brokers also accept the request versions of
	// KIP-890, but a client that mixes both protocols can get a false confirmation of its commit.
	TV1 bool
	// LateTV1 sends late copies of transactional requests although TV1 is set. No broker can recognize them with that
	// protocol, so the anomalies that follow need not be the broker's fault.
	LateTV1 bool
	// Offered has the request versions of the brokers; nil means the newest. The load adapts to older versions of
	// CreateTopics and ListOffsets. The caller must leave out the workloads that need more than is offered.
	Offered *kversion.Versions
}

// offers reports whether the brokers support the given version of an API, or a newer one.
func (o *Options) offers(key kmsg.Key, version int16) bool {
	if o.Offered == nil {
		return true
	}
	newest, ok := o.Offered.LookupMaxKeyVersion(key.Int16())
	return ok && newest >= version
}

// copiesTransactions reports whether transactional clients get late copies of their requests.
func (o *Options) copiesTransactions() bool { return !o.TV1 || o.LateTV1 }

// names are the topics and groups of a load.
type names struct {
	base         string
	plain        string // topic of the idempotent producers
	transactions string // topic of the transactional producers
	derived      string // topic that the group pipe derives from transactions
	bank         string // topic of the transfers
	topics       []string
	pipe         string // group
	readers      string // group that reads plain and commits without transactions
	upgraded     string // group that reads all topics, and changes its protocol
	offsets      string // group without members; transactors commit offsets of plain for it
	shared       string // share group that reads all topics
	deadLetters  string // dead-letter topic of the share group; "" if it has none
}

func namesOf(name string) names {
	n := names{
		base:  name,
		plain: name + "-plain", transactions: name + "-transactions", derived: name + "-derived", bank: name + "-bank",
		pipe: name + "-etl", readers: name + "-readers", upgraded: name + "-upgraded", offsets: name + "-offsets",
		shared: name + "-shared",
	}
	n.topics = []string{n.plain, n.transactions, n.derived}
	return n
}

// A Load is a set of running clients: idempotent producers, transactional producers of both protocols (KIP-98,
// KIP-890), a pipeline that consumes, transforms and produces in transactions, a group that commits without
// transactions, tailing readers of each isolation level, and a watcher that polls the log end offsets, the groups'
// offsets and producer ids.
//
// Its clients keep running whatever happens to the brokers. They record their actions and results in a Recorder.
type Load struct {
	options  Options
	recorder *Recorder
	names    names

	writers, pipes, members, followers workGroup
	copies                             sync.WaitGroup // goroutines that send late copies of requests
	calm                               atomic.Bool    // no more client faults are injected
	live                               sync.Map       // the keys are the *clientSession values that have not ended
}

// A workGroup is a set of goroutines that are stopped together.
type workGroup struct {
	cancel context.CancelFunc
	group  sync.WaitGroup
	mu     sync.Mutex // guards the fields below
	errs   []error
}

// run starts work in a new goroutine of the group, and keeps its error for stop.
func (c *workGroup) run(ctx context.Context, work func(context.Context) error) {
	c.group.Go(func() {
		if err := work(ctx); err != nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.errs = append(c.errs, err)
		}
	})
}

// stop cancels the group's goroutines, waits for them, and returns their errors. These are failures of the load itself,
// such as a client that could not be created; errors from brokers go into the history.
func (c *workGroup) stop() error {
	c.cancel()
	c.group.Wait()
	return errors.Join(c.errs...)
}

// Start starts a client workload against the brokers in o: it creates the topics and starts the producers and
// consumers, which record their events in r.
func Start(ctx context.Context, r *Recorder, o Options) (*Load, error) {
	o.Name, o.Settle, o.Pace = cmp.Or(o.Name, "verify"), cmp.Or(o.Settle, time.Second), max(o.Pace, 1)
	o.Lock = cmp.Or(o.Lock, 15*time.Second)
	if o.Dial == nil {
		o.Dial = new(net.Dialer).DialContext
	}
	l := &Load{options: o, recorder: r, names: namesOf(o.Name)}
	if l.does(Bank) {
		l.names.topics = append(l.names.topics, l.names.bank)
	}
	if err := l.createTopics(ctx, nil, l.names.topics...); err != nil {
		return nil, err
	}
	if l.does(ETL) {
		r.Add(Event{Kind: Pipeline, Group: l.names.pipe, Topic: l.names.transactions, To: l.names.derived})
	}
	if l.does(Share) {
		if err := l.startSharing(ctx); err != nil {
			return nil, err
		}
	}
	start := func(c *workGroup) context.Context {
		inner, cancel := context.WithCancel(ctx)
		c.cancel = cancel
		return inner
	}
	followers, pipes, members, writers := start(&l.followers), start(&l.pipes), start(&l.members), start(&l.writers)
	l.followers.run(followers, l.watch)
	l.followers.run(followers, func(ctx context.Context) error { return l.follow(ctx, readerCommitted, kgo.ReadCommitted()) })
	l.followers.run(followers, func(ctx context.Context) error { return l.follow(ctx, readerAll, kgo.ReadUncommitted()) })
	under := map[*workGroup]context.Context{&l.pipes: pipes, &l.members: members, &l.writers: writers}
	for _, p := range l.processes() {
		if l.runs(p) {
			p.group.run(under[p.group], func(ctx context.Context) error { return p.work(ctx, p.name) })
		}
	}
	if o.Shrinking {
		if err := l.startShrinking(ctx, writers); err != nil {
			return nil, errors.Join(err, l.writers.stop(), l.pipes.stop(), l.members.stop(), l.followers.stop())
		}
	}
	return l, nil
}

func (l *Load) createTopics(ctx context.Context, configs map[string]*string, topics ...string) error {
	client, err := l.client()
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	replicas, err := l.replicationFactor(ctx, admin)
	if err != nil {
		return err
	}
	created, err := admin.CreateTopics(ctx, partitionsOfTopic, replicas, configs, topics...)
	if err != nil {
		return fmt.Errorf("create the topics of the load: %w", err)
	}
	for _, t := range created.Sorted() {
		if t.Err != nil && !errors.Is(t.Err, kerr.TopicAlreadyExists) {
			return fmt.Errorf("create topic %s: %w", t.Topic, t.Err)
		}
	}
	return nil
}

// replicationFactor returns -1, which selects the brokers' default. CreateTopics has no such value before v4 (KIP-464), so
// it then returns the number of brokers, at most 3.
func (l *Load) replicationFactor(ctx context.Context, admin *kadm.Client) (int16, error) {
	if l.options.offers(kmsg.CreateTopics, 4) {
		return -1, nil
	}
	brokers, err := admin.ListBrokers(ctx)
	if err != nil {
		return 0, fmt.Errorf("list the brokers: %w", err)
	}
	return int16(min(len(brokers), 3)), nil
}

// dialTimeout is how long a client keeps dialing a broker that is down.
const dialTimeout = 3 * time.Second

// clientOf creates the Kafka client for sess, one lifetime of a simulated application. The client is closed when sess ends.
func (l *Load) clientOf(sess *clientSession, options ...kgo.Opt) (*kgo.Client, error) {
	client, err := l.client(append(sess.options(l.dialAgain), options...)...)
	if err == nil {
		sess.setClient(client)
	}
	return client, err
}

// options returns the client options that tie a client to the session: its context, and a wrapper of dial through which
// the session injects faults.
func (sess *clientSession) options(dial func(context.Context, string, string) (net.Conn, error)) []kgo.Opt {
	return []kgo.Opt{kgo.WithContext(sess.body), kgo.Dialer(sess.dial(dial))}
}

// client creates a Kafka client that survives broker restarts and reconnects quickly: it retries every 20 ms, up to 1000 times.
func (l *Load) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(l.baseOptions(), options...)...)
}

func (l *Load) baseOptions() []kgo.Opt {
	options := []kgo.Opt{
		kgo.SeedBrokers(l.options.Brokers...), kgo.ClientID(checkers.Verify),
		kgo.RetryBackoffFn(func(int) time.Duration { return l.pause(20 * time.Millisecond) }),
		kgo.RequestRetries(1000), kgo.RetryTimeout(10 * time.Second), kgo.MetadataMinAge(20 * time.Millisecond),
		kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.FetchMaxWait(500 * time.Millisecond), kgo.Dialer(l.dialAgain),
	}
	if l.options.Style == DefaultStyle {
		options = append(options, kgo.StopProducerOnDataLossDetected())
	}
	return options
}

// dialAgain dials repeatedly, for up to dialTimeout, until a restarting broker is back. Otherwise franz-go would fail
// the request, but a request whose response was lost should be retried: that is how duplicates arise.
func (l *Load) dialAgain(ctx context.Context, network, address string) (conn net.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	l.paced(ctx, 10*time.Millisecond, func() bool {
		conn, err = l.options.Dial(ctx, network, address)
		return err != nil
	})
	return conn, err
}

// random returns a generator seeded from the load's seed and the process name, so that the same seed lets each process
// make the same choices.
func (l *Load) random(process string) *rand.Rand {
	var id uint64
	for _, b := range []byte(process) {
		id = id*31 + uint64(b)
	}
	return rand.New(rand.NewPCG(l.options.Seed, id))
}

// sessions simulates an application that keeps restarting: it calls session repeatedly, each time with a new name
// (process/n) and clientSession, until it returns an error or ctx is done. It paces the calls, so that a broker that is
// down is not retried too fast.
func (l *Load) sessions(ctx context.Context, process string, session func(name string, sess *clientSession) error) (err error) {
	n := 0
	l.paced(ctx, 20*time.Millisecond, func() bool {
		name := fmt.Sprintf("%s/%d", process, n)
		sess := l.newSession(ctx, process, name)
		watching := sess.closeIfStuck()
		err = session(name, sess)
		watching()
		if !sess.kept {
			sess.end()
		}
		n++
		return err == nil && ctx.Err() == nil
	})
	return err
}

// granted obtains the client's producer id and epoch, and records them as a Grant event of the session.
func (l *Load) granted(ctx context.Context, client *kgo.Client, session string) error {
	_, err := l.grant(ctx, client, session)
	return err
}

// grant is like granted, and also returns the event.
func (l *Load) grant(ctx context.Context, client *kgo.Client, session string) (e Event, err error) {
	e = Event{Kind: Grant, Since: l.recorder.Now(), Process: session}
	if e.ProducerID, e.Epoch, err = client.ProducerID(ctx); err == nil {
		l.recorder.Add(e)
	}
	return e, err
}

// send records a Send event, produces e's value asynchronously, and records the result as an Ack or Fail event. It then
// calls done with the error.
func (l *Load) send(ctx context.Context, client *kgo.Client, session string, e Event, done func(error)) {
	e.Kind, e.Process = Send, session
	l.recorder.Add(e)
	record := &kgo.Record{Topic: e.Topic, Partition: e.Partition, Key: []byte(e.Source), Value: []byte(e.Value)}
	client.Produce(ctx, record, func(r *kgo.Record, err error) {
		e.Kind, e.Partition, e.Offset = Ack, r.Partition, r.Offset
		if err != nil {
			e.Kind, e.Offset, e.Error = Fail, 0, err.Error()
		}
		l.recorder.Add(e)
		done(err)
	})
}

// pause returns d multiplied by Options.Pace, the factor that slows the clients down. It does not sleep.
func (l *Load) pause(d time.Duration) time.Duration { return d * time.Duration(l.options.Pace) }

// paced calls work at most once per interval every, multiplied by Options.Pace, until ctx is done or work returns false.
func (l *Load) paced(ctx context.Context, every time.Duration, work func() bool) {
	ticker := time.NewTicker(l.pause(every))
	defer ticker.Stop()
	for work() {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// Targets lists the resources whose brokers a nemesis targets.
type Targets struct {
	Topics           []string
	Groups           []string
	TransactionalIDs []string
	ShareGroups      []string // a subset of Groups; their share partitions also have coordinators
}

// Targets returns the topics, groups and transactional ids that the load uses.
func (l *Load) Targets() Targets {
	var shared []string
	if l.does(Share) {
		shared = append(shared, l.names.shared)
	}
	return Targets{
		Topics: l.names.topics, Groups: l.groups(), ShareGroups: shared,
		TransactionalIDs: []string{l.options.Name + "-tv2-0", l.options.Name + "-tv2-1", l.options.Name + "-tv1-0"},
	}
}

// groups returns the names of the load's consumer and share groups.
func (l *Load) groups() []string {
	groups := []string{l.names.pipe, l.names.readers, l.names.offsets}
	if l.does(Upgrade) {
		groups = append(groups, l.names.upgraded)
	}
	if l.does(Share) {
		groups = append(groups, l.names.shared)
	}
	return groups
}
