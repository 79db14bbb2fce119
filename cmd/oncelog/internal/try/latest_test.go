package try

import (
	"slices"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// oncelog try detects a consumer that starts at the end of its input topic, and reports that it loses records, with the
// cause "starts-at-end". It loses them if it dies before its first commit. That must not hide its duplicates.
func TestProgramThatStartsAtTheEnd(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "latest")
	s.Runs = 6
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err != nil {
		t.Fatal(err)
	}
	if e := r.Effects[0]; !r.Learned.StartsAtEnd || e.Lost != 1 || e.Doubled == 0 ||
		!slices.ContainsFunc(e.Causes, func(c judge.Cause) bool { return c.Name == "starts-at-end" }) {
		t.Errorf("late: %t, %+v", r.Learned.StartsAtEnd, e)
		tell(t, r)
	}
}
