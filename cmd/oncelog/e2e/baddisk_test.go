package e2e

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var badDiskRuns = flag.Int("baddisk", 1, "how many times TestBadDisk fails the disk of one broker, and of three")

// TestBadDisk runs brokers with fsync=always on ext4 file systems that briefly fail writes. A producer retries until
// its records are acknowledged; in every third run the brokers are killed and restarted meanwhile. Then the power is
// cut: the brokers restart from what reached their disks, and no acknowledged record may be lost.
func TestBadDisk(t *testing.T) {
	long(t)
	for _, brokers := range []int{1, 3} {
		for n := range *badDiskRuns {
			t.Run(fmt.Sprintf("brokers=%d run=%d", brokers, n), func(t *testing.T) { newBadDisk(t, brokers, uint64(n)).run(n%3 == 2) })
			if t.Failed() {
				return
			}
		}
	}
}

// A badDisk is one to three brokers, each on a file system in a sparse file. The files share a small tmpfs: while it is
// full, every write to an unallocated block fails.
type badDisk struct {
	*testing.T
	random    *rand.Rand
	dir       string // the tmpfs; broker 1 is on the image 1.img, mounted at 1, and so on
	configs   [][]string
	processes []*process
	addresses []string
	acked     atomic.Int64
	offsets   []int64 // of the acknowledged records, in order
}

func newBadDisk(t *testing.T, brokers int, seed uint64) *badDisk {
	t.Helper()
	d := &badDisk{T: t, random: rand.New(rand.NewPCG(seed, uint64(brokers))), dir: t.TempDir()}
	d.mount("-t", "tmpfs", "-o", fmt.Sprintf("size=%dm", 64*brokers), "oncelog-test", d.dir)
	for i := range brokers {
		d.makeDisk(d.path(i))
		d.mount("-o", "loop", d.path(i)+".img", d.path(i))
		d.writeByPage(d.path(i) + ".img")
	}
	d.configure(brokers, "always")
	d.start()
	return d
}

// configure creates the configuration of each broker, with a data directory on its own disk.
func (d *badDisk) configure(brokers int, fsync string) {
	d.Helper()
	ports := freePorts(d.T, 2*brokers)
	var voters []string
	for i := range brokers {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", i+1, ports[i]))
	}
	for i := range brokers {
		client := fmt.Sprintf("PLAINTEXT://127.0.0.1:%d", ports[brokers+i])
		d.addresses = append(d.addresses, strings.TrimPrefix(client, "PLAINTEXT://"))
		config := []string{"serve", "--set", "log.dirs=" + filepath.Join(d.path(i), "data"), "--set", "listeners=" + client}
		if brokers > 1 {
			config = serveNode(i+1, "baddisk", filepath.Join(d.path(i), "data"), strings.Join(voters, ","), fmt.Sprintf("%s,CONTROLLER://127.0.0.1:%d", client, ports[i]))
		}
		d.configs = append(d.configs, append(config, "--set", "oncelog.fsync="+fsync))
	}
	d.processes = make([]*process, brokers)
}

// path returns the mount point of the disk of broker i+1.
func (d *badDisk) path(i int) string { return filepath.Join(d.dir, strconv.Itoa(i+1)) }

// mount runs the mount command and unmounts at the end of the test. It skips the test if mounting fails.
func (d *badDisk) mount(args ...string) {
	d.Helper()
	if out, err := exec.Command("mount", args...).CombinedOutput(); err != nil {
		skipForRights(d.T, "needs the right to mount file systems: %v, %s", err, out)
	}
	target := args[len(args)-1]
	d.Cleanup(func() { d.command("umount", target) })
}

func (d *badDisk) command(name string, args ...string) {
	d.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		d.Errorf("%s %v: %v, %s", name, args, err, out)
	}
}

// makeDisk creates an ext4 image whose metadata and journal are already allocated, so that only writes of file data fail.
func (d *badDisk) makeDisk(path string) {
	d.Helper()
	image := path + ".img"
	file, err := os.Create(image)
	if err == nil {
		err = errors.Join(file.Truncate(512<<20), file.Close(), os.Mkdir(path, 0o755))
	}
	if err != nil {
		d.Fatal(err)
	}
	d.command("mkfs.ext4", "-q", "-F", "-b", "4096", "-J", "size=4", "-N", "4096", "-E", "packed_meta_blocks=1,lazy_itable_init=0", image)
	d.command("dd", "if="+image, "of="+image, "conv=notrunc", "bs=1M", "count=12", "status=none")
}

// writeByPage makes the loop device of an image write one page at a time. Otherwise the device reports success for a
// write that only partly fit, which no real disk does.
func (d *badDisk) writeByPage(image string) {
	d.Helper()
	device, err := exec.Command("losetup", "--noheadings", "--output", "NAME", "--associated", image).Output()
	if err == nil {
		err = os.WriteFile(filepath.Join("/sys/block", filepath.Base(strings.TrimSpace(string(device))), "queue/max_sectors_kb"), []byte("4"), 0)
	}
	if err != nil {
		d.Fatal(err)
	}
}

