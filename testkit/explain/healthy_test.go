package explain_test

import (
	"cmp"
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

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

var mixtures = flag.Int("mixtures", len(healthyPrograms), "how many mixtures TestHealthyMixtures draws")

// A healthyProgram describes a correct consumer. Each has a group of its own.
type healthyProgram struct {
	inputs  []string
	commits string // "timer", "poll" or "transaction"
	batch   int    // the records of a poll
	pauses  bool   // its partitions during each job, which discards what it has fetched ahead
	// outputs returns the topics to which it copies a record.
	outputs   func(*kgo.Record) []string
	changelog string // which it reads when it gets partitions
}

var healthyPrograms = map[string]healthyProgram{
	"timer":  {inputs: []string{"input"}, commits: "timer", batch: 2},
	"record": {inputs: []string{"input"}, commits: "poll", batch: 1},
	"batch":  {inputs: []string{"outbox"}, commits: "poll", batch: 5},
	"table":  {inputs: []string{"compacted"}, commits: "timer", batch: 1},
	"jobs":   {inputs: []string{"tasks"}, commits: "poll", batch: 1, pauses: true},
	"worker": {inputs: []string{"tasks"}, commits: "timer", batch: 1, pauses: true},
	"config": {inputs: []string{"settings"}, commits: "poll", batch: 1},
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
	losses    map[string]loss // the newest of each group
}

// A loss describes how a program began again after its group's offsets were deleted or had expired.
type loss struct {
	at     time.Time
	latest bool // it begins at the end where it finds no offset
}

// briefOffsets lets the offsets of a group expire a minute after its last member has left.
var briefOffsets = map[string]string{"offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "1000"}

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
		partitions := cmp.Or(map[string]int32{"tasks": 6}[name], 2)
		if _, err = admin.CreateTopic(m.t.Context(), partitions, 1, settings, name); !errors.Is(err, kerr.TopicAlreadyExists) {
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
// The settings are written only once.
func (m *healthyRun) startProducer(name string) (stop func()) {
	options := map[string][]kgo.Opt{"outbox": {kgo.TransactionalID("relay")}, "compacted": {kgo.DisableIdempotentWrite()}}[name]
	client, err := kgo.NewClient(m.optionsFor("kgo", options...)...)
	m.must(err)
	m.ensure(client, name)
	return m.repeat(func(running context.Context) {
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
		if time.Sleep(time.Second); name == "settings" {
			<-running.Done()
		}
	}, client.Close)
}

// startInstance starts one more member of the named program.
func (m *healthyRun) startInstance(name string, number int, balancer kgo.Opt) (stop func()) {
	p, ctx := healthyPrograms[name], m.t.Context()
	m.ensure(m.client("kgo"), p.inputs...)
	options := m.optionsFor("kgo", balancer, kgo.ConsumerGroup(name), kgo.ConsumeTopics(p.inputs...), kgo.AllowAutoTopicCreation(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond))
	if m.losses[name].latest {
		options = append(options, atEnd)
	}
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
		if p.pauses {
			m.pauseDuringJob(client, p)
		}
		m.work(client, p, records)
		m.note(name, records)
		if client.MarkCommitRecords(records...); p.commits == "poll" || time.Since(committed) >= 5*time.Second {
			m.check(client.CommitMarkedOffsets(ctx))
			committed = time.Now()
		}
	}, client.Close)
}

// pauseDuringJob polls with paused partitions, as a program does while another thread works.
func (m *healthyRun) pauseDuringJob(client *kgo.Client, p healthyProgram) {
	client.PauseFetchTopics(p.inputs...)
	defer client.ResumeFetchTopics(p.inputs...)
	job, cancel := context.WithTimeout(m.t.Context(), 230*time.Millisecond)
	defer cancel()
	if n := client.PollRecords(job, 1).NumRecords(); n > 0 {
		m.t.Errorf("a paused consumer has got %d records", n)
	}
	<-job.Done()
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

// loseOffsets deletes the group of a program that has stopped, or waits until its offsets have expired.
func (m *healthyRun) loseOffsets(name string, expires, latest bool) {
	ctx, admin := m.t.Context(), kadm.NewClient(m.client("kgo"))
	if expires {
		time.Sleep(62 * time.Second)
	} else {
		_, err := admin.DeleteGroups(ctx, name)
		m.must(err)
	}
	groups, err := admin.ListGroups(ctx)
	m.must(err)
	if _, exists := groups[name]; exists {
		m.t.Errorf("the group %s still exists", name)
	}
	m.losses[name] = loss{time.Now(), latest}
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.processed, func(key string, _ bool) bool { return strings.HasPrefix(key, name+" ") })
}

// followsFromLoss reports whether x is about records that a group has really repeated or skipped, because it had lost its offsets.
func (m *healthyRun) followsFromLoss(x explain.Explanation) bool {
	if x.Range == nil {
		return false
	}
	l, hasLost := m.losses[x.Range.Group]
	isRepeat := (x.Problem == explain.Redelivered || x.Problem == explain.InputRepeated) && x.Cause == explain.Unexplained
	return hasLost && (isRepeat && !l.latest || x.Problem == explain.Skipped && l.latest)
}

// isPauseBeforeCommit reports whether x only says that a program that pauses has asked for records again. That is true, and
// it can get an entry if the member had not committed yet.
func isPauseBeforeCommit(x explain.Explanation, events []event.Event) bool {
	if x.Problem != explain.Redelivered || x.Cause != explain.Repositioned || x.Do != "" || !healthyPrograms[x.Range.Group].pauses {
		return false
	}
	member, at := x.Range.Repeat()
	return !slices.ContainsFunc(events, func(e event.Event) bool { return e.Kind == event.Commit && e.Member == member && e.At < at })
}

// wantNoEntry runs why while the programs go on, and counts its other lines in seen.
func (m *healthyRun) wantNoEntry(meanwhile func(), seen map[string]int) (summary *explain.Summary, text string) {
	var events []event.Event
	summary, text = m.summaryOf(explain.Query{Events: func(context.Context) ([]event.Event, []string, error) {
		defer meanwhile()
		events = m.ring.Kept()
		return events, nil, nil
	}}, 5)
	for _, x := range slices.Concat(summary.Entries...) {
		if !m.followsFromLoss(x) && !isPauseBeforeCommit(x, events) {
			m.t.Errorf("want no entry for this:\n%s\n%s", textOf(m.t, x), text)
			break
		}
	}
	brief := explain.Brief(summary, false)
	wantOnlyTheAccount(m.t, brief)
	seen["claims about commits"] += m.wantTrueCommits(text+brief, events)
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
	return summary, text
}

// drawPrograms returns the names of the programs of mixture n. Each program comes first in turn.
func drawPrograms(random *rand.Rand, n int) []string {
	names := slices.Sorted(maps.Keys(healthyPrograms))
	names[0], names[n%len(names)] = names[n%len(names)], names[0]
	others := names[1:]
	random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	return names[:2+random.IntN(3)]
}

// play starts the named programs, and then restarts and scales them. In the end, the first one loses its offsets.
func (m *healthyRun) play(random *rand.Rand, names []string, seen map[string]int) {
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
	m.wantNoEntry(pause, seen) // a timer may not have committed yet
	for range 2 {
		for range 3 {
			change()
		}
		m.wantNoEntry(change, seen)
	}
	for _, stop := range instances[names[0]] {
		stop()
	}
	instances[names[0]] = nil
	isQuiet := healthyPrograms[names[0]].inputs[0] == "settings" // with latest, all its deliveries then precede the loss
	expires, latest := random.IntN(3) == 0, isQuiet || random.IntN(2) == 0
	mayHaveAborted := healthyPrograms[names[0]].commits == "transaction" // at its stop; with latest, it would really lose that input
	m.loseOffsets(names[0], expires, latest && !mayHaveAborted)
	add(names[0])
	pause()
	m.wantNoEntry(pause, seen)
}

// cleanUp deletes the groups and the topics, and then resets the broker, as tests do.
func (m *healthyRun) cleanUp() {
	ctx, admin := m.t.Context(), kadm.NewClient(m.client("kgo"))
	_, err := admin.DeleteGroups(ctx, slices.Sorted(maps.Keys(healthyPrograms))...) // some have never existed
	m.must(err)
	_, err = admin.DeleteTopics(ctx, "input", "outbox", "compacted", "tasks", "settings", "copies", "rare", "mail-retry", "sums")
	m.must(err)
	wantOnlyTheAccount(m.t, m.brief())
	m.must(m.servers[0].Reset(ctx))
	wantOnlyTheAccount(m.t, m.brief())
}

// Mixtures of healthy programs get no entry, apart from the true ones about lost offsets and about pauses before a first commit.
// After a change of the rules, run it with -mixtures 300.
func TestHealthyMixtures(t *testing.T) {
	seed, seen := testseed.Get(t), map[string]int{}
	for _, n := range sweep.Range(0, *mixtures) {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &healthyRun{stage: newStage(t, 1, briefOffsets), processed: map[string]bool{}, losses: map[string]loss{}}
				random := rand.New(rand.NewPCG(uint64(seed), uint64(n)))
				if m.play(random, drawPrograms(random, n), seen); len(m.processed) == 0 {
					t.Error("no record was processed")
				}
				tick() // the counts of two lines are comparable only if nothing is sent between their requests
				summary, text := m.wantNoEntry(func() {}, seen)
				seen["repeats in the account"] += wantAllRepeatsCounted(t, summary, text)
				m.cleanUp()
			})
		})
	}
	t.Log(seen)
}
