package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/clients"
	"github.com/oncelog/oncelog/protocol/textfile"
)

// maxLine bounds one record read from standard input, in bytes.
const maxLine = 64 << 20

// A sending writes the records of standard input and counts what became of them.
type sending struct {
	app    *app
	flags  *produceFlags
	client *kgo.Client

	partitions int32 // that the topic has at least

	sent     atomic.Int64
	lost     atomic.Bool   // no broker answers: sending more is in vain
	progress atomic.Int64  // when the last result came, or the first record since was sent, ns
	mu       sync.Mutex    // guards the fields below: the client reports results while input is read
	out      *bufio.Writer // where each record went; it keeps its first error
	stored   int64
	failed   error // the first record that was not stored
}

// produced is where one record went.
type produced struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// all sends until the input ends, a line cannot be read or no broker answers, and
// waits for the results.
func (s *sending) all(ctx context.Context, topic string) error {
	lines := s.flags.lines(interruptible(ctx, s.app.in))
	current := func() context.Context { return ctx }
	if s.flags.input == "json" || s.flags.txn != "" {
		current = inTime(ctx, s.app.client.timeout)
	}
	var err error
	for err == nil && !s.lost.Load() && !s.stalled() && lines.Scan() {
		if s.flags.input == "json" && lines.Blank() {
			continue
		}
		err = s.one(current(), topic, lines)
	}
	if err == nil {
		err = s.flags.inputError(lines.Err())
	}
	flushed := s.flush(ctx)
	if errors.Is(flushed, kgo.ErrRecordTimeout) {
		return flushed
	}
	if flushed != nil { // ctx is over; what is under way gets a moment
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		return errors.Join(flushed, s.client.Flush(last))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		return s.failed
	}
	return err
}

// stalled says that records wait for a result and none has come for the timeout. The
// client itself waits without end for a record of a transaction that may be stored.
func (s *sending) stalled() bool {
	return s.client.BufferedProduceRecords() > 0 && time.Since(time.Unix(0, s.progress.Load())) > s.app.client.timeout
}

// flush waits for the results.
func (s *sending) flush(ctx context.Context) error {
	for {
		within, cancel := context.WithTimeout(ctx, s.app.client.timeout)
		err := s.client.Flush(within)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
		if s.stalled() {
			return kgo.ErrRecordTimeout
		}
	}
}

func (s *sending) one(ctx context.Context, topic string, lines *textfile.Scanner) error {
	number := lines.Line()
	record, err := s.flags.record(topic, lines.Bytes())
	if err == nil && s.flags.encode != nil && record.Value != nil {
		record.Value, err = s.flags.encode(record.Value)
	}
	if err != nil {
		return s.flags.inputError(&textfile.LineError{Line: number, Err: err})
	}
	if err := s.checkPartition(ctx, record); err != nil {
		return s.flags.named(&textfile.LineError{Line: number, Err: err})
	}
	s.sent.Add(1)
	if s.client.BufferedProduceRecords() == 0 {
		s.progress.Store(time.Now().UnixNano())
	}
	s.client.Produce(ctx, record, func(r *kgo.Record, err error) { s.result(number, r, err) })
	return nil
}

// inTime gives contexts for records that may have a time of their own, from which the
// client would count its timeout. Those of one moment share one.
func inTime(ctx context.Context, timeout time.Duration) func() context.Context {
	var shared context.Context
	var since time.Time
	return func() context.Context {
		if now := time.Now(); now.Sub(since) > timeout/10 {
			within, cancel := context.WithTimeout(ctx, timeout)
			context.AfterFunc(within, cancel)
			shared, since = within, now
		}
		return shared
	}
}

// result notes what became of a record, and prints where it went.
func (s *sending) result(line int, r *kgo.Record, err error) {
	s.progress.Store(time.Now().UnixNano())
	s.mu.Lock()
	defer s.mu.Unlock()
	if errors.Is(err, context.DeadlineExceeded) {
		err = kgo.ErrRecordTimeout
	}
	if err != nil {
		if s.failed == nil {
			s.failed = s.flags.named(&textfile.LineError{Line: line, Err: err})
			s.lost.Store(exitCode(context.Background(), err) == exitUnreachable)
		}
		return
	}
	s.stored++
	s.app.printProduced(s.out, produced{r.Topic, r.Partition, r.Offset})
	if s.stored == s.sent.Load() {
		s.out.Flush() // nothing is under way; printed tells an error
	}
}

