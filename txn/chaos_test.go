package txn

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// TestChaos runs producers with and without KIP-890 against the transaction coordinator while appends fail or have an
// unknown outcome, leaders change and markers are lost. Each producer has its own transactional id, so every
// transaction must end as its producer requested, with all of its markers, and with no marker after the next
// transaction has started. Responses are lost too, and each producer passes its last epoch.
func TestChaos(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			bubble(t, nil, func(t *testing.T, w *world) {
				var producers, chaos sync.WaitGroup
				stop := make(chan struct{})
				for i := range chaosProducers {
					w.put(fmt.Sprint("id", i), nearLastEpoch(int64(i), int16(seed)+int16(i)))
				}
				chaos.Go(func() { disturb(w, rand.New(rand.NewPCG(seed, 0)), stop) })
				for i := range chaosProducers {
					version := int16(4 + i%2)
					p := &chaosProducer{t: t, w: w, id: fmt.Sprint("id", i), version: version, r: rand.New(rand.NewPCG(seed, uint64(i)+1))}
					producers.Go(p.run)
				}
				producers.Wait()
				close(stop)
				chaos.Wait()
				w.markers.release()
				w.markers.fail(0)
				time.Sleep(time.Minute)
				w.checkInvariants()
				for i := range chaosProducers {
					if s := w.state(fmt.Sprint("id", i)); !s.isFinished() {
						t.Errorf("id%d is %v", i, s)
					}
				}
			})
		})
	}
}

// chaosProducers is the number of producers in TestChaos. They begin with the producer ids below it.
const chaosProducers = 6

// nearLastEpoch returns the state of a transactional id whose next producer has that many epochs left.
func nearLastEpoch(producerID int64, left int16) *Transaction {
	return &Transaction{
		State: Empty, ProducerID: producerID, ProducerEpoch: LastEpoch - 1 - left, LastProducerEpoch: NoProducerEpoch,
		PrevProducerID: NoProducerID, NextProducerID: NoProducerID, Timeout: time.Minute,
		StartTime: noTime, LastUpdate: time.Now().UnixMilli(),
	}
}

// disturb injects a random fault into the coordinator under test every few milliseconds until stop is closed: a failed
// append, failed or delayed markers, or a leader change.
func disturb(w *world, r *rand.Rand, stop <-chan struct{}) {
	epoch := int32(1)
	for {
		switch r.IntN(8) {
		case 0:
			w.p.Fail(shardtest.Refused)
		case 1:
			w.p.Fail(shardtest.Lost)
		case 2:
			w.p.Fail(shardtest.Stored)
		case 3:
			w.markers.fail(r.IntN(5))
		case 4:
			w.markers.hold()
		case 5:
			w.markers.release()
		case 6:
			epoch += 2
			w.p.Lead(epoch)
		case 7:
			epoch++
			w.p.Follow(epoch)
			time.Sleep(time.Duration(r.IntN(20)) * time.Millisecond)
			epoch++
			w.p.Elect(epoch)
			time.Sleep(time.Duration(r.IntN(20)) * time.Millisecond)
			w.p.Barrier()
		}
		select {
		case <-time.After(time.Duration(r.IntN(60)) * time.Millisecond):
		case <-stop:
			return
		}
	}
}

// A chaosProducer runs 30 transactions, one after the other.
type chaosProducer struct {
	t       *testing.T
	w       *world
	id      string
	version int16 // of EndTxn
	r       *rand.Rand
	p       ProducerIDAndEpoch
	aborts  int
}

func (c *chaosProducer) run() {
	c.retry("init", func() (err error) {
		c.p, err = c.w.c.InitProducerID(c.t.Context(), InitProducerIDRequest{c.id, time.Minute, NoProducerID, NoProducerEpoch, 5})
		return err
	})
	for n := 0; n < 30 && !c.t.Failed(); n++ {
		parts := []Participant{{Topic: c.id, Partition: 0}, {Topic: c.id, Partition: 1}}[:1+c.r.IntN(2)]
		c.retry("add", func() error { return c.add(parts) })
		before := c.markers()
		time.Sleep(time.Duration(c.r.IntN(10)) * time.Millisecond)
		if late := c.markers()[len(before):]; len(late) > 0 {
			c.t.Errorf("%s: markers in the next transaction: %v", c.id, late)
		}
		commit := c.r.IntN(3) > 0
		stamp := c.finish(commit)
		// Retry until the next transaction can start.
		c.retry("add", func() error { return c.add(parts[:1]) })
		c.check(c.markers()[len(before):], parts, stamp, commit)
		c.finish(false)
	}
	if c.p.ID < chaosProducers {
		c.t.Errorf("%s ends as %v, want a new producer id", c.id, c.p)
	}
}

