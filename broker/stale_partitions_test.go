package broker

import (
	"encoding/hex"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
)

// withUsedTopic creates a topic whose partitions each have a record, and therefore a directory.
func withUsedTopic(t *testing.T, b *core, name string, partitions int32) *topic {
	t.Helper()
	made := withTopic(t, b, name, partitions)
	for i := range partitions {
		if got := put(t, b, name, i, batchOf(record.NoProducer(), "a"), nil); got.ErrorCode != 0 {
			t.Fatalf("produce to %s-%d: %v", name, i, kerr.ErrorForCode(got.ErrorCode))
		}
	}
	return made
}

// At startup, the broker removes a deleted topic's directory that a crash left behind. Directories that the metadata
// does not know are kept.
func TestLeftoversOfDeletedTopicsAreRemoved(t *testing.T) {
	files := vfs.NewMem()
	start := func() *core {
		t.Helper()
		network := memnet.New()
		b, err := openCore(t.Context(), Config{Properties: map[string]string{"log.dirs": "d"}, FS: files, Listen: network.Listen, Dial: network.Dial})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	stop := func(b *core) {
		t.Helper()
		if err := b.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	b := start()
	kept, gone := withUsedTopic(t, b, "kept", 1).ID, withUsedTopic(t, b, "gone", 1).ID
	if err := b.metadata.DeleteTopic(t.Context(), gone); err != nil {
		t.Fatal(err)
	}
	stop(b)
	folder := func(id [16]byte) string { return filepath.Join("d", replication.PartitionID{TopicID: id}.String()) }
	unknown := [16]byte{1, 2, 3}
	for _, id := range [][16]byte{gone, unknown} {
		if err := files.MkdirAll(folder(id), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	half := folder(kept) + ".removed" // left by an interrupted removal
	if err := files.MkdirAll(half, 0o700); err != nil {
		t.Fatal(err)
	}
	stop(start())
	if _, err := files.Stat(half); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s is there: %v", half, err)
	}
	for id, want := range map[[16]byte]bool{kept: true, gone: false, unknown: true} {
		_, err := files.Stat(folder(id))
		if there := !errors.Is(err, fs.ErrNotExist); there != want {
			t.Errorf("folder %s is there: %v, want %v", folder(id), there, want)
		}
	}
}

// If a disk error keeps a new partition from opening, the broker is not ready and retries, so Produce succeeds once the
// disk works again.
func TestPartitionIsOpenedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewErr(vfs.NewMem())
		b, _ := openOn(t, disk, nil)
		disk.SetRules(vfs.Rule{Op: vfs.OpMkdir, Error: vfs.EIO}, unknownDirs)
		if err := b.EnsureTopic(t.Context(), "t", 1); !errors.Is(err, kerr.KafkaStorageError) {
			t.Fatalf("got %v, want KAFKA_STORAGE_ERROR", err)
		}
		if b.Ready() {
			t.Error("ready with a partition that could not be opened")
		}
		disk.SetRules()
		time.Sleep(reopenAfter + time.Second)
		if got := put(t, b, "t", 0, batchOf(record.NoProducer(), "a"), nil); got.ErrorCode != 0 {
			t.Errorf("produce after the disk is back: error %d", got.ErrorCode)
		}
	})
}

// A slowRemoval delays the removal of a deleted partition's directory.
type slowRemoval struct{ vfs.FS }

func (d slowRemoval) RemoveAll(name string) error {
	if strings.HasSuffix(name, ".removed") {
		time.Sleep(time.Second)
	}
	return d.FS.RemoveAll(name)
}

// Removing the files of a deleted topic blocks neither the metadata nor the next topic. Its partitions are removed
// concurrently, and Close waits for them.
func TestRemovalHoldsUpNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := vfs.NewMem()
		network := memnet.New()
		b, err := openCore(t.Context(), Config{Properties: map[string]string{"log.dirs": "d"}, FS: slowRemoval{files}, Listen: network.Listen, Dial: network.Dial})
		if err != nil {
			t.Fatal(err)
		}
		folders := func(id [16]byte) (left int) {
			entries, err := files.ReadDir("d")
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range entries {
				if strings.HasPrefix(e.Name(), hex.EncodeToString(id[:])) {
					left++
				}
			}
			return left
		}
		first, second := withUsedTopic(t, b, "first", 40).ID, withUsedTopic(t, b, "second", 5).ID
		if err := b.metadata.DeleteTopic(t.Context(), first); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		withTopic(t, b, "next", 1)
		if took := time.Since(began); took > 500*time.Millisecond || folders(first) == 0 {
			t.Errorf("the next topic took %v, with %d folders of the deleted one left; want it at once, beside them", took, folders(first))
		}
		time.Sleep(15 * time.Second)
		if left := folders(first); left != 0 {
			t.Errorf("%d of 40 folders are left after 15 s, which one by one would take 80", left)
		}
		if err := b.metadata.DeleteTopic(t.Context(), second); err != nil {
			t.Fatal(err)
		}
		if err := b.topics.awaitNewestMetadata(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := b.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if left := folders(second); left != 0 {
			t.Errorf("%d folders are left when the broker has closed", left)
		}
	})
}
