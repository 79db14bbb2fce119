package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/logread"
	"github.com/oncelog/oncelog/testkit/search"
)

const (
	// maxFinds limits the open requests to /api/find and /api/record, and findSlots how many of them read batches concurrently.
	maxFinds, findSlots = 64, 3
	// The default and the highest number of records on a page of /api/find.
	defaultFindLimit, maxFindLimit = 100, 10000
)

// A FoundRecord is a record as /api/find and /api/record return it.
type FoundRecord = search.Record

// A finder contains the semaphores that bound the memory of all searches.
type finder struct {
	requests chan struct{}
	slots    chan struct{} // see search.Searcher.Slots
	whole    chan struct{} // requests for a whole record
}

func (s *Server) handleFind() {
	s.finder = &finder{make(chan struct{}, maxFinds), make(chan struct{}, findSlots), make(chan struct{}, 1)}
	s.mux.HandleFunc("GET /api/find", s.serveFind)
	s.mux.HandleFunc("GET /api/record", s.serveRecord)
}

// withSearcher calls serve with a searcher, and a context that ends with the request or the server. It responds with
// 429 instead if maxFinds requests are open. Each request has its own connections, because a broker handles the
// requests of one connection in order.
func (s *Server) withSearcher(w http.ResponseWriter, r *http.Request, serve func(context.Context, search.Searcher)) {
	select {
	case s.finder.requests <- struct{}{}:
		defer func() { <-s.finder.requests }()
	default:
		fail(w, http.StatusTooManyRequests, fmt.Sprintf("%d tables and searches are already open, which is the limit: close one", maxFinds))
		return
	}
	patience := []kgo.Opt{kgo.RequestTimeoutOverhead(2 * queryTimeout)} // a search reads large batches
	if s.cfg.hasOutage() {
		patience = impatient()
	}
	client, err := kgo.NewClient(slices.Concat(logread.ClientOptions(), []kgo.Opt{
		kgo.ClientID(ClientID), kgo.DialTimeout(time.Second), kgo.RetryTimeout(queryTimeout),
	}, patience, s.cfg.Client)...)
	if err != nil {
		fail(w, http.StatusInternalServerError, err.Error())
		return
	}
	defer client.Close()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	serve(ctx, search.Searcher{
		Client: client, Deserialize: s.cfg.Deserialize, Limits: search.ForServer, Slots: s.finder.slots,
	})
}

func failSearch(w http.ResponseWriter, err error) {
	switch {
	case errors.Is(err, search.ErrQuery):
		fail(w, http.StatusBadRequest, err.Error())
	case errors.Is(err, search.ErrNotFound):
		fail(w, http.StatusNotFound, err.Error())
	default:
		fail(w, http.StatusBadGateway, fmt.Sprintf("cannot read the records: %v", err))
	}
}

// serveFind handles GET /api/find. It streams one page of a topic's matching records as server-sent events, and then
// new records if the query has follow=true.
func (s *Server) serveFind(w http.ResponseWriter, r *http.Request) {
	query, follow, err := parseFind(r.URL.RawQuery)
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	s.withSearcher(w, r, func(ctx context.Context, searcher search.Searcher) {
		run, err := searcher.Start(ctx, query)
		if err != nil {
			failSearch(w, err)
			return
		}
		emit := beginStream(w)
		report := func(e search.Event) error { return emit(e) }
		// From here on, an error means that the client has gone or the server is closing.
		if end, err := run.Page(ctx, report); err == nil && report(search.Event{End: &end}) == nil && follow {
			_ = run.Follow(ctx, report)
		}
	})
}

// serveRecord handles GET /api/record. It responds with the complete record at a topic, partition and offset, as JSON.
func (s *Server) serveRecord(w http.ResponseWriter, r *http.Request) {
	p := parseParameters(r.URL.RawQuery, "topic", "partition", "offset")
	partition, offset := p.number("partition", 0, math.MaxInt32), p.number("offset", 0, math.MaxInt64)
	if p.err == nil && (p.Get("topic") == "" || partition == nil || offset == nil) {
		p.err = errors.New("topic, partition and offset are required, as in ?topic=orders&partition=0&offset=7")
	}
	if p.err != nil {
		fail(w, http.StatusBadRequest, p.err.Error())
		return
	}
	s.withSearcher(w, r, func(ctx context.Context, searcher search.Searcher) {
		select {
		case s.finder.whole <- struct{}{}:
			defer func() { <-s.finder.whole }()
		case <-ctx.Done():
			failSearch(w, ctx.Err())
			return
		}
		found, err := searcher.Record(ctx, p.Get("topic"), int32(*partition), *offset)
		if err != nil {
			failSearch(w, err)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTime)) // not every writer supports it
		encoder := json.NewEncoder(w)
		encoder.SetEscapeHTML(false)
		_ = encoder.Encode(found) // the client has gone if this fails
	})
}

func parseFind(raw string) (q search.Query, follow bool, err error) {
	p := parseParameters(raw, "topic", "partition", "q", "key", "limit", "cursor", "at_time", "at_offset", "oldest", "after", "follow")
	q = search.Query{
		Topics: p.Values["topic"], Text: p.Get("q"), Cursor: p.Get("cursor"), Limit: defaultFindLimit, Form: search.Brief,
		AtTime: p.number("at_time", 0, math.MaxInt64), AtOffset: p.number("at_offset", 0, math.MaxInt64),
	}
	if partition := p.number("partition", 0, math.MaxInt32); partition != nil {
		q.Partition = new(int32(*partition))
	}
	if limit := p.number("limit", 1, maxFindLimit); limit != nil {
		q.Limit = int(*limit)
	}
	if p.Has("key") {
		q.Key = new(p.Get("key"))
	}
	q.After = p.Get("after")
	q.Oldest, follow = p.flag("oldest"), p.flag("follow")
	return q, follow, p.err
}

// parameters holds the query parameters of a request, and the first error found in them.
type parameters struct {
	url.Values
	err error
}

// parseParameters parses the query string raw, and stores an error in the result if it has a name that is not in known.
// A search that ignored a misspelled filter would return wrong results.
func parseParameters(raw string, known ...string) *parameters {
	p := new(parameters)
	p.Values, p.err = url.ParseQuery(raw)
	for name := range p.Values {
		if p.err == nil && !slices.Contains(known, name) {
			p.err = fmt.Errorf("unknown parameter %q; the parameters are %s", name, strings.Join(known, ", "))
		}
	}
	return p
}

// flag returns the named parameter as a boolean. A value other than true and false sets p.err.
func (p *parameters) flag(name string) bool {
	text := p.Get(name)
	if text != "" && text != "true" && text != "false" {
		p.err = fmt.Errorf("%s must be true or false, not %q", name, text)
	}
	return text == "true"
}

// number returns the named parameter as an integer, or nil if it is missing or invalid. A value that is not a number
// from lowest to highest sets p.err.
func (p *parameters) number(name string, lowest, highest int64) *int64 {
	if p.Get(name) == "" || p.err != nil {
		return nil
	}
	n, err := strconv.ParseInt(p.Get(name), 10, 64)
	if err != nil || n < lowest || n > highest {
		p.err = fmt.Errorf("%s must be a number from %d to %d, not %q", name, lowest, highest, p.Get(name))
		return nil
	}
	return &n
}
