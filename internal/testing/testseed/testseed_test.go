package testseed

import "testing"

func TestGet(t *testing.T) {
	for value, want := range map[string]uint64{"": 1, "42": 42} {
		t.Setenv("ONCELOG_SEED", value)
		if got := Get(t); got != want {
			t.Errorf("ONCELOG_SEED=%q gives the seed %d, want %d", value, got, want)
		}
	}
}
