package sweep

import (
	"fmt"
	"testing"
)

func TestOnlyShortTestsLeaveCasesOut(t *testing.T) {
	want := "[a b c] map[a:1 b:2] [0 1 2]"
	if testing.Short() {
		want = "[b] map[b:2] [2]"
	}
	if got := fmt.Sprint(Slice(1, []string{"a", "b", "c"}), Map("b", map[string]int{"a": 1, "b": 2}), Range(2, 3)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTheKeptCaseMustExist(t *testing.T) {
	for name, choose := range map[string]func(){
		"Slice": func() { Slice(1, []int{1}) },
		"Map":   func() { Map("b", map[string]int{"a": 1}) },
		"Range": func() { Range(3, 3) },
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("no panic")
				}
			}()
			choose()
		})
	}
}
