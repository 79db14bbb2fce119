package demo

import (
	"context"
	"testing"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// The scenes of the rebalance demo with a paused consumer keep their expected outcome if its successor's JoinGroup is 4
// s late, as on a slow machine: the removed consumer does not rejoin first.
func TestAPausedConsumerStaysOutOfItsGroup(t *testing.T) {
	for name, plan := range sweep.Map("commit", map[string]Plan{
		"commit":      {Doubled: 1, Play: playTakenForDead},
		"transaction": {Play: playDeadInTransaction},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), runTime)
			defer cancel()
			s, err := open(ctx, &rebalance, &Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer func() {
				if err := s.close(); err != nil {
					t.Error(err)
				}
			}()
			play := plan.Play
			plan.Name, plan.Effect = name, "charged"
			plan.Play = func(ctx context.Context, sc *Scene) {
				sc.Fault("delay for=4s api=JoinGroup client=heir") // by default, heartbeats are sent every 3 s
				play(ctx, sc)
			}
			if err := s.Play(ctx, plan); err != nil {
				t.Fatal(err)
			}
			for _, wrong := range s.failed {
				t.Error(wrong)
			}
		})
	}
}
