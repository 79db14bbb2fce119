package txn

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// bubble runs test in a synctest bubble on a new world (a coordinator with an in-memory log and fake dependencies).
// change, if not nil, adjusts the configuration.
func bubble(t *testing.T, change func(*Config), test func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, change)
		synctest.Wait()
		test(t, w)
	})
}

func TestPartitionIsJavasHash(t *testing.T) {
	c := New(Config{})
	for id, want := range map[string]int32{
		"": 0, "a": 47, "bank": 2, "my-transactional-id": 46, "polygenelubricants": 0, "\u00e9\U0001f600": 12,
	} {
		if got := c.Partition(id); got != want {
			t.Errorf("%q: partition %d, want %d", id, got, want)
		}
	}
}

func TestRequestsThatCannotBe(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		for name, c := range map[string]struct {
			r    InitProducerIDRequest
			want error
		}{
			"empty transactional id": {InitProducerIDRequest{"", time.Minute, -1, -1, 5}, kerr.InvalidRequest},
			"too long for a record's key": {
				InitProducerIDRequest{strings.Repeat("a", math.MaxInt16+1), time.Minute, -1, -1, 5}, kerr.InvalidRequest,
			},
			"no timeout":                  {InitProducerIDRequest{"a", 0, -1, -1, 5}, kerr.InvalidTransactionTimeout},
			"the largest timeout":         {InitProducerIDRequest{"b", 15 * time.Minute, -1, -1, 5}, nil},
			"timeout above the largest":   {InitProducerIDRequest{"a", 15*time.Minute + 1, -1, -1, 5}, kerr.InvalidTransactionTimeout},
			"producer id without epoch":   {InitProducerIDRequest{"a", time.Minute, 3, -1, 5}, kerr.InvalidRequest},
			"epoch without a producer id": {InitProducerIDRequest{"a", time.Minute, -1, 3, 5}, kerr.InvalidRequest},
		} {
			if _, err := w.c.InitProducerID(t.Context(), c.r); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", name, err, c.want)
			}
		}
		w.init(strings.Repeat("a", math.MaxInt16))
		w.restart()
		if err := w.add("", noProducer, orders(0)); !errors.Is(err, kerr.InvalidRequest) {
			t.Errorf("add: %v", err)
		}
		if _, err := w.end("", noProducer, commit, 5); !errors.Is(err, kerr.InvalidRequest) {
			t.Errorf("end: %v", err)
		}
	})
}

func TestProducerIDsAreGivenOnce(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		var mu sync.Mutex
		given := map[int64]bool{}
		var all sync.WaitGroup
		for i := range 50 {
			all.Go(func() {
				p, err := w.c.NewProducerID(t.Context())
				if i%2 == 0 {
					p = w.init(fmt.Sprint("id", i))
				}
				mu.Lock()
				defer mu.Unlock()
				if err != nil || given[p.ID] || p.Epoch != 0 {
					t.Errorf("%v, %v, given before: %v", p, err, given[p.ID])
				}
				given[p.ID] = true
			})
		}
		all.Wait()
	})
}

func TestNoBlockOfProducerIDs(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		w.ids.set(fmt.Errorf("no controller: %w", kerr.NotController), nil)
		if p, err := w.c.NewProducerID(t.Context()); !errors.Is(err, kerr.CoordinatorLoadInProgress) || errors.Is(err, kerr.NotController) {
			t.Errorf("%v, %v", p, err)
		}
		r := InitProducerIDRequest{"a", time.Minute, -1, -1, 5}
		if p, err := w.c.InitProducerID(t.Context(), r); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
			t.Errorf("%v, %v", p, err)
		}
		w.ids.set(nil, nil)
		w.init("a")
	})
}

// The next block of producer ids is fetched before the current one is used up, so NewProducerID keeps working after the
// loss of the controller until both are exhausted.
func TestBlocksOfProducerIDsAreFetchedAhead(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		for i := range int64(6) {
			if i == 3 {
				w.ids.set(fmt.Errorf("no controller: %w", kerr.NotController), nil)
			}
			if p, err := w.c.NewProducerID(t.Context()); err != nil || p.ID != 1000+i {
				t.Errorf("id %d: %v, %v", i, p, err)
			}
			synctest.Wait()
		}
		if p, err := w.c.NewProducerID(t.Context()); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
			t.Errorf("beyond both blocks: %v, %v", p, err)
		}
	})
}

