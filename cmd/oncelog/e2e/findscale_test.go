package e2e

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var findMB = flag.Int("find-mb", 0, "run TestFindScales with topics of this many MB and a tenth of it")

// orderSize is the approximate size of a record written by fillOrders.
const orderSize = 250

// fillOrders writes JSON records to the four partitions of a topic. Only the first contains "order-0-first".
func fillOrders(t *testing.T, p *process, topic string, count int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(p.Bootstrap), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	random := rand.New(rand.NewPCG(1, 2))
	var records []*kgo.Record
	for i, mark := 0, "first"; i < count; i, mark = i+1, "later" {
		value := fmt.Appendf(nil, `{"id":"order-%d-%s","customer":{"id":%d,"city":"Lisbon"},"items":[{"sku":"%016x","count":2}],"note":"%s"}`,
			i, mark, random.IntN(1e6), random.Uint64(), strings.Repeat("Leave it at the door. ", 5))
		records = append(records, &kgo.Record{
			Topic: topic, Key: fmt.Appendf(nil, "k%d", i), Value: value,
			Headers: []kgo.RecordHeader{{Key: "trace", Value: fmt.Appendf(nil, "%08x", random.Uint32())}},
		})
		if len(records) == 5000 || i == count-1 {
			if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
				t.Fatal(err)
			}
			records = nil
		}
	}
}

// medianTime returns the median time of five calls.
func medianTime(do func()) time.Duration {
	var times []time.Duration
	for range 5 {
		began := time.Now()
		do()
		times = append(times, time.Since(began).Round(time.Millisecond))
	}
	slices.Sort(times)
	return times[2]
}

// findsOne runs a program that must succeed and print exactly one line, and returns its peak resident memory in bytes.
// It polls /proc, because the peak of getrusage includes that of the parent.
func findsOne(t *testing.T, cmd *exec.Cmd) (peak int64) {
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for ticks := time.Tick(10 * time.Millisecond); ; {
		select {
		case err := <-ended:
			if err != nil || strings.Count(out.String(), "\n") != 1 {
				t.Fatalf("%v: %v\n%s%s", cmd.Args, err, &out, &said)
			}
			return peak
		case <-ticks:
			text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)) // it fails once the program has ended
			var kib int64
			if _, rest, ok := strings.Cut(string(text), "VmHWM:"); ok {
				if _, err := fmt.Sscan(rest, &kib); err != nil {
					t.Fatal(err)
				}
			}
			peak = max(peak, kib<<10)
		}
	}
}

type searchCost struct {
	time time.Duration
	peak int64
}

// searchCosts searches a topic of count records for its oldest one, through GET /api/find and with oncelog find. It
// returns the median time and the peak memory of each, by name.
func searchCosts(t *testing.T, p *process, topic string, count int) map[string]searchCost {
	var route, program searchCost
	route.time = medianTime(func() {
		found, end := findOnPage(t, p.Console, url.Values{"topic": {topic}, "q": {"order-0-first"}})
		if len(found) != 1 || !end.Complete || end.Records != int64(count) {
			t.Fatalf("%d matches and %+v; want 1 in %d records", len(found), end, count)
		}
	})
	route.peak = peakOf(t, p)
	program.time = medianTime(func() {
		program.peak = max(program.peak, findsOne(t, command(t, "find", "order-0-first", "-t", topic, "-b", p.Bootstrap)))
	})
	return map[string]searchCost{"GET /api/find": route, "oncelog find": program}
}

// With ten times the data, a record search (GET /api/find or oncelog find) needs about the same memory and at most 15
// times as long. It is skipped without -find-mb.
func TestFindScales(t *testing.T) {
	if *findMB == 0 {
		t.Skip("needs a size: make stress RUN=TestFindScales ARGS='-find-mb 1000'")
	}
	dev := []string{"dev", "--port", "0", "--console-port", "0", "--log-dirs", t.TempDir()}
	p := start(t, append(dev, "--topic", "small:4", "--topic", "large:4", "--topic", "million:4")...)
	counts := map[string]int{"small": *findMB * 1e5 / orderSize, "large": *findMB * 1e6 / orderSize, "million": 1e6}
	for topic, count := range counts {
		fillOrders(t, p, topic, count)
	}
	costs := map[string]map[string]searchCost{}
	for _, topic := range []string{"small", "large"} {
		p.end() // so that the peak is that of the search
		p = start(t, dev...)
		costs[topic] = searchCosts(t, p, topic, counts[topic])
	}
	for way, small := range costs["small"] {
		large := costs["large"][way]
		t.Logf("%s: %d MB in %v with %d MiB; %d MB in %v with %d MiB",
			way, *findMB/10, small.time, small.peak>>20, *findMB, large.time, large.peak>>20)
		if large.peak > small.peak*5/4+16<<20 {
			t.Errorf("the memory of %s grows with the topic", way)
		}
		if large.time > 15*small.time {
			t.Errorf("the time of %s grows faster than the topic", way)
		}
	}
	t.Logf("the newest 100 of 1,000,000 records: %v (aim: 200ms)", medianTime(func() {
		if found, _ := findOnPage(t, p.Console, url.Values{"topic": {"million"}}); len(found) != 100 {
			t.Fatalf("%d records", len(found))
		}
	}))
	if _, err := exec.LookPath("kcat"); err != nil {
		t.Log("kcat is not installed, so there is no comparison with it")
		return
	}
	t.Logf("kcat -C -e | grep: %d MB in %v (aim: slower than oncelog find)", *findMB, medianTime(func() {
		findsOne(t, exec.Command("sh", "-c", `kcat -C -e -q -b "$0" -t large | grep order-0-first`, p.Bootstrap))
	}))
}
