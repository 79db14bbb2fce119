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

// gives adds to the history the delivery of the record at offset to a share group worker, with the delivery count
// delivery and a lock of 10 s. An empty Watermark event before it marks the time of the fetch.
func (q *queue) gives(worker string, offset int64, delivery int32) {
	looked := q.add(Watermark, "watcher", 0, 0, "")
	looked.HighWatermark, looked.LastStable = -1, -1
	asked := len(q.History)
	e := q.add(Take, worker, offset, delivery, "")
	e.Since, e.Within = asked, 10*time.Second
}

// takes adds to the history a share group worker's acknowledgment, of type how, of the record at offset, and the
// broker's successful response. delivery is the record's delivery count.
func (q *queue) takes(worker, how string, offset int64, delivery int32) {
	q.add(Acknowledge, worker, offset, delivery, how)
	q.add(Acknowledged, worker, offset, delivery, how)
}

// happens adds to the history an event of the given kind that concerns no record. to names the affected worker or broker.
func (q *queue) happens(kind Kind, to string) { q.add(kind, to, 0, 0, "") }

// ends adds a final read_committed read of the given number of records, from offset 0, and returns the history.
func (q *queue) ends(records int64) History {
	for offset := range records {
		q.add(View, "end", offset, 0, "").Value = "a record"
	}
	return q.History
}

// sharedWell returns a share group history without anomalies. The first record is accepted immediately. The second is
// released and then accepted. The worker with the third disconnects, and another rejects it. The fourth goes to a
// worker that is too slow, and finally reaches the delivery limit.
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

// The share group check finds a record lock that never expires: it reports share-lost-record if a stopped worker's
// record is never redelivered, and share-lock-kept if the broker accepts an acknowledgment long after the lock should
// have ended.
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

// If a new partition leader restarts a record's delivery count at 1, the share group check reports share-count-lost,
// but only if the old leader had confirmed a release and so stored the count.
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
		"two workers have a record":            {"share-two-workers", func(q *queue) { q.gives("b", 0, 2) }},
		"a worker gets a record that it holds": {"share-two-workers", func(q *queue) { q.gives("a", 0, 2) }},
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

// The share group check reports no anomaly if a new leader redelivers a record that the old one had locked, if an
// acknowledgment's response is lost or its retry refused, or if the last deliveries may have been lost with a
// connection.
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
		"the response is lost": func(q *queue) {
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

// overtaken builds a share group history in which worker a fetches, worker b receives a record after delay with the
// delivery count count, and only then a receives the same record with delivery count 1. between adds events between the
// two deliveries.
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

// The share group check allows a record's older delivery to arrive after its newer one, as from a slow broker, if the
// older lock may have expired or the leader may have changed. It still reports wrong redeliveries, lost counts and
// records that nobody accepted.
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
