package explain

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/logread"
)

// The limits of the search for records with the same key and value. A larger topic is searched only around the record.
const (
	maxCompared      = 400_000  // offsets
	maxComparedBytes = 96 << 20 // stored, or decompressed if that is more
	maxComparedBatch = 16 << 20 // decompressed
	compareTime      = 5 * time.Second
	maxTwins         = 10 // the number that are listed
)

type recordCopies struct {
	// Role is "copy" if an earlier record of the topic has the same key and value, and "original" if only later ones do. Otherwise
	// it is "single" if the whole topic was compared, and "unknown" if not.
	Role string `json:"role"`
	// Cause is "retry" if the record is a duplicate or has one. Other records are only equal: "application" if they cannot be retries,
	// "producers" if several wrote them, and otherwise "unknown". It is "aborted" only if at most one of them is not aborted.
	Cause    string        `json:"cause,omitempty"`
	Text     string        `json:"text"`
	Do       string        `json:"do,omitempty"`
	Count    int           `json:"count"`             // of the other records with this key and value
	Others   []recordPlace `json:"others,omitempty"`  // at most ten, aborted ones last; Text is about the first
	Compared int64         `json:"compared"`          // records
	Complete bool          `json:"complete"`          // all records of the topic were compared
	Stopped  string        `json:"stopped,omitempty"` // the error or the limit that ended the comparison
}

type recordPlace struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// A twin is a record with the same key and value as the record in question.
type twin struct {
	recordPlace
	batch     *stored
	timestamp int64
	headers   bool   // its headers equal those of the record in question
	state     string // as in a recordOutcome
}

// An undecided holds the twins in a transaction whose marker has not been read yet.
type undecided struct {
	twins []twin // at most maxTwins
	count int
}

func twinOf(partition int32, b record.Batch, r *record.Record) twin {
	return twin{recordPlace{partition, r.Offset}, new(storedOf(b)), r.Timestamp, true, "none"}
}

// compare orders records by offset within a partition, and by timestamp between partitions.
func (t twin) compare(o twin) int {
	if t.Partition == o.Partition {
		return cmp.Compare(t.Offset, o.Offset)
	}
	return cmp.Or(cmp.Compare(t.timestamp, o.timestamp), cmp.Compare(t.Partition, o.Partition))
}

// A comparison finds the twins of one record.
type comparison struct {
	*historian
	own     twin
	retries []link // to its original, or to its copies
	record  record.Record
	size    int64 // average size of a record in its batch, in bytes
	buffers record.Buffers

	twins           []twin               // at most maxTwins, sorted by rank
	open            map[int64]*undecided // by producer id, in the partition that is being read
	count, aborted  int                  // of all twins
	earlier         bool
	compared, bytes int64
}

var errTooMuch = fmt.Errorf("the limit of %d MiB was reached", maxComparedBytes>>20)

func (h *historian) copies(ctx context.Context) *recordCopies {
	c := &comparison{historian: h, open: map[int64]*undecided{}, buffers: record.Buffers{MaxBytes: maxComparedBatch}}
	c.retries = h.links(h.offset)
	searching, cancel := context.WithTimeout(ctx, compareTime)
	defer cancel()
	complete, err := c.search(searching)
	found := &recordCopies{Count: c.count, Compared: c.compared, Complete: complete && err == nil}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("the limit of %v was reached", compareTime)
	}
	if err != nil {
		found.Stopped = err.Error()
	}
	n := h.part()
	switch {
	case len(c.retries) > 0 && c.own.state != "aborted":
		found.Role, found.Cause = c.explainRetry(n), "retry"
		found.Count = max(c.count, len(c.twins))
	case c.count > 0 && c.earlier:
		found.Role, found.Cause = "copy", c.explain(n)
	case c.count > 0:
		found.Role, found.Cause = "original", c.explain(n)
	case found.Complete:
		found.Role = "single"
		n.addf("No other record in this topic has the same key and value.")
	default:
		found.Role = "unknown"
		n.addf("No duplicate was found, but only a part of the topic was compared.")
	}
	if found.Cause == "aborted" && !found.Complete {
		n.addf("Only a part of the topic was compared, so the record may have other duplicates.")
	}
	n.recognized()
	for _, t := range c.twins {
		found.Others = append(found.Others, t.recordPlace)
	}
	answer := n.answer()
	found.Text, found.Do = answer.Text, answer.Do
	return found
}

// search looks for other records with the key and value of c.record: in the whole topic if it is small enough, and
// otherwise around the record in its partition. It reports whether it covered the whole topic.
func (c *comparison) search(ctx context.Context) (complete bool, err error) {
	if err := c.load(ctx); err != nil {
		return false, err
	}
	t := c.overview
	if t.Records > 0 {
		c.size = max(c.size, t.Bytes/t.Records)
	}
	budget := min(maxCompared, maxComparedBytes/c.size)
	if t.Records < 0 || t.Records > budget {
		from, to := c.offset-budget/2, c.offset+budget/2
		return len(c.detail.Partitions) == 1 && from <= c.LogStart && to >= c.HighWatermark, c.scan(ctx, c.partition, from, to)
	}
	others := slices.DeleteFunc(c.detail.Partitions.Numbers(), func(p int32) bool { return p == c.partition })
	slices.Sort(others)
	for _, p := range append([]int32{c.partition}, others...) {
		if err := c.scan(ctx, p, 0, 1<<62); err != nil {
			return false, err
		}
	}
	return true, nil
}

