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
	// maxReads limits the number of concurrent readers.
	maxReads = 8
	// maxRead limits the records that a reader gets, and readTime its duration.
	maxRead, readTime = 1000, 30 * time.Minute
	// readFetchBytes is the size of a reader's fetches. A larger first batch still comes whole. The client decompresses a
	// whole response in one step, and a kilobyte can hold many megabytes.
	readFetchBytes = 1 << 10
	// maxReadBatch is the size of the largest batch that a reader decompresses.
	maxReadBatch = 16 << 20
	// memberTime is the heartbeat and auto-commit interval of a reader in a group.
	memberTime = 300 * time.Millisecond
)

// A ReadRecord is a record that GET /api/records has consumed.
type ReadRecord struct {
	Partition int32 `json:"partition"`
	Record
}

var isolations = map[string]kgo.IsolationLevel{"": kgo.ReadUncommitted(), "read_uncommitted": kgo.ReadUncommitted(), "read_committed": kgo.ReadCommitted()}

var starts = map[string]kgo.Offset{"": kgo.NewOffset().AtStart(), "beginning": kgo.NewOffset().AtStart(), "end": kgo.NewOffset().AtEnd()}

// serveRead handles GET /api/records. It consumes a topic and streams each record as a server-sent event, until the
// client disconnects or a limit is reached.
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
	case query.Get("results") != "" && (query.Get("group") == "" || query.Get("share") != ""):
		fail(w, http.StatusBadRequest, "results requires group, and cannot be used with share")
		return
	case query.Get("txid") != "" && query.Get("results") == "":
		fail(w, http.StatusBadRequest, "txid requires results: add &results=receipts")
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
		// to find a topic that is created later
		kgo.FetchIsolationLevel(isolation), kgo.FetchMaxWait(time.Second), kgo.MetadataMaxAge(time.Second),
		kgo.FetchMaxBytes(readFetchBytes), kgo.MaxDecompressBatchBytes(maxReadBatch),
	}
	if group := query.Get("group"); group != "" { // a user is watching, so it commits and notices new members quickly
		options = append(options, kgo.ConsumerGroup(group), kgo.HeartbeatInterval(memberTime), kgo.AutoCommitInterval(memberTime))
	}
	if query.Get("results") != "" {
		c.serveProcessor(ctx, w, query, options)
		return
	}
	client, err := c.newClient(options...)
	if err != nil {
		fail(w, http.StatusInternalServerError, err.Error())
		return
	}
	defer client.Close()
	emit := beginStream(w)
	if why := read(ctx, client, c.text.forClient(query.Get("topic")), emit); why != nil {
		_ = emit(map[string]string{"ended": why.Error()}) // the client has gone if this fails
	}
}

// beginStream starts a response of server-sent events, and returns a function that sends a value as one JSON event.
func beginStream(w http.ResponseWriter) (emit func(any) error) {
	w.Header().Set("Content-Type", "text/event-stream")
	control := http.NewResponseController(w)
	_ = control.Flush() // signals to the page that the stream is open
	return func(what any) error {
		line, err := json.Marshal(what)
		if err != nil {
			return err
		}
		_ = control.SetWriteDeadline(time.Now().Add(writeTime)) // if unsupported, a disconnect ends the write
		if _, err := fmt.Fprintf(w, "data: %s\n\n", line); err != nil {
			return err
		}
		return control.Flush()
	}
}

var errReadingEnded = errors.New("this reader has ended: start another")

// readError replaces the error for a batch that is too large to decompress with one that names the limit. It returns
// other errors unchanged.
func readError(err error) error {
	if errors.As(err, new(*kgo.ErrDecompressTooLarge)) {
		return fmt.Errorf("a batch is larger than the console's limit of %d MiB after decompression; use oncelog consume", maxReadBatch>>20)
	}
	return err
}

func readRecordOf(r *kgo.Record, show formatter) ReadRecord {
	return ReadRecord{r.Partition, Record{Offset: r.Offset, Key: show(true, r.Key), Value: show(false, r.Value)}}
}

// read polls client and passes each record, formatted by show, to emit. It always returns an error that says why it
// stopped: ctx ended, a fetch or emit failed, or maxRead records were read.
func read(ctx context.Context, client *kgo.Client, show formatter, emit func(any) error) error {
	for got := 0; got < maxRead; {
		fetches := client.PollRecords(ctx, maxRead-got)
		if ctx.Err() != nil {
			return errReadingEnded
		}
		for _, r := range fetches.Records() {
			if err := emit(readRecordOf(r, show)); err != nil {
				return err
			}
			got++
		}
		for _, failed := range fetches.Errors() {
			return readError(failed.Err) // never a transient error, which the client retries
		}
	}
	return fmt.Errorf("this reader ends after %d records: read from the end to see new ones", maxRead)
}
