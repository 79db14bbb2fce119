package await_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/internal/sleep"
)

const (
	sec     = time.Second
	quiet   = 1500 * time.Millisecond
	timeout = 58 * sec // the rest is for the explanation
	anyTime = -1
	ignore  = "oncelog.idle.ignore="
	longer  = "oncelog.idle.quiet.ms=8000"
)

// An idleCase is one wait until idle, after its workers have started and its steps have run.
type idleCase struct {
	name     string
	settings string
	workers  []worker
	steps    func(*plant) // nil to send one order

	ends     time.Duration // after the steps; the wait may take 100 ms more
	receipts int
	fails    string // as in wantError
}

func (c idleCase) run(t *testing.T) {
	t.Parallel()
	inPlant(t, c.settings, func(p *plant) {
		for _, w := range c.workers {
			p.start(w)
		}
		if c.steps == nil {
			c.steps = sendOrder
		}
		c.steps(p)
		began := time.Now()
		err := p.server.WaitUntilIdle(p.ctx)
		took := time.Since(began)
		p.wantError(err, c.fails)
		late := 100 * time.Millisecond
		if c.fails != "" {
			late = 2 * sec
		}
		if c.ends != anyTime && (took < c.ends || took > c.ends+late) {
			t.Errorf("the wait took %v, want %v", took, c.ends)
		}
		if got := p.count("receipts"); got != c.receipts {
			t.Errorf("%d receipts, want %d", got, c.receipts)
		}
	})
}

func runIdleCases(t *testing.T, cases []idleCase) {
	t.Parallel()
	for _, c := range cases {
		t.Run(c.name, c.run)
	}
}

func sendOrder(p *plant) { p.send("tea") }

func sendWhenIdle(p *plant) {
	p.idle()
	p.send("tea")
}

// afterEarlierTest returns steps that begin after a test whose worker has ended in some way.
func afterEarlierTest(w worker, end func(*process), steps func(*plant)) func(*plant) {
	return func(p *plant) {
		earlier := p.start(w)
		p.send("rice")
		p.idle()
		end(earlier)
		time.Sleep(time.Millisecond)
		p.must(p.server.Clear(p.ctx))
		steps(p)
	}
}

func (p *plant) load(lines ...string) {
	p.Helper()
	file := filepath.Join(p.TempDir(), "fixture.jsonl")
	p.must(os.WriteFile(file, []byte(strings.Join(append(lines, `{"topic": "receipts"}`), "\n")), 0o600))
	p.must(p.server.ResetTo(p.ctx, file))
}

var (
	firstStage  = worker{to: "retry"}
	secondStage = worker{group: "retries", from: "retry"}
)

func (w worker) with(change func(*worker)) worker {
	change(&w)
	return w
}

