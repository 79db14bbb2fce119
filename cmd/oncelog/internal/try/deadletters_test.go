package try

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/deadletters"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/sharegroup"
)

// rejecter is a share group consumer for tests that rejects an order if it cannot read it or write its receipt. With
// the argument "bare", it disables dead-letter copies.
func rejecter(ctx context.Context) error {
	c, err := sharerClient()
	if err != nil {
		return err
	}
	for {
		orders := c.PollFetches(ctx).Records()
		if len(orders) > 0 && slices.Contains(os.Args, "bare") {
			if err := sharegroup.Configure(ctx, c, "payments", map[string]string{deadletters.CopyRecord: "false"}); err != nil {
				return err
			}
		}
		for _, order := range orders {
			if !json.Valid(order.Value) || c.ProduceSync(ctx, receipt(order)).FirstErr() != nil {
				order.Ack(kgo.AckReject)
			} else {
				order.Ack(kgo.AckAccept)
			}
		}
	}
}

// oncelog try counts a record that a share consumer rejects after an injected failure as lost, unless the dead-letter
// topic has a copy of it. A dead letter with only the offset is not enough.
func TestDeadLettersInTheVerdict(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		program, topic string
		loses          bool
		says           string
	}{
		"with copies":    {"rejecter", "dlq.orders", false, "a record went to dlq.orders instead"},
		"without copies": {"rejecter bare", "dlq.orders", true, "dlq.orders names only the offset of order-"},
		"without topic":  {"rejecter", "", true, "The program rejected a record"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			words := strings.Fields(c.program)
			s := settingsOf(t, words[0])
			s.Program = append(s.Program, words[1:]...)
			s.Runs, s.DeadLetterTopic = 8, c.topic
			s.BadRecords = !c.loses
			r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
			if err != nil {
				t.Fatal(err)
			}
			var text strings.Builder
			report.Write(r, &text)
			if loses := r.Effects[0].Lost > 0; loses != c.loses || !strings.Contains(text.String(), c.says) {
				t.Errorf("it loses records: %t; want %t, and the words %q", loses, c.loses, c.says)
				tell(t, r)
			}
			if bad := r.BadRecords; bad != nil && (bad.Outcome != verdict.BadPutAside || !slices.Equal(bad.Topics, []string{c.topic})) {
				t.Errorf("the bad records: %+v", bad)
			}
		})
	}
}
