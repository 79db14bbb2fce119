package explain_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/explain"
)

const onlyHeaders = "only the headers differ"

func traced(id string) []record.Header {
	return []record.Header{{Key: "traceparent", Value: []byte(id)}}
}

// changes has what can differ between a failed send and the next one, and whether the failed records are then missing.
var changes = map[string]struct {
	apply   func(*sending)
	missing bool
}{
	"a header":   {func(p *sending) { p.headers = traced("second") }, false},
	"no headers": {func(p *sending) { p.headers = nil }, false},
	"the key":    {func(p *sending) { p.headers, p.key = traced("second"), "other" }, true},
	"the value":  {func(p *sending) { p.headers, p.value = traced("second"), "other" }, true},
}

func forEachChange(t *testing.T, test func(s *stage, change func(*sending), missing bool)) {
	for name, c := range changes {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(newStage(t, 1, keepForever), c.apply, c.missing) })
		})
	}
}

// wantMissingOrHeaders checks that why and a failed test both have the phrase loss if missing is set, and otherwise name the headers.
func (s *stage) wantMissingOrHeaders(missing bool, loss string) {
	s.t.Helper()
	time.Sleep(time.Second) // for the markers
	summary, text := s.summary(s.events(), 5)
	for _, text := range []string{text, explain.Brief(summary, false)} {
		if strings.Contains(text, loss) != missing || strings.Contains(text, onlyHeaders) == missing {
			s.t.Errorf("missing=%t:\n%s", missing, text)
		}
	}
}

// fail sends p after it has added a rule that rejects it.
func (s *stage) fail(p sending) {
	s.t.Helper()
	s.servers[0].Fault(s.t, "error api=Produce code=MESSAGE_TOO_LARGE topic="+cmp.Or(p.topic, topic))
	p.injected = true
	s.wantRejected(s.send(p))
	tick()
}

func TestOtherHeadersAfterAFault(t *testing.T) {
	for rule, loss := range map[string]string{
		"drop": "are lost", "error code=NOT_LEADER_OR_FOLLOWER": "not stored", "error partition=0 code=NOT_LEADER_OR_FOLLOWER": "not stored",
	} {
		for script, missing := range map[string]bool{
			"a / # a": false, "# a / # a": false, "# ab / a # b": false, "# ab / # b > a": false,
			"# a / # b": true, "# ab / # a": true, "# aa / # a": true, "# a / # @ a": true,
		} {
			t.Run(rule+" "+script, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, 1, keepForever)
					s.addPartition()
					s.behindFaults(rule).play(script)
					if s.wantMissingOrHeaders(missing, loss); !missing {
						wantOnlyTheAccount(t, s.brief())
					}
				})
			})
		}
	}
}

// Each batch of a request has its own hashes, also if the request only follows a fault on its connection.
func TestOtherHeadersInALargerRequest(t *testing.T) {
	for script, missing := range map[string]bool{"# x a / # a": false, "# x a / # b": true} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			s.must(s.servers[0].EnsureTopic(t.Context(), "audit", 1))
			builder := record.NewBuilder(record.BuilderOptions{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1})
			builder.Append(record.Record{Value: []byte("entry"), Headers: traced("same")})
			p := s.behindFaults("lose-response then=hang")
			p.others = []kmsg.ProduceRequestTopic{{Topic: "audit", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: builder.Build()}}}}
			p.play(script)
			s.wantMissingOrHeaders(missing, "are lost")
		})
	}
}

func TestOtherHeadersAfterARejection(t *testing.T) {
	forEachChange(t, func(s *stage, change func(*sending), missing bool) {
		p := s.init("shop", "")
		s.must(s.send(p))
		p.value, p.headers = "label", traced("first")
		s.wantRejected(s.send(p.then(2)))
		change(&p)
		s.must(s.send(p.then(1)))
		s.wantMissingOrHeaders(missing, "not stored")
	})
}

