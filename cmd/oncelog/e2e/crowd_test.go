package e2e

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/bench"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

var crowdTime = flag.Duration("crowd", 0, "how long TestCrowdFigures measures an active client, each time with and without a crowd beside it; 0 skips it")

const (
	crowdIdle = 1000
	crowdSlow = 10
	// claimed is the request length that the slow connections announce.
	claimed = 100 << 20
)

// A crowd is the connections that a broker has besides its active clients: idle ones that sent only ApiVersions, and
// slow ones that send a large request byte by byte.
type crowd struct {
	*testing.T
	idle, slow []net.Conn
}

// TestCrowdCostsLittle holds 1,000 idle connections and ten that send a request of 100 MiB byte by byte. It checks that
// an active client is served after each byte, that the broker's peak memory stays below twice its previous size, and
// that the idle connections are still served afterwards.
func TestCrowdCostsLittle(t *testing.T) {
	long(t)
	p := startForCrowd(t)
	client := activeClient(t, p)
	work(t, client, 2000)
	before := memoryOf(t, p)
	c := gather(t, p)
	for range 200 {
		c.sendByte()
		work(t, client, 10)
	}
	most := peakOf(t, p)
	t.Logf("resident: %d KiB before, %d at the highest", before>>10, most>>10)
	if most >= 2*before && !raceDetector() {
		t.Errorf("%d idle and %d slow connections take the broker from %d KiB to %d, want less than twice as much", crowdIdle, crowdSlow, before>>10, most>>10)
	}
	for _, peer := range c.idle {
		c.hello(peer)
	}
}

