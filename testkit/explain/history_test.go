package explain_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/txn"
)

// timeOf returns the time n seconds after the Unix epoch, for tests without a clock.
func timeOf(n int) time.Time { return time.Unix(int64(n), 0).UTC() }

// stored returns a __transaction_state record at offset, written at second at, for producer 7 in a transaction that
// started at second 1 with a timeout of a minute. change, if not nil, adjusts it.
func stored(offset, at int, state txn.State, epoch int16, change func(*txn.Transaction)) explain.Record {
	t := &txn.Transaction{
		State: state, ProducerID: 7, ProducerEpoch: epoch, LastProducerEpoch: txn.NoProducerEpoch, Timeout: time.Minute,
		LastUpdate: timeOf(at).UnixMilli(), StartTime: timeOf(1).UnixMilli(), ClientVersion: txn.TV2,
	}
	if state != txn.Empty && !strings.HasPrefix(state.String(), "Complete") {
		t.Participants = []txn.Participant{{Topic: "orders"}}
	}
	if change != nil {
		change(t)
	}
	return explain.Record{Offset: int64(offset), At: timeOf(at), Transaction: t}
}

// moves returns the request or coordinator action behind each step in the history of a transactional id, separated by
// spaces, in order and without consecutive repeats.
func moves(s *explain.History) string {
	var all []string
	for _, step := range s.History {
		all = append(all, step.What)
	}
	return strings.Join(slices.Compact(all), " ")
}

// historyText formats a history with one line for each step.
func historyText(s *explain.History) string {
	var b strings.Builder
	for _, step := range s.History {
		b.WriteString(step.What + ": " + step.Text + "\n")
		if step.Fences != "" {
			b.WriteString("  " + step.Fences + "\n")
		}
	}
	return b.String()
}

// From __transaction_state records alone, Kafka's or oncelog's, explain.Tell infers the request or coordinator action
// behind each change, and claims only what the records show.
func TestRecordsTellWhatHappened(t *testing.T) {
	begun := []explain.Record{stored(0, 0, txn.Empty, 3, nil), stored(1, 1, txn.Ongoing, 3, nil)}
	told := newGoldenFile(t, "records.txt")
	for _, c := range []struct {
		name string
		then []explain.Record
		want string // the expected triggers
	}{
		{"a timeout", []explain.Record{stored(2, 61, txn.PrepareAbort, 4, nil), stored(3, 62, txn.CompleteAbort, 4, nil)},
			"timeout markers"},
		{"a producer that aborts and goes on", []explain.Record{stored(2, 5, txn.PrepareAbort, 4, nil), stored(3, 5, txn.CompleteAbort, 4, nil), stored(4, 6, txn.Ongoing, 4, nil)},
			"EndTxn markers Produce"},
		{"another instance", []explain.Record{stored(2, 5, txn.PrepareAbort, 4, nil), stored(3, 5, txn.CompleteAbort, 4, nil), stored(4, 6, txn.Empty, 5, nil)},
			"InitProducerID markers InitProducerID"},
		{"an abort of which nobody knows yet whose it is", []explain.Record{stored(2, 5, txn.PrepareAbort, 4, nil)},
			"EndTxn"},
		{"a producer's own new epoch, which Kafka's records do not tell", []explain.Record{stored(2, 5, txn.PrepareCommit, 4, nil), stored(3, 5, txn.CompleteCommit, 4, nil), stored(4, 6, txn.Empty, 5, func(t *txn.Transaction) { t.LastProducerEpoch = 4 })},
			"EndTxn markers InitProducerID"},
		{"an id that is forgotten, and used again", []explain.Record{{Offset: 2, At: timeOf(9)}, stored(3, 10, txn.Empty, 0, func(t *txn.Transaction) { t.ProducerID = 8 })},
			"expiry InitProducerID"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := explain.Tell(explain.Evidence{ID: "pay", Records: slices.Concat(begun, c.then)})
			told.add(c.name, historyText(&s))
			if got, want := moves(&s), "InitProducerID Produce "+c.want; got != want {
				t.Errorf("moved by %s, want %s", got, want)
			}
		})
	}
}

