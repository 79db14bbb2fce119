// Package sweep selects the cases of a test that takes more than two seconds for all of them. With -short, one case runs.
// make test-all runs all of them.
package sweep

import (
	"fmt"
	"testing"
)

// Slice returns all, or with -short only the case at the index kept.
func Slice[T any](kept int, all []T) []T {
	one := []T{all[kept]}
	if testing.Short() {
		return one
	}
	return all
}

// Map returns all, or with -short only the case with the key kept. It panics if there is no such case.
func Map[K comparable, V any](kept K, all map[K]V) map[K]V {
	one, found := all[kept]
	if !found {
		panic(fmt.Sprintf("sweep: there is no case %v", kept))
	}
	if testing.Short() {
		return map[K]V{kept: one}
	}
	return all
}

// Range returns the numbers from 0 to n-1, or with -short only kept.
func Range[T int | int16 | int32 | uint64](kept, n T) []T {
	all := make([]T, n)
	for i := range all {
		all[i] = T(i)
	}
	return Slice(int(kept), all)
}