// raceDetector reports whether this program was built with the race detector, which uses extra memory for each
// goroutine and for shared data.
func raceDetector() bool {
	info, _ := debug.ReadBuildInfo()
	return slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// TestCrowdFigures prints the latency of an active client and the broker's memory, alternately without and with many
// idle and slow connections. It asserts no limits and is skipped without -crowd.
func TestCrowdFigures(t *testing.T) {
	if *crowdTime == 0 {
		t.Skip("needs a duration: make stress RUN=TestCrowdFigures ARGS='-crowd 10s'")
	}
	p := startForCrowd(t)
	measure(t, p, "warm-up")
	fmt.Printf("%-10s%10s%10s%14s\n", "crowd", "p50 ms", "p99 ms", "peak RSS MiB")
	var before, beside figures
	for range 3 {
		before.add(measure(t, p, "none"))
		c := gather(t, p)
		stop := c.sendBytes()
		beside.add(measure(t, p, fmt.Sprint(crowdIdle, "+", crowdSlow)))
		stop()
		c.leave()
	}
	// A process releases memory late, so the baseline is the peak before the first crowd.
	grown := slices.Max(beside.peak) / before.peak[0]
	fmt.Printf("%-10s%10.2f%10.2f%14.2f\n", "ratio", ratio(beside.p50, before.p50), ratio(beside.p99, before.p99), grown)
}

// figures holds the results of several measurements.
type figures struct{ p50, p99, peak []float64 }

func (f *figures) add(p50, p99, peak float64) {
	f.p50, f.p99, f.peak = append(f.p50, p50), append(f.p99, p99), append(f.peak, peak)
}

// ratio returns the median of a divided by the median of b. It sorts both.
func ratio(a, b []float64) float64 {
	slices.Sort(a)
	slices.Sort(b)
	return a[len(a)/2] / b[len(b)/2]
}

// measure produces a thousand records a second to p for the -crowd duration. It prints a line labeled row, and returns
// the acknowledgment latency percentiles in ms and the broker's peak resident memory in MiB. Latencies count from the
// time each record was due.
func measure(t *testing.T, p *process, row string) (p50, p99, peak float64) {
	t.Helper()
	memoryOf(t, p)
	ctx, cancel := context.WithTimeout(t.Context(), *crowdTime+time.Minute)
	defer cancel()
	var out, errs bytes.Buffer
	args := []string{"bench", "produce", "-b", p.Bootstrap, "--rate", "1000", "--duration", crowdTime.String(), "-o", "json"}
	if code := run(ctx, args, strings.NewReader(""), &out, &errs); code != cli.ExitOK {
		t.Fatalf("exit %d, %s", code, &errs)
	}
	var report bench.Report
	if err := json.Unmarshal(out.Bytes(), &report); err != nil {
		t.Fatal(err)
	}
	ack := report.Latency["ack"]
	peak = float64(peakOf(t, p)) / (1 << 20)
	fmt.Printf("%-10s%10.2f%10.2f%14.1f\n", row, ack.P50, ack.P99, peak)
	return ack.P50, ack.P99, peak
}

func startForCrowd(t *testing.T) *process {
	t.Helper()
	return start(t, "serve", "--set", "log.dirs="+t.TempDir(), "--set", "listeners=PLAINTEXT://localhost:0", "--set", fmt.Sprint("max.connections.per.ip=", 2*(crowdIdle+crowdSlow)))
}

func activeClient(t *testing.T, p *process) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(p.Bootstrap), kgo.DefaultProduceTopic("active"), kgo.AllowAutoTopicCreation(), kgo.ProducerLinger(0))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// work produces records one at a time, waiting for each acknowledgment.
func work(t *testing.T, client *kgo.Client, records int) {
	t.Helper()
	for range records {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Value: make([]byte, 1024)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// gather opens crowdIdle idle connections to the broker p, and crowdSlow that announce a huge request to be sent byte
// by byte. Each first sends ApiVersions, as every client does.
func gather(t *testing.T, p *process) *crowd {
	t.Helper()
	c := &crowd{T: t}
	for range crowdIdle {
		c.idle = append(c.idle, c.dial(p))
	}
	for range crowdSlow {
		peer := c.dial(p)
		if _, err := peer.Write(binary.BigEndian.AppendUint32(nil, claimed)); err != nil {
			t.Fatal(err)
		}
		c.slow = append(c.slow, peer)
	}
	return c
}

func (c *crowd) dial(p *process) net.Conn {
	c.Helper()
	peer, err := net.Dial("tcp", p.Bootstrap)
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { _ = peer.Close() }) // no request is pending
	c.hello(peer)
	return peer
}

// hello sends an ApiVersions request and discards the response.
func (c *crowd) hello(peer net.Conn) {
	c.Helper()
	r := kmsg.NewPtrApiVersionsRequest()
	r.Version, r.ClientSoftwareName, r.ClientSoftwareVersion = 3, "crowd", "1"
	if _, err := peer.Write(kmsg.NewRequestFormatter().AppendRequest(nil, r, 7)); err != nil {
		c.Fatal(err)
	}
	var size [4]byte
	if _, err := io.ReadFull(peer, size[:]); err != nil {
		c.Fatal(err)
	}
	if _, err := io.CopyN(io.Discard, peer, int64(binary.BigEndian.Uint32(size[:]))); err != nil {
		c.Fatal(err)
	}
}

// sendByte sends one more byte of the unfinished request on each slow connection to the broker.
func (c *crowd) sendByte() {
	c.Helper()
	for _, peer := range c.slow {
		if _, err := peer.Write([]byte{0}); err != nil {
			c.Error(err)
		}
	}
}

// sendBytes sends one more byte on each slow connection every second, in the background, until stop is called or the test ends.
func (c *crowd) sendBytes() (stop func()) {
	ctx, cancel := context.WithCancel(c.Context())
	var sending sync.WaitGroup
	sending.Go(func() {
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				c.sendByte()
			case <-ctx.Done():
				return
			}
		}
	})
	stop = func() {
		cancel()
		sending.Wait()
	}
	c.Cleanup(stop) // in case the test ends early
	return stop
}

// leave closes all idle and slow connections to the broker.
func (c *crowd) leave() {
	c.Helper()
	for _, peer := range slices.Concat(c.idle, c.slow) {
		if err := peer.Close(); err != nil {
			c.Error(err)
		}
	}
}

// memoryOf returns the resident memory of a broker in bytes, and resets its peak.
func memoryOf(t *testing.T, p *process) int64 {
	t.Helper()
	n := status(t, p, "VmRSS:")
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", p.PID), []byte("5"), 0); err != nil {
		skipForRights(t, "needs the right to reset the peak memory of a process: %v", err)
	}
	return n
}

// peakOf returns the peak resident memory of a broker, in bytes, since the last call of memoryOf.
func peakOf(t *testing.T, p *process) int64 {
	t.Helper()
	return status(t, p, "VmHWM:")
}

func status(t *testing.T, p *process, field string) int64 {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID))
	if errors.Is(err, os.ErrNotExist) && runtime.GOOS != "linux" {
		t.Skip("the memory of a process is read from /proc")
	} else if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, field); ok {
			var kib int64
			if _, err := fmt.Sscan(rest, &kib); err != nil {
				t.Fatal(err)
			}
			return kib << 10
		}
	}
	t.Fatalf("no %s in /proc/%d/status", field, p.PID)
	return 0
}