func TestIdleWaitsForAServiceThatIsAbsent(t *testing.T) {
	crashing := secondStage.with(func(w *worker) { w.onRecord = crashes })
	dying := secondStage.with(func(w *worker) { w.onRecord = dies })
	startAndSend := func(p *plant) {
		p.start(worker{})
		p.send("tea")
	}
	runIdleCases(t, []idleCase{
		{name: "it joins late", workers: []worker{{late: 35 * sec}}, ends: 35*sec + quiet, receipts: 1},
		{name: "it never comes", ends: timeout, fails: "no group has read orders|" + ignore + "orders"},
		{name: "it reads another topic", workers: []worker{secondStage}, ends: timeout, fails: "no group has read orders|group retries reads retry"},
		{name: "it only produces", steps: func(p *plant) { p.beat("dead", time.Hour) }, ends: timeout, fails: "no consumer has joined|with a count"},
		{name: "the first stage crashes", workers: []worker{{onRecord: crashes}}, ends: timeout,
			fails: "group billing has committed 0 of 1 record|may have exited, or may still be starting|!earlier test|!" + ignore},
		{name: "the first stage is killed", workers: []worker{{onRecord: dies}}, ends: timeout, fails: "group billing has committed 0 of 1 record"},
		{name: "a later stage crashes", workers: []worker{firstStage, crashing}, ends: timeout, fails: "group retries has committed 0 of 1"},
		{name: "a later stage is killed", workers: []worker{firstStage, dying}, ends: timeout, fails: "group retries has committed 0 of 1"},
		{name: "a later stage crashes before the input", workers: []worker{firstStage}, ends: timeout, fails: "group retries has committed 0 of 1",
			steps: func(p *plant) {
				stage := p.start(secondStage)
				p.idle()
				stage.stop()
				p.send("tea")
			}},
		{name: "it restarts", workers: []worker{{onRecord: crashes}, {late: 10 * sec}}, ends: 10*sec + quiet, receipts: 1},
		{name: "the clock deletes the group of a killed stage", workers: []worker{firstStage}, ends: 10*sec + quiet, receipts: 1, steps: func(p *plant) {
			p.start(dying)
			p.send("tea")
			time.Sleep(sec)
			p.must(p.server.Clock(p.ctx, time.Hour))
			p.start(secondStage.with(func(w *worker) { w.late = 10 * sec }))
		}},
		{name: "it is killed with all committed, and restarts", ends: 10*sec + quiet, receipts: 1, steps: func(p *plant) {
			first := p.start(worker{})
			p.send("tea")
			p.idle()
			first.kill()
			p.must(p.server.Clock(p.ctx, 2*time.Minute))
			p.start(worker{late: 10 * sec})
		}},
		{name: "it has done its job, and left", ends: quiet, receipts: 1, steps: func(p *plant) {
			job := p.start(worker{})
			p.send("tea")
			time.Sleep(sec)
			job.stop()
		}},
		{name: "a later stage of a running application is killed", workers: []worker{firstStage}, ends: timeout, fails: "group retries",
			steps: func(p *plant) {
				stage := p.start(secondStage.with(func(w *worker) { w.work = sec }))
				sendWhenIdle(p)
				p.idle()
				p.must(p.server.Clear(p.ctx))
				p.send("rice")
				time.Sleep(sec / 2)
				stage.kill()
				p.must(p.server.Clock(p.ctx, 2*time.Minute))
			}},
		{name: "a second group joins late, which looks like a dead letter", ends: quiet,
			workers: []worker{firstStage, secondStage.with(func(w *worker) { w.late = 3 * sec })}},
		{name: "a second group joins within the quiet period", ends: sec + quiet, receipts: 1,
			workers: []worker{firstStage, secondStage.with(func(w *worker) { w.late = sec })}},
		{name: "a group of an earlier test has left", steps: afterEarlierTest(worker{group: "old"}, (*process).stop, startAndSend), ends: quiet, receipts: 1},
		{name: "its consumer was killed", steps: afterEarlierTest(worker{group: "old"}, (*process).kill, startAndSend), ends: quiet, receipts: 1},
		{name: "it stops after the clear", ends: quiet, receipts: 1, steps: func(p *plant) {
			var old *process
			afterEarlierTest(worker{group: "old"}, func(pr *process) { old = pr }, func(*plant) { old.stop() })(p)
			time.Sleep(time.Millisecond)
			startAndSend(p)
		}},
		{name: "an earlier group does not stand in for the service", ends: timeout, fails: "no group has read orders",
			steps: afterEarlierTest(worker{}, (*process).kill, sendOrder)},
	})
}

