package registry

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"
)

const (
	// maxSmall is the size of the largest request body or response that needs no slot, in bytes.
	maxSmall = 64 << 10
	// slots is how many requests with a large body or response are in memory concurrently. The others wait.
	slots = 8
)

// A slot is one request's claim on the semaphore for large requests. Slow clients can hold all slots, but small requests need none.
type slot struct {
	semaphore chan struct{}
	held      bool
}

// errNeedsSlot reports that a response is large and no slot is free. Nothing was stored.
var errNeedsSlot = errors.New("the response needs a slot")

func (s *slot) acquire(ctx context.Context) error {
	select {
	case s.semaphore <- struct{}{}:
		s.held = true
		return nil
	case <-ctx.Done():
		return fail(codeOperationTimeout, "The registry is busy with %d other large requests: %v", slots, ctx.Err())
	}
}

// try acquires a slot of the semaphore for large requests if one is free, and reports whether the request now holds
// one. It does not block.
func (s *slot) try() bool {
	if !s.held {
		select {
		case s.semaphore <- struct{}{}:
			s.held = true
		default:
		}
	}
	return s.held
}

func (s *slot) release() {
	if s.held {
		<-s.semaphore
		s.held = false
	}
}

// readBody reads and returns a request's body, which may have at most maxBody bytes. For more than maxSmall bytes, it
// first acquires s, a slot of the semaphore for large requests.
func readBody(ctx context.Context, w http.ResponseWriter, r *http.Request, s *slot) ([]byte, error) {
	if r.Body == nil || r.Body == http.NoBody {
		return nil, nil
	}
	// Only a writer without a connection does not support deadlines.
	connection := http.NewResponseController(w)
	_ = connection.SetReadDeadline(time.Now().Add(requestTimeout))
	body, err := io.ReadAll(io.LimitReader(r.Body, maxSmall+1))
	if err == nil && len(body) > maxSmall {
		if err := s.acquire(ctx); err != nil {
			return nil, err
		}
		var rest []byte
		rest, err = io.ReadAll(io.LimitReader(r.Body, maxBody-maxSmall))
		body = append(body, rest...)
	}
	if err != nil {
		return nil, fail(http.StatusBadRequest, "the body did not arrive whole: %v", err)
	}
	if len(body) > maxBody {
		return nil, errTooLarge
	}
	_ = connection.SetReadDeadline(time.Time{})
	return body, nil
}

// A response is an encoded body, or a list of schemas. A list can have a gigabyte, so it is encoded while it is sent.
type response struct {
	body []byte // nil if there is no content
	list []listedVersion

	dropsRules bool // the request had a rule set, which is not stored
}

// encodeResponse converts a handler's result into a response: JSON, the unquoted text of a schema, or no content for
// nil. A list of schemas is encoded later, while it is sent.
func encodeResponse(resp any) (r response, err error) {
	switch resp := resp.(type) {
	case nil:
	case plainText:
		r.body = []byte(resp)
	case []listedVersion:
		r = response{body: []byte("[]"), list: resp}
	default:
		r.body, err = compact(resp)
	}
	return r, err
}

func (r *response) isLarge() bool { return len(r.body) > maxSmall || len(r.list) > 0 }

// send writes the body to w. It stops if the client disconnects or stops reading for too long.
func (r *response) send(ctx context.Context, w http.ResponseWriter) error {
	connection := http.NewResponseController(w)
	write := func(part []byte) error {
		_ = connection.SetWriteDeadline(time.Now().Add(requestTimeout)) // see readBody; the server clears it after the request
		_, err := w.Write(part)
		return err
	}
	if len(r.list) == 0 {
		return write(r.body)
	}
	separator := "["
	for _, one := range r.list {
		text, err := compact(one)
		if err == nil {
			err = errors.Join(write([]byte(separator)), write(text), ctx.Err())
		}
		if err != nil {
			return err
		}
		separator = ","
	}
	return write([]byte("]"))
}
