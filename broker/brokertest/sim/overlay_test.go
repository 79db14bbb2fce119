//go:build synctests

package sim_test

import (
	"maps"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
)

// TestMapsWorkUnderTheOverlay fails if Go hashes a key on a path that the overlay does not replace. The map then loses keys if
// other paths are replaced, and its order depends on addresses if none is. The compiler chooses the path by the type of the key.
func TestMapsWorkUnderTheOverlay(t *testing.T) {
	if !hasOverlay() {
		t.Skip("it needs the overlay: run make sim")
	}
	if os.Getenv("ONCELOG_SCHEDULE") == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), repeatableEnv(2)...)
		if output, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v; see ../internal/repeatable/edits.go\n%s", err, output)
		}
		return
	}
	type wrapped struct{ p *int }
	type pair struct {
		p *int
		n int
	}
	checkMaps(t, func(n int) *int { return &n })
	checkMaps(t, func(int) chan int { return make(chan int) })
	checkMaps(t, func(n int) wrapped { return wrapped{&n} })
	checkMaps(t, func(n int) pair { return pair{&n, n} })
	checkMaps(t, func(n int) [1]*int { return [1]*int{&n} })
	checkMaps(t, func(n int) [2]*int { return [2]*int{&n} })
	checkMaps(t, func(n int) any { return &n })
	checkMaps(t, func(n int) error { return &os.PathError{} })
	checkMaps(t, func(n int) string { return string(rune(n)) })
	checkMaps(t, func(n int) int32 { return int32(n) })
	checkMaps(t, func(n int) int64 { return int64(n) })
}

// checkMaps uses maps with one group of slots, with one table and with several tables. It does so twice, with new keys.
func checkMaps[K comparable](t *testing.T, newKey func(int) K) {
	t.Run(reflect.TypeFor[K]().String(), func(t *testing.T) {
		for _, size := range []int{5, 100, 3000} {
			var orders [2][]int
			for i := range orders {
				synctest.Test(t, func(t *testing.T) { orders[i] = fillAndEmpty(t, size, newKey) })
			}
			if !slices.Equal(orders[0], orders[1]) {
				t.Errorf("two maps of %d keys have different orders", size)
			}
		}
	})
}

// fillAndEmpty maps size keys to their numbers, finds them and deletes them. It returns the numbers in the order of the full map.
func fillAndEmpty[K comparable](t *testing.T, size int, newKey func(int) K) []int {
	keys, numbers := make([]K, size), map[K]int{}
	for n := range keys {
		keys[n] = newKey(n)
		numbers[keys[n]] = n
	}
	order, missing := slices.Collect(maps.Values(numbers)), 0
	for n, key := range keys {
		if got, ok := numbers[key]; !ok || got != n || numbers[key] != n {
			missing++
		}
		delete(numbers, key)
	}
	if missing > 0 || len(numbers) > 0 {
		t.Errorf("of %d keys, %d were not found, and %d remain after their deletion", size, missing, len(numbers))
	}
	return order
}
