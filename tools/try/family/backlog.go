package main

// This file has the consumers whose mistakes show only with a backlog, or at a start directly after a commit.

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// aheadPolls has the size of a poll for each variant that fetches ahead, and seeks back in the partition of a rejected write.
// Those that begin with "drops" then forget what they have fetched from the other partitions.
var aheadPolls = map[string]int{"keeps-20": 20, "drops-20": 20, "keeps-500": 500, "drops-500": 500}

var (
	// These get the records that oncelog try generates, so that it tries a backlog. "generated" changes nothing else.
	backlogVariants = []string{"generated", "keeps-20", "drops-20", "keeps-500", "drops-500", "skips-second"}
	// These are transactors. Those that begin with "ignores" do not wait for pending offsets. The last two take longer to start than
	// their transactions may last, so no pause shows that mistake.
	pendingVariants = []string{"awaits-pending", "ignores-pending", "awaits-pending-slowly", "ignores-pending-slowly"}
)

// slowStart is the time that a slow variant of pendingVariants needs to start, and the timeout of its transactions.
const slowStart = 3 * time.Second

const relay = "size,after,retry,topic,no,one,text,finish,safe"

// statefulReaders lists each correct consumer, followed by the faulty one that differs from it in one respect. The last four are
// correct too, and differ in what they do after a rejected write.
var statefulReaders = []string{
	relay + "+keeps-20", relay + "+drops-20",
	relay + "+keeps-500", relay + "+drops-500",
	relay + "+generated", relay + "+skips-second",
	transactional + "+awaits-pending", transactional + "+ignores-pending",
	transactional + "+awaits-pending-slowly", transactional + "+ignores-pending-slowly",

	"one,after,exit,topic,no,one,text,finish,safe+generated",
	"size,after,dead-letter,topic,no,one,text,finish,safe+generated",
	"size,transaction,exit,topic,no,one,text,finish,safe+generated",
	transactional + "+generated",
}

func (c combination) isStatefulReader() bool {
	return c.has(backlogVariants...) || c.has(pendingVariants...)
}

func (c combination) dropsAhead() bool { return c.has("drops-20", "drops-500") }

func (c combination) ignoresPending() bool { return c.has("ignores-pending", "ignores-pending-slowly") }

func (c combination) startsSlowly() bool {
	return c.has("awaits-pending-slowly", "ignores-pending-slowly")
}

// withoutStableOffsets limits OffsetFetch to the versions in which a consumer cannot ask the broker to wait for pending offsets.
func withoutStableOffsets() kgo.Opt {
	versions := kversion.V4_0_0()
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 6)
	return kgo.MaxVersions(versions)
}

// processAhead works on batch and on all that the client has fetched beyond it, and commits after each poll of these records.
func (p *consumer) processAhead(ctx context.Context, batch []*kgo.Record) error {
	ahead := append(batch, p.client.PollFetches(nil).Records()...) //lint:ignore SA1012 with nil, the client returns what it has
	for len(ahead) > 0 {
		polled := ahead[:min(len(ahead), aheadPolls[p.combination["variant"]])]
		ahead = ahead[len(polled):]
		done, rejected := p.writeOrSeekBack(ctx, polled)
		if err := p.client.CommitRecords(ctx, done...); err != nil {
			return err
		}
		if len(rejected) > 0 {
			ahead = slices.DeleteFunc(ahead, func(r *kgo.Record) bool { return rejected[r.Partition] || p.dropsAhead() })
			time.Sleep(retryPause)
		}
	}
	return nil
}

// writeOrSeekBack writes the results of the records. After a rejected write, it seeks back to that record, and goes on with the
// other partitions. It returns the records that have a result, and the partitions in which it went back.
func (p *consumer) writeOrSeekBack(ctx context.Context, records []*kgo.Record) (done []*kgo.Record, rejected map[int32]bool) {
	rejected = map[int32]bool{}
	for _, r := range records {
		switch {
		case rejected[r.Partition]:
		case p.store(ctx, []*kgo.Record{r}) == nil:
			done = append(done, r)
		default:
			rejected[r.Partition] = true
			p.seekBack([]*kgo.Record{r})
		}
	}
	return done, rejected
}

// skipSecond returns a handler that retries the first record whose write is rejected. When another one is rejected, it commits
// the whole batch.
func (p *consumer) skipSecond() func(context.Context, []*kgo.Record) error {
	var first *kgo.Record
	return func(ctx context.Context, batch []*kgo.Record) error {
		for _, r := range batch {
			for p.store(ctx, []*kgo.Record{r}) != nil {
				if first != nil && first != r {
					return p.client.CommitRecords(ctx, batch...)
				}
				first = r
				time.Sleep(retryPause)
			}
		}
		return p.client.CommitRecords(ctx, batch...)
	}
}
