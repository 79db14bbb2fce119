package diagnosis_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// The group also lags in a topic that is not examined, and that lag consists of records.
func TestALagOfMarkersIsClaimedOnlyForTheExaminedTopics(t *testing.T) {
	for other, selected := range map[string]string{"billing-totals-changelog": "", "refunds": "orders"} {
		onStage(t, other, nil, func(s stage) {
			producer := s.client("shop", kgo.TransactionalID("shop"))
			s.must(producer.BeginTransaction())
			s.must(producer.ProduceSync(s.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			s.must(producer.EndTransaction(s.Context(), kgo.TryCommit))
			c := s.join("classic", "worker")
			s.process(c, 10)
			s.fill(other, 1)
			c.AddConsumeTopics(other)
			time.Sleep(time.Minute)

			d, err := diagnosis.NewExaminer(s.tool, history.New(nil)).Group(s.Context(), "billing", selected)
			s.must(err)
			const want = "Group billing has nothing left to read in orders: " +
				"its lag there consists of transaction markers, aborted records or compacted records."
			if got := d.Text(); got != want {
				s.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
