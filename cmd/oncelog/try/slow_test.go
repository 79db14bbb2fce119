package try

import (
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/try/verdict"
)

// Do does not count records as lost that a slow program has not processed yet.
func TestSlowIsNotLost(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "slower")
	s.OwnFolder, s.Runs = true, 6
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err != nil {
		t.Fatal(err)
	}
	if e := r.Effects[0]; e.Lost > 0 {
		t.Errorf("%d of %d runs lost a record, want none", e.Lost, r.Runs)
		tell(t, r)
	}
}