func TestIdleWaitsForAllWork(t *testing.T) {
	retries := []worker{
		firstStage, {group: "retries", from: "retry", to: "retry2", work: 2 * sec}, {group: "retries2", from: "retry2", work: 4 * sec},
	}
	runIdleCases(t, []idleCase{
		{name: "quick work", workers: []worker{{}}, ends: quiet, receipts: 1},
		{name: "slow work", workers: []worker{{work: 3 * sec}}, ends: 3*sec + quiet, receipts: 1},
		{name: "retry topics", workers: retries, ends: 6*sec + quiet, receipts: 1},
		{name: "a topic that is only named like a changelog", ends: 3*sec + quiet, receipts: 1,
			workers: []worker{{to: "sales-changelog"}, {group: "audit", from: "sales-changelog", work: 3 * sec}}},
		{name: "a back-off of minutes", workers: []worker{firstStage, secondStage.with(func(w *worker) { w.work = time.Hour })},
			ends: timeout, fails: "group retries|" + ignore + "retries"},
		{name: "which is ignored", workers: []worker{firstStage, secondStage.with(func(w *worker) { w.work = time.Hour })},
			settings: ignore + "beats,retri*", ends: quiet},
		{name: "auto-commit", workers: []worker{{interval: 5 * sec}}, ends: 5*sec + quiet, receipts: 1},
		{name: "a commit every 30 s", workers: []worker{{interval: 30 * sec}}, ends: 30*sec + quiet, receipts: 1},
		{name: "transactions and a repartition topic", ends: 2*sec + quiet, receipts: 1, workers: []worker{{
			transacts: true, to: "retry", work: sec}, {group: "counts", from: "retry", transacts: true, work: sec}}},
		{name: "a commit just before the result", workers: []worker{{relay: 300 * time.Millisecond}}, ends: 300*time.Millisecond + quiet, receipts: 1},
		{name: "a linger of 1 s", workers: []worker{{relay: sec}}, ends: sec + quiet, receipts: 1},
		{name: "a commit long before the result", workers: []worker{{relay: 2 * sec}}, ends: quiet},
		{name: "an outbox", workers: []worker{{relay: 5 * sec}}, ends: quiet},
		{name: "with a longer quiet period", workers: []worker{{relay: 5 * sec}}, settings: longer, ends: 13 * sec, receipts: 1},
		{name: "auto-commit overtakes the work", workers: []worker{{interval: 5 * sec, work: 7 * sec}}, ends: 5*sec + quiet},
		{name: "with a longer quiet period too", workers: []worker{{interval: 5 * sec, work: 7 * sec}}, settings: longer, ends: 15 * sec, receipts: 1},
		{name: "a bad last record", workers: []worker{{noCommit: "bad", to: "-"}}, steps: func(p *plant) { p.send("tea", "bad") },
			ends: timeout, fails: "1 of 2 records|send a good record after it"},
		{name: "and a good one", workers: []worker{{noCommit: "bad", to: "-"}}, steps: func(p *plant) { p.send("bad", "tea") }, ends: quiet},
		{name: "an open transaction", workers: []worker{{}}, ends: timeout, fails: "transaction pay has not ended", receipts: 1, steps: func(p *plant) {
			p.send("tea")
			client := p.stage.client(kgo.TransactionalID("pay"), kgo.TransactionTimeout(10*time.Minute))
			p.must(client.BeginTransaction())
			p.must(client.ProduceSync(p.ctx, &kgo.Record{Topic: "dead"}).FirstErr())
		}},
		{name: "a late commit moves the offset back", workers: []worker{{}}, ends: 2 * sec, receipts: 2, steps: func(p *plant) {
			p.server.Fault(p, "duplicate api=OffsetCommit group=billing after=5s")
			p.send("tea", "rice")
			time.Sleep(5 * sec)
		}},
		{name: "so a restart repeats the record", ends: 3*sec + quiet, receipts: 3, steps: func(p *plant) {
			first := p.start(worker{})
			p.server.Fault(p, "duplicate api=OffsetCommit group=billing after=5s")
			p.send("tea", "rice")
			p.idle()
			first.stop()
			p.start(worker{work: 3 * sec})
		}},
		{name: "a timer repeats a commit in transactions", workers: []worker{{}}, ends: quiet, receipts: 1, steps: func(p *plant) {
			p.send("tea")
			commit := p.committer("timer")
			p.running.Go(func() {
				for ok := true; ok; ok = sleep.For(p.ctx, sec/2) {
					commit(kgo.TryCommit)
				}
			})
		}},
		{name: "an aborted offset is new again", workers: []worker{{}}, ends: sec + quiet, receipts: 1, steps: func(p *plant) {
			p.send("tea")
			commit := p.committer("timer")
			commit(kgo.TryAbort)
			p.running.Go(func() {
				sleep.For(p.ctx, sec)
				commit(kgo.TryCommit)
			})
		}},
		{name: "a repeated commit", workers: []worker{{}}, ends: quiet, receipts: 1, steps: func(p *plant) {
			p.send("tea")
			admin, offsets := kadm.NewClient(p.stage.client()), kadm.OffsetsFromRecords(kgo.Record{Topic: "beats", Offset: -1})
			p.running.Go(func() {
				for ok := true; ok; ok = sleep.For(p.ctx, sec/2) {
					_, _ = admin.CommitOffsets(p.ctx, "timer", offsets) // it fails only at the end of the test
				}
			})
		}},
	})
}

