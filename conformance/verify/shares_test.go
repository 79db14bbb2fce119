package verify

import (
	"slices"
	"testing"
	"time"
)

// A queue builds the history of a share group. Its locks last ten seconds, and its delivery limit is three.
type queue struct {
	History
	now time.Duration
}

func newQueue() *queue {
	return &queue{History: History{{Kind: Round}, {Kind: Sharing, Group: "g", Topic: "t", Deliveries: 3}}}
}

func (q *queue) add(kind Kind, worker string, offset int64, delivery int32, how string) *Event {
	q.now += time.Second
	q.History = append(q.History, Event{
		Kind: kind, At: q.now, Process: worker, Group: "g", Topic: "t", Offset: offset, Deliveries: delivery, Type: how,
	})
	return &q.History[len(q.History)-1]
}

// gives adds a Watermark event, followed by the delivery of a record to a worker.
func (q *queue) gives(worker string, offset int64, delivery int32) {
	looked := q.add(Watermark, "watcher", 0, 0, "")
	looked.HighWatermark, looked.LastStable = -1, -1
	asked := len(q.History)
	e := q.add(Take, worker, offset, delivery, "")
	e.Since, e.Within = asked, 10*time.Second
}

// takes adds an acknowledgment that the broker accepts.
func (q *queue) takes(worker, how string, offset int64, delivery int32) {
	q.add(Acknowledge, worker, offset, delivery, how)
	q.add(Acknowledged, worker, offset, delivery, how)
}

// happens adds an event that concerns no record.
func (q *queue) happens(kind Kind, to string) { q.add(kind, to, 0, 0, "") }

// ends adds the records that a reader sees at the end, and returns the history.
func (q *queue) ends(records int64) History {
	for offset := range records {
		q.add(View, "end", offset, 0, "").Value = "a record"
	}
	return q.History
}

// sharedWell returns a history without anomalies. The first record is accepted immediately. The second is released and
// then accepted. The worker with the third is killed, and another rejects it. The fourth goes to a worker that is too
// slow, and is finally given up.
func sharedWell() History {
	q := newQueue()
	q.gives("a", 0, 1)
	q.takes("a", accept, 0, 1)
	q.gives("a", 1, 1)
	q.takes("a", release, 1, 1)
	q.gives("b", 1, 2)
	q.takes("b", accept, 1, 2)
	q.gives("a", 2, 1)
	q.happens(Disconnect, "a")
	q.gives("b", 2, 2)
	q.takes("b", reject, 2, 2)
	q.gives("slow", 3, 1)
	q.now += 30 * time.Second
	q.gives("b", 3, 2)
	q.add(Acknowledge, "slow", 3, 1, accept)
	q.add(Acknowledged, "slow", 3, 1, accept).Error = "INVALID_RECORD_STATE"
	q.takes("b", release, 3, 2)
	q.gives("b", 3, 3)
	q.takes("b", release, 3, 3)
	return q.ends(4)
}

// sharedBadly returns the anomalies that the share group check finds in h.
func sharedBadly(h History) []Anomaly { return newIndex(h).run(shares) }

func finds(h History, name string) bool {
	return slices.ContainsFunc(sharedBadly(h), func(a Anomaly) bool { return a.Name == name })
}

func TestRecordsAreSharedWell(t *testing.T) {
	for _, a := range sharedBadly(sharedWell()) {
		t.Error(a)
	}
	v := Judge(sharedWell(), Floors{Delivered: 8, Redelivered: 5})
	if v.Figures.Delivered != 8 || v.Figures.Redelivered != 4 || len(v.Missed) != 1 {
		t.Errorf("%+v, missed %q; want 8 deliveries, 4 of them again", v.Figures, v.Missed)
	}
}

// The check finds a lock that never expires: a worker stops with a record, and the broker never gives it to another worker.
func TestALockThatDoesNotExpireIsFound(t *testing.T) {
	q := newQueue()
	q.gives("stopped", 0, 1)
	q.now += time.Minute
	q.gives("b", 1, 1)
	q.takes("b", accept, 1, 1)
	if h := q.ends(2); !finds(h, "share-lost-record") {
		t.Errorf("found %v, want share-lost-record", sharedBadly(h))
	}
	q = newQueue()
	q.gives("slow", 0, 1)
	q.now += time.Minute
	q.takes("slow", accept, 0, 1)
	if h := q.ends(1); !finds(h, "share-lock-kept") {
		t.Errorf("found %v, want share-lock-kept", sharedBadly(h))
	}
}

// The next leader of a partition restarts a record's delivery count at 1. That is allowed only for deliveries that the
// old leader had not stored.
func TestACountThatIsLostAtAFailoverIsFound(t *testing.T) {
	for stored, lost := range map[bool]bool{true: true, false: false} {
		q := newQueue()
		q.gives("a", 0, 1)
		if stored {
			q.takes("a", release, 0, 1)
		}
		q.happens(Kill, "broker 1")
		q.happens(Healed, "")
		q.gives("b", 0, 1)
		q.takes("b", accept, 0, 1)
		if h := q.ends(1); finds(h, "share-count-lost") != lost {
			t.Errorf("stored: %v, found %v; want share-count-lost: %v", stored, sharedBadly(h), lost)
		}
	}
}

