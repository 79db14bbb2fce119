package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/iomutex"
)

// commandTimeout limits the time in which a processor writes a result or commits.
const commandTimeout = time.Minute

// maxResult is franz-go's limit for a request. Each result is alone in its batch, so the topic's max.message.bytes decides.
const maxResult = 100 << 20

// A processor is a consumer group member that the page controls. It holds one record until the page has made it process the
// record and commit the offset, in either order. Like a program that crashes, it neither commits nor aborts when it ends.
type processor struct {
	client   *kgo.Client
	session  *kgo.GroupTransactSession // nil without transactions
	results  string                    // the topic to which it writes
	finished chan struct{}             // has a capacity of one; signals that the record is processed and committed

	mu                   iomutex.Mutex // held during a command; guards the fields below
	record               *kgo.Record   // nil while it waits for one
	processed, committed bool
	hasSent              bool  // it has begun to write its first result
	failure              error // of an earlier command, whose effect is unknown
}

// serveProcessor handles GET /api/records?results=. It runs a processor with the given consumer options until ctx ends. It streams
// server-sent events: first the processor's number, and then each record that it holds.
func (c *clients) serveProcessor(ctx context.Context, w http.ResponseWriter, query url.Values, options []kgo.Opt) {
	p, err := c.newProcessor(ctx, query, options)
	if err != nil {
		fail(w, http.StatusConflict, err.Error())
		return
	}
	defer p.client.Close()
	number := c.addWorker(commands{"process": p.command(p.process), "commit": p.command(p.commit)})
	defer c.removeWorker(number)
	emit := beginStream(w)
	if err := emit(map[string]string{"worker": number}); err == nil {
		show := c.text.forClient(query.Get("topic"))
		_ = emit(map[string]string{"ended": p.consume(ctx, show, emit).Error()}) // the client has gone if this fails
	}
}

// newProcessor returns a processor for the parameters results and txid. With a txid, it has aborted its predecessor's open transaction.
func (c *clients) newProcessor(ctx context.Context, query url.Values, options []kgo.Opt) (p *processor, err error) {
	p = &processor{results: query.Get("results"), finished: make(chan struct{}, 1), mu: iomutex.New()}
	options = append(options, kgo.DisableAutoCommit(), kgo.ProducerBatchMaxBytes(maxResult))
	if query.Get("txid") == "" {
		p.client, err = c.newClient(options...)
		return p, err
	}
	options = append(options, kgo.TransactionalID(query.Get("txid")), kgo.TransactionTimeout(transactionTime))
	if p.session, err = kgo.NewGroupTransactSession(c.withDefaults(options)...); err != nil {
		return nil, err
	}
	p.client = p.session.Client()
	if _, _, err := p.client.ProducerID(ctx); err != nil {
		p.client.Close()
		return nil, fmt.Errorf("initialize transactions: %w", err)
	}
	return p, nil
}

// consume polls one record at a time, passes it to emit, and waits until it is processed and committed. It always returns an error
// with the reason why it stopped.
func (p *processor) consume(ctx context.Context, show formatter, emit func(any) error) error {
	for {
		fetches := p.client.PollRecords(ctx, 1)
		if ctx.Err() != nil {
			return errReadingEnded
		}
		if err := fetches.Err(); err != nil {
			return readError(err)
		}
		for _, r := range fetches.Records() {
			p.mu.Lock()
			p.record, p.processed, p.committed = r, false, false
			p.mu.Unlock()
			if err := emit(readRecordOf(r, show)); err != nil {
				return err
			}
			select {
			case <-p.finished:
			case <-ctx.Done():
				return errReadingEnded
			}
		}
	}
}

// command returns a function that calls do with p.mu held, if the processor has a record and has not failed.
func (p *processor) command(do func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, commandTimeout)
		defer cancel()
		if err := p.mu.LockContext(ctx); err != nil {
			return fmt.Errorf("wait for the consumer's previous command: %w", err)
		}
		defer p.mu.Unlock()
		if p.record == nil || p.failure != nil {
			return cmp.Or(p.failure, errors.New("the consumer has no record: send one first"))
		}
		err := do(ctx)
		if p.processed && p.committed {
			p.record = nil
			p.finished <- struct{}{}
		}
		return err
	}
}

// fail makes all later commands fail because of err, and returns their error.
func (p *processor) fail(err error) error {
	p.failure = fmt.Errorf("the consumer has failed, and must be restarted: %s", errorText(err, nil))
	return p.failure
}

// process writes the result of the record. Its key is the record's value, and its value names the record's offset.
func (p *processor) process(ctx context.Context) error {
	if p.processed {
		return errors.New("the record is already processed: commit its offset")
	}
	if p.session != nil {
		if err := p.session.Begin(); err != nil {
			return p.fail(err)
		}
	}
	if !p.hasSent { // later, a missing topic is one that the user has deleted
		allowCreation(ctx, p.client, p.results)
		p.hasSent = true
	}
	result := &kgo.Record{Topic: p.results, Key: p.record.Value, Value: fmt.Appendf(nil, "result of offset %d", p.record.Offset)}
	switch err := p.client.ProduceSync(ctx, result).FirstErr(); {
	case errors.Is(err, kerr.UnknownTopicID):
		return p.fail(fmt.Errorf("topic %s was deleted after the first result (%s)", p.results, kerr.UnknownTopicID.Message))
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return p.fail(fmt.Errorf("topic %s was deleted, or was never created (%s)", p.results, kerr.UnknownTopicOrPartition.Message))
	case err != nil:
		return p.fail(err)
	}
	p.processed = true
	return nil
}

// commit commits the offset after the record. With transactions, it commits the result and the offset together.
func (p *processor) commit(ctx context.Context) error {
	switch {
	case p.committed:
		return errors.New("the offset is already committed: process the record")
	case p.session == nil:
		if err := p.client.CommitRecords(ctx, p.record); err != nil {
			return p.fail(err)
		}
	case !p.processed:
		return errors.New("the transaction has no result yet: process the record first")
	default:
		if committed, err := p.session.End(ctx, kgo.TryCommit); !committed || err != nil {
			return p.fail(cmp.Or(err, errors.New("its transaction was aborted")))
		}
	}
	p.committed = true
	return nil
}
