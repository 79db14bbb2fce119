package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// maxReads is how many readers there may be at the same time.
	maxReads = 8
	// maxRead is how many records one gets, and readTime how long it reads at most.
	maxRead, readTime = 1000, 30 * time.Minute
	// readFetchBytes is the size of a reader's fetches. A larger first batch still comes whole. The client decompresses a whole
	// response at once, and a kilobyte can hold many megabytes.
	readFetchBytes = 1 << 10
	// maxReadBatch is the size of the largest batch that a reader decompresses.
	maxReadBatch = 16 << 20
	// memberTime is how often a member of a group tells the broker that it is there, and what it has read.
	memberTime = 300 * time.Millisecond
)

// A ReadRecord is one that a reader got.
type ReadRecord struct {
	Partition int32 `json:"partition"`
	Record
}

var isolations = map[string]kgo.IsolationLevel{"": kgo.ReadUncommitted(), "read_uncommitted": kgo.ReadUncommitted(), "read_committed": kgo.ReadCommitted()}

var starts = map[string]kgo.Offset{"": kgo.NewOffset().AtStart(), "beginning": kgo.NewOffset().AtStart(), "end": kgo.NewOffset().AtEnd()}

// serveRead reads a topic until the page leaves, and tells each record as it comes.
func (c *clients) serveRead(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	isolation, known := isolations[query.Get("isolation")]
	from, understood := starts[query.Get("from")]
	switch {
	case query.Get("topic") == "":
		fail(w, http.StatusBadRequest, "topic is missing: add ?topic=orders")
		return
	case !known:
		fail(w, http.StatusBadRequest, "isolation must be read_committed or read_uncommitted")
		return
	case !understood:
		fail(w, http.StatusBadRequest, "from must be beginning or end")
		return
	case query.Get("share") != "":
		c.serveWorker(w, r)
		return
	}
	ctx, done, err := c.begin(r, c.reading, readTime)
	if err != nil {
		fail(w, http.StatusTooManyRequests, err.Error())
		return
	}
	defer done()
	options := []kgo.Opt{
		kgo.ClientID(cmp.Or(query.Get("client"), consumerID)), kgo.ConsumeTopics(query.Get("topic")), kgo.ConsumeResetOffset(from),
		kgo.FetchIsolationLevel(isolation), kgo.FetchMaxWait(time.Second), kgo.MetadataMaxAge(time.Second), // it finds a topic that comes later
		kgo.FetchMaxBytes(readFetchBytes), kgo.MaxDecompressBatchBytes(maxReadBatch),
	}
	if group := query.Get("group"); group != "" { // somebody looks on, so it commits and learns of new members at once
		options = append(options, kgo.ConsumerGroup(group), kgo.HeartbeatInterval(memberTime), kgo.AutoCommitInterval(memberTime))
	}
	client, err := c.newClient(options...)
	if err != nil {
		fail(w, http.StatusInternalServerError, err.Error())
		return
	}
	defer client.Close()
	tell := beginStream(w)
	if why := read(ctx, client, c.text.forClient(query.Get("topic")), tell); why != nil {
		_ = tell(map[string]string{"ended": why.Error()}) // the reader has gone if this fails
	}
}

// beginStream begins server-sent events, and returns what sends one.
func beginStream(w http.ResponseWriter) (tell func(any) error) {
	w.Header().Set("Content-Type", "text/event-stream")
	control := http.NewResponseController(w)
	_ = control.Flush() // the page learns that it reads
	return func(what any) error {
		line, err := json.Marshal(what)
		if err != nil {
			return err
		}
		_ = control.SetWriteDeadline(time.Now().Add(writeTime)) // where there is none, the reader's end ends it
		if _, err := fmt.Fprintf(w, "data: %s\n\n", line); err != nil {
			return err
		}
		return control.Flush()
	}
}

var errReadingEnded = errors.New("this reader has ended: start another")

// readError adds the limit to the error for a batch that is too large.
func readError(err error) error {
	if errors.As(err, new(*kgo.ErrDecompressTooLarge)) {
		return fmt.Errorf("a batch is larger than the page's limit of %d MiB after decompression; use oncelog consume", maxReadBatch>>20)
	}
	return err
}

func readRecordOf(r *kgo.Record, show reader) ReadRecord {
	return ReadRecord{r.Partition, Record{r.Offset, show(true, r.Key), show(false, r.Value)}}
}

// read tells records until there is a reason to end.
func read(ctx context.Context, client *kgo.Client, show reader, tell func(any) error) error {
	for got := 0; got < maxRead; {
		fetches := client.PollRecords(ctx, maxRead-got)
		if ctx.Err() != nil {
			return errReadingEnded
		}
		for _, r := range fetches.Records() {
			if err := tell(readRecordOf(r, show)); err != nil {
				return err
			}
			got++
		}
		for _, failed := range fetches.Errors() {
			return readError(failed.Err) // what may pass is not among them: the client tries again
		}
	}
	return fmt.Errorf("this reader ends after %d records: read from the end to see new ones", maxRead)
}
