package integration

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/testing/readtest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/internal/testing/testseed"
	. "github.com/oncelog/oncelog/testkit/search"
)

const (
	committed = "committed"
	aborted   = "aborted"
	open      = "open"
)

type partitionName struct {
	topic  string
	number int32
}

// A row is what the test compares of a record.
type row struct {
	topic             string
	partition         int32
	offset, timestamp int64
	key, state        string
	value             string // only in the model
}

func (r row) place() partitionName { return partitionName{r.topic, r.partition} }

// A history writes random records, and tracks the transaction state of each.
type history struct {
	*world
	random   *rand.Rand
	inOrder  bool               // timestamps never decrease
	states   map[string]*string // by the header that is unique to a record
	lastTime int64
}

var modelTopics = []string{"compacted", "plain", "wide"}

var modelPartitions = map[string]int32{"compacted": 2, "plain": 1, "wide": 5}

func (h *history) writeBatch(client *kgo.Client, state *string) {
	topic := pick(h.random, modelTopics...)
	partition := h.random.Int32N(modelPartitions[topic])
	var records []*kgo.Record
	for range pick(h.random, 1, 1, 3, 25) {
		id := fmt.Sprint(len(h.states))
		h.states[id] = state
		h.lastTime += h.random.Int64N(2)
		r := &kgo.Record{
			Topic: topic, Partition: partition, Key: fmt.Appendf(nil, "k%d", h.random.IntN(12)), Timestamp: time.UnixMilli(h.lastTime),
			Headers: []kgo.RecordHeader{{Key: "n", Value: []byte(id)}},
		}
		if !h.inOrder && h.random.IntN(5) == 0 {
			r.Timestamp = r.Timestamp.Add(time.Duration(h.random.IntN(400)-200) * time.Millisecond)
		}
		if h.random.IntN(10) > 0 {
			word := pick(h.random, "Red", "red", "green", "green", "green", "blue")
			r.Value = fmt.Appendf(nil, `{"color":%q,"pad":%q}`, word, strings.Repeat("-", pick(h.random, 0, 0, 0, 50, 3000)))
		}
		records = append(records, r)
	}
	h.must(client.ProduceSync(h.Context(), records...).FirstErr())
}

// fill writes batches of plain producers and of interleaved transactions. Some transactions stay open.
func (h *history) fill() {
	var plain, transactional []*kgo.Client
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.SnappyCompression(), kgo.ZstdCompression()} {
		plain = append(plain, h.newClient(kgo.ProducerBatchCompression(codec)))
		transactional = append(transactional, h.begin(fmt.Sprint("t", len(plain))))
	}
	states := []*string{new(open), new(open), new(open)}
	const steps = 150
	for step := range steps {
		i := h.random.IntN(len(plain))
		switch n := h.random.IntN(10); {
		case n < 4:
			h.writeBatch(plain[i], new(""))
		case n < 8:
			h.writeBatch(transactional[i], states[i])
		case i > 0 || step < steps*2/3: // the first producer holds the last stable offset back in the end
			*states[i] = pick(h.random, committed, aborted)
			h.end(transactional[i], *states[i] == committed)
			h.must(transactional[i].BeginTransaction())
			states[i] = new(open)
		}
		if step%30 == 29 {
			time.Sleep(20 * time.Second) // segments roll, and the cleaner runs
		}
	}
}

// read returns the rows of each partition in the order of their offsets, as an ordinary consumer gets them.
func (h *history) read() map[partitionName][]row {
	consumer := h.newClient()
	defer consumer.Close()
	logs := map[partitionName][]row{}
	for _, r := range readtest.ToEnd(h.T, consumer, kgo.ReadUncommitted(), modelTopics...) {
		state := *h.states[string(r.Headers[0].Value)]
		one := row{r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli(), string(r.Key), state, string(r.Value)}
		logs[one.place()] = append(logs[one.place()], one)
	}
	return logs
}

// merge returns the search results that the model expects: it repeatedly takes the newest of the partitions' last
// records, and includes those for which keep is true.
func merge(logs map[partitionName][]row, keep func(row) bool) (table []row) {
	var left [][]row
	for _, log := range logs {
		left = append(left, log)
	}
	for {
		if left = slices.DeleteFunc(left, func(log []row) bool { return len(log) == 0 }); len(left) == 0 {
			return table
		}
		slices.SortFunc(left, func(a, b []row) int {
			x, y := a[len(a)-1], b[len(b)-1]
			return cmp.Or(cmp.Compare(y.timestamp, x.timestamp), cmp.Compare(x.topic, y.topic), cmp.Compare(x.partition, y.partition))
		})
		last := left[0][len(left[0])-1]
		left[0] = left[0][:len(left[0])-1]
		if keep(last) {
			last.value = ""
			table = append(table, last)
		}
	}
}

