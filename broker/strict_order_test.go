package broker

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestReorderIsNeitherSortedNorAsGiven(t *testing.T) {
	identity := func(n int) int { return n }
	rapid.Check(t, func(t *rapid.T) {
		given := rapid.SliceOfNDistinct(rapid.IntRange(0, 9), 0, 8, identity).Draw(t, "list")
		got, again := slices.Clone(given), slices.Clone(given)
		reorder(got, identity)
		reorder(again, identity)
		switch {
		case !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(given))):
			t.Fatalf("%v became %v, which has other elements", given, got)
		case !slices.Equal(got, again):
			t.Fatalf("%v became %v and %v", given, got, again)
		case len(given) > 1 && slices.Equal(got, given), len(given) > 2 && slices.IsSorted(got):
			t.Fatalf("%v became %v", given, got)
		}
	})
}