// load fetches the record at c.offset, whose copies are sought, into c.record and c.own, and sets c.size to the average
// record size in its batch.
func (c *comparison) load(ctx context.Context) error {
	_, err := logread.Batches(ctx, c.client, c.detail, c.partition, c.offset, func(b record.Batch) error {
		size, found := 0, false
		for r, err := range b.Records(&c.buffers) {
			if err != nil {
				return fmt.Errorf("its batch cannot be read: %w", err)
			}
			size += len(r.Key) + len(r.Value)
			if r.Offset == c.offset {
				c.own, c.record = twinOf(c.partition, b, &r), r
				c.record.Key, c.record.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
				c.record.Headers = slices.Clone(r.Headers)
				for i := range c.record.Headers {
					c.record.Headers[i].Value = bytes.Clone(r.Headers[i].Value)
				}
				c.own.state, found = c.stateOf(c.b), true
			}
		}
		if found {
			c.size = int64(max(size, b.Size())/int(b.Count()) + 1)
		}
		return errEnough
	})
	switch {
	case err != nil && !errors.Is(err, errEnough):
		return err
	case c.size == 0:
		return errors.New("the record was removed meanwhile")
	}
	return nil
}

// scan reads the batches of a partition between the offsets from and to, and collects the other records with the key
// and value of c.record, with the state of their transactions.
func (c *comparison) scan(ctx context.Context, partition int32, from, to int64) error {
	start := c.LogStart
	if partition != c.partition {
		start = 0
		for _, l := range c.overview.Logs {
			if l.Partition == partition {
				start = l.Start
			}
		}
	}
	ends, err := logread.Batches(ctx, c.client, c.detail, partition, from, func(b record.Batch) error {
		switch {
		case b.BaseOffset() > to:
			return errEnough
		case c.bytes > maxComparedBytes:
			return errTooMuch
		case b.IsControl():
			marker := storedOf(b)
			c.decide(b.ProducerID(), c.stateOf(&stored{transactional: true, marker: &marker}))
			return nil
		}
		size := 0
		for r, err := range b.Records(&c.buffers) {
			if err != nil {
				return fmt.Errorf("the batch at offset %d of partition %d cannot be read: %w", b.BaseOffset(), partition, err)
			}
			size += len(r.Key) + len(r.Value)
			if r.Offset >= start { // a log can begin within a batch
				c.check(partition, b, &r)
			}
		}
		c.bytes += int64(max(size, b.Size()))
		return ctx.Err()
	})
	for _, producer := range slices.Sorted(maps.Keys(c.open)) {
		if err == nil && c.open[producer].twins[0].Offset >= ends.LastStable {
			c.decide(producer, "open")
		} else {
			c.decide(producer, "ended")
		}
	}
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// check counts and lists r as a copy if it is another record with the key and value of c.record. A transactional copy
// is not listed until its marker is read.
func (c *comparison) check(partition int32, b record.Batch, r *record.Record) {
	c.compared++
	if !same(r.Key, c.record.Key) || !same(r.Value, c.record.Value) || partition == c.partition && r.Offset == c.offset {
		return
	}
	c.count++
	t := twin{recordPlace: recordPlace{partition, r.Offset}, timestamp: r.Timestamp}
	c.earlier = c.earlier || t.compare(c.own) < 0
	if !b.IsTransactional() {
		if t.state = "none"; len(c.twins) < maxTwins || c.rank(t) < c.rank(c.twins[maxTwins-1]) {
			c.list(c.describe(partition, b, r))
		}
		return
	}
	u := c.open[b.ProducerID()]
	if u == nil {
		u = new(undecided)
		c.open[b.ProducerID()] = u
	}
	if u.count++; len(u.twins) < maxTwins {
		u.twins = append(u.twins, c.describe(partition, b, r))
	}
}

// describe returns the position and producer of r, a possible copy of c.record, and whether their headers are equal.
func (c *comparison) describe(partition int32, b record.Batch, r *record.Record) twin {
	t := twinOf(partition, b, r)
	t.headers = slices.EqualFunc(r.Headers, c.record.Headers, func(a, b record.Header) bool {
		return a.Key == b.Key && same(a.Value, b.Value)
	})
	return t
}

// decide assigns state, such as "committed" or "aborted", to the copies of c.record found in the current transaction of
// a producer, and moves them from c.open to the result list c.twins.
func (c *comparison) decide(producer int64, state string) {
	u := c.open[producer]
	if u == nil {
		return
	}
	delete(c.open, producer)
	if state == "aborted" {
		c.aborted += u.count
	}
	for _, t := range u.twins {
		t.state = state
		c.list(t)
	}
}

// list inserts t, a copy of c.record, into the sorted result list c.twins, and keeps only the maxTwins most relevant entries.
func (c *comparison) list(t twin) {
	if len(c.twins) == maxTwins && c.rank(t) >= c.rank(c.twins[maxTwins-1]) {
		return
	}
	c.twins = append(c.twins, t)
	slices.SortStableFunc(c.twins, func(a, b twin) int { return cmp.Compare(c.rank(a), c.rank(b)) })
	c.twins = c.twins[:min(len(c.twins), maxTwins)]
}

// rank returns the sort key of t, a copy of c.record; it is lowest for the copy that best explains the duplication.
// Copies that read_committed consumers get come first, and aborted ones last. Within each class, a retry comes
// first, and then an earlier record.
func (c *comparison) rank(t twin) (rank int) {
	switch t.state {
	case "open", "ended":
		rank = 3
	case "aborted":
		rank = 6
	}
	switch {
	case slices.ContainsFunc(c.retries, func(l link) bool { return l.other == t.recordPlace }):
		return rank
	case t.compare(c.own) < 0:
		return rank + 1
	}
	return rank + 2
}

// same reports whether a and b are equal, like bytes.Equal, except that nil differs from empty.
func same(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
