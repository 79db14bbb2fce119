package phrase

import "testing"

func TestFirstOfCountsTheNamesBeyondTheLimit(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e"}
	for count, want := range map[int]string{0: "", 1: "a", 2: "a, b", 3: "a, b and 1 more", 5: "a, b and 3 more"} {
		if got := FirstOf(names[:count], 2); got != want {
			t.Errorf("%d names: got %q, want %q", count, got, want)
		}
	}
}

func TestNoSuchSuggestsOnlyAnotherNameThatIsNear(t *testing.T) {
	for known, want := range map[string]string{
		"orders":   "topic ordres does not exist; did you mean orders?",
		"ordres":   "topic ordres does not exist",
		"payments": "topic ordres does not exist",
	} {
		if got := NoSuch("topic", "ordres", []string{known}); got != want {
			t.Errorf("with %s: got %q, want %q", known, got, want)
		}
	}
}
