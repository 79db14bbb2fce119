package explain

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/logread"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
)

// A Copy is a batch that is stored a second time, byte for byte.
type Copy struct {
	Topic         string
	Partition     int32
	First, Second int64 // their base offsets
}

// maxBatchesCompared is the number of newest appends of a partition that FindCopies compares.
const maxBatchesCompared = 1000

// FindCopies returns the batches that are stored twice. It uses the append events in all that satisfy wanted to select
// the newest batches without a producer id, and reads them from the brokers. Brokers detect duplicates of other batches
// themselves.
func FindCopies(ctx context.Context, client *kgo.Client, all []event.Event, wanted func(*event.Event) bool) ([]Copy, error) {
	type place struct {
		topic     string
		partition int32
	}
	offsets := map[place][]int64{}
	for i := range all {
		if e := &all[i]; e.Kind == event.Append && e.ProducerID < 0 && wanted(e) {
			at := place{e.Topic, e.Partition}
			offsets[at] = append(offsets[at], e.Offset)
		}
	}
	if len(offsets) == 0 {
		return nil, nil
	}
	topics, err := kadm.NewClient(client).ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	var copies []Copy
	for at, all := range offsets {
		if len(all) < 2 || !topics.Has(at.topic) { // the topic was deleted
			continue
		}
		from := slices.Min(all[max(0, len(all)-maxBatchesCompared):])
		found, err := copiesIn(ctx, client, topics[at.topic], at.partition, from)
		if err != nil {
			return nil, err
		}
		copies = append(copies, found...)
	}
	return copies, nil
}

// copiesIn reads a bounded number of batches of a partition, starting at offset from, and returns the duplicates among
// those without a producer id. It compares their checksums, which cover everything except the fields that the broker
// writes.
func copiesIn(ctx context.Context, client *kgo.Client, topic kadm.TopicDetail, partition int32, from int64) (found []Copy, err error) {
	enough := errors.New("enough batches are compared")
	first, read := map[uint32]int64{}, 0
	_, err = logread.Batches(ctx, client, topic, partition, from, func(b record.Batch) error {
		if read++; read > 2*maxBatchesCompared { // other batches may lie between them
			return enough
		}
		if b.IsControl() || b.ProducerID() >= 0 {
			return nil
		}
		if base, ok := first[b.CRC()]; ok {
			found = append(found, Copy{topic.Topic, partition, base, b.BaseOffset()})
		} else {
			first[b.CRC()] = b.BaseOffset()
		}
		return nil
	})
	if errors.Is(err, enough) {
		err = nil
	}
	return found, err
}

// Duplicates returns an explanation of why a batch was stored twice for each of copies whose two append events are in
// all, and whose second one satisfies wanted.
func Duplicates(all []event.Event, copies []Copy, wanted func(*event.Event) bool) (found []Explanation) {
	for _, c := range copies {
		first, second := c.stored(all, c.First), c.stored(all, c.Second)
		if first < 0 || second < 0 || !wanted(&all[second]) {
			continue
		}
		cause, faults := whySentAgain(all, first, second)
		p := past{all: all, at: second, e: &all[second], shown: append(faults, first, second)}
		found = append(found, p.explanation(Duplicated, cause))
	}
	return found
}

// whySentAgain returns the cause why the batch of the event all[first] arrived again as all[second], and the indexes of
// the fault events that show it.
func whySentAgain(all []event.Event, first, second int) (cause Cause, faults []int) {
	cause = SentAgain
	for _, i := range faultsOf(all, first) {
		if state := all[i].State; state == "lose-answer" || state == "close" {
			cause, faults = AnswerLost, append(faults, i)
		}
	}
	for _, i := range slices.Concat(faultsOf(all, first), faultsOf(all, second)) {
		if all[i].State == "duplicate" && cause != DeliveredTwice {
			cause, faults = DeliveredTwice, append(faults, i)
		}
	}
	return cause, faults
}

// stored returns the index in all of the append event at offset in the copy's partition, or -1. It takes the newest,
// because the topic may have been re-created.
func (c *Copy) stored(all []event.Event, offset int64) int {
	return lastBefore(all, len(all), func(e *event.Event) bool {
		return e.Kind == event.Append && e.Topic == c.Topic && e.Partition == c.Partition && e.Offset == offset
	})
}