// finish ends the open transaction, and returns the producer id and epoch that its markers must have.
//
// With TV1, the aborts take turns. One is plain. After the next, the producer raises its epoch (KIP-360), as Java, librdkafka and
// Sarama do after a failed batch. For the third it only raises its epoch, as kafka-python does.
func (c *chaosProducer) finish(commit bool) (stamp ProducerIDAndEpoch) {
	end := func() (ProducerIDAndEpoch, error) { return c.w.end(c.id, c.p, commit, c.version) }
	bump := func() (ProducerIDAndEpoch, error) {
		return c.w.c.InitProducerID(c.t.Context(), InitProducerIDRequest{c.id, time.Minute, c.p.ID, c.p.Epoch, 4})
	}
	if !commit {
		c.aborts++
	}
	stamp = c.p
	switch {
	case c.version >= 5:
		c.p = c.repeat("end", end)
		stamp.Epoch++
	case commit || c.aborts%3 == 0:
		c.repeat("end", end)
	case c.aborts%3 == 1:
		c.repeat("end", end)
		c.p = c.repeat("bump", bump)
	default:
		c.p = c.repeat("bump", bump)
		stamp.Epoch++
	}
	return stamp
}

// repeat retries request until it succeeds, and returns its result. Up to two successful responses count as lost, and it fails
// the test unless the next one is the same.
func (c *chaosProducer) repeat(what string, request func() (ProducerIDAndEpoch, error)) ProducerIDAndEpoch {
	results := make([]ProducerIDAndEpoch, 1+c.r.IntN(3))
	for i := range results {
		c.retry(what, func() (err error) {
			results[i], err = request()
			return err
		})
		if results[i] != results[0] {
			c.t.Errorf("%s: %s by %v gave %v, and its retry %v", c.id, what, c.p, results[0], results[i])
		}
	}
	return results[0]
}

func (c *chaosProducer) add(parts []Participant) error {
	if c.version < 5 {
		return c.w.add(c.id, c.p, parts...)
	}
	return errors.Join(c.w.c.AddOrVerify(c.t.Context(), AddOrVerifyRequest{c.id, c.p.ID, c.p.Epoch, parts, kmsg.TxnOffsetCommit, 5})...)
}

// retry calls do until it succeeds. It fails the test, naming the request as what, on an error that is not retriable or
// after 10,000 attempts.
func (c *chaosProducer) retry(what string, do func() error) {
	for range 10_000 {
		err := do()
		if err == nil {
			return
		}
		retriable := false
		for _, code := range []error{
			kerr.ConcurrentTransactions, kerr.NotCoordinator, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable,
		} {
			retriable = retriable || errors.Is(err, code)
		}
		if !retriable {
			c.t.Errorf("%s: %s by %v: %v", c.id, what, c.p, err)
			return
		}
		time.Sleep(time.Duration(1+c.r.IntN(5)) * time.Millisecond)
	}
	c.t.Errorf("%s: %s never succeeds", c.id, what)
}

// markers returns the markers that were written for this producer's transactions.
func (c *chaosProducer) markers() []Marker {
	c.w.markers.mu.Lock()
	defer c.w.markers.mu.Unlock()
	var own []Marker
	for _, m := range c.w.markers.written {
		if m.Topic == c.id {
			own = append(own, m)
		}
	}
	return own
}

// check fails the test unless written has a marker for each of parts, and all its markers have the producer id and
// epoch of stamp and the outcome commit.
func (c *chaosProducer) check(written []Marker, parts []Participant, stamp ProducerIDAndEpoch, commit bool) {
	missing := map[Participant]bool{}
	for _, p := range parts {
		missing[p] = true
	}
	for _, m := range written {
		delete(missing, m.Participant)
		if m.ProducerID != stamp.ID || m.ProducerEpoch != stamp.Epoch || m.Commit != commit {
			c.t.Errorf("%s: marker %+v, want %v commit %v", c.id, m, stamp, commit)
		}
	}
	if len(missing) > 0 {
		c.t.Errorf("%s: no marker for %v of %v", c.id, missing, stamp)
	}
}

// If the coordinator cannot store a transaction's CompleteCommit state, the transaction stays in PrepareCommit until a
// retry succeeds.
func TestCompletionIsRetried(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		p := w.init("a")
		if err := w.add("a", p, orders(0)); err != nil {
			t.Fatal(err)
		}
		w.markers.hold()
		if _, err := w.end("a", p, commit, 4); err != nil {
			t.Fatal(err)
		}
		w.p.Fail(shardtest.Refused, shardtest.Refused)
		w.markers.release()
		synctest.Wait()
		if s := w.state("a"); s != PrepareCommit {
			t.Errorf("state %v", s)
		}
		time.Sleep(time.Second)
		if s := w.state("a"); s != CompleteCommit {
			t.Errorf("state %v", s)
		}
	})
}
