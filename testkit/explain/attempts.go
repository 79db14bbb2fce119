package explain

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A fate is what became of the records of a batch that was not appended.
type fate int

// The fates, the worst last. The zero value is fateUnknown.
const (
	fateStored       fate = iota - 2 // another request has stored them
	fateOtherHeaders                 // it has stored their keys and values; only the program can tell whether these are the same records
	fateUnknown
	fateMissing // at least one of them is not stored
)

// onlyHeadersDiffer ends each text about fateOtherHeaders.
const onlyHeadersDiffer = "; only the headers differ"

// notStored is the text of fateMissing.
const notStored = "not stored: no other request of this client has stored all of them so far"

// text returns f in words. write is the event that has stored the records, if there is one.
func (f fate) text(write *history.Event) string {
	switch f {
	case fateStored:
		return "stored by another request, at " + timeOf(write.Event)
	case fateOtherHeaders:
		return "with the same keys and values were stored at " + timeOf(write.Event) + onlyHeadersDiffer
	case fateMissing:
		return notStored
	}
	return "it is not known whether another request has stored them"
}

// places has the writes of the records that attempts seek, by a digest of each record.
type places map[uint64][]*write

func (p places) seek(digests []uint64) {
	for _, digest := range digests {
		p[digest] = nil
	}
}

func (p places) add(digest uint64, w *write) {
	if list, sought := p[digest]; sought {
		p[digest] = append(list, w)
	}
}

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
func (a *attempt) compare(writes []*write, p places) {
	w := history.Last(writes, a.mayBeIn)
	if w == nil {
		return
	}
	isNew := func(digest uint64) bool {
		return !slices.ContainsFunc(p[digest], func(w *write) bool { return w.Client == a.Client && w.retryReason != "" })
	}
	first := w.records[:min(len(a.Records), len(w.records))]
	a.write = w.Event
	switch {
	case w.Client != a.Client:
		a.fate = fateMissing
	case a.Records == nil || !w.isRead():
	case slices.EqualFunc(a.Records, first, func(digest uint64, r fingerprint) bool { return digest == r.digest }):
		a.fate = fateStored
	case !slices.ContainsFunc(a.Records, isNew): // it is the retry of another batch
		a.fate, a.write = fateStored, nil
		return
	case slices.EqualFunc(a.WithoutHeaders, first, func(digest uint64, r fingerprint) bool { return digest == r.bare }):
		a.fate = fateOtherHeaders
		return
	default:
		a.fate = fateMissing
	}
	if failure := a.Outcome().Failure; a.fate != fateMissing && (failure == history.NoFailure || failure == history.Repeated) {
		w.recognized = true
	}
}

// trace sets the fate of a dropped or rejected batch. equal has the records by their digests, and similar by those without headers.
//
// It recognizes a batch by its first 128 records, and checks only the first of several large
// batches in a dropped request.
func (a *attempt) trace(h *history.History, writes []*write, equal, similar places) {
	unread := func(w *write) bool { return a.mayBeIn(w) && (a.Records == nil || !w.isRead()) }
	isRetry := func(w *write) bool {
		return a.BeginsIn(w.Batch) && unread(w) && !w.replaced && !a.precedes(w.Transaction) && !rejectsContents(a.Err())
	}
	if a.Err() == kerr.MessageTooLarge && a.Sequence == a.LastSequence && a.Records == nil {
		a.fate = fateMissing // one record cannot be split, so a later batch with its sequence number has other contents
	} else if w := history.First(writes, isRetry); w != nil {
		a.fate, a.write = fateStored, w.Event
	} else if a.write = a.storedBy(a.Records, equal); a.write != nil {
		a.fate = fateStored
	} else if a.write = a.storedBy(a.WithoutHeaders, similar); a.write != nil {
		a.fate = fateOtherHeaders
	} else if !slices.ContainsFunc(writes, unread) && h.CoversWritesSince(a.Event) {
		a.fate = fateMissing
	}
}

// rejectsContents reports whether an unchanged retry would get the error again. A later batch with the same sequence number is then
// another one.
func rejectsContents(err *kerr.Error) bool {
	return err == kerr.InvalidRecord || err == kerr.InvalidTimestamp
}

// precedes reports whether t, which may be nil, is another transaction than that of a, and not an earlier one.
func (a *attempt) precedes(t *history.Transaction) bool {
	return t != nil && a.Before(t.Begin) && (!a.SameEpoch(t.Begin) || t.Previous != nil && t.Previous.End.After(a.Event))
}

// storedBy returns the write with which all records of a were stored, or nil if one of their digests is not in p.
// A later transaction that was aborted has not stored them. The abort of their own is no failure of the retry.
func (a *attempt) storedBy(digests []uint64, p places) (last *history.Event) {
	needed := map[uint64]int{}
	for _, digest := range digests {
		needed[digest]++
	}
	for digest, n := range needed {
		for _, w := range p[digest] {
			if !a.mayBeIn(w) || a.precedes(w.Transaction) && w.Transaction.Aborted {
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
