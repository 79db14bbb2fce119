package group

import "testing"

// A client may commit any offset, even one that its partition has not reached.
func TestCommitBeyondTheLogEnd(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		want(t, "commit", w.client().commit(0, 1<<40), nil)
		w.wantFetch("g", 0, true, 1<<40, nil)
		w.restart()
		w.wantFetch("g", 0, true, 1<<40, nil)
	})
}

// An offset commit from an old generation or an unknown member is rejected and leaves the offset unchanged. An accepted
// commit, even of a lower offset, survives a restart.
func TestOffsetsMoveOnlyWhenAsked(t *testing.T) {
	bubble(t, Config{InitialRebalanceDelay: -1}, func(w *world) {
		m := w.client()
		w.stable(m)
		want(t, "commit", m.commit(0, 10), nil)
		zombie, stranger := *m, *m
		zombie.generation--
		stranger.id = "nobody"
		if zombie.commit(0, 3) == nil || stranger.commit(0, 4) == nil {
			t.Error("a commit that must be refused was not")
		}
		w.wantFetch("g", 0, true, 10, nil)
		want(t, "rewind that was asked for", m.commit(0, 2), nil)
		w.restart()
		w.wantFetch("g", 0, true, 2, nil)
	})
}