func TestIdleNamesWhatIsNotPartOfTheWork(t *testing.T) {
	withSpy := []worker{{}, {group: "spy", from: "receipts", to: "-", noCommit: "*"}}
	beating := func(interval time.Duration) func(*plant) {
		return func(p *plant) {
			p.beat("beats", interval)
			p.send("tea")
		}
	}
	runIdleCases(t, []idleCase{
		{name: "the test's own consumer", workers: withSpy, ends: timeout, fails: "group spy has committed 0 of 1|" + ignore + "spy", receipts: 1},
		{name: "which is ignored", workers: withSpy, settings: ignore + "spy", ends: quiet, receipts: 1},
		{name: "a slow heartbeat", workers: []worker{{}}, steps: beating(3 * sec), ends: quiet, receipts: 1},
		{name: "a fast one", workers: []worker{{}}, steps: beating(sec / 2), settings: ignore + "spy", receipts: 1,
			ends: timeout, fails: "wrote to beats|" + ignore + "spy,beats"},
		{name: "which is ignored too", workers: []worker{{}}, steps: beating(sec / 2), settings: ignore + "beats", ends: quiet, receipts: 1},
		{name: "a broker without events", settings: "oncelog.events=0", fails: "needs the events"},
	})
}

func TestIdleAfterAFixture(t *testing.T) {
	const order, old = `{"topic": "orders", "value": "tea"}`, `{"topic": "dead", "value": "old"}`
	loading := func(w *worker, lines ...string) func(*plant) {
		return func(p *plant) {
			if p.load(lines...); w != nil {
				p.start(*w)
			}
		}
	}
	const offset = `{"group": "billing", "topic": "orders", "partition": 0, "offset": 1}`
	runIdleCases(t, []idleCase{
		{name: "one topic is read", steps: loading(&worker{late: 5 * sec}, order, old), ends: 5*sec + quiet, receipts: 1},
		{name: "and then gets a send", ends: quiet, receipts: 2, steps: func(p *plant) {
			loading(&worker{}, order, old)(p)
			sendWhenIdle(p)
		}},
		{name: "a send needs its own reader", ends: timeout, fails: "no group has read dead", receipts: 1, steps: func(p *plant) {
			loading(&worker{}, order, old)(p)
			p.must(p.server.Send(p.ctx, "dead", "new"))
		}},
		{name: "and does not stand in for the fixture", ends: timeout, fails: "no group has read dead", receipts: 1, steps: func(p *plant) {
			loading(&worker{}, `{"topic": "orders"}`, old)(p)
			sendOrder(p)
		}},
		{name: "nor does the fixture of an earlier test", ends: quiet, receipts: 1, steps: func(p *plant) {
			loading(nil, order, old)(p)
			p.must(p.server.Clear(p.ctx))
			p.start(worker{})
			sendOrder(p)
		}},
		{name: "none is", steps: loading(&worker{from: "receipts", to: "-"}, order, old), ends: timeout, fails: "no group has read dead, orders"},
		{name: "the groups of a running application join again", ends: anyTime, receipts: 1, steps: func(p *plant) {
			byName := kgo.MaxVersions(kversion.V2_7_0()) // franz-go keeps the ID of a deleted topic
			p.start(firstStage.with(func(w *worker) { w.options = []kgo.Opt{kgo.HeartbeatInterval(sec), byName} }))
			p.start(secondStage.with(func(w *worker) {
				w.options = []kgo.Opt{kgo.HeartbeatInterval(7 * sec), kgo.MetadataMinAge(7 * sec), byName}
			}))
			p.idle()
			p.load(order, `{"topic": "retry"}`)
		}},
		{name: "its offsets are no service", steps: loading(nil, order, offset), ends: timeout, fails: "no group has read orders"},
		{name: "nor a skip", steps: loading(&worker{}, order, order, offset), ends: quiet, receipts: 1},
		{name: "nor a group that owes", steps: loading(&worker{group: "other"}, order, order, offset), ends: quiet, receipts: 2},
	})
}

