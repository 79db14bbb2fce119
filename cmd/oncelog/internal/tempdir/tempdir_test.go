package tempdir

import (
	"os"
	"path/filepath"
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
