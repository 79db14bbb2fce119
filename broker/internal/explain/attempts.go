package explain

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/history"
)

// A fate is what became of the records of a batch that was not appended.
type fate int

const (
	fateUnknown fate = iota
	fateStored       // another request has stored them
	fateMissing      // at least one of them is not stored
)

// An attempt is a batch that was not appended, with what the logs show about its records.
type attempt struct {
	*history.Attempt
	fate  fate
	write *history.Event // stored the records, or the batch that it was taken for; otherwise nil
}

// mayBeIn reports whether w could have stored the records of a.
func (a *attempt) mayBeIn(w *write) bool {
	if a.Result == history.TakenForRetry {
		return w.Before(a.Event) && w.Offset == a.Offset && a.BeginsIn(w.Batch)
	}
	if w.Client != a.Client {
		return false
	}
	return w.After(a.Event) || w.retryReason != "" || a.BeginsIn(w.Batch)
}

// compare sets the fate of a batch that was taken for a retry, by the batch that has its sequence numbers. The broker compares
// only those numbers, so it drops other records that reuse them.
func (a *attempt) compare(writes []*write, places map[uint64][]*write) {
	w := history.Last(writes, a.mayBeIn)
	if w == nil {
		return
	}
	isNew := func(digest uint64) bool {
		return !slices.ContainsFunc(places[digest], func(w *write) bool { return w.Client == a.Client && w.retryReason != "" })
	}
	equal := func(digest uint64, r fingerprint) bool { return digest == r.digest }
	a.write = w.Event
	switch {
	case w.Client != a.Client:
		a.fate = fateMissing
	case a.Records == nil || !w.isRead():
	case slices.EqualFunc(a.Records, w.records[:min(len(a.Records), len(w.records))], equal):
		a.fate = fateStored
	case slices.ContainsFunc(a.Records, isNew):
		a.fate = fateMissing
	default: // it is the retry of another batch
		a.fate, a.write = fateStored, nil
		return
	}
	if failure := a.Outcome().Failure; a.fate != fateMissing && (failure == history.NoFailure || failure == history.Repeated) {
		w.recognized = true
	}
}

// trace sets the fate of a dropped or rejected batch. places has the write of each record that was read, by its digest.
func (a *attempt) trace(h *history.History, writes []*write, places map[uint64][]*write) {
	unread := func(w *write) bool { return a.mayBeIn(w) && (a.Records == nil || !w.isRead()) }
	bySequence := history.First(writes, func(w *write) bool { return a.BeginsIn(w.Batch) && unread(w) && !w.replaced })
	oneLargeRecord := a.Err() == kerr.MessageTooLarge && a.Sequence == a.LastSequence
	switch last := a.storedBy(places); {
	case last != nil:
		a.fate, a.write = fateStored, last
	case oneLargeRecord && a.Records == nil:
		a.fate = fateMissing // one record cannot be split, so a later batch with its sequence number has other contents
	case bySequence != nil:
		a.fate, a.write = fateStored, bySequence.Event
	case !slices.ContainsFunc(writes, unread) && h.CoversWritesSince(a.Event):
		a.fate = fateMissing
	}
}

// storedBy returns the write with which all records of a were stored, or nil if one of them was not found.
func (a *attempt) storedBy(places map[uint64][]*write) (last *history.Event) {
	needed := map[uint64]int{}
	for _, digest := range a.Records {
		needed[digest]++
	}
	for digest, n := range needed {
		for _, w := range places[digest] {
			if !a.mayBeIn(w) {
				continue
			}
			if w.After(last) {
				last = w.Event
			}
			if n--; n == 0 {
				break
			}
		}
		if n > 0 {
			return nil
		}
	}
	return last
}
