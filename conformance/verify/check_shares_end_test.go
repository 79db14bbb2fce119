package verify

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// namesIn returns the names of the anomalies, separated by spaces.
func namesIn(found []Anomaly) string {
	var names []string
	for _, a := range found {
		names = append(names, a.Name)
	}
	return strings.Join(names, " ")
}

// lostAfter returns the history of a share group with the given delivery limit and dead-letter topic. Its only record
// comes back from each delivery by a call of giveBack, and is not seen after the delivery last. Then all workers leave.
func lostAfter(last, limit int32, deadLetters string, giveBack func(q *queue, worker string, delivery int32)) History {
	q := newQueue()
	q.History[1].Deliveries, q.History[1].To = limit, deadLetters
	for delivery := int32(1); delivery <= last; delivery++ {
		worker := fmt.Sprint("w", delivery)
		q.gives(worker, 0, delivery)
		giveBack(q, worker, delivery)
	}
	for worker := range sharers {
		q.happens(Disconnect, fmt.Sprint("w", worker))
	}
	return q.ends(1)
}

// A record that is lost after any delivery is an anomaly if its group has a dead-letter topic. Otherwise it is an
// anomaly, or the verdict says that the loss cannot be ruled out.
func TestALossAfterAnyDeliveryIsReported(t *testing.T) {
	for name, giveBack := range map[string]func(*queue, string, int32){
		"release":    func(q *queue, worker string, n int32) { q.takes(worker, release, 0, n) },
		"disconnect": func(q *queue, worker string, _ int32) { q.happens(Disconnect, worker) },
		"failover":   func(q *queue, _ string, _ int32) { q.happens(Kill, "broker 1") },
		"expiry":     func(q *queue, _ string, _ int32) { q.now += time.Minute },
		"expiry, and an acceptance without a response": func(q *queue, worker string, n int32) {
			q.now += time.Minute
			q.add(Acknowledge, worker, 0, n, accept)
		},
	} {
		for limit := int32(2); limit <= 10; limit++ {
			for last := range limit + 1 {
				with, without, doubt := "share-lost-record", "share-lost-record", ""
				if last == limit {
					with, without = "dead-letter-lost", ""
				} else if last > 0 && last >= limit-2 {
					with, without, doubt = "dead-letter-lost", "", "share-unaccounted"
				}
				for topic, want := range map[string][2]string{"dlq.t": {with, ""}, "": {without, doubt}} {
					h := lostAfter(last, limit, topic, giveBack)
					if got := namesIn(Judge(h, Floors{}).Undecided); got != want[1] {
						t.Errorf("%s, delivery %d of %d, dead-letter topic %q: undecided %q, want %q", name, last, limit, topic, got, want[1])
					}
					if got := [2]string{namesIn(sharedBadly(h)), namesIn(Judge(h, Floors{}).Allowed)}; got != want {
						t.Errorf("%s, delivery %d of %d, dead-letter topic %q: got %q, want %q", name, last, limit, topic, got, want)
					}
				}
			}
		}
	}
}

// A broker confirms any acknowledgement of a record before its start offset, also if it has lost that record.
func TestAnOutdatedAcceptanceHidesNoLoss(t *testing.T) {
	for _, worker := range []string{"a", "b"} {
		q := newQueue()
		q.gives("a", 0, 1)
		q.now += time.Minute
		q.gives("b", 0, 2)
		q.now += time.Minute
		q.takes(worker, accept, 0, map[string]int32{"a": 1, "b": 2}[worker])
		if got := namesIn(sharedBadly(q.ends(1))); got != "share-lost-record" {
			t.Errorf("%s accepts: found %q, want share-lost-record", worker, got)
		}
	}
}

func TestDeadLettersAreComparedWithTheHistory(t *testing.T) {
	letter := func(offset int64, value string, deliveries int32, cause string) Event {
		return Event{Kind: DeadLetter, Group: "g", Topic: "t", Offset: offset, Value: value, Deliveries: deliveries, Type: cause}
	}
	rejected, atLimit := letter(0, "a record", 1, reject), letter(0, "a record", 3, "")
	for _, c := range []struct {
		ack     string
		letters []Event
		want    string
	}{
		{accept, nil, ""},
		{reject, []Event{rejected, rejected}, ""},
		{release, []Event{atLimit}, ""},
		{reject, nil, "dead-letter-lost"},
		{release, nil, "dead-letter-lost"},
		{accept, []Event{rejected}, "dead-letter-phantom"},
		{accept, []Event{letter(0, "a record", 2, "")}, "dead-letter-phantom"},
		{reject, []Event{rejected, letter(0, "another", 1, reject)}, "dead-letter-phantom"},
		{reject, []Event{rejected, letter(1, "a record", 3, "")}, "dead-letter-phantom"},
	} {
		h := lostAfter(1, 3, "dlq.t", func(q *queue, worker string, n int32) { q.takes(worker, c.ack, 0, n) })
		if got := namesIn(sharedBadly(append(h, c.letters...))); got != c.want {
			t.Errorf("%s, %+v: found %q, want %q", c.ack, c.letters, got, c.want)
		}
	}
}

// A dead letter accounts for any number of deliveries that no worker saw, if a closed connection can explain each of them.
func TestADeadLetterAccountsForUnseenDeliveries(t *testing.T) {
	for closed, want := range map[int]string{4: "", 3: "share-lost-record"} {
		q := newQueue()
		q.History[1].Deliveries, q.History[1].To = 5, "dlq.t"
		q.gives("w", 0, 1)
		q.takes("w", release, 0, 1)
		for range closed {
			q.happens(Disconnect, "w")
		}
		letter := Event{Kind: DeadLetter, Group: "g", Topic: "t", Value: "a record", Deliveries: 5}
		if got := namesIn(sharedBadly(append(q.ends(1), letter))); got != want {
			t.Errorf("four unseen deliveries and %d closed connections: found %q, want %q", closed, got, want)
		}
	}
}