// If a block of producer ids is slow to arrive, NewProducerID returns a retriable error after 500 ms, because the
// client's connection is blocked meanwhile. The block is used once it arrives.
func TestWaitForABlockOfProducerIDsIsShort(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		held := make(chan struct{})
		w.ids.set(nil, held)
		for range 3 {
			began := time.Now()
			if p, err := w.c.NewProducerID(t.Context()); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
				t.Errorf("%v, %v, want COORDINATOR_LOAD_IN_PROGRESS", p, err)
			}
			if took := time.Since(began); took != 500*time.Millisecond {
				t.Errorf("waited %v, want 500ms", took)
			}
		}
		close(held)
		if p, err := w.c.NewProducerID(t.Context()); err != nil || p.ID != 1000 || w.ids.requests != 1 {
			t.Errorf("%v, %v after %d questions, want the first id and one question", p, err, w.ids.requests)
		}
	})
}

// AddPartitions for a producer's next transaction proceeds as soon as the markers of its previous one are written.
func TestNextTransactionIsWokenByCompletion(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		p := w.init("a")
		for _, next := range []Participant{orders(0), orders(1)} {
			if err := w.add("a", p, orders(0)); err != nil {
				t.Fatal(err)
			}
			w.markers.hold()
			if _, err := w.end("a", p, commit, 4); err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(30*time.Millisecond, w.markers.release)
			began := time.Now()
			if err := w.add("a", p, next); err != nil {
				t.Error(err)
			}
			if took := time.Since(began); took != 30*time.Millisecond {
				t.Errorf("waited %v, want 30ms", took)
			}
			if _, err := w.end("a", p, commit, 4); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
	})
}

// While a state change of a transactional id is being stored, another request for that id waits 100 ms and then fails
// with CONCURRENT_TRANSACTIONS.
func TestAHeldIdIsConcurrent(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		p := w.init("a")
		release := w.p.Hold()
		defer release()
		first := make(chan error, 1)
		go func() { first <- w.add("a", p, orders(0)) }()
		synctest.Wait()
		began := time.Now()
		if _, err := w.end("a", p, commit, 5); !errors.Is(err, kerr.ConcurrentTransactions) {
			t.Errorf("end: %v", err)
		}
		if took := time.Since(began); took != markerWait {
			t.Errorf("waited %v", took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		r := EndTxnRequest{"a", p.ID, p.Epoch, commit, 5}
		if _, err := w.c.EndTxn(ctx, r); errors.Is(err, kerr.ConcurrentTransactions) || err == nil {
			t.Errorf("end of a client that gave up: %v", err)
		}
		release()
		if err := <-first; err != nil {
			t.Errorf("first: %v", err)
		}
	})
}

func TestRefusedAppendChangesNothing(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		p := w.init("a")
		w.run("refuse")
		if err := w.add("a", p, orders(0)); !errors.Is(err, kerr.CoordinatorNotAvailable) {
			t.Errorf("%v, want %v", err, kerr.CoordinatorNotAvailable)
		}
		if s := w.state("a"); s != Empty {
			t.Errorf("state %v", s)
		}
		if err := w.add("a", p, orders(0)); err != nil {
			t.Error(err)
		}
	})
}

// A loading coordinator delays requests, and then returns COORDINATOR_LOAD_IN_PROGRESS.
func TestLoadingCoordinator(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		p := w.init("a")
		w.p.Elect(2)
		synctest.Wait()
		if err := w.add("a", p, orders(0)); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
			t.Errorf("%v, want %v", err, kerr.CoordinatorLoadInProgress)
		}
		time.AfterFunc(100*time.Millisecond, w.p.Barrier)
		if err := w.add("a", p, orders(0)); err != nil {
			t.Errorf("parked request: %v", err)
		}
	})
}

func TestAnotherNodesTransactionalID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, func(c *Config) { c.Partitions = func() int32 { return 50 } })
		p, err := w.c.InitProducerID(t.Context(), InitProducerIDRequest{"a", time.Minute, -1, -1, 5})
		if !errors.Is(err, kerr.NotCoordinator) {
			t.Errorf("%v, %v", p, err)
		}
	})
}

// The coordinator gives up the marker for a deleted topic, and completes the transaction once the other markers are written.
func TestMarkersOfDeletedTopicsAreDropped(t *testing.T) {
	var mu sync.Mutex
	deleted := false
	gone := Participant{Topic: "gone", TopicID: [16]byte{9}}
	bubble(t, func(c *Config) {
		c.Deleted = func(id [16]byte) bool {
			mu.Lock()
			defer mu.Unlock()
			return deleted && id == gone.TopicID
		}
	}, func(t *testing.T, w *world) {
		p := w.init("a")
		if err := w.add("a", p, orders(0), gone); err != nil {
			t.Fatal(err)
		}
		w.markers.fail(1 << 30)
		if _, err := w.end("a", p, commit, 5); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		mu.Lock()
		deleted = true
		mu.Unlock()
		time.Sleep(markerBackoffMax)
		if s := w.state("a"); s != PrepareCommit {
			t.Fatalf("state %v, orders-0 has no marker yet", s)
		}
		w.markers.fail(0)
		time.Sleep(markerBackoffMax)
		if s := w.state("a"); s != CompleteCommit {
			t.Errorf("state %v", s)
		}
		for _, m := range w.markers.all[len(w.markers.all)-1:] {
			if m.Participant != orders(0) {
				t.Errorf("last marker went to %v", m.Participant)
			}
		}
	})
}

