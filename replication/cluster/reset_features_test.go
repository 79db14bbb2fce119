package cluster

import (
	"errors"
	"testing"

	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

func TestResetRestoresShareVersion1OfTheFounding(t *testing.T) {
	p := shardtest.New()
	stop(t, start(t, p, Config{Features: map[string]int16{ShareVersion: 1}}))
	m := start(t, p, Config{})
	err := m.UpdateFeatures(t.Context(), []FeatureUpdate{{ShareVersion, 2, Upgrade}}, false)
	if got := m.Image().Feature(ShareVersion); err != nil || got != 2 {
		t.Errorf("after the upgrade: got level %d and %v, want level 2", got, err)
	}
	err = m.Reset(t.Context(), 0)
	if got := m.Image().Feature(ShareVersion); err != nil || got != 1 {
		t.Errorf("after the reset: got level %d and %v, want level 1", got, err)
	}
}

func TestResetRestoresShareVersion2(t *testing.T) {
	m := start(t, shardtest.New(), Config{})
	err := errors.Join(m.UpdateFeatures(t.Context(), []FeatureUpdate{{ShareVersion, 1, SafeDowngrade}}, false), m.Reset(t.Context(), 0))
	if got := m.Image().Feature(ShareVersion); err != nil || got != 2 {
		t.Errorf("got level %d and %v, want level 2", got, err)
	}
}