// commitPosition commits the end of orders in the name of the only member of billing, as Java's auto-commit does.
func (p *plant) commitPosition(client *kgo.Client, offset int64) {
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group = "billing"
	request.MemberID, request.Generation = client.GroupMetadata()
	request.Version, request.Topics = 8, []kmsg.OffsetCommitRequestTopic{{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}
	topics, err := kadm.NewClient(client).ListTopics(p.ctx, "orders")
	p.must(err)
	request.Topics[0].TopicID = topics["orders"].ID
	_, err = request.RequestWith(p.ctx, client)
	p.must(err)
}

// committer returns a function that commits offset 0 of beats for a group, in a transaction of its own.
func (p *plant) committer(group string) func(kgo.TransactionEndTry) {
	client := p.stage.client(kgo.TransactionalID(group), kgo.MaxVersions(kversion.V3_7_0()))
	id, epoch, err := client.ProducerID(p.ctx)
	p.must(err)
	offsets := kmsg.NewPtrTxnOffsetCommitRequest()
	offsets.TransactionalID, offsets.Group, offsets.ProducerID, offsets.ProducerEpoch = group, group, id, epoch
	offsets.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "beats", Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)}}
	return func(commit kgo.TransactionEndTry) {
		for _, request := range []kmsg.Request{
			&kmsg.AddOffsetsToTxnRequest{TransactionalID: group, ProducerID: id, ProducerEpoch: epoch, Group: group},
			offsets,
			&kmsg.EndTxnRequest{TransactionalID: group, ProducerID: id, ProducerEpoch: epoch, Commit: bool(commit)},
		} {
			_, _ = client.Request(p.ctx, request) // it fails only at the end of the test
		}
	}
}

// startTogether starts workers with one client id, which are all assigned their partitions before the first one fetches.
func (p *plant) startTogether(workers ...worker) {
	pause := kgo.AdjustFetchOffsetsFn(func(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		sleep.For(ctx, sec/10)
		return offsets, nil
	})
	for _, w := range workers {
		p.start(w.with(func(w *worker) { w.client, w.options = "rdkafka", append(slices.Clip(w.options), pause) }))
	}
	time.Sleep(sec / 2)
}

func TestIdleFailsEarlyForASkippedRecord(t *testing.T) {
	late := worker{options: []kgo.Opt{latest}}
	skipping := func(then func(*plant)) func(*plant) {
		return func(p *plant) {
			p.send("tea")
			p.start(late)
			time.Sleep(sec / 10)
			then(p)
		}
	}
	const skipped = "group billing has skipped offset 0 of orders-0|ConsumeResetOffset"
	runIdleCases(t, []idleCase{
		{name: "latest", steps: skipping(func(*plant) {}), fails: skipped},
		{name: "a later record is committed", steps: skipping(sendOrder), fails: skipped, receipts: 1},
		{name: "the position is committed", fails: skipped, steps: func(p *plant) {
			p.send("tea")
			client := p.stage.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), latest)
			time.Sleep(sec / 10)
			p.commitPosition(client, 1)
		}},
		{name: "a crash before the first commit", fails: "has skipped offset 0 of orders-0|the next found no committed offset", steps: func(p *plant) {
			first := p.start(late.with(func(w *worker) { w.onRecord = crashes }))
			sendWhenIdle(p)
			<-first.ended
			p.start(late)
		}},
		{name: "two groups with one client id", fails: "has skipped offset 0", receipts: 1, steps: func(p *plant) {
			p.send("tea")
			p.start(worker{group: "audit", client: "rdkafka", to: "-", options: []kgo.Opt{latest}})
			p.start(worker{client: "rdkafka", options: []kgo.Opt{latest}})
			time.Sleep(sec / 10)
			p.send("rice")
		}},
		{name: "one of them", fails: "one of the groups audit, billing, which share the client id rdkafka, has skipped offset 0", receipts: 1,
			steps: func(p *plant) {
				p.send("tea")
				p.startTogether(worker{group: "audit", to: "-"}, late)
				p.send("rice")
			}},
		{name: "or neither", ends: quiet, receipts: 2, steps: func(p *plant) {
			p.send("tea")
			p.startTogether(worker{group: "audit", to: "-"}, worker{})
			p.send("rice")
		}},
		{name: "a wait before the send", workers: []worker{late}, steps: sendWhenIdle, ends: quiet, receipts: 1},
		{name: "a record from before the last wait", workers: []worker{{group: "audit", to: "-"}}, ends: quiet, steps: func(p *plant) {
			p.send("tea")
			p.idle()
			p.start(late)
		}},
		{name: "is still owed by a group that reads it", workers: []worker{{group: "audit", to: "-"}}, ends: 3*sec + quiet, receipts: 1,
			steps: func(p *plant) {
				p.send("tea")
				p.idle()
				p.start(worker{work: 3 * sec})
			}},
		{name: "aborted records are not owed", ends: quiet, steps: func(p *plant) {
			p.end(p.transaction("pay", 1), kgo.TryAbort)
			time.Sleep(sec / 10)
			p.start(late)
		}},
	})
}

