// Package testseed provides the seed for tests that make random choices.
//
// Tests of all layers import it, so it cannot be below an internal directory.
package testseed

import (
	"cmp"
	"os"
	"strconv"
	"testing"
)

// Get returns the number in the environment variable ONCELOG_SEED, or 1 if it is not set, and logs it.
// So make test makes the same choices each time, while make test-all, make race and make stress set a new seed.
func Get(t testing.TB) uint64 {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("ONCELOG_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("ONCELOG_SEED must be a number: %v", err)
	}
	t.Logf("ONCELOG_SEED=%d", seed)
	return seed
}
