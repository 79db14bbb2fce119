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

	"github.com/oncelog/oncelog/conformance/sharegroup"
)

const (
	// answerTime bounds how long a broker may take to store what a worker says of a record.
	answerTime = 10 * time.Second
	// holdTime is how long a worker may have a record at most, whatever the lock of its group.
	holdTime = 15 * time.Minute
)

// A worker is a member of a share group that somebody drives: it takes a record when it is told to, and then waits for what
// became of the record.
type worker struct {
	client *kgo.Client
	takes  chan struct{} // has room for one

	mu      sync.Mutex  // guards the fields below
	waits   bool        // for a record
	record  *kgo.Record // what it has, until somebody says what became of it; nil: nothing
	refusal error       // what the broker has answered to the newest acknowledgement
}

// A TakenRecord is one that a worker has.
type TakenRecord struct {
	ReadRecord
	Deliveries int32 `json:"deliveries"`
}

// answers are what can be said of a record.
var answers = map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject}

// serveWorker has a worker join a share group until the page leaves. It tells the number of the worker first, and then each
// record that the worker takes.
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
	number := c.hire(one)
	defer c.dismiss(number)
	tell := beginStream(w)
	if err := tell(map[string]string{"worker": number}); err == nil {
		show := c.text.forClient(query.Get("topic"))
		_ = tell(map[string]string{"ended": one.work(ctx, show, tell).Error()}) // the reader has gone if this fails
	}
}

// shareSettings are those that a query has for the group. A new group begins with the oldest record.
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

// hire gives a worker a number, by which it is driven.
func (c *clients) hire(one *worker) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hired++
	number := strconv.Itoa(c.hired)
	c.workers[number] = one
	return number
}

func (c *clients) dismiss(number string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.workers, number)
}

// work tells each record that the worker takes, until there is a reason to end.
func (o *worker) work(ctx context.Context, show reader, tell func(any) error) error {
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
				return readError(failed[0].Err) // what may pass is not among them: the client tries again
			}
			for _, r := range fetches.Records() {
				taken = true
				o.have(r)
				if err := tell(TakenRecord{readRecordOf(r, show), r.DeliveryCount()}); err != nil {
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

// serveWorkerDo has a worker take a record, or say what became of the one that it has.
func (c *clients) serveWorkerDo(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	one := c.workers[r.PathValue("worker")]
	c.mu.Unlock()
	what := r.PathValue("do")
	how, answered := answers[what]
	if one == nil || !answered && what != "take" {
		fail(w, http.StatusNotFound, "no such worker, or nothing that it can do: take, accept, release or reject")
		return
	}
	do := one.take
	if answered {
		do = func() error { return one.answer(r.Context(), how) }
	}
	if err := do(); err != nil {
		fail(w, http.StatusConflict, err.Error())
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// take has the worker wait for a record. It releases the one that it has.
func (o *worker) take() error {
	o.mu.Lock()
	waits, had := o.waits, o.record
	o.waits, o.record = true, nil
	o.mu.Unlock()
	if waits {
		return errors.New("the worker waits for a record already")
	}
	if had != nil {
		had.Ack(kgo.AckRelease) // else the client accepts it when it asks for the next one
	}
	o.takes <- struct{}{} // there is room, as it did not wait before
	return nil
}

// answer tells the broker what became of the record that the worker has.
func (o *worker) answer(ctx context.Context, how kgo.AckStatus) error {
	o.mu.Lock()
	r := o.record
	o.record, o.refusal = nil, nil
	o.mu.Unlock()
	if r == nil {
		return errors.New("the worker has no record: let it take one first")
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	r.Ack(how)
	if err := o.client.FlushAcks(ctx); err != nil {
		return fmt.Errorf("the broker has not answered: %w", err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if errors.Is(o.refusal, kerr.InvalidRecordState) {
		return errors.New("too late: the lock had expired, so the broker did not take the answer")
	}
	return o.refusal
}

// note keeps what the broker has answered to an acknowledgement.
func (o *worker) note(_ *kgo.Client, results kgo.ShareAckResults) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.refusal = cmp.Or(o.refusal, results.Error())
}