func (d *badDisk) start() {
	d.Helper()
	for i, config := range d.configs {
		d.processes[i] = launch(d.T, config...)
	}
	for i, p := range d.processes {
		if _, ok := <-p.said; !ok {
			<-p.done
			d.Fatalf("broker %d gave no banner; it said:\n%s", i+1, p.errs)
		}
	}
}

func (d *badDisk) kill() {
	for _, p := range d.processes {
		p.kill()
	}
}

// newProducer creates the topic orders with a replica on each broker, and returns a client that produces to it.
func (d *badDisk) newProducer() *kgo.Client {
	d.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(d.addresses...), kgo.DefaultProduceTopic("orders"),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.AlwaysRetryEOF()) // a kill can close a new connection, which the client would take for a missing login
	if err != nil {
		d.Fatal(err)
	}
	d.Cleanup(client.Close)
	if _, err = kadm.NewClient(client).CreateTopic(d.Context(), 1, int16(len(d.configs)), nil, "orders"); err != nil {
		d.Fatal(err)
	}
	return client
}

func (d *badDisk) run(killed bool) {
	d.Helper()
	client := d.newProducer()
	ctx, cancel := context.WithTimeout(d.Context(), hangs)
	defer cancel()
	produced := make(chan error, 1)
	go func() { produced <- d.produce(ctx, client, math.MaxInt) }()
	d.await(ctx, 20+d.random.Int64N(40))
	ballast := fill(d.T, d.dir)
	d.awaitOffline(ctx)
	if killed {
		d.kill()
	}
	if err := os.Remove(ballast); err != nil {
		d.Fatal(err)
	}
	if killed {
		d.start()
	}
	d.await(ctx, d.acked.Load()+20+d.random.Int64N(40))
	d.kill()
	cancel()
	client.Close() // canceling the context does not fail a record that may have been stored
	if err := <-produced; !errors.Is(err, context.Canceled) {
		d.Errorf("the producer ended: %v", err)
	}
	d.cutPower()
	d.start()
	d.checkRecords()
}

// value returns the value of the nth record. Its size varies from a few bytes to several pages.
func value(n int) []byte {
	text := fmt.Sprintf("record %d ", n)
	return append([]byte(text), bytes.Repeat([]byte{'x'}, n*7919%30_000)...)
}

// produce sends one record after another and notes the offset of each that is acknowledged, until total records are
// acknowledged, ctx ends or a record fails.
func (d *badDisk) produce(ctx context.Context, client *kgo.Client, total int) error {
	for n := len(d.offsets); n < total; n++ {
		record, err := client.ProduceSync(ctx, &kgo.Record{Value: value(n)}).First()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			d.Logf("the producer gives up at record %d: %v", n, err) // await would only report its timeout
			return fmt.Errorf("record %d: %w", n, err)
		}
		d.offsets = append(d.offsets, record.Offset)
		d.acked.Add(1)
	}
	return nil
}

// await blocks until want records are acknowledged.
func (d *badDisk) await(ctx context.Context, want int64) {
	d.Helper()
	d.until(ctx, fmt.Sprintf("%d acknowledged records", want), func() bool { return d.acked.Load() >= want })
}

// awaitOffline blocks until a broker has logged that a partition went offline.
func (d *badDisk) awaitOffline(ctx context.Context) {
	d.Helper()
	d.until(ctx, "the disk to fail", func() bool {
		for _, p := range d.processes {
			if strings.Contains(p.errs.String(), `"partition offline"`) {
				return true
			}
		}
		return false
	})
}

func (d *badDisk) until(ctx context.Context, what string, done func() bool) {
	d.Helper()
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for !done() {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			d.Fatalf("waited for %s, there are %d records; broker 1 said:\n%s", what, d.acked.Load(), d.processes[0].errs)
		}
	}
}

// cutPower replaces each disk with a copy of its content at the time the brokers died. The copy lacks data that the
// kernel had not yet written or wrongly considered written.
func (d *badDisk) cutPower() {
	d.Helper()
	for i := range d.configs {
		image := d.path(i) + ".img"
		left := filepath.Join(d.TempDir(), "left.img")
		d.command("cp", "--sparse=always", image, left)
		d.command("umount", d.path(i))
		d.command("mount", "-o", "loop", left, d.path(i))
	}
}

// checkRecords consumes the topic and fails the test if an acknowledged record is missing.
func (d *badDisk) checkRecords() {
	d.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(d.addresses...), kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		d.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(d.Context(), hangs)
	defer cancel()
	got := make(map[int64][]byte)
	for last := d.offsets[len(d.offsets)-1]; got[last] == nil && ctx.Err() == nil; {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got[r.Offset] = r.Value })
	}
	lost := 0
	for n, offset := range d.offsets {
		if !bytes.Equal(got[offset], value(n)) {
			lost++
		}
	}
	if lost > 0 {
		d.Errorf("%d of %d acknowledged records are gone", lost, len(d.offsets))
	}
	d.Logf("%d records were acknowledged, %d are gone", len(d.offsets), lost)
}
