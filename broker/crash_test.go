package broker_test

import (
	"fmt"
	"maps"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/log/vfs"
)

// TestCrashSweep runs a client workload against a whole broker, and restarts a broker from snapshots of the disk: from
// each with ONCELOG_SWEEP=full, otherwise from a seeded sample. With oncelog.fsync=always it simulates a machine crash
// in every mode, and by default a process kill. Everything that was acknowledged by then must hold.
func TestCrashSweep(t *testing.T) {
	seed, passes, stride := testseed.Get(t), 1, 15
	if testing.Short() {
		stride = 150
	}
	if os.Getenv("ONCELOG_SWEEP") == "full" {
		passes, stride = 8, 8 // each pass takes a share, because all snapshots together need too much memory
	}
	for fsync, modes := range map[string][]vfs.CrashMode{"always": vfs.Modes, "never": {vfs.Killed}} {
		t.Run("fsync="+fsync, func(t *testing.T) {
			var points atomic.Int64
			changes := 0
			for pass := range passes {
				h, moments := filmBroker(t, fsync, stride, (int(seed%uint64(stride))+pass)%stride)
				changes = max(changes, h.disk.Mutations())
				t.Run(fmt.Sprint("pass ", pass), func(t *testing.T) {
					for worker := range 2 {
						t.Run(fmt.Sprint("half ", worker), func(t *testing.T) {
							t.Parallel()
							for i, m := range moments {
								for n, mode := range modes {
									if (i+n)%2 != worker {
										continue
									}
									if passes == 1 && len(modes) > 1 && (i+n)%3 > 0 {
										continue // the sample rotates through the modes
									}
									m.crash(t, h, fsync, mode)
									points.Add(1)
									if t.Failed() {
										return
									}
								}
							}
						})
					}
				})
			}
			t.Logf("%d crashes in %d changes of the disk", points.Load(), changes)
		})
	}
}

// A moment is a snapshot of the disk before one of its changes.
type moment struct {
	at   int
	disk *vfs.Mem
}

// filmBroker runs the crash test's client workload against a broker with the given oncelog.fsync policy. It returns the
// history of requests, and snapshots of the disk before its changes number first, first+every, and so on.
func filmBroker(t *testing.T, fsync string, every, first int) (h *history, moments []moment) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h = &history{t: t, disk: vfs.NewMem(), starts: map[string]int64{}}
		at := 0
		h.disk.Film(uint64(first), func(shoot func() *vfs.Mem) {
			if at%every == first {
				moments = append(moments, moment{at, shoot()})
			}
			at++
		})
		h.server = brokertest.Start(t, brokertest.Options{FS: h.disk, Properties: propertiesOf(fsync)})
		h.cluster = h.server.ClusterID()
		h.run()
		h.disk.Film(0, nil)
	})
	return h, moments
}

func propertiesOf(fsync string) map[string]string {
	all := maps.Clone(crashProperties)
	all["oncelog.fsync"] = fsync
	return all
}

// crash simulates a crash of the given mode on a copy of the disk snapshot, starts a broker on it, and asserts that the
// broker's state agrees with what h shows as requested and acknowledged by then.
func (m moment) crash(t *testing.T, h *history, fsync string, mode vfs.CrashMode) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("fsync=%s, crash mode %d at change %d", fsync, mode, m.at)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(h.took) // so that the clock does not go backward
		disk := m.disk.Clone()
		disk.Crash(mode, uint64(m.at))
		s := brokertest.Start(t, brokertest.Options{FS: disk, Properties: propertiesOf(fsync)})
		time.Sleep(8 * time.Second) // open transactions time out
		j := &judge{t: t, h: h, at: m.at, s: s, c: client(t, s)}
		j.admin = kadm.NewClient(j.c)
		j.run()
	})
}
