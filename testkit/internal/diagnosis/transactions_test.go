package diagnosis_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestAPipelineThatHangsInATransactionGetsNoAdviceOnCommits(t *testing.T) {
	const open, link = "has not gone on with the open transaction pay", "guides/troubleshooting.md#client-libraries"
	for name, c := range map[string]struct {
		rule   string
		done   int  // the records that it has committed
		isOpen bool // it has begun a transaction for the next one
		want   []string
	}{
		"at the last record":  {"lose-response", 8, true, []string{open, link, "!plus 1"}},
		"at another record":   {"lose-response", 4, true, []string{open, link}},
		"at the first record": {"lose-response", 0, true, []string{open, link, "!check that it commits"}},
		"no connection ended": {"delay for=1ms", 8, true, []string{open, "!" + link, "!plus 1"}},
		"one too low":         {"lose-response", 8, false, []string{"offset plus 1", "!" + open, "!" + link}},
		"no commit":           {"lose-response", 0, false, []string{"check that it commits", "!" + open, "!" + link}},
	} {
		withEvents(t, name, func(s stage) {
			s.must(s.server.EnsureTopic(s.Context(), "receipts", 1))
			s.server.Fault(s, c.rule+" api=Produce topic=receipts")
			consumer, producer := s.join("classic", "shop"), s.client("shop", kgo.TransactionalID("pay"))
			begin := func() {
				s.must(producer.BeginTransaction())
				s.must(producer.ProduceSync(s.Context(), &kgo.Record{Topic: "receipts"}).FirstErr())
			}
			records := consumer.PollRecords(s.Context(), 9).Records()
			begin()
			s.must(producer.EndTransaction(s.Context(), kgo.TryCommit))
			if c.done > 0 {
				s.must(consumer.CommitRecords(s.Context(), records[c.done-1]))
			}
			if c.isOpen {
				begin()
			}
			time.Sleep(10 * time.Second)
			s.want(c.want...)
			s.wantTimeout("orders", c.want...)
		})
	}
}
