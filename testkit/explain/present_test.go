package explain_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
)

// wantStatus checks what a group is said to wait for.
func (s *stage) wantStatus(group string, phrases ...string) {
	s.t.Helper()
	question, err := explain.ParseQuestion("group:" + group)
	s.must(err)
	client, err := kgo.NewClient(s.optionsFor(await.ClientID)...)
	s.must(err)
	defer client.Close()
	answer := explain.Ask(s.t.Context(), client, nil, []explain.Question{question})[0]
	wantPhrases(s.t, answer.Text+answer.Error, phrases...)
}

// openTransaction writes one record in a transaction with a timeout of a minute, and returns the function that ends it.
func (s *stage) openTransaction(id string) (end func(kgo.TransactionEndTry)) {
	client, err := kgo.NewClient(s.optionsFor("shop", kgo.TransactionalID(id), kgo.TransactionTimeout(time.Minute))...)
	s.must(err)
	s.t.Cleanup(client.Close)
	s.must(client.BeginTransaction())
	s.must(client.ProduceSync(s.t.Context(), &kgo.Record{Topic: topic, Value: []byte("a")}).FirstErr())
	return func(commit kgo.TransactionEndTry) {
		s.must(client.EndTransaction(s.t.Context(), commit))
		time.Sleep(time.Second)
	}
}

func TestWhatAGroupIsWaitingFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		s.writeOne()
		c := s.consume("g", "reader", kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		s.wantStatus("other@1", "group other@1 does not exist")
		s.wantStatus("g", "has records left to read or commit in orders-0; reader was sent offset 0")
		endOlder, endNewer := s.openTransaction("job"), s.openTransaction("a;b")
		s.writeOne()
		s.wantStatus("g", "has records left", "stop at transaction job")
		s.must(c.commit())
		s.wantStatus("g", "waits in orders-0 for transaction job, which times out in 5", "(see oncelog txn explain job)")
		time.Sleep(diagnosis.YoungTransaction)
		wantPhrases(t, s.ask(3, true).Text, "a transaction of job is open at offset 1")
		endOlder(kgo.TryAbort)
		s.wantStatus("g", "waits in orders-0", "oncelog txn abort 'a;b'")
		endNewer(kgo.TryCommit)
		s.wantStatus("g", "has records left")
		s.must(c.commit())
		c.Close()
		s.openTransaction("job")(kgo.TryAbort)
		s.wantStatus("g", "has nothing left to read in orders: its lag there consists of")
		s.writeOne()
		s.wantStatus("g", "has records left", "it has no members")

		p := s.init("app", "pay")
		r := kmsg.NewPtrTxnOffsetCommitRequest()
		r.TransactionalID, r.Group, r.ProducerID, r.ProducerEpoch = p.txid, "g", p.id, p.epoch
		r.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 9}}}}
		s.must(kerr.ErrorForCode(ask[*kmsg.TxnOffsetCommitResponse](s, "app", 1, r).Topics[0].Partitions[0].ErrorCode))
		s.wantStatus("g", "has records left", "is pending in transaction pay")
		var text strings.Builder
		s.must(new(s.history(true)).Write(&text, 0))
		wantPhrases(t, text.String(), "Group g has the pending offset 9")
		s.must(s.commit(p))
		time.Sleep(time.Second)
		s.wantStatus("g", "has nothing left to read in orders.")

		s.consume("", "packer", kgo.ShareGroup("packers")).Close()
		s.writeOne()
		s.wantStatus("packers", "has records left", "it has no members")
		if found := explain.Refusals(s.ring.Kept(), every, 1); len(found) > 0 {
			t.Errorf("a question has caused a problem: %v", found[0].Refused)
		}
	})
}

func TestAnAbortedRecordIsExplainedByWhatItsReadersAskedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		s.openTransaction("pay")(kgo.TryAbort)
		s.openTransaction("pay")(kgo.TryCommit)
		committed := kgo.FetchIsolationLevel(kgo.ReadCommitted())
		s.consume("audit", "audit-1", committed, kgo.SoftwareNameAndVersion("kafkajs", "1"))
		s.consume("mail", "mail-1").Close()
		s.consume("mail", "mail-2", committed) // too late
		aborted, repeated := s.ask(0, true).Sent.Readers, s.ask(2, true)
		wantPhrases(t, aborted[0].Text, "asked for read_committed", "kafkajs can deliver aborted records")
		wantPhrases(t, aborted[1].Text, "mail-1 asked for read_uncommitted")
		wantPhrases(t, repeated.Text, "The transaction of offset 0 was aborted")
		if aborted[0].Aborted || !aborted[1].Aborted || repeated.Sent.Readers[1].Aborted {
			t.Errorf("want only mail to be marked, for offset 0: %+v, %+v", aborted, repeated.Sent.Readers)
		}
	})
}

func TestAConsumerWaitsForAPendingOffset(t *testing.T) {
	for _, script := range []string{"write", "commit"} { // without and with an earlier offset
		underBothProtocols(t, script, func(t *testing.T, tv1 bool) {
			p := newPipeline(t, 1, tv1)
			p.play(script)
			p.sendOffset(p.workers[0], p.work(p.workers[0], p.poll()))
			p.handOver()
			time.Sleep(10 * time.Second)
			p.wantStatus("g", "is pending in transaction anna")
			text := textOf(t, explain.Refusals(p.ring.Kept(), every, 1)...)
			wantPhrases(t, text, string(explain.OffsetsPending), "transaction of anna")
			if strings.Count(text, "has the pending offset") != 1 {
				t.Errorf("want only the offset of the open transaction:\n%s", text)
			}
		})
	}
}

func TestTheOldestOpenTransactionIsNamedWithoutAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		oldest := func(topic string) string {
			text, do, err := explain.OldestOpen(t.Context(), kadm.NewClient(s.client("asks")), explain.Query{Topic: topic}, nil)
			s.must(err)
			return text + do
		}
		endOlder := s.openTransaction("older")
		tick()
		endNewer := s.openTransaction("newer")
		wantPhrases(t, oldest(""), "orders-0", "from offset 0 on", "oncelog txn explain older shows when the transaction times out")
		if strings.Contains(oldest(""), "abort") {
			t.Error(oldest(""))
		}
		time.Sleep(diagnosis.YoungTransaction + time.Second)
		wantPhrases(t, oldest(""), "If its producer is gone, oncelog txn abort older")
		endOlder(kgo.TryAbort)
		wantPhrases(t, oldest(topic), "from offset 1 on", "oncelog txn abort newer")
		elsewhere := oldest("other")
		endNewer(kgo.TryCommit)
		if text := elsewhere + oldest(""); text != "" {
			t.Error(text)
		}
	})
}
