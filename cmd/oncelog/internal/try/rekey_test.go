package try

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func init() { programs["rekeys"] = rekeys }

// rekeys is a test program that writes the receipt of each order under one key for all, and then commits.
func rekeys(ctx context.Context) error {
	return eachOrder(ctx, func(c *kgo.Client, order *kgo.Record) error {
		r := receipt(order)
		r.Key = []byte("customer")
		return c.ProduceSync(ctx, r).FirstErr()
	})
}

func TestAnOutputWithAnotherKeyGetsItsCause(t *testing.T) {
	kill := plan.Failure{Act: plan.KillApplied, Step: story.Step{API: "Produce", Topic: "receipts", Nth: 1}}
	r, _ := tryThese(t, Options{Settings: settingsOf(t, "rekeys")}, kill)
	says(t, r, "The output and the offset are committed separately.", "Use a transaction")
}
