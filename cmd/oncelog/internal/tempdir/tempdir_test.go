package tempdir

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// A broker that ends removes its directory without an error, also while another command checks whether it is stale.
func TestRemovalBesideACheckForStaleness(t *testing.T) {
	parent := t.TempDir()
	for range 500 {
		dir, err := os.MkdirTemp(parent, "")
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, ".lock"), nil, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		var other sync.WaitGroup
		other.Go(func() { _ = RemoveIfStale(dir) }) // its callers go on after an error
		err = removeUnlocked(dir)
		other.Wait()
		if err != nil {
			t.Fatal(err)
		}
	}
}

// A user may keep a broker's data under a name like that of a temporary directory.
func TestOnlyADirectoryOfCreateCanBeStale(t *testing.T) {
	for locks, stays := range map[string]bool{".lock": true, DevLock: true, ".lock " + DevLock: false} {
		dir, err := os.MkdirTemp(t.TempDir(), DevPrefix)
		if err != nil {
			t.Fatal(err)
		}
		for name := range strings.FieldsSeq(locks) {
			if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := RemoveIfStale(dir); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(dir); (err == nil) != stays {
			t.Errorf("with %s: %v; it must stay: %t", locks, err, stays)
		}
	}
}
