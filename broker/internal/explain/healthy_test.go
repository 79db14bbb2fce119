package explain_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/internal/explain"
	"github.com/oncelog/oncelog/internal/sweep"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/testseed"
)

var mixtures = flag.Int("mixtures", 8, "how many mixtures TestHealthyMixtures draws")

// A healthyProgram describes a correct consumer. Each has a group of its own.
type healthyProgram struct {
	inputs  []string
	commits string // "timer", "poll" or "transaction"
	batch   int    // the records of a poll
	// outputs returns the topics to which it copies a record.
	outputs   func(*kgo.Record) []string
	changelog string // which it reads when it gets partitions
}

var healthyPrograms = map[string]healthyProgram{
	"timer":  {inputs: []string{"input"}, commits: "timer", batch: 2},
	"record": {inputs: []string{"input"}, commits: "poll", batch: 1},
	"batch":  {inputs: []string{"outbox"}, commits: "poll", batch: 5},
	"table":  {inputs: []string{"compacted"}, commits: "timer", batch: 1},
	"copy":   {inputs: []string{"input"}, commits: "transaction", batch: 3, outputs: everyNth(1, "copies")},
	"filter": {inputs: []string{"outbox"}, commits: "transaction", batch: 2, outputs: everyNth(7, "rare")},
	"mail":   {inputs: []string{"input", "mail-retry"}, commits: "poll", batch: 1, outputs: everyNth(5, "mail-retry")},
	"sum": {inputs: []string{"input", "sum-repartition"}, commits: "transaction", batch: 4, changelog: "sum-changelog",
		outputs: func(r *kgo.Record) []string {
			return map[string][]string{"input": {"sum-repartition"}, "sum-repartition": {"sum-changelog", "sums"}}[r.Topic]
		}},
}

func everyNth(n int64, output string) func(*kgo.Record) []string {
	return func(r *kgo.Record) []string {
		if r.Offset%n != 0 || r.Topic == output {
			return nil
		}
		return []string{output}
	}
}

// A healthyRun runs healthy programs on one broker. All have the default client id of franz-go.
type healthyRun struct {
	*stage
	mu        sync.Mutex
	processed map[string]bool
}

// check is like must, for any goroutine.
func (m *healthyRun) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Error(err)
	}
}

// ensure creates topics as programs do at each start, and accepts that they exist.
func (m *healthyRun) ensure(client *kgo.Client, names ...string) {
	admin := kadm.NewClient(client)
	for _, name := range names {
		_, err := admin.ListTopics(m.t.Context(), name)
		m.check(err)
		settings := map[string]*string{}
		if name == "compacted" || strings.HasSuffix(name, "-changelog") {
			settings = map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("5000")}
		}
		if _, err = admin.CreateTopic(m.t.Context(), 2, 1, settings, name); !errors.Is(err, kerr.TopicAlreadyExists) {
			m.check(err)
		}
	}
}

// repeat calls step until the result is called, and then end.
func (m *healthyRun) repeat(step func(context.Context), end func()) (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		defer end()
		for ctx.Err() == nil && !m.t.Failed() {
			step(ctx)
		}
	})
	return func() { cancel(); running.Wait() }
}

// startProducer writes a few records each second. The outbox has a relay with transactions, and the compacted topic has tombstones.
func (m *healthyRun) startProducer(name string) (stop func()) {
	options := map[string][]kgo.Opt{"outbox": {kgo.TransactionalID("relay")}, "compacted": {kgo.DisableIdempotentWrite()}}[name]
	client, err := kgo.NewClient(m.optionsFor("kgo", options...)...)
	m.must(err)
	m.ensure(client, name)
	return m.repeat(func(context.Context) {
		var records []*kgo.Record
		for i := range 4 {
			records = append(records, &kgo.Record{Topic: name, Key: fmt.Append(nil, i), Value: fmt.Append(nil, time.Now())})
		}
		if name == "compacted" {
			records[time.Now().Second()%len(records)].Value = nil
		}
		if name == "outbox" {
			m.check(client.BeginTransaction())
		}
		m.check(client.ProduceSync(m.t.Context(), records...).FirstErr())
		if name == "outbox" {
			m.check(client.EndTransaction(m.t.Context(), kgo.TryCommit))
		}
		time.Sleep(time.Second)
	}, client.Close)
}

// startInstance starts one more member of the named program.
func (m *healthyRun) startInstance(name string, number int, balancer kgo.Opt) (stop func()) {
	p, ctx := healthyPrograms[name], m.t.Context()
	m.ensure(m.client("kgo"), p.inputs...)
	options := m.optionsFor("kgo", balancer, kgo.ConsumerGroup(name), kgo.ConsumeTopics(p.inputs...), kgo.AllowAutoTopicCreation(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond))
	if p.changelog != "" {
		m.ensure(m.client("kgo"), p.changelog)
		m.fetchFrom("kgo", p.changelog, 0, true)
	}
	if p.commits == "transaction" { // without BlockRebalanceOnPoll, because End can wait for a revocation
		session, err := kgo.NewGroupTransactSession(append(options, kgo.TransactionalID(fmt.Sprint(name, number)))...)
		m.must(err)
		return m.repeat(func(running context.Context) {
			if records := session.PollRecords(running, p.batch).Records(); len(records) > 0 {
				m.check(session.Begin())
				m.work(session.Client(), p, records)
				committed, err := session.End(ctx, kgo.TryCommit)
				if m.check(err); committed {
					m.note(name, records)
				}
			}
		}, session.Close)
	}
	// The timer is checked in each poll, as in Java. That of kgo can wait for a mutex during a join, which stops the virtual time.
	client, err := kgo.NewClient(append(options, kgo.BlockRebalanceOnPoll(), kgo.AutoCommitMarks(), kgo.AutoCommitInterval(time.Hour))...)
	m.must(err)
	committed := time.Now()
	return m.repeat(func(running context.Context) {
		defer client.AllowRebalance()
		records := client.PollRecords(running, p.batch).Records()
		if len(records) == 0 || putBack(client, records[0]) {
			return
		}
		m.work(client, p, records)
		m.note(name, records)
		if client.MarkCommitRecords(records...); p.commits == "poll" || time.Since(committed) >= 5*time.Second {
			m.check(client.CommitMarkedOffsets(ctx))
			committed = time.Now()
		}
	}, client.Close)
}