func TestRecordsThatAreNotSharedWell(t *testing.T) {
	for name, c := range map[string]struct {
		want string
		bend func(*queue)
	}{
		"two workers have a record": {"share-two-workers", func(q *queue) { q.gives("b", 0, 2) }},
		"a worker acknowledges what another one has": {"share-two-workers", func(q *queue) {
			q.now += time.Minute
			q.gives("b", 0, 2)
			q.takes("a", accept, 0, 1)
		}},
		"a record comes again after it was accepted": {"share-redelivered", func(q *queue) {
			q.takes("a", accept, 0, 1)
			q.gives("b", 0, 2)
		}},
		"a delivery is not counted": {"share-count-lost", func(q *queue) {
			q.happens(Disconnect, "a")
			q.gives("b", 0, 1)
		}},
		"a record is delivered too often": {"share-over-limit", func(q *queue) {
			q.takes("a", release, 0, 1)
			q.gives("b", 0, 4)
		}},
		"a record is given up too early": {"share-lost-record", func(q *queue) { q.takes("a", release, 0, 1) }},
		"a record does not come again after a refused acknowledgement": {"share-lost-record", func(q *queue) {
			q.add(Acknowledge, "a", 0, 1, accept)
			q.add(Acknowledged, "a", 0, 1, accept).Error = "INVALID_RECORD_STATE"
		}},
		"no worker gets a record": {"share-lost-record", func(q *queue) {
			q.takes("a", accept, 0, 1)
			q.add(View, "end", 7, 0, "")
		}},
	} {
		q := newQueue()
		q.gives("a", 0, 1)
		c.bend(q)
		if h := q.ends(1); !finds(h, c.want) {
			t.Errorf("%s: found %v, want %s", name, sharedBadly(h), c.want)
		}
	}
}

// A new leader does not know the old leader's locks, and an acknowledgment without a response may have been applied.
func TestWhatAShareGroupMayDo(t *testing.T) {
	for name, bend := range map[string]func(*queue){
		"the partition gets another leader": func(q *queue) {
			epoch := func(n int32) {
				asked := len(q.History)
				e := q.add(Watermark, "watcher", 0, 0, "")
				e.Since, e.LeaderEpoch = asked, n
				e.HighWatermark, e.LastStable = -1, -1
			}
			epoch(1)
			q.gives("a", 0, 1)
			epoch(2)
			q.gives("b", 0, 1)
			q.takes("b", accept, 0, 1)
		},
		"the answer is lost": func(q *queue) {
			q.gives("a", 0, 1)
			q.add(Acknowledge, "a", 0, 1, accept)
		},
		"an acknowledgement is repeated after a lost connection, and refused": func(q *queue) {
			q.gives("a", 0, 1)
			q.add(Acknowledge, "a", 0, 1, accept)
			q.happens(Disconnect, "a")
			q.add(Acknowledged, "a", 0, 1, accept).Error = "INVALID_RECORD_STATE"
		},
		"the last delivery is lost on its way": func(q *queue) {
			q.gives("a", 0, 1)
			q.takes("a", release, 0, 1)
			q.gives("b", 0, 2)
			q.takes("b", release, 0, 2)
			q.happens(Disconnect, "c")
		},
		"the last two deliveries are lost on their way": func(q *queue) {
			q.gives("a", 0, 1)
			q.takes("a", release, 0, 1)
			q.happens(Disconnect, "b")
			q.happens(Disconnect, "c")
		},
	} {
		q := newQueue()
		bend(q)
		for _, a := range sharedBadly(q.ends(1)) {
			t.Errorf("%s: %v", name, a)
		}
	}
}

// overtaken returns a history in which worker a fetches, worker b receives delivery count of the record after delay, and only
// then a receives delivery 1. between adds events before that.
func overtaken(delay time.Duration, count int32, between func(*queue)) *queue {
	q := newQueue()
	q.happens(Round, "")
	fetched := len(q.History)
	q.now += delay
	q.gives("b", 0, count)
	between(q)
	e := q.add(Take, "a", 0, 1, "")
	e.Since, e.Within = fetched, 10*time.Second
	return q
}

// A broker that reads slowly can respond after the locks in its response have expired, and after the next delivery.
func TestAShareDeliveryCanBeOvertaken(t *testing.T) {
	const expired, locked = 11 * time.Second, time.Second
	nothing := func(*queue) {}
	inDoubt := func(q *queue) { q.add(Acknowledge, "b", 0, 2, accept) }
	accepted := func(q *queue) { q.takes("b", accept, 0, 2) }
	released := func(q *queue) { q.takes("b", release, 0, 2) }
	failover := func(q *queue) { q.History[2].Kind = Fault }
	for name, c := range map[string]struct {
		delay   time.Duration
		count   int32
		between func(*queue)
		ack     string // of worker a, without a response
		want    string
	}{
		"the newer delivery is accepted without a response": {expired, 2, inDoubt, release, ""},
		"the newer delivery is accepted":                    {expired, 2, accepted, release, ""},
		"the newer delivery is released":                    {expired, 2, released, accept, "share-lost-record"},
		"the older lock cannot have expired":                {locked, 2, accepted, release, "share-redelivered"},
		"one leader counts both as the first":               {expired, 1, inDoubt, release, "share-count-lost"},
		"two leaders, and the first worker accepts":         {locked, 1, func(q *queue) { failover(q); inDoubt(q) }, release, ""},
		"two leaders, and the second worker accepts":        {locked, 1, failover, accept, ""},
		"two leaders, and no worker accepts":                {locked, 1, failover, release, "share-lost-record"},
		"the newer delivery is never acknowledged":          {expired, 2, nothing, release, "share-lost-record"},
	} {
		q := overtaken(c.delay, c.count, c.between)
		q.add(Acknowledge, "a", 0, 1, c.ack)
		h := q.ends(1)
		if found := sharedBadly(h); c.want == "" && len(found) > 0 || c.want != "" && !finds(h, c.want) {
			t.Errorf("%s: found %v, want %q", name, found, c.want)
		}
	}
}