// After a leader change, the coordinator sends no marker until the marker writes of its old leadership have ended,
// because a late copy would end the next transaction of a producer without KIP-890.
func TestMarkersOfTheLeadershipBeforeEndFirst(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		p := w.init("a")
		if err := w.add("a", p, orders(0)); err != nil {
			t.Fatal(err)
		}
		w.markers.hold()
		if _, err := w.end("a", p, commit, 4); err != nil {
			t.Fatal(err)
		}
		w.run("elect")
		synctest.Wait()
		if w.markers.open != 1 {
			t.Errorf("%d markers are being written, want the old one only", w.markers.open)
		}
		w.markers.release()
		synctest.Wait()
		if s := w.state("a"); s != CompleteCommit {
			t.Errorf("state %v", s)
		}
		if n := len(w.markers.all); n != 2 || w.markers.all[0].CoordinatorEpoch != 1 || w.markers.all[1].CoordinatorEpoch != 2 {
			t.Errorf("markers %v", w.markers.all)
		}
	})
}

func TestSessionsRefuseTheOlder(t *testing.T) {
	var s Sessions
	at := func(partition, epoch int32, session int64) Marker {
		return Marker{CoordinatorPartition: partition, CoordinatorEpoch: epoch, Session: session}
	}
	for _, c := range []struct {
		m  Marker
		ok bool
	}{
		{at(0, 1, 1), true}, {at(0, 1, 1), true}, {at(0, 1, 3), true}, {at(0, 1, 2), false},
		{at(1, 1, 1), true}, {at(0, 2, 1), true}, {at(0, 1, 9), false}, {at(0, 2, 1), true},
	} {
		if err := s.Accept(c.m); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c.m, err)
		}
	}
}

// Sessions.Accept accepts a marker with a lower coordinator epoch if it comes from a recreated __transaction_state
// topic, whose epochs start over.
func TestSessionsOfADeletedTopicFenceNobody(t *testing.T) {
	var s Sessions
	for _, m := range []Marker{
		{CoordinatorTopic: [16]byte{1}, CoordinatorEpoch: 7, Session: 9},
		{CoordinatorTopic: [16]byte{2}, CoordinatorEpoch: 1, Session: 1},
	} {
		if err := s.Accept(m); err != nil {
			t.Errorf("%+v: %v", m, err)
		}
	}
}

func TestResignAndCloseEndEverything(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		p := w.init("a")
		if err := w.add("a", p, orders(0)); err != nil {
			t.Fatal(err)
		}
		w.markers.hold()
		if _, err := w.end("a", p, commit, 4); err != nil {
			t.Fatal(err)
		}
		waiting := make(chan error, 1)
		go func() { waiting <- w.add("a", p, orders(1)) }()
		synctest.Wait()
		w.c.Resign(0)
		if err := <-waiting; !errors.Is(err, kerr.ConcurrentTransactions) && !errors.Is(err, kerr.NotCoordinator) {
			t.Errorf("waiting request: %v", err)
		}
		if err := w.add("a", p, orders(1)); !errors.Is(err, kerr.NotCoordinator) {
			t.Errorf("after resigning: %v", err)
		}
		w.c.Resign(0)
		w.c.Close()
		w.c.Lead(0, w.p)
		if err := w.add("a", p, orders(1)); !errors.Is(err, kerr.NotCoordinator) {
			t.Errorf("after closing: %v", err)
		}
	})
}

// KAFKA-14884: if a transaction ends after AddOrVerify has verified a partition, the next verification fails with
// TransactionAbortable. The partition's verification guard covers the time in between.
func TestKafka14884VerificationIsOfThisMoment(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		p := w.init("a")
		if err := w.add("a", p, orders(0)); err != nil {
			t.Fatal(err)
		}
		verify := AddOrVerifyRequest{
			TransactionalID: "a",
			ProducerID:      p.ID,
			ProducerEpoch:   p.Epoch,
			Participants:    []Participant{orders(0)},
			Version:         11,
		}
		if errs := w.c.AddOrVerify(t.Context(), verify); errs[0] != nil {
			t.Error(errs[0])
		}
		if _, err := w.end("a", p, commit, 4); err != nil {
			t.Fatal(err)
		}
		if errs := w.c.AddOrVerify(t.Context(), verify); !errors.Is(errs[0], kerr.TransactionAbortable) {
			t.Error(errs[0])
		}
	})
}
