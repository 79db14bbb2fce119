package explain_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

const suiteID, verifyID = "oncelog-6bce4380-txn-zombie-2-3-txid2", "oncelog-verify-1f-fence"

// warnings returns the causes that the terminal of dev gets for the events so far.
func (s *stage) warnings() (causes []string) {
	var w explain.Warner
	for _, e := range s.events() {
		if cause, _ := w.Warning(&e); cause != "" {
			causes = append(causes, cause)
		}
	}
	return causes
}

// zombie returns a producer that a newer one has fenced in the middle of its transaction.
func (s *stage) zombie(client, txid string) sending {
	s.t.Helper()
	p := s.init(client, txid)
	s.must(s.send(p))
	s.init(client, txid)
	return p.then(1)
}

// deliberateMistakes has a mistake of each kind, and words by which why names it.
var deliberateMistakes = map[string]struct {
	make        func(s *stage, client, txid string)
	words       string
	hasAWarning bool
}{
	"a fenced write": {func(s *stage, client, txid string) { _ = s.send(s.zombie(client, txid)) }, "INVALID_PRODUCER_EPOCH", true},
	"a fence":        {func(s *stage, client, txid string) { s.zombie(client, txid) }, string(explain.NewerInstance), false},
	"a timeout": {func(s *stage, client, txid string) {
		s.must(s.send(s.init(client, txid)))
		time.Sleep(time.Minute)
	}, "timeout", true},
	"an open transaction": {func(s *stage, client, txid string) { s.must(s.send(s.init(client, txid))) }, "oldest open transaction", false},
}

func TestOnlyTheMistakesOfTheChecksAreLeftOut(t *testing.T) {
	for name, mistake := range deliberateMistakes {
		for _, c := range []struct{ client, txid, checker string }{
			{checkers.Suite, suiteID, checkers.Suite}, {checkers.SuiteClient, suiteID, checkers.Suite},
			{checkers.Verify, verifyID, checkers.Verify},
			{"shop", "pay", ""}, {checkers.Suite + "-app", suiteID, ""}, {checkers.Verify + "-app", verifyID, ""},
		} {
			t.Run(name+" of "+c.client, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, 1, nil)
					mistake.make(s, c.client, c.txid)
					isShown, q := c.checker == "", queryOf(s.events())
					if _, text := s.summaryOf(q, 5); strings.Contains(text, mistake.words) != isShown {
						t.Errorf("%q must be shown: %t, in:\n%s", mistake.words, isShown, text)
					}
					if got := s.warnings(); (len(got) > 0) != (isShown && mistake.hasAWarning) {
						t.Errorf("the terminal has %q", got)
					}
					named := []explain.Query{{Topic: topic}}
					if name != "an open transaction" { // only a query for all clients has that line
						named = append(named, explain.Query{TransactionalID: c.txid}, explain.Query{Client: c.checker})
					}
					for _, one := range named {
						one.Events = q.Events
						_, text := s.summaryOf(one, 5)
						wantPhrases(t, text, mistake.words)
					}
				})
			})
		}
	}
}

func TestAMistakeOfTheSuiteIsShownIfARuleHasHitIt(t *testing.T) {
	for rule, words := range map[string]string{
		"delay for=100ms api=Produce":           "INVALID_PRODUCER_EPOCH",
		"lose-response api=Produce":             "INVALID_PRODUCER_EPOCH",
		"error code=INVALID_RECORD api=Produce": "INVALID_RECORD",
	} {
		t.Run(rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, nil)
				_ = s.send(s.zombie(checkers.Suite, suiteID+"0"))
				p := s.zombie(checkers.Suite, suiteID)
				s.servers[0].Fault(t, rule+" topic="+topic)
				_, _ = s.client(p.client).Broker(1).Request(t.Context(), p.request()) // each rule makes it fail in another way
				time.Sleep(time.Second)
				summary, text := s.summaryOf(queryOf(s.events()), 5)
				wantPhrases(t, text, words, "Not shown: errors of oncelog conformance, which makes mistakes on purpose. Use --client")
				if len(summary.Entries) != 1 || strings.Contains(text, suiteID+"0") {
					t.Errorf("want only the request that was hit:\n%s", text)
				}
				if got, reachedBroker := s.warnings(), words != "INVALID_RECORD"; (len(got) == 1) != reachedBroker {
					t.Errorf("the terminal has %q", got)
				}
			})
		})
	}
}

func TestADuplicateOfTheSuiteIsShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		client, err := kgo.NewClient(s.optionsFor(checkers.Suite, kgo.DisableIdempotentWrite())...)
		s.must(err)
		defer client.Close()
		s.servers[0].Fault(t, "lose-response api=Produce topic="+topic)
		s.must(client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("a")}).FirstErr())
		_, text := s.summaryOf(queryOf(s.events()), 5)
		wantPhrases(t, text, "the record at offset 1 is a duplicate")
	})
}

// The mistakes of the checks use up no limit, and a failure of the disk is none of them.
func TestOtherErrorsAreShownAmongThoseOfTheChecks(t *testing.T) {
	var events []event.Event
	reject := func(client string, code *kerr.Error) {
		e := event.Of(event.Refused)
		e.N, e.At = uint64(len(events)+1), time.Now().UnixNano()
		e.Client, e.Code, e.Port, e.Correlation = client, code.Code, 1, int32(len(events))
		events = append(events, e)
	}
	reject("shop", kerr.MessageTooLarge)
	reject(checkers.Verify, kerr.KafkaStorageError)
	for range 2000 {
		reject(checkers.Verify, kerr.ProducerFenced)
	}
	summary, err := explain.SummarizeEvents(events, false, explain.Query{}, context.DeadlineExceeded)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, x := range slices.Concat(summary.Entries...) {
		got = append(got, x.Refused.Client+" "+x.Error)
	}
	if slices.Sort(got); fmt.Sprint(got) != "[oncelog-verify KAFKA_STORAGE_ERROR shop MESSAGE_TOO_LARGE]" {
		t.Errorf("the problems are %.200q", fmt.Sprint(got))
	}
}

func TestAGroupOfTheChecksIsLeftOutUnlessAnApplicationUsesIt(t *testing.T) {
	const group = "oncelog-verify-1f-readers"
	for client, isShown := range map[string]bool{checkers.Verify: false, "shop": true} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, nil)
			s.writeOne()
			s.consume(group, client)
			q := queryOf(s.events())
			summary, text := s.summaryOf(q, 5)
			if text += strings.Join(summary.Account(20), "\n"); strings.Contains(text, group) != isShown {
				t.Errorf("the group of %s must be shown: %t, in:\n%s", client, isShown, text)
			}
			q.Group = group
			_, text = s.summaryOf(q, 5)
			wantPhrases(t, text, "Group "+group+" has records left")
		})
	}
}