// A later success of the client is no all-clear, as it is for a retriable error whose records are stored unchanged.
func TestOtherHeadersAreNoRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3, keepForever)
		time.Sleep(5 * time.Second)
		p := sending{id: -1, epoch: -1, first: -1, value: "label", headers: traced("first"), node: s.leader()%3 + 1}
		s.wantRejected(s.send(p))
		p.node, p.headers = s.leader(), traced("second")
		s.must(s.send(p))
		time.Sleep(5 * time.Second)
		s.wantMissingOrHeaders(false, "not stored")
	})
}

func TestOtherHeadersInABatchThatIsTakenForARetry(t *testing.T) {
	forEachChange(t, func(s *stage, change func(*sending), missing bool) {
		p := s.init("shop", "")
		p.headers = traced("first")
		s.must(s.send(p))
		change(&p)
		s.must(s.send(p))
		s.wantMissingOrHeaders(missing, "are lost")
		if text := s.ask(0, true).Text; strings.Contains(text, "are lost") != missing || strings.Contains(text, onlyHeaders) == missing {
			s.t.Error(text)
		}
	})
}

func TestOtherHeadersAfterARejectedCommit(t *testing.T) {
	forEachChange(t, func(s *stage, change func(*sending), missing bool) {
		p := s.init("job", "job-1")
		p.headers = traced("first")
		s.must(s.send(p))
		time.Sleep(25 * time.Second) // beyond its timeout
		s.wantRejected(s.commit(p))
		p = s.init("job", "job-2")
		change(&p)
		s.must(s.send(p))
		s.must(s.commit(p))
		s.wantMissingOrHeaders(missing, "they are lost")
	})
}

func TestOtherHeadersInTheSameTransaction(t *testing.T) {
	forEachChange(t, func(s *stage, change func(*sending), missing bool) {
		p := s.begin(false, "debit").then(1)
		p.value, p.headers = "credit", traced("first")
		s.fail(p)
		change(&p)
		s.must(s.send(p))
		s.must(s.commit(p))
		s.wantMissingOrHeaders(missing, "committed without")
	})
}

// playTransactions runs a script of one transactional producer. "a" stores a record in orders-0, and "A" one in out-0.
// With "!" in front, a rule rejects the record, and with "#" it has a header. "commit" and "abort" end the transaction.
func (s *stage) playTransactions(tv1 bool, script string) {
	s.must(s.servers[0].EnsureTopic(s.t.Context(), "out", 1))
	p, sequences := s.init(map[bool]string{true: "old", false: "new"}[tv1], "pay"), map[string]int32{}
	for word := range strings.FieldsSeq(script) {
		if tick(); word == "commit" || word == "abort" {
			if s.must(s.end(p, word == "commit")); !tv1 {
				p.epoch, sequences = p.epoch+1, map[string]int32{}
			}
			continue
		}
		p.topic, p.value, p.headers = topic, strings.TrimLeft(word, "!#"), nil
		if p.value != strings.ToLower(p.value) {
			p.topic = "out"
		}
		if word[0] == '#' {
			p.headers = traced("second")
		}
		if p.first = sequences[p.topic]; tv1 {
			s.add(p)
		}
		if word[0] == '!' {
			s.fail(p)
			continue
		}
		s.must(s.send(p))
		sequences[p.topic]++
	}
}

