package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	fullDiskRuns = flag.Int("fulldisk", 1, "how many times TestKilledOnAFullDisk fills the disk of one broker, and of three")
	fullDiskSeed = flag.Uint64("fulldisk-seed", 0, "the seed of the first run of TestKilledOnAFullDisk; each further run adds 1")
)

// TestKilledOnAFullDisk fills the disks of brokers, kills them and restarts them, in different orders and with each
// fsync policy. Once space is freed, they must recover without another restart: a producer's records are acknowledged,
// and all records acknowledged earlier can be read (promise 26 in docs/concepts/guarantees.md).
func TestKilledOnAFullDisk(t *testing.T) {
	long(t)
	for _, brokers := range []int{1, 3} {
		for n := range uint64(*fullDiskRuns) {
			seed := *fullDiskSeed + n
			t.Run(fmt.Sprintf("brokers=%d seed=%d", brokers, seed), func(t *testing.T) { newFullDisk(t, brokers, seed).run() })
			if t.Failed() {
				return
			}
		}
	}
}

// A fullDisk is one or three brokers, each on a small file system. Some of them run out of space.
type fullDisk struct {
	*badDisk
	order   []diskStep
	victims []int
	down    map[int]bool // victims that were killed and not restarted
	again   map[int]bool // victims that were restarted, perhaps without enough space to serve
}

// A diskStep is an action applied to the victims.
type diskStep string

const (
	fillStep  diskStep = "fill"
	killStep  diskStep = "kill"
	startStep diskStep = "start"
)

// diskOrders lists the sequences of steps. Space is freed after the last step.
var diskOrders = [][]diskStep{
	{fillStep, killStep, startStep},
	{killStep, fillStep, startStep},
	{fillStep, killStep, startStep, killStep, startStep},
	{killStep, fillStep, startStep, fillStep, killStep, startStep},
	{killStep, startStep, fillStep},
	{fillStep, killStep},
	{killStep, fillStep},
}

func newFullDisk(t *testing.T, brokers int, seed uint64) *fullDisk {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, uint64(brokers)))
	d := &fullDisk{badDisk: &badDisk{T: t, random: random, dir: t.TempDir()}, down: map[int]bool{}, again: map[int]bool{}}
	for i := range brokers {
		if err := os.Mkdir(d.path(i), 0o755); err != nil {
			t.Fatal(err)
		}
		smallDisk(t, d.path(i))
	}
	fsync := []string{"never", "always", "interval=1s"}[seed%3]
	d.order = diskOrders[random.IntN(len(diskOrders))]
	d.victims = random.Perm(brokers)[:1+random.IntN(brokers)]
	t.Logf("fsync=%s, %v of the brokers %v (from 0)", fsync, d.order, d.victims)
	d.configure(brokers, fsync)
	d.start()
	return d
}

func (d *fullDisk) run() {
	d.Helper()
	client := d.newProducer()
	ctx, cancel := context.WithTimeout(d.Context(), hangs)
	defer cancel()
	recovered, produced := make(chan struct{}), make(chan error, 1)
	go func() { produced <- d.produceAround(ctx, client, recovered) }()
	d.await(ctx, 20+d.random.Int64N(100))
	for _, step := range d.order {
		for _, i := range d.victims {
			d.perform(step, i)
		}
	}
	d.freeSpace(ctx)
	want := d.acked.Load() + 20
	close(recovered)
	d.await(ctx, want)
	cancel()
	client.Close() // canceling the context does not fail a record that may have been stored
	if err := <-produced; !errors.Is(err, context.Canceled) {
		d.Errorf("the producer ended: %v", err)
	}
	d.checkRecords()
}

// produceAround produces until ctx ends or a record fails. Before recovered is closed, it sends at most 15 MB, so that
// the disks have free space without their ballast.
func (d *fullDisk) produceAround(ctx context.Context, client *kgo.Client, recovered <-chan struct{}) error {
	if err := d.produce(ctx, client, 1000); err != nil {
		return err
	}
	select {
	case <-recovered:
		return d.produce(ctx, client, math.MaxInt)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (d *fullDisk) perform(step diskStep, i int) {
	d.Helper()
	switch step {
	case fillStep:
		d.fill(i)
	case killStep:
		if d.again[i] { // kill it at a random moment during its start
			select {
			case <-time.After(time.Duration(d.random.Int64N(int64(time.Second)))):
			case <-d.processes[i].done:
			}
		}
		d.processes[i].kill()
		d.down[i] = true
	case startStep:
		d.processes[i] = launch(d.T, d.configs[i]...)
		d.down[i], d.again[i] = false, true
	}
}

// fill leaves little or no free space on the disk of broker i+1.
func (d *fullDisk) fill(i int) {
	d.Helper()
	name := fill(d.T, d.path(i))
	if d.random.IntN(2) == 0 {
		return
	}
	info, err := os.Stat(name)
	if err == nil {
		err = os.Truncate(name, max(info.Size()-d.random.Int64N(500<<10), 0))
	}
	if err != nil {
		d.Fatal(err)
	}
}

// freeSpace removes the files that fill the disks, starts the brokers that are down, and waits until all affected
// brokers serve. Running brokers must recover by themselves.
func (d *fullDisk) freeSpace(ctx context.Context) {
	d.Helper()
	for _, i := range d.victims {
		if err := os.Remove(filepath.Join(d.path(i), "ballast")); err != nil {
			d.Fatal(err)
		}
		if d.down[i] {
			d.perform(startStep, i)
		}
	}
	began := time.Now()
	for _, i := range d.victims {
		select {
		case _, ok := <-d.processes[i].said:
			if !ok {
				d.Fatalf("broker %d ended; it said:\n%s", i+1, d.processes[i].errs)
			}
		case <-ctx.Done():
			d.Fatalf("broker %d does not serve, though its disk has room; it said:\n%s", i+1, d.processes[i].errs)
		}
	}
	d.Logf("%d records were acknowledged before; all brokers serve %v after there is room", d.acked.Load(), time.Since(began).Round(time.Millisecond))
}
