package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/logread"
)

// The limits of an audit, for each topic. The newest records and attempts are checked.
const (
	maxAudited  = 200_000 // records
	maxAttempts = 500
)

// An Audit is the result of comparing the brokers' events with the records in their logs.
type Audit struct {
	Copies    []Copy
	Unchecked map[string]string // why records that may be copies were not compared, by topic
	Gaps      []string          // why the audit of Check may have missed problems

	history  *history.History
	until    int64               // the time up to which the events are known, in nanoseconds since 1970
	partial  bool                // the events of some broker are missing
	writes   map[string][]*write // by topic
	attempts []*attempt
	outages  []outage
	repeated map[*history.Transaction]fate // of the records of transactions that a rejection has aborted
}

// A fingerprint is what the rule for copies needs of a record.
type fingerprint struct {
	offset, timestamp int64  // the timestamp is -1 unless the client has set it
	digest, bare      uint64 // with and without the headers
	keyed             bool
}

// fingerprintsOf returns the fingerprints of the records of b, and their size in bytes.
func fingerprintsOf(b record.Batch, buffers *record.Buffers) (all []fingerprint, size int, err error) {
	const overhead = 64 // so that a limit on bytes also limits the number of empty records
	all = []fingerprint{}
	for r, err := range b.Records(buffers) {
		if err != nil {
			return nil, buffers.MaxBytes, fmt.Errorf("the batch at offset %d cannot be read: %w", b.BaseOffset(), err)
		}
		if b.LogAppendTime() {
			r.Timestamp = -1
		}
		size += len(r.Key) + len(r.Value) + overhead
		digest := r.Digest()
		f := fingerprint{r.Offset, r.Timestamp, digest, digest, r.Key != nil}
		if len(r.Headers) > 0 {
			r.Headers = nil
			f.bare = r.Digest()
		}
		all = append(all, f)
	}
	return all, size, nil
}

// A loader sets the records of writes to one partition, which are in the order of their offsets.
type loader func(writes []*write) error

// Check finds the copies, the lost records and the partitions without a majority in q.Topic, or in all topics. It reads records
// only where the events give a reason, and only in the topics that clients have used since q.Since and the last clear.
//
// The earlier records of these topics are compared too, because a retry can repeat a write of the
// test before.
func Check(ctx context.Context, client *kgo.Client, q Query) (*Audit, error) {
	cluster, err := metadataOf(ctx, client)
	if err != nil {
		return nil, fmt.Errorf("compare the events with the logs: %w", err)
	}
	wanted := func(name string) bool { return (q.Topic == "" || name == q.Topic) && cluster.Topics.Has(name) }
	// The ends come before the events, so that the events cover them while a producer is still writing.
	topics := slices.DeleteFunc(cluster.Topics.Names(), func(name string) bool {
		return !wanted(name) || cluster.Topics[name].IsInternal || name == history.SchemasTopic // the brokers' own writes have no events
	})
	ends, endsErr := endsOf(ctx, client, topics)
	if endsErr != nil {
		endsErr = cmp.Or(leaders.Missing(cluster.Topics, topics...), endsErr)
	}
	until := time.Now().UnixNano()
	all, missing, err := q.Events(ctx)
	if err != nil {
		return nil, err
	}
	if len(all) > 0 {
		until = max(until, all[len(all)-1].At) // the clock of a broker can be ahead
	}
	h := history.New(all)
	outages := findOutages(ctx, client, cluster, h)
	ctx, cancel := step(ctx, compareTime)
	defer cancel()
	load := func(writes []*write) error {
		return withinLimit(ctx, func() error { return readWrites(ctx, client, cluster.Topics[writes[0].Topic], writes) })
	}
	active := h.ActivitySince(h.SinceClear(q.Since))
	a := audit(h, func(name string) bool { return wanted(name) && active.HasTopic(name) }, load)
	a.compareAborted(load)
	a.outages, a.until = outages, until
	a.findGapsIn(active, ends, endsErr)
	a.findDeletedSuspects(q, cluster.Topics)
	a.Gaps, a.partial = append(a.Gaps, missing...), len(missing) > 0
	return a, nil
}

func endsOf(ctx context.Context, client *kgo.Client, topics []string) (kadm.ListedOffsets, error) {
	if len(topics) == 0 {
		return nil, nil // kadm would list all topics
	}
	ctx, cancel := step(ctx, compareTime)
	defer cancel()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topics...)
	return ends, cmp.Or(err, ends.Error())
}

