// Package changes serves the everyday changes of the console page, and copies records as a fixture. It uses only Kafka's requests.
//
//	handler.go  the routes, their limits and their errors
//	topics.go   empties and deletes topics
//	send.go     sends one record
//	key.go      finds the partition that has a key
//	seek.go     moves the offsets of a group; oncelog group seek uses it too
//	standing.go reads where a group is, and checks that it still is there
//	fixture.go  copies records as a fixture
package changes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/exactjson"
	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/testkit/console"
)

const (
	// maxBody is the limit of a request body. It fits a record of 1 MiB, Kafka's default limit, in base64 or as escaped text.
	maxBody = 4 << 20
	// maxActive is how many requests of one handler run concurrently. The others wait before their body is read.
	maxActive = 2
	// timeout bounds a request, including that wait.
	timeout = 30 * time.Second

	clientID = "oncelog-page"
)

// Handler returns the handler for the routes that change the cluster: deleting and emptying topics, sending a record,
// and moving a group's offsets. encode is nil if there is no schema registry.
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

// FixtureHandler returns the handler for POST /api/fixture, which exports selected records as a fixture and changes nothing.
func FixtureHandler(options []kgo.Opt) http.Handler {
	s := newServer(options)
	return s.serve(s.fixture)
}

// A server creates a client for each request, so it never caches a topic that was deleted.
type server struct {
	options []kgo.Opt
	encode  Encoder
	active  chan struct{} // a semaphore
}

func newServer(options []kgo.Opt) *server {
	return &server{options: options, active: make(chan struct{}, maxActive)}
}

func (s *server) newClient(options ...kgo.Opt) (*kgo.Client, error) {
	const soon = 100 * time.Millisecond // a user is waiting
	own := []kgo.Opt{
		kgo.ClientID(clientID), kgo.MetadataMinAge(soon), kgo.RetryBackoffFn(func(int) time.Duration { return soon }), kgo.DisableClientMetrics(),
		kgo.SoftwareNameAndVersion(library.Own, "1"),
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
			// Without a deadline, a client that stops sending would hold the semaphore forever. Not every ResponseWriter supports deadlines.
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

// A statusError is an error with an HTTP status. Other errors get 409, for operations that the cluster rejects.
type statusError struct {
	status int
	error
}

func badRequest(format string, args ...any) error {
	return statusError{http.StatusBadRequest, fmt.Errorf(format, args...)}
}

// decode decodes a JSON request body of at most limit bytes into the value that into points to. An invalid body gets
// a 400 error that shows example.
func decode(r *http.Request, limit int64, into any, example string) error {
	err := exactjson.DecodeBody(r, limit, into)
	if _, isLarge := errors.AsType[*http.MaxBytesError](err); isLarge {
		return badRequest("this is too large: the console takes at most %d MiB in one request", limit>>20)
	}
	if err != nil {
		return badRequest("the body must be JSON of at most %d bytes, such as %s: %w", limit, example, err)
	}
	return nil
}

// topicError wraps an error about a topic with the attempted operation (verb) and the broker's message. An unknown
// topic becomes a 404 error. It returns nil if err is nil.
func topicError(verb, topic string, err error, message string) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return statusError{http.StatusNotFound, fmt.Errorf("topic %s does not exist", topic)}
	case errors.Is(firstCause(err), kerr.LeaderNotAvailable):
		return fmt.Errorf("%s topic %s: one of its partitions has no leader", verb, topic)
	case message != "":
		return fmt.Errorf("%s topic %s: %w", verb, topic, console.WithBrokerMessage(err, message))
	}
	return fmt.Errorf("%s topic %s: %w", verb, topic, firstCause(err))
}

// firstCause unwraps a kadm.ShardErrors, from a request to several brokers, to its first error. It returns other errors unchanged.
func firstCause(err error) error {
	if several, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(several.Errs) > 0 {
		return several.Errs[0].Err
	}
	return err
}
