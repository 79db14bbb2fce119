package released_test

import (
	"archive/zip"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// The current broker serves each archived data directory of each earlier release. Clients read the same data as from
// that release and continue where they stopped, and everything survives another restart.
func TestReleasedFolders(t *testing.T) {
	forEach(t, func(t *testing.T, dir string, then time.Time, facts []string) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(then)) // so that open transactions and members keep their age
			c := serve(t, dir)
			same(t, "what clients read", c.read(t), facts)
			c.goOn(t)
			after := c.read(t)
			c.stop(t)
			c = serve(t, dir)
			same(t, "what clients read after a restart", c.read(t), after)
			c.stop(t)
		})
	})
}

// The binary given with -program serves the archived data directories of earlier releases at the current time, which
// may be years later, and clients read the same topics, records, configs and quotas as then.
func TestProgramServesFolders(t *testing.T) {
	if *program == "" || *release != "" {
		t.Skip("runs a program: it needs -program, as make old-data gives it")
	}
	forEach(t, func(t *testing.T, dir string, _ time.Time, facts []string) {
		p := launch(t, dir, len(brokersIn(t, dir)))
		now, err := readAll(t.Context(), p.client)
		if err != nil {
			t.Fatal(err)
		}
		late := heldBack(facts)
		now = slices.DeleteFunc(now, func(fact string) bool { return late[fact] })
		same(t, "what lasts", slices.DeleteFunc(now, ages), slices.DeleteFunc(facts, ages))
		p.end(syscall.SIGTERM)
	})
}

// ages reports whether fact, one line of the listing of a cluster's state, may change with time: open transactions are
// aborted, and members and offsets expire.
func ages(fact string) bool {
	kind, _, _ := strings.Cut(fact, " ")
	return !slices.Contains([]string{"topic", "config", "quota", "cluster", "record"}, kind) || strings.Contains(fact, ": hidden, ") || strings.Contains(fact, ", marker ")
}

var hiddenRecord = regexp.MustCompile(`^record (\S+) \d+: hidden, (?:marker (\d+) )?.*producer (\d+) epoch`)

// heldBack returns the lines that appear when the open transactions in facts time out. They are the records of
// committed transactions that were hidden only because they follow an open one in their partition.
func heldBack(facts []string) map[string]bool {
	const commit = "00000001"
	late := make(map[string]bool)
	nextMarker := make(map[[2]string]string) // by partition and producer
	for _, fact := range slices.Backward(facts) {
		match := hiddenRecord.FindStringSubmatch(fact)
		if match == nil {
			continue
		}
		key, marker := [2]string{match[1], match[3]}, match[2]
		if marker != "" {
			nextMarker[key] = marker
		} else if nextMarker[key] == commit {
			late[strings.Replace(fact, ": hidden, ", ": committed, ", 1)] = true
		}
	}
	return late
}

func TestOnlyCommittedRecordsAreHeldBack(t *testing.T) {
	got := heldBack([]string{
		`record load-1 0: hidden, null="open", producer 1 epoch 0`,
		`record load-1 1: hidden, null="aborted", producer 2 epoch 0`,
		`record load-1 2: hidden, marker 00000000 of producer 2 epoch 1`,
		`record load-1 3: hidden, null="late", producer 2 epoch 1`,
		`record load-1 4: hidden, marker 00000001 of producer 2 epoch 2`,
	})
	want := map[string]bool{`record load-1 3: committed, null="late", producer 2 epoch 1`: true}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// forEach unpacks each archived data directory of an earlier release and runs test on it in a parallel subtest. then is
// the time of its last write, and facts lists what a client read from it at that time.
func forEach(t *testing.T, test func(t *testing.T, dir string, then time.Time, facts []string)) {
	t.Helper()
	archives, err := filepath.Glob("testdata/*/*.zip")
	if err != nil || len(archives) == 0 {
		t.Fatalf("no folders in testdata: %v", err)
	}
	oldest := filepath.FromSlash("testdata/c8d0345/killed.zip")
	for _, archive := range sweep.Slice(slices.Index(archives, oldest), archives) {
		name := strings.TrimSuffix(strings.TrimPrefix(filepath.ToSlash(archive), "testdata/"), ".zip")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			then, facts := unpack(t, archive, dir)
			test(t, dir, then, facts)
		})
	}
}

