package demo

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

var missed = Demo{
	Name:      "missed",
	Title:     "A consumer that was away too long",
	Question:  "What does a consumer miss if its offset or its records were deleted?",
	Scenarios: []int{32},
	Summary: "A consumer that stays away for too long can miss or repeat records, because the broker deletes old " +
		"offsets and old records.",
	Moral: []string{
		"If a group is away for longer than offsets.retention.minutes, the broker deletes its offsets. Then auto.offset.reset " +
			"decides: skip records (latest, the default in Java and librdkafka) or process them again (earliest, as franz-go does).",
		"Retention deletes records even if no consumer has read them. A consumer that comes too late gets no error: with " +
			"earliest it continues with the records that are left, and with latest it skips these too.",
		"With auto.offset.reset=none (error in librdkafka, AtCommitted in franz-go), the consumer gets an error, so you notice " +
			"the loss. But deleted records are still lost.",
	},
	Needs: Needs{Brokers: 1},
	Code:  []string{"latest", "earliest", "none"},
	About: committedOffset,
	Scenes: []Plan{
		{Name: "the offset was deleted, auto.offset.reset=latest", Effect: "read", Lost: 2,
			Code: []string{"latest"}, Play: with(forgotten, latest())},
		{Name: "the offset was deleted, auto.offset.reset=earliest", Effect: "read", Doubled: 2,
			Code: []string{"earliest"}, Play: with(forgotten, earliest())},
		{Name: "the records were deleted, auto.offset.reset=earliest", Effect: "read", Lost: 2,
			Code: []string{"earliest"}, Play: with(overtaken, false)},
		{Name: "the records were deleted, auto.offset.reset=none", Effect: "read", Lost: 2,
			Code: []string{"none"}, Play: with(overtaken, true)},
	},
}

// latest returns the option that makes a consumer without a valid offset start
// after the last record (auto.offset.reset=latest).
func latest() kgo.Opt { return kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()) }

// earliest returns the option that makes a consumer without a valid offset
// start at the first record (auto.offset.reset=earliest).
func earliest() kgo.Opt {
	return kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())
}

// none returns the option that makes a consumer without a valid offset fail
// (auto.offset.reset=none). kgo.NoResetOffset is not enough: it reports no
// error if the group has no offset.
func none() kgo.Opt {
	return kgo.ConsumeResetOffset(kgo.NewOffset().AtCommitted())
}

// mail produces all records, letter-1 and so on, to sc.Topic, and lets a consumer read and commit the first n before it
// leaves the group.
func (sc *Scene) mail(ctx context.Context, n, all int) {
	sc.Send(ctx, "letter", all)
	c := sc.Consumer("reader")
	defer c.Close()
	for range n {
		sc.must(c.openLetter(ctx))
	}
}

// openLetter polls one record, counts it as processed in the demo, and commits its offset.
func (c *Client) openLetter(ctx context.Context) error {
	return chargeThenCommit(ctx, c.Client, func(r *kgo.Record) error {
		c.scene.Processed(c.Name, r, "opens %s", r.Key)
		return nil
	})
}

func forgotten(ctx context.Context, sc *Scene, reset kgo.Opt) {
	sc.mail(ctx, 2, 4)
	sc.Ask("letter-3", "The reader has opened two of four letters. Then it is away for longer than offsets.retention.minutes, so the broker deletes its offsets. (To save time, the demo deletes the group.)")
	deleted, err := kadm.NewClient(sc.stage.plain).DeleteGroups(ctx, sc.Group)
	sc.must(errors.Join(err, deleted.Error()))
	sc.Breaks("group", "is deleted")
	c := sc.Consumer("reader-back", reset)
	c.Positioned(ctx)
	sc.Producer("writer").send(ctx, &kgo.Record{Key: []byte("letter-5")})
	sc.must(c.Each(ctx, func() error { return c.openLetter(ctx) }))
}

func overtaken(ctx context.Context, sc *Scene, tell bool) {
	sc.mail(ctx, 1, 5)
	sc.Ask("letter-2", "The reader has opened one of five letters. While it is away, the three oldest reach the end of their "+
		"retention time.")
	upTo := kadm.Offsets{}
	upTo.Add(kadm.Offset{Topic: sc.Topic, Partition: 0, At: 3, LeaderEpoch: -1})
	deleted, err := kadm.NewClient(sc.stage.plain).DeleteRecords(ctx, upTo)
	sc.must(errors.Join(err, deleted.Error()))
	sc.Breaks("retention", "deletes all records before offset 3")
	sc.Explain("Retention does not wait for consumers. (To save time, the demo has used DeleteRecords.)")
	if tell {
		c := sc.Consumer("reader-back", none())
		err = c.openLetter(ctx)
		sc.Does(c.Name, "", "gets an error: %v", err)
		sc.Check(errors.Is(err, kerr.OffsetOutOfRange), "the reader is told %v, want OFFSET_OUT_OF_RANGE", err)
		c.Close()
		sc.Explain("Somebody sees the error, writes down which letters are missing, and starts the reader at the first letter that is left.")
	}
	c := sc.Consumer("reader-again", earliest())
	sc.must(c.Each(ctx, func() error { return c.openLetter(ctx) }))
}
