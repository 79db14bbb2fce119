package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// startLoad starts the benchmark's warm-up now, and returns the plan for the load: its rate, start, end and record limit.
func (r *run) startLoad() plan {
	p := plan{schedule: schedule{r.s.Rate}, limit: r.s.Records}
	p.start, p.end = r.meter.start(time.Duration(r.s.Warmup), time.Duration(r.s.Duration))
	return p
}

// produce runs the produce benchmark. With ReadBack, it then reads the records and checks them.
func (r *run) produce(ctx context.Context) error {
	if err := r.openSenders(ctx); err != nil {
		return err
	}
	if err := r.write(ctx, r.startLoad()); err != nil || !r.s.ReadBack {
		return err
	}
	work := context.WithoutCancel(ctx)
	readers, err := r.readers(work)
	if err != nil {
		return err
	}
	return r.readRest(work, readers)
}

// write sends records according to p, and checks the acknowledged offsets and the number of records in the log.
func (r *run) write(ctx context.Context, p plan) error {
	if err := r.sendAll(ctx, p); err != nil {
		return err
	}
	r.checkSent()
	return r.checkStored(ctx)
}

// readRest lets the readers consume up to the current end of the topic, and adds their findings to the report's check.
func (r *run) readRest(ctx context.Context, readers []*reader) error {
	bounded, cancel := r.cleanupContext(ctx)
	ends, err := r.endsToRead(bounded)
	cancel()
	if err != nil {
		return err
	}
	err = each(readers, func(c *reader) error {
		err := c.readTo(ctx, ends)
		c.endPass(true)
		return err
	})
	if err != nil {
		return err
	}
	r.checkRead(readers)
	return nil
}

// consume runs the consume benchmark, on records that it writes first or, if Records is 0, on the contents of an existing topic.
func (r *run) consume(ctx context.Context) error {
	var err error
	if r.s.Records > 0 {
		err = r.fillTopic(ctx)
	}
	if err != nil || r.stopping.Load() {
		return err
	}
	bounded, cancel := r.cleanupContext(ctx)
	ends, err := r.offsets(bounded, r.admin.ListEndOffsets)
	cancel()
	if err != nil {
		return err
	}
	_, end := r.meter.start(time.Duration(r.s.Warmup), time.Duration(r.s.Duration))
	defer r.progress()()
	reading, cancel := ctx, context.CancelFunc(func() {})
	if end != never {
		reading, cancel = context.WithDeadline(ctx, r.meter.began.Add(end))
	}
	defer cancel()
	readers, err := r.readers(ctx, kgo.WithHooks(fetchTimer{r.meter}))
	if err != nil {
		return err
	}
	err = each(readers, func(c *reader) error { return c.readPasses(reading, ends, end != never) })
	r.meter.end(r.meter.now())
	r.checkRead(readers)
	return err
}

// readPasses reads each of the reader's partitions up to its offset in ends, and counts missing records. If repeat is
// set, it starts over after each pass until ctx is done.
func (c *reader) readPasses(ctx context.Context, ends map[int32]int64, repeat bool) error {
	for {
		err := c.readTo(ctx, ends)
		_, left := c.behind(ends)
		c.endPass(left == nil)
		if err != nil || left != nil || !repeat || ctx.Err() != nil {
			return err
		}
		c.rewind()
	}
}

// fillTopic writes the records for the consume benchmark, as fast as possible.
func (r *run) fillTopic(ctx context.Context) error {
	if r.Progress != nil {
		fmt.Fprintf(r.Progress, "writing %d records to be read ...", r.s.Records)
	}
	if err := r.openSenders(ctx); err != nil {
		return err
	}
	return r.write(ctx, plan{end: never, limit: r.s.Records})
}

// sendAndRead runs the end-to-end or transaction benchmark: it produces while readers consume, then reads the rest and
// checks the data.
func (r *run) sendAndRead(ctx context.Context) error {
	if err := r.openSenders(ctx); err != nil {
		return err
	}
	work := context.WithoutCancel(ctx)
	readers, err := r.readers(work)
	if err != nil {
		return err
	}
	following, stop := context.WithCancel(work)
	defer stop()
	followed := make(chan error, 1)
	go func() {
		followed <- each(readers, func(c *reader) error {
			err := c.follow(following)
			if err != nil {
				r.stopping.Store(true) // without a reader, the load measures nothing
			}
			return err
		})
	}()
	sent := r.sendAll(ctx, r.startLoad())
	stop()
	if err := errors.Join(sent, <-followed); err != nil {
		return err
	}
	r.checkSent()
	return r.readRest(work, readers)
}

// checkSent adds the number of acknowledged records to the report's check, and reports acknowledgments whose offsets
// did not increase.
func (r *run) checkSent() {
	c := &r.report.Check
	wrong := int64(0)
	for _, s := range r.senders {
		for _, acked := range s.acked {
			c.Written += acked
		}
		wrong += s.wrong
	}
	if wrong > 0 {
		c.OutOfOrder += wrong
		c.problemf("%d records were acknowledged with an offset that is not above that of the record before", wrong)
	}
}

// checkStored compares the number of acknowledged records with the growth of the log's end offsets, and adds missing or
// surplus records to the report's check.
func (r *run) checkStored(ctx context.Context) error {
	c := &r.report.Check
	stored, err := r.stored(ctx, c.Written)
	if err != nil {
		return err
	}
	c.Stored = stored
	unknown := r.meter.failures()
	switch {
	case stored < c.Written:
		c.Missing += c.Written - stored
		c.problemf("%d records were acknowledged, the log holds %d more than before", c.Written, stored)
	case stored > c.Written+unknown:
		c.Duplicates += stored - c.Written - unknown
		c.problemf("%d records were acknowledged and %d failed, the log holds %d more than before: duplicates, or another producer", c.Written, unknown, stored)
	}
	return nil
}

// checkRead adds the readers' counts to the report's check, with a problem for each kind of wrong record: missing,
// duplicate, out of order, damaged, aborted or foreign.
func (r *run) checkRead(readers []*reader) {
	c := &r.report.Check
	c.Read = 0
	var foreign, backwards int64
	for _, one := range readers {
		c.Read += one.read
		c.Missing += one.missing
		c.Duplicates += one.duplicates
		c.OutOfOrder += one.late
		c.Damaged += one.damaged
		c.Aborted += one.aborted
		backwards += one.backwards
		foreign += one.foreign
	}
	for _, wrong := range []struct {
		count int64
		what  string
	}{
		{c.Missing, "records were acknowledged and did not come"},
		{c.Duplicates, "records came again"},
		{c.OutOfOrder, "records came after a later one of their producer and partition"},
		{c.Damaged, "records came with another content than was written"},
		{c.Aborted, "records of aborted transactions were shown to a reader of committed data"},
		{backwards, "records came with an offset below the one before"},
	} {
		if wrong.count > 0 {
			c.problemf("%d %s", wrong.count, wrong.what)
		}
	}
	if foreign > 0 && r.own {
		c.Damaged += foreign
		c.problemf("%d records in the run's own topic are not the run's", foreign)
	}
}
