package demo

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/memnet"
)

// On a slow device, a leader hears from the other brokers too late. That does not fail a write of a demo that needs only one broker.
func TestADemoForOneBrokerDoesNotWaitForTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		host, err := open(t.Context(), &Demo{Name: "host", Needs: Needs{Brokers: 3}}, &Options{Network: network})
		if err != nil {
			t.Fatal(err)
		}
		s, err := open(t.Context(), &lostAnswer, &Options{Network: network, Against: strings.Join(host.address, ","), Inside: host.inside})
		if err != nil {
			t.Fatal(err)
		}
		err = s.Play(t.Context(), Plan{Name: "late brokers", Play: func(ctx context.Context, sc *Scene) {
			producer := sc.Producer("producer", tryOnce()...)
			producer.send(ctx, kgo.StringRecord("before"))
			sc.Part(ctx, sc.Leader(ctx, 0))
			time.Sleep(time.Second)
			producer.send(ctx, kgo.StringRecord("meanwhile"))
		}})
		if err != nil || len(s.failed) > 0 {
			t.Errorf("%v; unmet expectations: %q", err, s.failed)
		}
		for _, stage := range []*Stage{s, host} {
			if err := stage.close(); err != nil {
				t.Error(err)
			}
		}
	})
}