// explain.Tell prefers the brokers' events to __transaction_state records. It uses the records for earlier changes, and
// for those for which the coordinator emitted no event.
func TestRecordsFillInWhatEventsDoNotTell(t *testing.T) {
	tell := func(offset int64, at int, from, state txn.State) event.Event {
		e := event.Of(event.Transaction)
		e.TransactionalID, e.Client, e.API, e.ProducerID, e.ProducerEpoch = "pay", "app", kmsg.EndTxn.Int16(), 7, 3
		e.Offset, e.At, e.From, e.State, e.Reason = offset, timeOf(at).UnixNano(), from.String(), state.String(), "told"
		return e
	}
	s := explain.Tell(explain.Evidence{
		ID: "pay", Told: true,
		Records: []explain.Record{stored(0, 0, txn.Empty, 3, nil), stored(1, 1, txn.Ongoing, 3, nil), stored(2, 2, txn.PrepareCommit, 3, nil), stored(3, 3, txn.CompleteCommit, 3, nil)},
		Events:  []event.Event{tell(1, 1, txn.Empty, txn.Ongoing), tell(3, 3, txn.PrepareCommit, txn.CompleteCommit)},
	})
	if got, want := moves(&s), "InitProducerID EndTxn"; got != want {
		t.Errorf("moved by %s, want %s", got, want)
	}
	newGoldenFile(t, "records-and-events.txt").add("a commit", historyText(&s))
}

// The text of a transactional id's history matches the golden file: without the brokers' events it states what is
// unknown, and control characters in the id are escaped.
func TestWhatIsWritten(t *testing.T) {
	d := kadm.DescribedTransaction{Coordinator: 2, TxnID: "pay\x1b[2J", State: "Ongoing", TimeoutMillis: 60_000, StartTimestamp: timeOf(1).UnixMilli(), ProducerID: 7, ProducerEpoch: 3}
	s := explain.Tell(explain.Evidence{
		ID: d.TxnID, Now: timeOf(11), Partition: 17, Described: &d, Records: []explain.Record{stored(0, 0, txn.Empty, 3, nil), stored(1, 1, txn.Ongoing, 3, nil)},
		Held: []explain.Held{{Topic: "orders", First: 118, LastStable: 118, HighWatermark: 123}, {Topic: "orders", Partition: 1, First: 9, LastStable: 4, HighWatermark: 12}, {Topic: "orders", Partition: 2, First: -1}},
	})
	var b strings.Builder
	if err := s.Write(&b, 1); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(b.String(), "\x1b") || !strings.Contains(b.String(), `pay\x1b[2J`) {
		t.Error("the name of the id can steer a terminal")
	}
	newGoldenFile(t, "history.txt").add("txn explain", b.String())
}

// The errors that explain.Tell predicts for a producer after its transaction times out are the errors that its write
// and its commit get, with either transaction protocol.
func TestWhatComesNextComesTrue(t *testing.T) {
	for _, name := range []string{"app", "old"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, nil)
				p := s.init(name, "pay")
				if name == "old" {
					s.add(p)
				}
				s.must(s.send(p))
				next := strings.Join(s.history(false).Next, "\n")
				time.Sleep(12 * time.Second)
				atEnd := s.commit(p)
				for what, err := range map[string]error{"write": s.send(p.then(1)), "commit": atEnd} {
					code, ok := err.(*kerr.Error)
					if !ok || !strings.Contains(next, code.Message) {
						t.Errorf("a %s is answered %v, the history said:\n%s", what, err, next)
					}
				}
			})
		})
	}
}

// Without the brokers' events, as after a restart, explain.Tell rebuilds the same sequence of actions from
// __transaction_state, and reports the clients as unknown.
func TestTheStoryOutlivesTheBrokersMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		p := s.init("app-0", "pay")
		s.must(s.send(p))
		time.Sleep(12 * time.Second)
		told, stored := s.history(true), s.history(false)
		if a, b := moves(&told), moves(&stored); a != b || len(stored.History) < 4 {
			t.Errorf("moved by %s as events tell, and by %s as records tell", a, b)
		}
		if !strings.Contains(strings.Join(stored.Unknown, " "), "the clients, and rejected requests") {
			t.Errorf("unknown: %q", stored.Unknown)
		}
	})
}
