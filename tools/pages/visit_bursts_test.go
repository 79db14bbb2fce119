package pages

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// The values of a burst begin with these words, without and with a transaction.
	burstValue, burstTransaction = "burst", "burstTxn"
	burstClient                  = "bulk"
	leastBurst, mostBurst        = 50, 500 // batches
)

// allowsBurst reports whether a burst takes a short time, and meets only its own fault.
func (r *commandReport) allowsBurst() bool {
	return r.hasTopic() && len(r.waiting()) == 0 && len(r.records) < mostBurst
}

// A burst is a real client's writes to one partition, each in its own batch.
type burst struct {
	*visit
	ctx       context.Context
	partition int32
	sent      int
}

// burst writes more batches than the page has of a log.
func (v *visit) burst() {
	ctx, cancel := context.WithTimeout(v.Context(), 3*mostAgreeTime)
	defer cancel()
	b := &burst{visit: v, ctx: ctx, partition: int32(v.random.IntN(len(v.report.partitions)))}
	size := leastBurst + v.random.IntN(1+oneOf(v, leastBurst, leastBurst, mostBurst-leastBurst))
	v.tell("write %d batches to partition %d", size, b.partition)
	oneOf(v, b.withDuplicate, b.withDuplicate, b.withAborts, b.behindOpenTransaction)(size)
}

func (b *burst) must(err error) {
	if err != nil {
		b.fail(&disagreement{"burst", err.Error()})
	}
}

func (b *burst) connect(options ...kgo.Opt) *kgo.Client {
	return producer(b.T, broker{Bootstrap: b.report.bootstrap()}, burstClient, append(options, kgo.ProducerLinger(0))...)
}

func (b *burst) write(client *kgo.Client, kind string, batches int) {
	for range batches {
		b.sent++
		value := fmt.Appendf(nil, "%s%dx%d", kind, len(b.history), b.sent)
		b.must(client.ProduceSync(b.ctx, &kgo.Record{Partition: b.partition, Value: value}).FirstErr())
	}
}

// pause waits in the middle of a burst until the page agrees with the consumers.
func (b *burst) pause() {
	b.tell("pause after %d", b.sent)
	b.showLogs()
	b.settle()
}

// withDuplicate loses one early response, so that the duplicate is no longer among the newest batches.
func (b *burst) withDuplicate(size int) {
	client := b.connect(kgo.DisableIdempotentWrite())
	defer client.Close()
	b.write(client, burstValue, b.random.IntN(5))
	b.run("", "fault", "add", "lose-response", "api=Produce", "client="+burstClient, "-b", b.HTTP)
	b.write(client, burstValue, 1)
	if oneOf(b.visit, true, false) {
		b.pause()
	}
	b.write(client, burstValue, size-b.sent)
}

func (b *burst) withAborts(size int) {
	b.tell("in transactions, of which every third is aborted")
	client := b.connect(kgo.TransactionalID(burstClient))
	defer client.Close()
	for n := 0; b.sent < size; n++ {
		b.must(client.BeginTransaction())
		b.write(client, burstTransaction, 1+b.random.IntN(size/5))
		b.must(client.EndTransaction(b.ctx, n%3 != 0))
	}
}

func (b *burst) behindOpenTransaction(size int) {
	open, plain := b.connect(kgo.TransactionalID(burstClient)), b.connect()
	defer open.Close()
	defer plain.Close()
	b.write(plain, burstValue, 2)
	b.must(open.BeginTransaction())
	b.write(open, burstTransaction, 1)
	b.write(plain, burstValue, size-b.sent)
	b.pause()
	commits := oneOf(b.visit, kgo.TryCommit, kgo.TryAbort)
	b.tell("commit the transaction before them: %t", commits)
	b.must(open.EndTransaction(b.ctx, commits))
}

// isLong reports whether a log can have more batches than the page gets with a snapshot.
func (r *commandReport) isLong() bool { return r.responds() && len(r.records) >= leastBurst }

// pageBack opens the details of an earlier batch of the longest log, and returns to the newest ones.
func (v *visit) pageBack() {
	const farthest = 60 // batches
	log := slices.MaxFunc([][]reportedRecord{v.report.log(0), v.report.log(1)}, func(a, b []reportedRecord) int { return len(a) - len(b) })
	record := oneOf(v, log[max(len(log)-farthest, 0):]...)
	lane := fmt.Sprintf(`#lanes [data-partition="%s-%d"] button`, topic, record.Partition)
	batch := fmt.Sprintf("batch %s-%d/%d", topic, record.Partition, record.Offset)
	v.showLogs()
	v.tell("page back to the %s", batch)
	// One script looks and presses, because the page can turn between two. It returns the place of the page that it has left.
	turn := fmt.Sprintf(`(left => {
		if (visit.press(%q, '', 0)) return 'reached'
		const place = document.querySelector(%q)?.dataset.arg
		return place !== left && visit.press(%q, 'Earlier', 1) ? place : left
	})`, boxOf(batch), lane+"[data-do=earlier]", lane)
	for left := ""; left != "reached"; { // each page has the time of one action
		v.waitFor(func() *disagreement {
			before := left
			left = eval[string](v.T, v.tab, fmt.Sprintf("%s(%q)", turn, left))
			return lacks(left != before, "dead end", "the batch cannot be reached from "+left)
		})
	}
	if v.look(v.tab).Chosen != batch {
		v.press(boxOf(batch), "", 1)
	}
	v.waitFor(func() *disagreement {
		return lacks(v.look(v.tab).Chosen == batch, "action", "its details are not shown")
	})
	v.tryPress(v.tab, lane, "Newest", 1)
}

// duplicates returns how many records repeat the value of another one. known counts only those of bursts since the last restart,
// which the brokers' events prove.
func (v *visit) duplicates() (known, all int) {
	seen := map[string]bool{}
	for _, record := range v.report.data() {
		if seen[record.Value] {
			all++
			step, _, _ := strings.Cut(strings.TrimPrefix(record.Value, burstValue), "x")
			if strings.HasPrefix(record.Value, burstValue) && number(step) > v.restartedAt {
				known++
			}
		}
		seen[record.Value] = true
	}
	return known, all
}
