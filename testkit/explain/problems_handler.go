package explain

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/internal/account"
	"github.com/oncelog/oncelog/testkit/logread"
)

// maxListed is how many entries the HTTP API lists.
const maxListed = 100

// A ProblemList is the response to GET /api/problems.
type ProblemList struct {
	Problems []listedProblem `json:"problems"`       // the worst first, at most 100
	Present  []string        `json:"present"`        // what groups and readers are waiting for now
	Unknown  []string        `json:"unknown"`        // what could not be checked
	Since    time.Time       `json:"since,omitzero"` // from when on the writes are known
	Text     string          `json:"text"`           // the standard output of oncelog why
}

type listedProblem struct {
	Title  string      `json:"title"`
	Count  int         `json:"count"` // of the problems with this cause
	Newest Explanation `json:"newest"`
	Reason string      `json:"reason,omitempty"` // the cause in one line
	Advice string      `json:"advice,omitempty"`
	// OftenHarmless is true for what correct programs cause too, such as equal records or a group that begins at the end.
	OftenHarmless bool `json:"often_harmless"`
}

// ProblemsHandler returns the handler for GET /api/problems, or nil if events is nil. options configure the connection to the cluster.
// named may be nil.
func ProblemsHandler(options []kgo.Opt, events *event.Ring, named *account.Named) http.Handler {
	if events == nil {
		return nil
	}
	semaphore := make(chan struct{}, maxConcurrent)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		values := r.URL.Query()
		q, err := parseQuery(values)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		select {
		case semaphore <- struct{}{}:
			defer func() { <-semaphore }()
		case <-r.Context().Done():
			return
		}
		s, err := SummarizeRing(r.Context(), options, events, WithNamed(q, named))
		switch {
		case err != nil:
			http.Error(w, err.Error(), http.StatusBadGateway)
		case values.Get("format") == "text":
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
			_, _ = io.WriteString(w, Brief(s, values.Get("overlapped") == "true")) // fails only if the client has disconnected
		default:
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(listOf(s))
		}
	})
}

// SummarizeRing is like Summarize for brokers whose events are in this process. It returns after about BriefTime at the latest.
// If q.Events is set, it selects the events instead of the ring.
func SummarizeRing(ctx context.Context, options []kgo.Opt, events *event.Ring, q Query) (*Summary, error) {
	ctx, cancel := context.WithTimeout(ctx, BriefTime)
	defer cancel()
	own := []kgo.Opt{kgo.ClientID(await.ClientID), kgo.WithContext(ctx)} // errors of its requests are not listed as problems
	client, err := kgo.NewClient(slices.Concat(logread.ClientOptions(), options, own)...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	if q.Events == nil {
		q.Events = func(context.Context) ([]event.Event, []string, error) { return events.Kept(), nil, nil }
	}
	s, unreachable := Summarize(ctx, client, q)
	if unreachable == nil {
		return s, nil
	}
	kept, _, err := q.Events(ctx)
	if err != nil {
		return nil, err
	}
	return SummarizeEvents(kept, false, q, unreachable)
}

func parseQuery(values url.Values) (Query, error) {
	q := Query{Topic: values.Get("topic"), Group: values.Get("group"), Client: values.Get("client")}
	if format := values.Get("format"); !slices.Contains([]string{"", "json", "text"}, format) {
		return q, fmt.Errorf("format must be json or text, not %q", format)
	}
	if values.Has("since") {
		ms, err := strconv.ParseInt(values.Get("since"), 10, 64)
		if err != nil {
			return q, fmt.Errorf("since must be a whole number of milliseconds since 1970, not %q", values.Get("since"))
		}
		q.Since = time.UnixMilli(ms)
	}
	return q, nil
}

func listOf(s *Summary) ProblemList {
	list := ProblemList{
		Problems: []listedProblem{}, Present: append([]string{}, s.Present...), Unknown: append([]string{}, s.Unknown...),
		Since: s.Since.UTC(), Text: s.text(maxListed),
	}
	for _, entry := range s.Entries[:min(len(s.Entries), maxListed)] {
		x := entry[0]
		_, reason, advice := x.brief()
		list.Problems = append(list.Problems, listedProblem{
			Title: x.subject(), Count: len(entry), Newest: x, Reason: reason, Advice: advice, OftenHarmless: x.severity() == oftenIntended,
		})
	}
	return list
}