// putBack seeks back to a record of the retry topic that is not due yet, and reports whether it has.
func putBack(client *kgo.Client, r *kgo.Record) bool {
	if r.Topic != "mail-retry" || time.Since(r.Timestamp) > time.Second {
		return false
	}
	time.Sleep(400 * time.Millisecond)
	client.SetOffsets(map[string]map[int32]kgo.EpochOffset{r.Topic: {r.Partition: {Epoch: -1, Offset: r.Offset}}})
	return true
}

func (m *healthyRun) work(client *kgo.Client, p healthyProgram, records []*kgo.Record) {
	for _, r := range records {
		time.Sleep(170 * time.Millisecond)
		if p.outputs != nil {
			for _, output := range p.outputs(r) {
				m.check(client.ProduceSync(m.t.Context(), &kgo.Record{Topic: output, Key: r.Key, Value: r.Value}).FirstErr())
			}
		}
	}
}

// note fails the test if a program has processed a record before, because it would then not be healthy.
func (m *healthyRun) note(program string, records []*kgo.Record) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range records {
		key := fmt.Sprintf("%s has processed %s:%d@%d", program, r.Topic, r.Partition, r.Offset)
		if m.processed[key] {
			m.t.Error(key, "twice")
		}
		m.processed[key] = true
	}
}

// wantNoEntry runs why while the programs go on, and counts its other lines in seen.
func (m *healthyRun) wantNoEntry(meanwhile func(), seen map[string]int) {
	summary, text := m.summaryOf(explain.Query{Events: func(context.Context) ([]event.Event, []string, error) {
		defer meanwhile()
		return m.ring.Kept(), nil, nil
	}}, 5)
	if len(summary.Entries) > 0 {
		m.t.Error(text)
	}
	wantOnlyTheAccount(m.t, explain.Brief(summary, false))
	for _, note := range summary.Unknown {
		switch {
		case strings.Contains(note, "do not show their group"):
			seen["with an unknown group"]++
		case strings.Contains(note, "do not show its input"):
			seen["with an unknown input"]++
		default:
			m.t.Error(note)
		}
	}
	seen["answers"]++
	seen["with records fetched ahead"] += strings.Count(text, "Sent again after a clean stop")
}

// play starts some programs, and then restarts and scales them.
func (m *healthyRun) play(random *rand.Rand, seen map[string]int) {
	names := slices.Sorted(maps.Keys(healthyPrograms))
	random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = names[:2+random.IntN(3)]
	pause := func() { time.Sleep(time.Duration(1500+random.IntN(4000)) * time.Millisecond) }
	producers, instances, balancers := map[string]func(){}, map[string][]func(){}, map[string]kgo.Opt{}
	defer func() {
		for _, stop := range slices.AppendSeq(slices.Concat(slices.Collect(maps.Values(instances))...), maps.Values(producers)) {
			stop()
		}
	}()
	add := func(name string) {
		instances[name] = append(instances[name], m.startInstance(name, len(instances[name]), balancers[name]))
	}
	for _, name := range names {
		if input := healthyPrograms[name].inputs[0]; producers[input] == nil {
			producers[input] = m.startProducer(input)
		}
		// A commit during a classic cooperative rebalance waits for a mutex of kgo, which would stop the virtual time.
		balancers[name] = []kgo.Opt{eager, newProtocol}[random.IntN(2)]
		add(name)
		time.Sleep(time.Duration(random.IntN(500)) * time.Millisecond)
	}
	change := func() {
		name, step := names[random.IntN(len(names))], []string{"restart", "restart", "up", "down"}[random.IntN(4)]
		m.t.Log(time.Now().UTC().Format(time.StampMilli), name, step)
		if last := len(instances[name]) - 1; step != "up" && last >= 0 {
			instances[name][last]()
			instances[name] = instances[name][:last]
		}
		if step != "down" {
			add(name)
		}
		pause()
	}
	pause()
	for range 2 {
		for range 3 {
			change()
		}
		m.wantNoEntry(change, seen)
	}
}

// cleanUp deletes the groups and the topics, and then resets the broker, as tests do.
func (m *healthyRun) cleanUp() {
	ctx, admin := m.t.Context(), kadm.NewClient(m.client("kgo"))
	_, err := admin.DeleteGroups(ctx, slices.Sorted(maps.Keys(healthyPrograms))...) // some have never existed
	m.must(err)
	_, err = admin.DeleteTopics(ctx, "input", "outbox", "compacted", "copies", "rare", "mail-retry", "sums")
	m.must(err)
	wantOnlyTheAccount(m.t, m.brief())
	m.must(m.servers[0].Reset(ctx))
	wantOnlyTheAccount(m.t, m.brief())
}

func TestHealthyMixtures(t *testing.T) {
	seed, seen := testseed.Get(t), map[string]int{}
	for _, n := range sweep.Range(0, *mixtures) {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &healthyRun{stage: newStage(t, 1, nil), processed: map[string]bool{}}
				if m.play(rand.New(rand.NewPCG(uint64(seed), uint64(n))), seen); len(m.processed) == 0 {
					t.Error("no record was processed")
				}
				m.cleanUp()
			})
		})
	}
	t.Log(seen)
}
