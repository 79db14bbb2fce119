package log

import "testing"

// Epoch 0 stands for the oldest epoch with records, which has that number in a new topic of Kafka.
func TestEpochZeroEndsWithTheFirstRecords(t *testing.T) {
	for name, c := range map[string]struct {
		known        epochs
		logEnd, want int64
	}{
		"no records":                   {epochs{{1, 0}, {2, 0}}, 0, 0},
		"the first leader":             {epochs{{1, 0}, {2, 0}}, 10, 10},
		"elections before the records": {epochs{{1, 0}, {2, 0}, {5, 0}}, 10, 10},
		"a new leader without records": {epochs{{1, 0}, {2, 0}, {3, 10}}, 10, 10},
		"three leaders with records":   {epochs{{1, 0}, {2, 0}, {3, 4}, {4, 7}}, 10, 4},
		"some records are deleted":     {epochs{{1, 0}, {2, 0}, {3, 4}}.trim(3), 10, 4},
		"the first epoch is deleted":   {epochs{{1, 0}, {2, 0}, {3, 4}, {4, 7}}.trim(5), 10, 7},
		"all records are deleted":      {epochs{{1, 0}, {2, 0}, {3, 4}}.trim(10), 10, 10},
		"a log that has epoch 0":       {epochs{{0, 0}, {1, 0}}, 10, 0},
	} {
		// A restart drops the epochs without records at the log start.
		restarted := c.known.trim(c.known[0].StartOffset)
		if epoch, end := c.known.end(0, c.logEnd); epoch != 0 || end != c.want {
			t.Errorf("%s: epoch %d ends at %d, want 0 at %d", name, epoch, end, c.want)
		}
		if epoch, end := restarted.end(0, c.logEnd); c.known[0].Epoch > 0 && (epoch != 0 || end != c.want) {
			t.Errorf("%s, after a restart: epoch %d ends at %d, want 0 at %d", name, epoch, end, c.want)
		}
	}
	if epoch, end := epochs(nil).end(0, 0); epoch != -1 || end != -1 {
		t.Errorf("a log without a leader: epoch %d ends at %d, want -1 at -1", epoch, end)
	}
}

// After all replicas have lost their data, a consumer learns from this response that the records of its epoch are gone.
func TestALostEpochEndsAtTheLogStart(t *testing.T) {
	for _, lost := range []int32{1, 2, 1000} {
		if epoch, end := (epochs{{1001, 0}}).end(lost, 10); epoch != lost || end != 0 {
			t.Errorf("epoch %d ends at %d, want %d at 0", epoch, end, lost)
		}
	}
}