// unpack extracts an archived data directory into dir, and returns the time of its last write and the recorded lines
// that list what a client read from it.
func unpack(t *testing.T, archive, dir string) (then time.Time, facts []string) {
	t.Helper()
	packed, err := zip.OpenReader(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	if err := os.CopyFS(dir, packed); err != nil {
		t.Fatal(err)
	}
	for _, file := range packed.File {
		if file.Modified.After(then) {
			then = file.Modified
		}
	}
	read, err := fs.ReadFile(packed, readFile)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, readFile)); err != nil {
		t.Fatal(err)
	}
	return then.Add(time.Second), strings.Split(strings.TrimSpace(string(read)), "\n") // the archive counts whole seconds
}

func same(t *testing.T, what string, got, want []string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("%s has changed (-before +now):\n%s", what, diff)
	}
}

// A cluster runs the current brokers on the data directory of an earlier release.
type cluster struct {
	network *memnet.Network
	servers []*brokertest.Server
	client  *kgo.Client
}

// brokersIn returns the brokers' data directories: dir itself, or its numbered subdirectories.
func brokersIn(t *testing.T, dir string) []string {
	t.Helper()
	_, found, err := broker.ReadFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	if found {
		return []string{dir}
	}
	dirs, err := filepath.Glob(filepath.Join(dir, "[0-9]"))
	if err != nil || len(dirs) == 0 {
		t.Fatalf("%s is no broker's folder and holds none: %v", dir, err)
	}
	return dirs
}

// serve starts a broker on each data directory in dir, and waits until all are ready.
func serve(t *testing.T, dir string) *cluster {
	t.Helper()
	dirs := brokersIn(t, dir)
	c := &cluster{network: memnet.New(), servers: make([]*brokertest.Server, len(dirs))}
	var starting errgroup.Group
	for i, dir := range dirs {
		starting.Go(func() (err error) {
			c.servers[i], err = brokertest.Open(t.Context(), brokertest.Options{Properties: properties(t, dir, len(dirs)), FS: vfs.OS, Network: c.network, Host: filepath.Base(dir)})
			return err
		})
	}
	if err := starting.Wait(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.stop(t) })
	var known int64 // the highest metadata offset, which has the current addresses of all brokers
	for _, s := range c.servers {
		known = max(known, s.MetadataOffset())
	}
	for _, s := range c.servers {
		if err := s.WaitReady(t.Context(), known); err != nil {
			t.Fatal(err)
		}
	}
	c.client = c.connect(t)
	return c
}

// properties returns the settings for the broker on dir, in a cluster of n brokers.
func properties(t *testing.T, dir string, n int) map[string]string {
	t.Helper()
	all := map[string]string{"log.dirs": dir}
	if n == 1 {
		return all
	}
	folder, _, err := broker.ReadFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	var voters []string
	for i := range n {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", i+1, 9191+i))
	}
	all["node.id"], all["cluster.id"] = filepath.Base(dir), folder.ClusterID
	all["controller.quorum.voters"], all["controller.listener.names"] = strings.Join(voters, ","), "CONTROLLER"
	all["listeners"] = fmt.Sprintf("PLAINTEXT://127.0.0.1:909%s,CONTROLLER://127.0.0.1:919%[1]s", filepath.Base(dir))
	return all
}

func (c *cluster) connect(t *testing.T, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.servers[0].Address()), kgo.Dialer(c.network.Dial), kgo.RecordPartitioner(kgo.ManualPartitioner())}, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func (c *cluster) read(t *testing.T) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	facts, err := readAll(ctx, c.client)
	if err != nil {
		t.Fatal(err)
	}
	return facts
}

// stop shuts the brokers down cleanly. It may be called more than once.
func (c *cluster) stop(t *testing.T) {
	t.Helper()
	var stopping errgroup.Group
	for _, s := range c.servers {
		stopping.Go(s.Stop)
	}
	if err := stopping.Wait(); err != nil {
		t.Error(err)
	}
}