// share runs a member of the share group jobs, which accepts each order after some work.
func (p *plant) share(work time.Duration) {
	client, err := kgo.NewClient(kgo.SeedBrokers(p.server.Address()), kgo.Dialer(p.server.Dial), kgo.ShareGroup("jobs"), kgo.ConsumeTopics("orders"),
		kgo.FetchMaxWait(50*time.Millisecond))
	p.must(err)
	p.running.Go(func() {
		defer client.Close()
		for p.ctx.Err() == nil {
			for _, r := range client.PollFetches(p.ctx).Records() {
				sleep.For(p.ctx, work)
				r.Ack(kgo.AckAccept)
				_ = client.FlushAcks(p.ctx) // it fails only at the end of the test
			}
		}
	})
}

func TestIdleWithAShareGroup(t *testing.T) {
	runIdleCases(t, []idleCase{
		{name: "it waits for the acknowledgement", ends: 3*sec + quiet, steps: func(p *plant) {
			p.share(3 * sec)
			sendWhenIdle(p)
		}},
		{name: "it begins at the end", fails: "group jobs has skipped offset 0|share.auto.offset.reset", steps: func(p *plant) {
			p.send("tea")
			p.share(0)
			p.must(p.server.WaitForMembers(p.ctx, "jobs", 1))
		}},
	})
}

func TestIdleAfterAReset(t *testing.T) {
	const rejoined = 3700 * time.Millisecond // after the backoff of franz-go
	after := func(end func(*plant, *process)) func(*plant) {
		return func(p *plant) {
			old := p.start(worker{group: "old", options: []kgo.Opt{kgo.HeartbeatInterval(20 * sec)}})
			sendWhenIdle(p)
			p.idle()
			end(p, old)
			time.Sleep(time.Millisecond)
			p.load(`{"topic": "prices", "value": "3"}`)
			p.start(worker{from: "prices"})
		}
	}
	runIdleCases(t, []idleCase{
		{name: "a member was killed", steps: after(func(_ *plant, old *process) { old.kill() }), ends: quiet, receipts: 1},
		{name: "a member is connected", steps: after(func(*plant, *process) {}), ends: 8 * sec, receipts: 1},
		{name: "a rule has closed one of its connections", ends: rejoined + quiet, receipts: 1, steps: after(func(p *plant, _ *process) {
			const rule = "close api=Heartbeat group=old at=response"
			p.server.Fault(p, rule)
			p.must(p.server.WaitForHit(p.ctx, rule))
		})},
		{name: "it was killed after a fault", ends: quiet, receipts: 1, steps: after(func(p *plant, old *process) {
			p.server.Fault(p, "lose-response api=Produce topic=receipts")
			p.send("rice")
			p.idle()
			old.kill()
		})},
		{name: "it may have lost all connections in a fault", ends: 8 * sec, receipts: 1, steps: after(func(p *plant, old *process) {
			p.server.Fault(p, "drop api=Produce topic=receipts then=hang")
			p.send("rice")
			time.Sleep(sec)
			old.kill()
		})},
	})
}

func TestIdleAfterAFault(t *testing.T) {
	plain := worker{options: []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.ProduceRequestTimeout(4 * sec), kgo.RequestTimeoutOverhead(sec)}}
	relay := plain.with(func(w *worker) { w.relay = time.Millisecond })
	with := func(rule string) func(*plant) {
		return func(p *plant) {
			p.send("rice")
			p.idle()
			p.server.Fault(p, rule)
			p.send("tea")
		}
	}
	const write = " api=Produce topic=receipts"
	runIdleCases(t, []idleCase{
		{name: "a lost response", workers: []worker{plain}, steps: with("lose-response" + write), ends: 2 * sec, receipts: 3},
		{name: "a relay waits for its response", workers: []worker{relay}, steps: with("lose-response then=hang" + write), ends: 7 * sec, receipts: 3},
		{name: "a late duplicate", workers: []worker{plain}, steps: with("duplicate after=5s" + write), ends: 7 * sec, receipts: 3},
		{name: "a delayed write", workers: []worker{relay}, steps: with("delay for=3s" + write), ends: 5 * sec, receipts: 2},
		{name: "a held write", workers: []worker{{relay: time.Millisecond, options: []kgo.Opt{kgo.ProduceRequestTimeout(time.Hour)}}},
			steps: with("hold" + write), ends: timeout, fails: "rule 1 (hold) has hit a Produce request of client billing", receipts: 1},
		{name: "a rule for each fetch", workers: []worker{{options: []kgo.Opt{kgo.FetchMaxWait(sec / 10)}}}, ends: quiet, receipts: 2, steps: func(p *plant) {
			with("delay api=Fetch for=10ms times=all")(p)
		}},
	})
}

