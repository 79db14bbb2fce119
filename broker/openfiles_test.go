package broker

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// With a limit of 256 open files, of which some are reserved for connections, CreateTopics and CreatePartitions reject
// partitions that need more with POLICY_VIOLATION. A rejected topic is not created.
func TestPartitionsNeedOpenFiles(t *testing.T) {
	b, _ := openOn(t, vfs.OS, map[string]string{"log.dirs": t.TempDir()})
	pretendOpenFiles(b, 20, 256)
	create := func(name string, partitions int32) kmsg.CreateTopicsResponseTopic {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Version, req.TimeoutMillis = 7, 5000
		req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: partitions, ReplicationFactor: 1}}
		return ask(t, b, req, kmsg.NewPtrCreateTopicsResponse()).Topics[0]
	}
	refused := create("many", 200)
	if refused.ErrorCode != kerr.PolicyViolation.Code {
		t.Errorf("200 partitions: %v", kerr.ErrorForCode(refused.ErrorCode))
	}
	for _, number := range []string{"200", "400", "204", "256"} { // partitions, files needed, files left, and the limit
		if !strings.Contains(*refused.ErrorMessage, number) {
			t.Errorf("200 partitions: %q does not say %s", *refused.ErrorMessage, number)
		}
	}
	if _, ok := b.image().Topic("many"); ok {
		t.Error("the refused topic exists")
	}
	if got := create("no name", 200); got.ErrorCode != kerr.InvalidTopicException.Code {
		t.Errorf("an invalid name: %v", kerr.ErrorForCode(got.ErrorCode))
	}
	if got := create("few", 2); got.ErrorCode != 0 {
		t.Errorf("2 partitions: %s", *got.ErrorMessage)
	}
	grow := kmsg.NewPtrCreatePartitionsRequest()
	grow.Version, grow.TimeoutMillis = 3, 5000
	grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "few", Count: 105}}
	if got := ask(t, b, grow, kmsg.NewPtrCreatePartitionsResponse()).Topics[0]; got.ErrorCode != kerr.PolicyViolation.Code {
		t.Errorf("103 partitions more: %v", kerr.ErrorForCode(got.ErrorCode))
	}
}

// Partitions count before their first use, also while other requests are creating them.
func TestUnusedPartitionsNeedOpenFiles(t *testing.T) {
	b, _ := openOn(t, vfs.OS, map[string]string{"log.dirs": t.TempDir()})
	pretendOpenFiles(b, 20, 256) // enough for 102 partitions
	var requests sync.WaitGroup
	for i := range 16 {
		requests.Go(func() {
			if err := b.EnsureTopic(t.Context(), fmt.Sprint("t", i%8), 60); err != nil && !errors.Is(err, kerr.PolicyViolation) {
				t.Error(err)
			}
		})
	}
	requests.Wait()
	if got := b.assignedReplicas(); got != 60 {
		t.Fatalf("%d partitions were accepted, want 60", got)
	}
	if err := b.EnsureTopic(t.Context(), "rest", 43); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("partition 103: %v, want POLICY_VIOLATION", err)
	}
	if err := b.EnsureTopic(t.Context(), "rest", 42); err != nil {
		t.Errorf("partition 102: %v", err)
	}
}

// The topics of one request count together, although the files are counted only before the first.
func TestTheTopicsOfARequestShareTheOpenFiles(t *testing.T) {
	b, _ := openOn(t, vfs.OS, map[string]string{"log.dirs": t.TempDir()})
	pretendOpenFiles(b, 20, 256) // enough for 102 partitions
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000}
	for i, partitions := range []int32{60, 43, 42, 1} {
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("t", i), NumPartitions: partitions, ReplicationFactor: 1})
	}
	results := ask(t, b, req, kmsg.NewPtrCreateTopicsResponse()).Topics
	for i, want := range []error{nil, kerr.PolicyViolation, nil, kerr.PolicyViolation} {
		if got := kerr.ErrorForCode(results[i].ErrorCode); got != want {
			t.Errorf("topic %d: %v, want %v", i, got, want)
		}
	}
}

// If files are lacking for an internal topic, the client's error and one line of the log name the limit.
func TestRefusedInternalTopicNamesTheLimit(t *testing.T) {
	logFile, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer logFile.Close()
	network := memnet.New()
	b, err := openCore(t.Context(), Config{
		Properties: map[string]string{"log.dirs": t.TempDir()}, FS: vfs.OS, Listen: network.Listen, Dial: network.Dial,
		Logger: slog.New(slog.NewTextHandler(logFile, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	pretendOpenFiles(b, 200, 256)
	for range 2 {
		got := ask(t, b, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"}, kmsg.NewPtrFindCoordinatorResponse())
		if got.ErrorCode != kerr.CoordinatorNotAvailable.Code || !strings.Contains(*got.ErrorMessage, "ulimit -n") {
			t.Errorf("FindCoordinator: error code %d, %q", got.ErrorCode, *got.ErrorMessage)
		}
	}
	logged, err := os.ReadFile(logFile.Name())
	if err := errors.Join(err, b.Close(t.Context())); err != nil || strings.Count(string(logged), "ulimit -n") != 1 {
		t.Errorf("error %v; the log must name the limit once:\n%s", err, logged)
	}
}

// If a partition of a new topic cannot be opened, CreateTopics returns KAFKA_STORAGE_ERROR.
func TestTopicWithAPartitionThatDoesNotOpen(t *testing.T) {
	disk := vfs.NewErr(vfs.NewMem())
	b, _ := openOn(t, disk, nil)
	disk.SetRules(vfs.Rule{Op: vfs.OpMkdir, Error: vfs.EIO}, unknownDirs)
	t.Cleanup(func() { disk.SetRules() })
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = 7, 5000
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 1, ReplicationFactor: 1}}
	if got := ask(t, b, req, kmsg.NewPtrCreateTopicsResponse()).Topics[0]; got.ErrorCode != kerr.KafkaStorageError.Code {
		t.Errorf("got %v, want KAFKA_STORAGE_ERROR", kerr.ErrorForCode(got.ErrorCode))
	}
}

func TestOpenFilesAreCounted(t *testing.T) {
	before, limit, err := openFiles()
	if err != nil {
		t.Fatal(err)
	}
	if before == 0 {
		t.Skip("this system has no limit")
	}
	const more = 50
	for range more {
		f, err := os.Open(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
	}
	if after, _, err := openFiles(); err != nil || after < before+more/2 || after > limit { // other tests may have closed some
		t.Errorf("%d files of %d, then %d with %d more, %v", before, limit, after, more, err)
	}
}

// pretendOpenFiles makes b see these numbers as the open files of its process, and their limit.
func pretendOpenFiles(b *core, open, limit int) {
	b.fileCounter.read = func() (int, int, error) { return open, limit, nil }
	b.fileCounter.forget()
}
