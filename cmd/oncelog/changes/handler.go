// Package changes serves the everyday changes of the console page, and copies records as a fixture. It uses only Kafka's requests.
//
//	handler.go  the routes, their limits and their errors
//	topics.go   empties and deletes topics
//	send.go     sends one record
//	seek.go     moves the offsets of a group; oncelog group seek uses it too
//	fixture.go  copies records as a fixture
package changes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// maxBody holds a record of 1 MiB, which is Kafka's default limit, in base64 or as escaped text.
	maxBody = 4 << 20
	// maxActive is how many requests of one handler run at once. The others wait before their body is read.
	maxActive = 2
	// timeout bounds a request, including that wait.
	timeout = 30 * time.Second

	clientID = "oncelog-page"
)

// Handler serves the routes that change the cluster. encode is nil if there is no schema registry.
func Handler(options []kgo.Opt, encode Encoder) http.Handler {
	s := newServer(options)
	s.encode = encode
	mux := http.NewServeMux()
	mux.HandleFunc("DELETE /api/topic", s.serve(s.deleteTopic))
	mux.HandleFunc("DELETE /api/topic/records", s.serve(s.emptyTopic))
	mux.HandleFunc("POST /api/record", s.serve(s.send))
	mux.HandleFunc("POST /api/group/offsets", s.serve(s.seek))
	return mux
}

// FixtureHandler serves POST /api/fixture, which only reads.
func FixtureHandler(options []kgo.Opt) http.Handler {
	s := newServer(options)
	return s.serve(s.fixture)
}

// A server makes a client for each request, so it never remembers a topic that was deleted.
type server struct {
	options []kgo.Opt
	encode  Encoder
	active  chan struct{} // a semaphore
}

func newServer(options []kgo.Opt) *server {
	return &server{options: options, active: make(chan struct{}, maxActive)}
}

func (s *server) newClient(options ...kgo.Opt) (*kgo.Client, error) {
	const soon = 100 * time.Millisecond // somebody is waiting
	own := []kgo.Opt{
		kgo.ClientID(clientID), kgo.MetadataMinAge(soon), kgo.RetryBackoffFn(func(int) time.Duration { return soon }), kgo.DisableClientMetrics(),
	}
	return kgo.NewClient(slices.Concat(own, s.options, options)...)
}

// An operation returns the body of its response, or nil for none.
type operation func(ctx context.Context, r *http.Request) (any, error)

func (s *server) serve(do operation) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), timeout)
		defer cancel()
		var result any
		var err error
		select {
		case s.active <- struct{}{}:
			defer func() { <-s.active }()
			// Without a deadline, a client that stops sending would keep its place. Not every ResponseWriter has one.
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(timeout))
			result, err = do(ctx, r)
		case <-ctx.Done():
			err = statusError{http.StatusTooManyRequests, errors.New("nothing was changed, because earlier requests are still running")}
		}
		respond(w, result, err)
	}
}

func respond(w http.ResponseWriter, result any, err error) {
	if err == nil && result == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		status := statusError{status: http.StatusConflict}
		errors.As(err, &status)
		w.WriteHeader(status.status)
		result = map[string]string{"error": err.Error()}
	}
	_ = json.NewEncoder(w).Encode(result) // the client has gone if this fails
}

// A statusError has an HTTP status other than 409, which is for what the cluster refuses.
type statusError struct {
	status int
	error
}

func badRequest(format string, args ...any) error {
	return statusError{http.StatusBadRequest, fmt.Errorf(format, args...)}
}

// decode reads a body of JSON. The example is for the error.
func decode(r *http.Request, limit int64, into any, example string) error {
	decoder := json.NewDecoder(http.MaxBytesReader(nil, r.Body, limit))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(into)
	if err == nil && decoder.Decode(new(struct{})) != io.EOF {
		err = errors.New("more follows the first object")
	}
	if err != nil {
		return badRequest("the body must be JSON of at most %d bytes, such as %s: %w", limit, example, err)
	}
	return nil
}

// topicError adds what was tried, and the broker's own message, to an error about a topic.
func topicError(verb, topic string, err error, message string) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return statusError{http.StatusNotFound, fmt.Errorf("topic %s does not exist", topic)}
	case errors.Is(firstCause(err), kerr.LeaderNotAvailable):
		return fmt.Errorf("%s topic %s: one of its partitions has no leader", verb, topic)
	case message != "":
		return fmt.Errorf("%s topic %s: %s: %w", verb, topic, message, err)
	}
	return fmt.Errorf("%s topic %s: %w", verb, topic, firstCause(err))
}

// firstCause returns the first error of a request that went to several brokers, without the client library's words around it.
func firstCause(err error) error {
	if several, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(several.Errs) > 0 {
		return several.Errs[0].Err
	}
	return err
}
