package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestAnAlmostFullDiskIsUsed stores 21 MB of records on file systems that have too little space for the log's last
// preallocation. On ext4, a preallocation that fails keeps all the space that it has got, so the log must free it.
func TestAnAlmostFullDiskIsUsed(t *testing.T) {
	long(t)
	for _, kind := range []string{"tmpfs", "ext4"} {
		t.Run(kind, func(t *testing.T) {
			d := &badDisk{T: t, dir: t.TempDir()}
			if err := os.Mkdir(d.path(0), 0o755); err != nil {
				t.Fatal(err)
			}
			if kind == "tmpfs" {
				smallDisk(t, d.path(0))
			} else {
				image := filepath.Join(d.dir, "disk.img")
				d.command("mkfs.ext4", "-q", "-F", "-b", "4096", "-N", "256", "-m", "0", "-O", "^has_journal", image, "24m")
				d.mount("-o", "loop", image, d.path(0))
			}
			d.configure(1, "never")
			d.start()
			client := d.newProducer()
			ctx, cancel := context.WithTimeout(t.Context(), hangs)
			defer cancel()
			if err := d.produce(ctx, client, 1400); err != nil {
				t.Fatalf("after %d records: %v", d.acked.Load(), err)
			}
			if said := d.processes[0].errs.String(); strings.Contains(said, `"partition offline"`) {
				t.Errorf("the broker said:\n%s", said)
			}
			d.checkRecords()
		})
	}
}
