package demo

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/protocol/memnet"
)

// The scene with acks=0 sends its first records again if they were lost, and ends with an error if they never arrive.
func TestAcksLosesItsFirstRecords(t *testing.T) {
	for outage, want := range map[time.Duration]error{time.Second: nil, time.Hour: context.DeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), runTime)
			defer cancel()
			s, err := open(ctx, &acks, &Options{Network: memnet.New()})
			if err != nil {
				t.Fatal(err)
			}
			plan := acks.Scenes[0]
			plan.Play = func(ctx context.Context, sc *Scene) {
				rule := sc.Fault("drop api=Produce times=all")
				defer time.AfterFunc(outage, func() {
					if err := s.faults.Remove(rule); err != nil {
						t.Error(err)
					}
				}).Stop()
				acks.Scenes[0].Play(ctx, sc)
			}
			if err := s.Play(ctx, plan); !errors.Is(err, want) || len(s.failed) > 0 {
				t.Errorf("outage of %v: got %v and %q, want %v", outage, err, s.failed, want)
			}
			if ctx.Err() != nil {
				t.Errorf("outage of %v: the scene does not end by itself", outage)
			}
			if err := s.close(); err != nil {
				t.Error(err)
			}
		})
	}
}