// notes returns sentences on the writes that were not compared with the logs.
func (a *Audit) notes() (notes []string) {
	if len(a.Gaps) > 0 {
		notes = append(notes, "Duplicated or lost records may have been missed: "+strings.Join(a.Gaps, "; ")+".")
	}
	topics := map[string][]string{} // by the reason
	for _, topic := range slices.Sorted(maps.Keys(a.Unchecked)) {
		topics[a.Unchecked[topic]] = append(topics[a.Unchecked[topic]], topic)
	}
	for _, why := range slices.Sorted(maps.Keys(topics)) {
		notes = append(notes, "Not all records of "+firstNames(topics[why])+" were compared: "+why+".")
	}
	return notes
}

// findGaps sets a.Gaps. A log with records whose writes are not among the events shows a restart, or that events were discarded.
func (a *Audit) findGaps(ends kadm.ListedOffsets, err error) {
	if len(a.Unchecked) > 0 {
		a.Gaps = append(a.Gaps, "not all records were compared")
	}
	if err != nil {
		a.Gaps = append(a.Gaps, "some logs cannot be read: "+err.Error())
	}
	var names []string
	ends.Each(func(end kadm.ListedOffset) {
		if covered := a.history.Partition(partitionID(end.Topic, end.Partition)).CoveredEnd(); end.Offset > covered {
			names = append(names, fmt.Sprintf("%s-%d@%d", end.Topic, end.Partition, covered))
		}
	})
	if slices.Sort(names); len(names) > 0 {
		a.Gaps = append(a.Gaps, "the events do not cover all writes, for example not "+names[0])
	}
}

// findDeletedSuspects adds a gap if a topic that q selects was deleted after a write that its client may have repeated.
func (a *Audit) findDeletedSuspects(q Query, existing kadm.TopicDetails) {
	omitted := q.within(a.history).omitsName
	for _, b := range slices.Backward(history.After(a.history.Batches, a.history.LastReset())) {
		if existing.Has(b.Topic) || b.ProducerID >= 0 && b.Transaction == nil || !q.selects(b.Event.Event) || omitted(b.Topic) {
			continue
		}
		if reason, _ := retryReasonOf(b); reason != "" {
			a.Gaps = append(a.Gaps, "the records of "+b.Topic+" cannot be compared, because the topic was deleted")
			return
		}
	}
}

// check sets s.audit to the audit of its topic.
func (s *Stretch) check(ctx context.Context, client *kgo.Client, h *history.History) {
	ctx, cancel := step(ctx, answerTime/2)
	defer cancel()
	s.audit = audit(h, func(name string) bool { return name == s.topic }, func(writes []*write) error {
		if s.silent {
			return kerr.LeaderNotAvailable
		}
		return readWrites(ctx, client, s.detail, writes)
	})
}

// audit checks the topics that satisfy wanted.
func audit(h *history.History, wanted func(topic string) bool, load loader) *Audit {
	a := &Audit{history: h, writes: writesOf(h, wanted), Unchecked: map[string]string{}}
	attempts := map[string][]*attempt{}
	for _, one := range slices.Backward(h.Attempts) {
		if len(attempts[one.Topic]) == maxAttempts {
			a.Unchecked[one.Topic] = fmt.Sprintf("the limit of %d failed or repeated batches was reached", maxAttempts)
		} else if wanted(one.Topic) {
			attempts[one.Topic] = append(attempts[one.Topic], &attempt{Attempt: one})
		}
	}
	topics := slices.AppendSeq(slices.Collect(maps.Keys(a.writes)), maps.Keys(attempts))
	slices.Sort(topics)
	topics = slices.Compact(topics)
	for _, topic := range a.newestFirst(topics) { // if the time does not suffice, the oldest remain unchecked
		if err := loadSuspects(suspects(h, a.writes[topic], attempts[topic]), load); err != nil {
			a.Unchecked[topic] = err.Error()
		}
	}
	for _, topic := range topics {
		a.settle(a.writes[topic], attempts[topic])
		a.Copies = append(a.Copies, findCopies(h, a.writes[topic], attempts[topic])...)
	}
	return a
}

// newestFirst returns the topics in the order of their last writes, the newest first.
func (a *Audit) newestFirst(topics []string) []string {
	lastWrite := func(topic string) int {
		if w := history.Newest(a.writes[topic]); w != nil {
			return w.Position()
		}
		return 0
	}
	return slices.SortedStableFunc(slices.Values(topics), func(x, y string) int { return lastWrite(y) - lastWrite(x) })
}