func TestARecordIsDeliveredAgain(t *testing.T) {
	for name, c := range map[string]struct {
		worker
		rule     string
		receipts int
	}{
		"commits":      {worker{}, "error api=OffsetCommit topic=orders code=UNKNOWN_MEMBER_ID", 3},
		"auto-commit":  {worker{interval: 5 * sec}, "error api=OffsetCommit topic=orders code=UNKNOWN_MEMBER_ID", 3},
		"transactions": {worker{transacts: true}, "error api=TxnOffsetCommit topic=orders code=ILLEGAL_GENERATION", 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inPlant(t, "", func(p *plant) {
				p.start(c.worker)
				p.send("rice")
				p.idle()
				p.server.Fault(p, c.rule)
				p.send("tea")
				p.idle()
				if got := p.count("receipts"); got != c.receipts {
					t.Errorf("%d receipts, want %d", got, c.receipts)
				}
			})
		})
	}
}

// outlastsASession lets a worker repeat its requests for as long as a killed coordinator is named, as with franz-go's default backoff.
// Otherwise it would join again during its commit. franz-go then waits for a mutex, which stops the virtual time.
func outlastsASession(w *worker) {
	w.options = append(slices.Clip(w.options), kgo.RequestRetries(1000))
}

func TestIdleWhileABrokerFails(t *testing.T) {
	t.Parallel()
	for _, rule := range []string{"kill node=2", "kill node=3 for=3s", "kill api=OffsetCommit at=response for=3s", "pause node=2 for=20s"} {
		inPlantOf(t, 3, "", func(p *plant) {
			p.start(firstStage.with(outlastsASession))
			p.start(secondStage.with(func(w *worker) { w.work = 3 * sec }).with(outlastsASession))
			p.idle()
			p.server.Fault(p, rule)
			p.send("tea")
			p.idle()
			if got := p.count("receipts"); got == 0 {
				p.Errorf("%s: the wait has ended before the receipt", rule)
			}
		})
	}
}

func TestIdleAfterTheOnlyBrokerWasKilled(t *testing.T) {
	t.Parallel()
	kill := func(p *plant) {
		p.server.Fault(p, "kill node=1 for=1s")
		time.Sleep(10 * sec)
	}
	for want, steps := range map[string]func(*plant){
		"group billing has skipped offset 0": func(p *plant) {
			kill(p)
			p.send("tea")
			p.start(worker{options: []kgo.Opt{latest}})
			time.Sleep(sec)
		},
		"group retries has committed 0 of 1": func(p *plant) {
			p.start(firstStage)
			stage := p.start(secondStage)
			p.idle()
			stage.stop()
			kill(p)
		},
		"": func(p *plant) {
			p.start(worker{})
			p.send("tea")
			p.idle()
			kill(p)
		},
	} {
		inPlantOf(t, 1, "", func(p *plant) {
			steps(p)
			p.send("rice")
			p.wantError(p.server.WaitUntilIdle(p.ctx), want)
		})
	}
}

func TestALateWriteGetsANote(t *testing.T) {
	t.Parallel()
	inPlant(t, "", func(p *plant) {
		p.start(worker{relay: 5 * sec})
		p.send("tea")
		p.idle()
		time.Sleep(4 * sec)
		p.count("receipts")
		const want = "client billing wrote to receipts after a silence of 5.0 s"
		if notes := p.notes.take(); !strings.Contains(notes, want) || !strings.Contains(notes, "oncelog.idle.quiet.ms=7000") {
			t.Errorf("notes %q, want %q and the setting", notes, want)
		}
		p.idle()
		p.produce(p.stage.client(), 1) // new input
		time.Sleep(6 * sec)
		if p.count("receipts"); p.notes.take() != "" {
			t.Error("the result of new input has got a note")
		}
	})
}

func TestAShortTimeoutNamesTheQuietPeriod(t *testing.T) {
	t.Parallel()
	inPlant(t, "", func(p *plant) {
		p.start(worker{})
		p.idle()
		ctx, cancel := context.WithTimeout(p.ctx, sec)
		defer cancel()
		p.wantError(p.server.WaitUntilIdle(ctx), "the quiet period of 1.5 s is not over. Allow a longer timeout")
	})
}
