package processes

import (
	"bufio"
	"context"
	"fmt"
	"io"

	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker"
)

// A broker's process may have no HTTP port, so its parent asks it whether it is ready through its standard streams.
// These are the formats of the two lines. Both contain an offset of the metadata.
const (
	readyRequest  = "oncelog: wait for metadata offset %d\n"
	readyResponse = "oncelog: ready at metadata offset %d\n"
)

// WaitReady is broker.WaitAllReady for the brokers' processes, all of which must serve. It blocks until each has applied
// the newest metadata that any of them has, and its partitions have leaders. Call it only once after StartAll.
func (p *Brokers) WaitReady(ctx context.Context) error {
	newest, err := p.waitAllAt(ctx, 0)
	if err == nil {
		_, err = p.waitAllAt(ctx, newest)
	}
	return err
}

// waitAllAt calls waitReady for all processes, and returns the highest offset that they report.
func (p *Brokers) waitAllAt(ctx context.Context, offset int64) (newest int64, err error) {
	all := p.list()
	applied := make([]int64, len(all))
	waiting, ctx := errgroup.WithContext(ctx)
	for i, one := range all {
		waiting.Go(func() (err error) {
			applied[i], err = one.waitReady(ctx, offset)
			return err
		})
	}
	err = waiting.Wait()
	for _, one := range applied {
		newest = max(newest, one)
	}
	return newest, err
}

// waitReady calls broker.Broker.WaitReady in the process, and returns the offset of the metadata that it has then applied.
func (p *process) waitReady(ctx context.Context, offset int64) (applied int64, err error) {
	r, err := p.running()
	if err != nil {
		return 0, err
	}
	if _, err := fmt.Fprintf(r.alive, readyRequest, offset); err != nil {
		return 0, fmt.Errorf("ask broker %d whether it is ready: %w", p.ID, err)
	}
	select {
	case applied = <-r.ready:
		return applied, nil
	case <-r.done:
		return 0, &EndedError{p.ID, r.cmd.ProcessState}
	case <-ctx.Done():
		return 0, fmt.Errorf("broker %d is not ready yet: %w", p.ID, context.Cause(ctx))
	}
}

// scanOffsets reads in to its end, and sends the offset of each line with the given format to offsets, unless that is
// full. So it never misses the end while it waits for a receiver.
func scanOffsets(in io.Reader, format string, offsets chan<- int64) {
	for lines := bufio.NewScanner(in); lines.Scan(); {
		var offset int64
		if _, err := fmt.Sscanf(lines.Text()+"\n", format, &offset); err != nil {
			continue
		}
		select {
		case offsets <- offset:
		default:
		}
	}
	_, _ = io.Copy(io.Discard, in) // the rest after a line that is too long; an error also ends the input
}

// A Parent is the program that has started this process, and that holds its standard input open.
//
// A broker ends when that input closes, so it never outlives its parent.
type Parent struct{ requests chan int64 }

// WatchParent reads the standard input in, and calls ended at its end. Its goroutine may read until the process exits,
// because a read of standard input cannot be canceled.
func WatchParent(in io.Reader, ended func()) Parent {
	p := Parent{make(chan int64, 1)}
	go func() {
		defer ended()
		scanOffsets(in, readyRequest, p.requests)
	}()
	return p
}

// Respond writes the responses to the parent's Brokers.WaitReady to out, until ctx is done. The zero Parent sends no requests.
func (p Parent) Respond(ctx context.Context, b *broker.Broker, out io.Writer) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case offset := <-p.requests:
			err := b.WaitReady(ctx, offset)
			if err == nil {
				_, err = fmt.Fprintf(out, readyResponse, b.MetadataOffset())
			}
			if err != nil && ctx.Err() == nil {
				return fmt.Errorf("report that the broker is ready: %w", err)
			}
		}
	}
}
