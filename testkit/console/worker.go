package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/sharegroup"
)

const (
	// ackTimeout limits the time that a broker may take to store a worker's acknowledgement.
	ackTimeout = 10 * time.Second
	// holdTime is the longest time that a worker may hold a record, whatever the lock duration of its group.
	holdTime = 15 * time.Minute
)

// A worker is a share group member that the page controls: it acquires a record on request, and holds it until the page
// acknowledges it.
type worker struct {
	client *kgo.Client
	takes  chan struct{} // has a capacity of one

	mu     sync.Mutex  // guards the fields below
	waits  bool        // for a record
	record *kgo.Record // the acquired record until it is acknowledged, or nil
	ackErr error       // the broker's error for the latest acknowledgement
}

// A TakenRecord is a record that a worker has acquired.
type TakenRecord struct {
	ReadRecord
	Deliveries int32 `json:"deliveries"`
}

// commands holds what the page can make a worker or a processor do, by the name in the URL.
type commands map[string]func(context.Context) error

func (o *worker) commands() commands {
	return commands{
		"take":    func(context.Context) error { return o.take() },
		"accept":  func(ctx context.Context) error { return o.acknowledge(ctx, kgo.AckAccept) },
		"release": func(ctx context.Context) error { return o.acknowledge(ctx, kgo.AckRelease) },
		"reject":  func(ctx context.Context) error { return o.acknowledge(ctx, kgo.AckReject) },
	}
}

// serveWorker handles GET /api/records?share=. It runs a worker, a share group member driven by HTTP commands, until
// the HTTP client disconnects. It streams server-sent events: first the worker's number, and then each record that the
// worker acquires.
func (c *clients) serveWorker(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	settings, err := shareSettings(query)
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	ctx, done, err := c.begin(r, c.reading, readTime)
	if err != nil {
		fail(w, http.StatusTooManyRequests, err.Error())
		return
	}
	defer done()
	one := &worker{takes: make(chan struct{}, 1)}
	one.client, err = c.newClient(
		kgo.ClientID(cmp.Or(query.Get("client"), consumerID)), kgo.ShareGroup(query.Get("share")), kgo.ConsumeTopics(query.Get("topic")),
		kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict(), kgo.ShareAckCallback(one.note),
		kgo.FetchMaxWait(time.Second), kgo.MetadataMaxAge(time.Second),
		kgo.FetchMaxBytes(readFetchBytes), kgo.MaxDecompressBatchBytes(maxReadBatch),
		kgo.ConnIdleTimeout(holdTime), // a lock ends with its connection
	)
	if err != nil {
		fail(w, http.StatusInternalServerError, err.Error())
		return
	}
	defer one.client.Close()
	if err := sharegroup.Configure(ctx, one.client, query.Get("share"), settings); err != nil {
		fail(w, http.StatusConflict, err.Error())
		return
	}
	number := c.addWorker(one.commands())
	defer c.removeWorker(number)
	emit := beginStream(w)
	if err := emit(map[string]string{"worker": number}); err == nil {
		show := c.text.forClient(query.Get("topic"))
		_ = emit(map[string]string{"ended": one.work(ctx, show, emit).Error()}) // the client has gone if this fails
	}
}

// shareSettings returns the share group configs for the query parameters lock (the lock duration) and deliveries (the
// delivery limit). They also make a new group start at the oldest record.
func shareSettings(query url.Values) (map[string]string, error) {
	settings := map[string]string{sharegroup.OffsetReset: "earliest"}
	if text := query.Get("lock"); text != "" {
		lock, err := time.ParseDuration(text)
		if err != nil {
			return nil, fmt.Errorf("lock must be a duration, such as 15s, not %q", text)
		}
		settings[sharegroup.LockDuration] = strconv.FormatInt(lock.Milliseconds(), 10)
	}
	if text := query.Get("deliveries"); text != "" {
		settings[sharegroup.DeliveryLimit] = text
	}
	return settings, nil
}

// addWorker registers the commands of a worker or a processor, and returns the number by which requests address it.
func (c *clients) addWorker(one commands) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.workerCount++
	number := strconv.Itoa(c.workerCount)
	c.workers[number] = one
	return number
}

func (c *clients) removeWorker(number string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.workers, number)
}

// work acquires one record from the share group after each call of take, and passes it to emit. It always returns an
// error that says why it stopped: ctx ended, or a fetch or emit failed.
func (o *worker) work(ctx context.Context, show formatter, emit func(any) error) error {
	for {
		select {
		case <-o.takes:
		case <-ctx.Done():
			return errReadingEnded
		}
		for taken := false; !taken; {
			fetches := o.client.PollRecords(ctx, 1)
			if ctx.Err() != nil {
				return errReadingEnded
			}
			if failed := fetches.Errors(); len(failed) > 0 {
				return readError(failed[0].Err) // never a transient error, which the client retries
			}
			for _, r := range fetches.Records() {
				taken = true
				o.have(r)
				if err := emit(TakenRecord{readRecordOf(r, show), r.DeliveryCount()}); err != nil {
					return err
				}
			}
		}
	}
}

func (o *worker) have(r *kgo.Record) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.record, o.waits = r, false
}

// serveWorkerDo handles POST /api/records/workers/{worker}/{do}. It runs a command of that worker or processor.
func (c *clients) serveWorkerDo(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	do := c.workers[r.PathValue("worker")][r.PathValue("do")]
	c.mu.Unlock()
	if do == nil {
		fail(w, http.StatusNotFound, "no such worker or command: use take, accept, release or reject in a share group, or process or commit")
		return
	}
	if err := do(r.Context()); err != nil {
		fail(w, http.StatusConflict, err.Error())
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// take releases the share group record that the worker holds, if any, and signals the worker to acquire the next one.
// It returns an error if the worker is already waiting for a record.
func (o *worker) take() error {
	o.mu.Lock()
	waits, had := o.waits, o.record
	o.waits, o.record = true, nil
	o.mu.Unlock()
	if waits {
		return errors.New("the worker waits for a record already")
	}
	if had != nil {
		had.Ack(kgo.AckRelease) // otherwise the client accepts it at the next poll
	}
	o.takes <- struct{}{} // does not block, because the worker was not waiting
	return nil
}

// acknowledge acknowledges the worker's record with the status how, and waits for the broker's response. It returns an
// error if the worker holds no record or the lock has expired.
func (o *worker) acknowledge(ctx context.Context, how kgo.AckStatus) error {
	o.mu.Lock()
	r := o.record
	o.record, o.ackErr = nil, nil
	o.mu.Unlock()
	if r == nil {
		return errors.New("the worker has no record: let it take one first")
	}
	ctx, cancel := context.WithTimeout(ctx, ackTimeout)
	defer cancel()
	r.Ack(how)
	if err := o.client.FlushAcks(ctx); err != nil {
		return fmt.Errorf("the broker has not responded: %w", err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if errors.Is(o.ackErr, kerr.InvalidRecordState) {
		return errors.New("too late: the lock had expired, so the broker rejected the acknowledgement")
	}
	return o.ackErr
}

// note is the share consumer's acknowledgement callback. It stores the first error in o.ackErr.
func (o *worker) note(_ *kgo.Client, results kgo.ShareAckResults) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ackErr = cmp.Or(o.ackErr, results.Error())
}
