package diagnosis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/manual"
	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// transactions holds the open transactions that concern a group.
type transactions struct {
	blocker   string           // names the one in the first partition of Backlog.Blocked, or else of Backlog.Open
	pending   []progress.Place // with an offset of the group whose transaction has not ended
	pendingIn string           // names that transaction
}

func (x *Examiner) addTransactions(ctx context.Context, f *facts, r *progress.Reading) (err error) {
	if places := slices.Concat(f.Blocked, f.Open); len(places) > 0 {
		f.blocker = x.blockerText(ctx, places[0])
	}
	if f.Type == progress.Share {
		return nil
	}
	if f.pending, err = r.PendingOffsets(ctx, f.existing); len(f.pending) > 0 {
		f.pendingIn = x.pendingText(ctx, r)
	}
	return err
}

// openTransaction finds a transaction at which the group stops, now or after the records before it.
func openTransaction(f *facts) finding {
	switch {
	case f.blocker == "":
		return finding{}
	case len(f.Blocked) == 0:
		return finding{text: fmt.Sprintf("read_committed consumers of %s stop at %s", f.Open[0], f.blocker), remark: true}
	case f.timedOut: // otherwise the group's position says it
		return finding{text: "it " + f.blockedText()}
	}
	return finding{}
}

func (f *facts) blockedText() string {
	text := fmt.Sprintf("waits in %s, if it uses read_committed, for %s", f.Blocked[0], f.blocker)
	if last := history.Newest(f.deliveries[f.Blocked[0]].ranges); last != nil && last.Committed {
		text = fmt.Sprintf("waits in %s for %s", f.Blocked[0], f.blocker)
	} else if last != nil && !last.Share {
		text = fmt.Sprintf("has records left to read or commit in %s; an open transaction does not stop it, because it uses read_uncommitted",
			f.Blocked[0])
	}
	if len(f.Blocked) > 1 {
		text += "; it has also reached an open transaction in " + placesText(f.Blocked[1:])
	}
	return text
}

func pendingOffsets(f *facts) finding {
	if len(f.pending) == 0 {
		return finding{}
	}
	const text = "its offset for %s is pending in %s; a consumer that starts there and asks for stable offsets waits for it"
	return finding{text: fmt.Sprintf(text, placesText(f.pending), f.pendingIn)}
}

// ownOpenTransaction returns the newest open transaction of the group's program, or nil. Before its
// first offsets, only the client id shows whose it is.
func (f *facts) ownOpenTransaction() *history.Transaction {
	return history.Last(f.history.Transactions, func(t *history.Transaction) bool {
		isMember := func(m progress.Member) bool { return m.Client == t.Begin.Client }
		isOwn := f.transactionalIDs[t.ID] || !f.history.SendsOffsets(t.ID) && slices.ContainsFunc(f.Members, isMember)
		return isOwn && t.End == nil && t.Begin.After(f.history.LastReset())
	})
}

// withOpenTransaction corrects a finding about records that are not committed. The program is in the
// open transaction t, which may be about to commit them, so no advice on commits is founded.
func (f *facts) withOpenTransaction(found finding, t *history.Transaction) finding {
	if found.do == oneShort || found.do == neverCommits {
		found.do = ""
	}
	last := t.Begin.At
	if b := history.Newest(t.Batches); b != nil {
		last = b.At
	}
	if f.since(last) <= patience || f.haveAllEnded() {
		return found
	}
	found.text += fmt.Sprintf("; %s has not gone on with the open transaction %s for %s",
		cmp.Or(t.Begin.Client, "a producer"), t.ID, Seconds(f.since(last)))
	if f.hasLostConnection(t) {
		found.do = cmp.Or(found.do, "a fault has closed one of its connections, after which some libraries hang in a transaction; see "+
			manual.URL+"guides/troubleshooting.md#client-libraries")
	}
	return found
}

// hasLostConnection reports whether a fault rule has closed a connection of the producer of t, or killed
// a broker, since the last reset.
func (f *facts) hasLostConnection(t *history.Transaction) bool {
	return slices.ContainsFunc(history.After(f.hits, f.history.LastReset()), func(hit *history.Hit) bool {
		isClosed := hit.Delivered == event.Dropped && !hit.Hangs()
		return isClosed && hit.Client == t.Begin.Client || hit.State == string(fault.Kill) && hit.Lasting
	})
}

// blockerText names the oldest open transaction of p.
func (x *Examiner) blockerText(ctx context.Context, p progress.Place) string {
	described, err := x.admin.DescribeProducers(ctx, kadm.TopicsSet{p.Topic: {p.Partition: {}}})
	open := slices.DeleteFunc(described.SortedProducers(), func(o kadm.DescribedProducer) bool { return o.CurrentTxnStartOffset < 0 })
	if err != nil || len(open) == 0 {
		return unnamedTransaction
	}
	oldest := slices.MinFunc(open, func(a, b kadm.DescribedProducer) int {
		return cmp.Compare(a.CurrentTxnStartOffset, b.CurrentTxnStartOffset)
	})
	for _, t := range progress.OpenTransactions(ctx, x.client, p.Topic) {
		if t.ProducerID == oldest.ProducerID && t.Topics.Lookup(p.Topic, p.Partition) {
			return transactionText(t)
		}
	}
	return fmt.Sprintf("a transaction of producer %d that has no marker yet (if that lasts, run oncelog txn find-hanging)", oldest.ProducerID)
}

const unnamedTransaction = "a transaction that has not ended (see oncelog txn list)"

// pendingText names the transaction that has the group's pending offsets, if only one can have them.
func (x *Examiner) pendingText(ctx context.Context, r *progress.Reading) string {
	text := unnamedTransaction
	if open := progress.OpenTransactions(ctx, x.client, "__consumer_offsets"); len(open) == 1 {
		if ending, err := r.EndingTransactions(ctx); err == nil && len(ending) == 0 {
			text = transactionText(open[0])
		}
	}
	return text
}

// YoungTransaction is the age up to which an open transaction gets no advice to abort it. An abort fences a healthy producer.
const YoungTransaction = 10 * time.Second

// transactionText names an open transaction, its remaining time, and a command for it.
func transactionText(t kadm.DescribedTransaction) string {
	left := max(time.Until(time.UnixMilli(t.StartTimestamp+int64(t.TimeoutMillis))), 0)
	argument := shell.Argument(t.TxnID)
	do := "see oncelog txn explain " + argument
	if time.Since(time.UnixMilli(t.StartTimestamp)) > YoungTransaction {
		do = "if its producer is gone, oncelog txn abort " + argument + " ends it now"
	}
	return fmt.Sprintf("transaction %s, which times out in %s (%s)", t.TxnID, Seconds(left), do)
}