func TestRecordsThatALaterTransactionStores(t *testing.T) {
	const (
		none = iota
		proven
		possible // under TV2, where a client may give up a transaction without records, and send no EndTxn
		noneUnderTV2
	)
	for script, want := range map[string]struct {
		partial int
		records string
	}{
		"a !B commit":                      {proven, "not stored"},
		"!B a commit":                      {proven, "not stored"},
		"a !B commit B commit":             {proven, "stored by another request"},
		"a !b c commit b commit":           {proven, "stored by another request"},
		"a !B commit #B commit":            {proven, "were stored at"},
		"a !B commit B abort":              {proven, "not stored"},
		"a !B commit #B abort":             {proven, "not stored"},
		"a !B commit B abort B commit":     {proven, "stored by another request"},
		"a !B !c commit B commit":          {proven, "not stored"},
		"a !B !c commit c commit":          {proven, "not stored"},
		"!B a !c commit B c commit":        {proven, "stored by another request"},
		"!b a !C commit C b commit":        {proven, "stored by another request"},
		"!B a commit B commit":             {possible, "stored by another request"},
		"!b a commit b commit":             {noneUnderTV2, "stored by another request"},
		"!B a commit B abort":              {proven, "not stored"},
		"!B a B commit":                    {none, "stored by another request"},
		"a !B B abort":                     {none, "stored by another request"},
		"a !B abort a B commit":            {none, "stored by another request"},
		"a !B abort a B abort":             {none, "not stored"},
		"a !B abort a B abort a #B commit": {none, "were stored at"},
	} {
		underBothProtocols(t, script, func(t *testing.T, tv1 bool) {
			s := newStage(t, 1, keepForever)
			s.playTransactions(tv1, script)
			time.Sleep(time.Second)
			found, _ := s.why()
			i := slices.IndexFunc(found, func(x explain.Explanation) bool { return x.Problem == explain.Partial })
			text, x := textOf(t, found...)+s.brief(), found[max(i, 0)]
			isProven := want.partial == proven || want.partial != none && tv1
			got := fmt.Sprint(i >= 0, strings.Contains(x.Records, want.records), strings.Contains(text, "Send the missing records again"))
			if got != fmt.Sprint(isProven || want.partial == possible, true, isProven && want.records == "not stored") {
				t.Errorf("want %v:\n%s", want, text)
			}
			isAboveTheAccount := strings.Contains("\n"+s.brief(), "\na transaction of pay")
			if isAboveTheAccount != isProven || strings.Contains(text, "committed without") != isProven {
				t.Errorf("proven=%t:\n%s", isProven, text)
			}
		})
	}
}

// Under TV1, the next transaction reuses the sequence number of a rejected batch, perhaps for other records.
func TestASequenceNumberInALaterTransactionProvesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.playTransactions(true, "a !B commit C commit")
		all := s.events()
		for i := range all {
			all[i].Digests = strings.TrimRight(all[i].Digests, "0123456789abcdef") // as for a batch that the broker has not read
		}
		_, text := s.summary(all, 5)
		wantPhrases(t, text, "committed without", "it is not known whether another request has stored them", "if they are missing")
		if strings.Contains(text, "stored by another request") {
			t.Error(text)
		}
	})
}

// A client that gives up an invalid batch can use its sequence number for the next record, as franz-go does.
func TestAnotherRecordDoesNotMakeUpForAnInvalidOne(t *testing.T) {
	for _, txid := range []string{"", "pay"} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			p := s.init("shop", txid)
			s.must(s.send(p))
			invalid := p.then(1)
			invalid.value, invalid.at = "from the future", time.Now().Add(48*time.Hour)
			s.wantRejected(s.send(invalid))
			s.must(s.send(p.then(1)))
			if txid != "" {
				s.must(s.commit(p))
			}
			_, text := s.summary(s.events(), 5)
			wantPhrases(t, text, "with INVALID_TIMESTAMP")
			wantNone(t, text, "recovered", "stored by another request")
		})
	}
}

func TestOtherHeadersDoNotHideAnEarlierLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		p := sending{id: -1, epoch: -1, first: -1, value: "lost", headers: traced("first")}
		s.fail(p)
		p.value = "repeated"
		s.fail(p)
		p.headers = traced("second")
		s.must(s.send(p))
		summary, text := s.summary(s.events(), 5)
		wantPhrases(t, text, "not stored", onlyHeaders)
		wantPhrases(t, explain.Brief(summary, false), "not stored", onlyHeaders)
	})
}
