package cluster

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

func TestShareVersion2RequiresAllBrokers(t *testing.T) {
	p, ctx := shardtest.New(), t.Context()
	stop(t, start(t, p, Config{Features: map[string]int16{ShareVersion: 1}})) // as an earlier release creates a cluster
	lacking := errors.New("broker 2 lacks it")
	m := start(t, p, Config{CheckSupport: func(context.Context, string, int16) error { return lacking }})
	want := func(step string, err, wanted error, level int16) {
		t.Helper()
		if got := m.Image().Feature(ShareVersion); !errors.Is(err, wanted) || got != level {
			t.Errorf("%s: got %v and level %d, want %v and level %d", step, err, got, wanted, level)
		}
	}
	registerEarlierRelease := func() error {
		_, err := m.change(ctx, change{Register: &Broker{ID: 2}})
		return err
	}
	raise := []FeatureUpdate{{ShareVersion, 2, Upgrade}}
	want("register", registerEarlierRelease(), nil, 1)
	want("raise", m.UpdateFeatures(ctx, raise, false), kerr.InvalidUpdateVersion, 1)
	want("validate", m.UpdateFeatures(ctx, raise, true), kerr.InvalidUpdateVersion, 1)
	want("set", m.SetFeature(ctx, ShareVersion, 2), kerr.InvalidUpdateVersion, 1)
	want("reset", m.Reset(ctx), nil, 1)
	lacking = nil
	want("raise after the upgrade", m.UpdateFeatures(ctx, raise, false), nil, 2)
	want("register at level 2", registerEarlierRelease(), kerr.UnsupportedVersion, 2)
	want("reset at level 2", m.Reset(ctx), nil, 1)
}

func TestResetRestoresShareVersion2(t *testing.T) {
	m := start(t, shardtest.New(), Config{})
	err := errors.Join(m.UpdateFeatures(t.Context(), []FeatureUpdate{{ShareVersion, 1, SafeDowngrade}}, false), m.Reset(t.Context()))
	if got := m.Image().Feature(ShareVersion); err != nil || got != 2 {
		t.Errorf("got level %d and %v, want level 2", got, err)
	}
}