// endedEarly adds to err what became of the records that were sent.
func (s *sending) endedEarly(ctx context.Context, err error) error {
	f := s.flags
	s.mu.Lock()
	became := s.becameLocked(errors.Is(err, s.failed))
	s.mu.Unlock()
	switch {
	case f.txn == "":
	case f.hang && ctx.Err() != nil:
		became = fmt.Sprintf("transaction %s is left open", f.txn)
	default:
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.app.client.timeout)
		defer cancel()
		became = fmt.Sprintf("transaction %s is aborted", f.txn)
		if failed := clients.EndTransaction(ending, s.client, kgo.TryAbort); failed != nil {
			became = fmt.Sprintf("transaction %s could not be aborted, and ends with its timeout: %v", f.txn, failed)
		}
	}
	if ctx.Err() != nil {
		fmt.Fprintf(s.app.err, "interrupted; %s\n", became)
		return errors.Join(ctx.Err(), s.printed())
	}
	return errors.Join(&withResult{err, became}, s.printed())
}

// withResult is an error and what became of the records.
type withResult struct {
	error
	became string
}

func (e *withResult) Error() string {
	return strings.TrimSuffix(e.error.Error(), ".") + "; " + e.became
}
func (e *withResult) Unwrap() error { return e.error }

// becameLocked says how many records are stored: of all that were sent, or of those before
// the line that could not be read.
func (s *sending) becameLocked(all bool) string {
	stored, before := "stored", " before it"
	if s.flags.acks == "0" {
		stored = "sent"
	}
	if all {
		before = ""
	}
	switch sent := s.sent.Load(); {
	case sent == 0:
		return "nothing is " + stored
	case s.stored < sent: // of the others it is not known
		return fmt.Sprintf("acknowledged: %d of the %d records%s", s.stored, sent, before)
	case sent == 1:
		return fmt.Sprintf("the record%s is %s", before, stored)
	default:
		return fmt.Sprintf("the %d records%s are %s", sent, before, stored)
	}
}

// printed writes what is left of the output. Who reads it may have had enough, as head
// does: the records are stored all the same.
func (s *sending) printed() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.out.Flush()
	if errors.Is(err, syscall.EPIPE) {
		fmt.Fprintf(s.app.err, "standard output was closed; %s\n", s.becameLocked(true))
		return nil
	}
	if err != nil {
		return fmt.Errorf("print where the records went: %w; %s", err, s.becameLocked(true))
	}
	return nil
}

// printProduced writes one line. What the writer fails with, its Flush returns.
func (a *app) printProduced(out io.Writer, p produced) {
	if a.format == "json" {
		line, err := json.Marshal(p)
		if err != nil {
			panic(err) // three plain fields
		}
		fmt.Fprintf(out, "%s\n", line)
		return
	}
	fmt.Fprintf(out, "%s %d %d\n", p.Topic, p.Partition, p.Offset)
}

// lines cuts the input into records.
func (f *produceFlags) lines(in io.Reader) *textfile.Scanner {
	lines := textfile.NewScanner(in, maxLine)
	if f.input == "text" {
		lines.TakeBytes() // a value may be anything
	}
	if f.input == "text" || f.exactly {
		lines.EndLinesAt(f.delimiter)
	}
	return lines
}

// inputError is a mistake in the input, unless the input could not be read.
func (f *produceFlags) inputError(err error) error {
	var line *textfile.LineError
	switch {
	case errors.As(err, &line), errors.Is(err, textfile.ErrUTF16):
		return usage("%w", f.named(err))
	case err != nil:
		return fmt.Errorf("read standard input: %w", err)
	}
	return nil
}

// named calls a line a record where a delimiter was given.
func (f *produceFlags) named(err error) error {
	var line *textfile.LineError
	if f.exactly && errors.As(err, &line) {
		return fmt.Errorf("record %d: %w", line.Line, line.Err)
	}
	return err
}

// interruptible gives what in holds until ctx ends. A read of standard input cannot be
// stopped: it waits in a goroutine until the process ends.
func interruptible(ctx context.Context, in io.Reader) io.Reader {
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	go func() {
		_, err := io.Copy(w, in)
		w.CloseWithError(err) // nil: the end
	}()
	return r
}

// record makes one record of one piece of input.
func (f *produceFlags) record(topic string, line []byte) (*kgo.Record, error) {
	record := &kgo.Record{Topic: topic, Partition: f.partition}
	for _, header := range f.headers {
		name, value, ok := strings.Cut(header, "=")
		if !ok {
			return nil, usage("--header must be name=value, not %q", header)
		}
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	if f.key != "" {
		record.Key = []byte(f.key)
	}
	if f.input == "json" {
		return record, decodeRecord(record, line, f.schema != "")
	}
	record.Value = append([]byte{}, line...) // empty is not null
	if !f.exactly {
		record.Value = bytes.TrimSuffix(record.Value, []byte("\r"))
	}
	if f.keyDelimiter != "" {
		if key, value, ok := bytes.Cut(record.Value, []byte(f.keyDelimiter)); ok {
			record.Key, record.Value = key, value
		}
	}
	return record, nil
}