// settle finds the fates of the attempts of one topic, and adds them to a.
func (a *Audit) settle(writes []*write, attempts []*attempt) {
	equal, similar := places{}, places{}
	for _, one := range attempts {
		equal.seek(one.Records)
		similar.seek(one.WithoutHeaders)
	}
	for _, w := range writes {
		for _, r := range w.records {
			equal.add(r.digest, w)
			similar.add(r.bare, w)
		}
	}
	for _, one := range attempts {
		if one.Result == history.TakenForRetry {
			one.compare(writes, equal)
		} else {
			one.trace(a.history, writes, equal, similar)
		}
	}
	a.attempts = append(a.attempts, attempts...)
}

// suspects returns the writes of a topic that can be an original or a copy, or contain the records of an attempt.
func suspects(h *history.History, writes []*write, attempts []*attempt) (found []*write) {
	reconnected, held := map[string]bool{}, map[string]*history.Event{} // by client id
	for _, w := range writes {
		reconnected[w.Client] = reconnected[w.Client] || w.firstOnConnection
		if w.Outcome().HeldBy != nil && !w.isIdempotent() {
			held[w.Client] = w.Event
		}
	}
	retriesUntil, storedAgain := map[string]int64{}, map[*history.Batch]bool{}
	for _, w := range writes {
		if w.retryReason != "" || w.evidence != nil && !w.isIdempotent() || w.Outcome().Evidence.EndsDelay() {
			retriesUntil[w.Client] = w.At + history.RetryTime
			storedAgain[w.StoredAgain] = true
		}
		mayBeRetry := w.At < retriesUntil[w.Client] || storedAgain[w.Batch] || !w.After(held[w.Client]) || w.mayFollowPredecessor()
		nearReconnect := w.firstOnConnection || w.lastOnConnection && reconnected[w.Client]
		if w.replaced {
			continue
		}
		if mayBeRetry || nearReconnect || w.mayFollowStall(h) || slices.ContainsFunc(attempts, func(a *attempt) bool { return a.mayBeIn(w) }) {
			found = append(found, w)
		}
	}
	return found
}

// loadSuspects reads the newest suspects of a topic. It returns the first reason why some were not read.
func loadSuspects(suspects []*write, load loader) (err error) {
	partitions, records := map[int32][]*write{}, int64(0)
	for _, w := range slices.Backward(suspects) {
		if records += w.LastOffset - w.Offset + 1; records > maxAudited {
			err = fmt.Errorf("the limit of %d records was reached", maxAudited)
			break
		}
		partitions[w.Partition] = append(partitions[w.Partition], w)
	}
	for _, p := range slices.Sorted(maps.Keys(partitions)) {
		slices.Reverse(partitions[p])
		err = cmp.Or(err, load(partitions[p]))
		if slices.ContainsFunc(partitions[p], func(w *write) bool { return w.retryReason != "" && !w.isRead() }) {
			err = cmp.Or(err, errors.New("records without a successful response were removed, or cannot be read yet"))
		}
	}
	return err
}

// readWrites fetches the records of writes to one partition. It skips long ranges between them.
func readWrites(ctx context.Context, client *kgo.Client, topic kadm.TopicDetail, writes []*write) error {
	buffers, size := &record.Buffers{MaxBytes: maxComparedBatch}, 0
	take := func(b record.Batch) error {
		size += b.Size()
		for ; len(writes) > 0 && writes[0].Offset <= b.LastOffset(); writes = writes[1:] {
			if w := writes[0]; w.Offset == b.BaseOffset() && w.LeaderEpoch == b.LeaderEpoch() && w.ProducerID == b.ProducerID() {
				records, n, err := fingerprintsOf(b, buffers)
				if err != nil {
					return err
				}
				w.records = records
				size += max(n-b.Size(), 0)
			}
		}
		switch {
		case size > maxComparedBytes:
			return errTooMuch
		case len(writes) == 0 || writes[0].Offset > b.LastOffset()+searchOffsets:
			return errEnough
		}
		return ctx.Err()
	}
	for len(writes) > 0 {
		_, err := logread.Batches(ctx, client, topic, writes[0].Partition, writes[0].Offset, take)
		if errors.Is(err, kerr.OffsetOutOfRange) {
			return nil // the log no longer has them
		}
		if !errors.Is(err, errEnough) {
			return err
		}
	}
	return nil
}
