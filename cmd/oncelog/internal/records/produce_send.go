package records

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
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
	"github.com/oncelog/oncelog/internal/oserr"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/internal/textfile"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// maxLine is the maximum size in bytes of one record read from standard input.
const maxLine = 64 << 20

// A sender produces the records of standard input and counts their results.
type sender struct {
	app    *cli.App
	flags  *produceFlags
	client *kgo.Client

	partitions int32 // the topic has at least this many

	topicLimit     func() int64 // calls readTopicLimit once
	unacknowledged atomic.Int64 // an upper bound of the bytes of the records that await their results

	sent     atomic.Int64
	lost     atomic.Bool   // no broker responds, or the transaction has failed, so sending more is pointless
	progress atomic.Int64  // Unix ns of the last result, or of the first send after it
	mu       sync.Mutex    // guards the fields below: the client reports results while input is read
	out      *bufio.Writer // for the position of each record; keeps its first error
	stored   int64
	results  int64 // of all records, stored or not
	failed   error // error of the first record that was not stored

	hasFailed chan struct{} // closed when failed is set
}

// produced is the position at which one record was stored.
type produced struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// sendAll produces the records of standard input to topic until the input ends, a line is invalid or no broker
// responds, and waits for the results. It returns the first error.
func (s *sender) sendAll(ctx context.Context, topic string) error {
	err := s.sendInput(ctx, topic)
	if errors.Is(err, kgo.ErrRecordTimeout) { // sendOne has already waited for the results
		return err
	}
	flushed := s.flush(ctx)
	if errors.Is(flushed, kgo.ErrRecordTimeout) {
		return flushed
	}
	if flushed != nil { // ctx is done; give the records in flight a moment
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

// sendInput produces the records of standard input, and returns the error of the input or of a line.
func (s *sender) sendInput(ctx context.Context, topic string) (err error) {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	reading, stop := context.WithCancel(ctx)
	defer stop()
	watcher.Go(func() { s.watchFailure(reading, stop) })
	lines := s.flags.lines(interruptible(reading, s.app.In))
	current := func() context.Context { return ctx }
	if s.flags.input == "json" || s.flags.txn != "" {
		current = recordContexts(ctx, s.app.Client.Timeout)
	}
	for err == nil && !s.stalled() && lines.Scan() && !s.lost.Load() {
		if s.flags.input == "json" && lines.Blank() {
			continue
		}
		err = s.sendOne(ctx, current, topic, lines)
	}
	if err != nil || s.lost.Load() {
		return err
	}
	return s.flags.inputError(lines.Err())
}

// reportDelay is how long the input may go on after a failure without a message. A short input ends within it, and the error
// of the command is then enough.
const reportDelay = 500 * time.Millisecond

// watchFailure reacts to the first record that fails while the input is read, because the input may never end. It calls
// stop if sending more is pointless, and otherwise prints the failure.
func (s *sender) watchFailure(reading context.Context, stop func()) {
	select {
	case <-reading.Done():
		return
	case <-s.hasFailed:
	}
	if s.lost.Load() {
		stop()
	} else if sleep.For(reading, reportDelay) {
		s.mu.Lock()
		defer s.mu.Unlock()
		fmt.Fprintf(s.app.Err, "%s\n  the command goes on with its input, names no further failures, and will end with an error\n",
			phrase.PrintableLines(s.failed.Error()))
	}
}

// stalled reports whether records are buffered and no result has arrived for --timeout. The client itself waits forever
// for a transactional record that may have been stored.
func (s *sender) stalled() bool {
	return s.client.BufferedProduceRecords() > 0 && time.Since(time.Unix(0, s.progress.Load())) > s.app.Client.Timeout
}

// flush waits for the results of all buffered records. It returns kgo.ErrRecordTimeout if none arrives for --timeout.
func (s *sender) flush(ctx context.Context) error {
	for {
		within, cancel := context.WithTimeout(ctx, s.app.Client.Timeout)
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

// sendOne produces the record of the current line. current returns the context for a record that is sent now.
func (s *sender) sendOne(ctx context.Context, current func() context.Context, topic string, lines *textfile.Scanner) error {
	number := lines.Line()
	record, err := s.flags.record(topic, lines.Bytes())
	if err == nil && s.flags.encode != nil && record.Value != nil {
		record.Value, err = s.flags.encode(record.Value)
	}
	if err != nil {
		return s.flags.inputError(&textfile.LineError{Line: number, Err: err})
	}
	if err := s.checkPartition(current(), record); err != nil {
		return s.flags.named(&textfile.LineError{Line: number, Err: err})
	}
	if err := s.checkKeptPartition(record, lines.Bytes()); err != nil {
		return s.flags.inputError(&textfile.LineError{Line: number, Err: err})
	}
	least, most := encodedSize(record)
	if err := s.awaitCapacity(ctx, most); err != nil || s.lost.Load() {
		return err
	}
	s.sent.Add(1)
	if err := s.checkSize(least); err != nil {
		s.result(number, record, err)
		return nil
	}
	if s.client.BufferedProduceRecords() == 0 {
		s.progress.Store(time.Now().UnixNano())
	}
	s.unacknowledged.Add(most)
	s.client.Produce(current(), record, func(r *kgo.Record, err error) {
		s.unacknowledged.Add(-most)
		s.result(number, r, err)
	})
	return nil
}

// recordContexts returns a function that yields a context with the timeout for each record. It is for records with
// their own timestamps, from which the client would count its timeout. Records sent within a tenth of the timeout share
// one context.
func recordContexts(ctx context.Context, timeout time.Duration) func() context.Context {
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

// result handles the produce result of the record from the given input line: it remembers the first error, or counts
// the record and prints its partition and offset.
func (s *sender) result(line int, r *kgo.Record, err error) {
	s.progress.Store(time.Now().UnixNano())
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.results++; s.results == s.sent.Load() {
		defer s.out.Flush() // nothing is in flight; flushOutput reports any error
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = kgo.ErrRecordTimeout
	}
	if err != nil {
		if s.failed == nil {
			s.failed = s.flags.named(&textfile.LineError{Line: line, Err: err})
			s.lost.Store(s.flags.txn != "" || cli.ExitCode(context.Background(), err) == cli.ExitUnreachable)
			close(s.hasFailed)
		}
		return
	}
	s.stored++
	at := produced{r.Topic, r.Partition, r.Offset}
	if s.flags.acks == "0" {
		at.Offset = -1 // no response has named it; Kafka's Java client returns -1 too
	}
	printProduced(s.app, s.out, at)
}

// endedEarly handles a produce command that stopped with err. It aborts the transaction, if any, unless a command with
// --hang was interrupted, and returns err together with the outcome of the records that were sent.
func (s *sender) endedEarly(ctx context.Context, err error) error {
	f := s.flags
	s.mu.Lock()
	outcome := s.outcomeLocked(errors.Is(err, s.failed))
	s.mu.Unlock()
	switch {
	case f.txn == "":
	case f.hang && ctx.Err() != nil:
		outcome = fmt.Sprintf("transaction %s is left open", f.txn)
	default:
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.app.Client.Timeout)
		defer cancel()
		outcome = fmt.Sprintf("transaction %s is aborted", f.txn)
		if failed := clients.EndTransaction(ending, s.client, kgo.TryAbort); failed != nil {
			outcome = fmt.Sprintf("this command could not abort transaction %s; if it is still open, it ends with its timeout: %v",
				f.txn, failed)
		}
	}
	if ctx.Err() != nil {
		fmt.Fprintf(s.app.Err, "interrupted; %s\n", outcome)
		return errors.Join(ctx.Err(), s.flushOutput())
	}
	return errors.Join(&withResult{err, outcome}, s.flushOutput())
}

// withResult is an error with the outcome of the records that were sent.
type withResult struct {
	error
	outcome string
}

func (e *withResult) Error() string {
	return strings.TrimSuffix(e.error.Error(), ".") + "; " + e.outcome
}
func (e *withResult) Unwrap() error { return e.error }

// outcomeLocked returns a phrase that states how many of the sent records are stored. If all is false, it describes
// them as the records before an invalid line.
func (s *sender) outcomeLocked(all bool) string {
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
	case s.stored < sent: // the outcome of the others is unknown
		return fmt.Sprintf("acknowledged: %d of the %d records%s", s.stored, sent, before)
	case sent == 1:
		return fmt.Sprintf("the record%s is %s", before, stored)
	default:
		return fmt.Sprintf("the %d records%s are %s", sent, before, stored)
	}
}

// flushOutput flushes the remaining output. A closed pipe, as with head, is not an error, because the records are
// stored regardless.
func (s *sender) flushOutput() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.out.Flush()
	if oserr.IsBrokenPipe(err) {
		fmt.Fprintf(s.app.Err, "standard output was closed; %s\n", s.outcomeLocked(true))
		return nil
	}
	if err != nil {
		return fmt.Errorf("print where the records went: %w; %s", err, s.outcomeLocked(true))
	}
	return nil
}

// printProduced prints the topic, partition and offset of a stored record as one line. Write errors are left for the
// writer's Flush to return.
func printProduced(a *cli.App, out io.Writer, p produced) {
	if a.Format == "json" {
		line, err := json.Marshal(p)
		if err != nil {
			panic(err) // three plain fields
		}
		fmt.Fprintf(out, "%s\n", line)
		return
	}
	fmt.Fprintf(out, "%s %d %d\n", p.Topic, p.Partition, p.Offset)
}

// lines returns a scanner that splits the input into records at line ends or at --delimiter.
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

// inputError converts an error from scanning standard input: invalid input becomes a usage error, and a read failure is
// wrapped. It returns nil for nil.
func (f *produceFlags) inputError(err error) error {
	var line *textfile.LineError
	switch {
	case errors.As(err, &line):
		return cli.Usage("%w", f.named(err))
	case err != nil:
		return fmt.Errorf("read standard input: %w", err)
	}
	return nil
}

// named rewrites a line error to say "record N" instead of "line N" if --delimiter was given. It returns other errors unchanged.
func (f *produceFlags) named(err error) error {
	var line *textfile.LineError
	if f.exactly && errors.As(err, &line) {
		return fmt.Errorf("record %d: %w", line.Line, line.Err)
	}
	return err
}

// interruptible returns a reader of in whose reads fail once ctx is done. A read of standard input cannot be canceled,
// so a goroutine stays blocked in it until the process exits.
func interruptible(ctx context.Context, in io.Reader) io.Reader {
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	go func() {
		_, err := io.Copy(w, in)
		w.CloseWithError(err) // nil means EOF
	}()
	return r
}

// record builds the Kafka record for topic from one line of input, text or JSON, with the key, headers and partition
// from the flags.
func (f *produceFlags) record(topic string, line []byte) (*kgo.Record, error) {
	record := &kgo.Record{Topic: topic, Partition: f.partition}
	for _, header := range f.headers {
		name, value, ok := strings.Cut(header, "=")
		if !ok {
			return nil, cli.Usage("--header must be name=value, not %q", header)
		}
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	if f.key != "" {
		record.Key = []byte(f.key)
	}
	if f.input == "json" {
		err := DecodeRecord(record, line, f.schema != "")
		if f.hasPartition {
			record.Partition = f.partition
		}
		return record, err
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

// DecodeRecord fills record from a line of JSON. If withSchema is set, the field value_json takes precedence over the
// raw value, which may contain the schema id of another registry.
func DecodeRecord(record *kgo.Record, line []byte, withSchema bool) error {
	if err := fixture.DecodeRecord(record, line); err != nil || !withSchema {
		return err
	}
	var decoded struct {
		Value *json.RawMessage `json:"value_json"`
	}
	if err := json.Unmarshal(bytes.TrimPrefix(line, []byte("\uFEFF")), &decoded); err != nil {
		return err
	}
	if decoded.Value != nil {
		record.Value = *decoded.Value
	}
	return nil
}