// pages runs the search q, following its cursors, and returns the records of all pages. It calls between after each
// page but the last, and fails the test on a warning or an inconsistent page summary.
func (h *history) pages(q Query, between func()) (rows []row) {
	for {
		records, end := h.page(q)
		for _, r := range records {
			rows = append(rows, row{r.Topic, r.Partition, r.Offset, r.Timestamp, r.Key.Text, r.State, ""})
		}
		if end.Complete != (end.Next == "") || len(end.Warnings) > 0 || end.Next != "" && len(records) != q.Limit {
			h.Fatalf("%+v: %d records and %+v", q, len(records), end)
		}
		if q.Cursor = end.Next; q.Cursor == "" {
			return rows
		}
		between()
	}
}

func (h *history) compare(q Query, got, want []row) {
	h.Helper()
	for i := range max(len(got), len(want)) {
		if i == len(got) || i == len(want) || got[i] != want[i] {
			h.Fatalf("%+v with %+v: row %d of %d is %+v; want %d rows and %+v",
				q, h.Limits, i, len(got), got[i:min(i+1, len(got))], len(want), want[i:min(i+1, len(want))])
		}
	}
}

// checkQuery runs one random search with random limits, and fails the test unless its results and counts equal those
// computed from logs, the records of each partition.
func (h *history) checkQuery(logs map[partitionName][]row) {
	h.Limits = Limits{Chunk: pick(h.random, 300, 5000, 1<<20), Pending: pick(h.random, 1, 20_000, 1<<20), Batch: 1 << 20}
	h.Limits.ReadAhead = h.random.IntN(2) == 0
	filters := map[string]func(row) bool{
		"":           func(row) bool { return true },
		"RED":        func(r row) bool { return strings.Contains(strings.ToLower(r.value), "red") },
		"color=blue": func(r row) bool { return strings.Contains(r.value, "blue") },
		"key=k1":     func(r row) bool { return r.key == "k1" },
		"value=null": func(r row) bool { return r.value == "" },
		"color=gree": func(row) bool { return false },
	}
	q := Query{Text: pick(h.random, "", "", "RED", "color=blue", "key=k1", "value=null", "color=gree"), Limit: pick(h.random, 0, 7, 40)}
	chosen := map[partitionName][]row{}
	switch h.random.IntN(3) {
	case 0:
		q.Topics = []string{pick(h.random, modelTopics...)}
		q.Partition, q.AtOffset = new(h.random.Int32N(modelPartitions[q.Topics[0]])), new(h.random.Int64N(200))
		at := partitionName{q.Topics[0], *q.Partition}
		chosen[at] = slices.DeleteFunc(slices.Clone(logs[at]), func(r row) bool { return r.offset > *q.AtOffset })
	default:
		chosen = logs
	}
	got, want := h.pages(q, func() {}), merge(chosen, filters[q.Text])
	if !h.inOrder && q.Text != "" && q.Limit > 0 { // a page forgets the timestamps of earlier records that did not match
		for _, rows := range [][]row{got, want} {
			slices.SortStableFunc(rows, func(a, b row) int {
				return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
			})
		}
	}
	h.compare(q, got, want)
	if all := len(merge(chosen, filters[""])); q.Limit == 0 {
		if _, end := h.page(q); end.Records != int64(all) || end.Total != end.Records || end.Matches != int64(len(want)) {
			h.Fatalf("%+v with %+v ends with %+v; want %d records and %d matches", q, h.Limits, end, all, len(want))
		}
	}
}

// Paged listings and searches return the same records as a naive model does, with any limits, on logs with
// transactions, compaction and deleted records.
func TestPagesAreThoseOfTheModel(t *testing.T) {
	seed := testseed.Get(t)
	compacted := false
	for _, round := range sweep.Range[uint64](0, 4) {
		synctest.Test(t, func(t *testing.T) {
			h := &history{
				world: newWorld(t, map[string]string{"log.cleaner.backoff.ms": "5000"}), random: rand.New(rand.NewPCG(seed, round)),
				inOrder: round%2 == 0, states: map[string]*string{}, lastTime: time.Now().UnixMilli(),
			}
			h.create("compacted", 2, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0", "delete.retention.ms=1")
			h.create("plain", 1)
			h.create("wide", 5)
			h.fill()
			h.deleteBefore("plain", 0, 1+h.random.Int64N(10))
			time.Sleep(time.Minute) // the cleaner finishes
			logs := h.read()
			all := merge(logs, func(row) bool { return true })
			compacted = compacted || len(all) < len(h.states)-10
			for range 12 {
				h.checkQuery(logs)
			}
			q := Query{Limit: 50}
			h.compare(q, h.pages(q, func() { h.write(h.Client, "wide", "newer than the first page") }), all)
		})
	}
	if !compacted {
		t.Error("no round has tested compaction")
	}
}
