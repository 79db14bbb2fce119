package tempdir

import (
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestACleanedDirectoryIsReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		var reports atomic.Int32
		stop, err := Watch(dir, func() { reports.Add(1) })
		if err != nil {
			t.Fatal(err)
		}
		defer stop()
		for _, want := range []int32{0, 1, 1} {
			time.Sleep(2 * watchInterval)
			if got := reports.Load(); got != want {
				t.Fatalf("%d reports, want %d", got, want)
			}
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
		}
	})
}
