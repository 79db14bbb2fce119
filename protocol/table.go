package protocol

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/budget"
)

// A Table is the set of APIs that one kind of listener serves. The ApiVersions response, the dispatcher, docs/reference/apis.md
// and the sweep test are derived from it.
//
// It must be built and capped before the first call to Serve. After that it is read-only and safe for concurrent use.
type Table struct {
	rows []*API // by key, nil for keys that are not served

	// Unexpected, if set, is called before Serve returns with each handler error that has no Kafka code and does not wrap ErrClose.
	Unexpected func(ctx context.Context, r *Request, err error)

	// Answered, if set, is called with the outcome of each request, before the response is sent.
	Answered func(r *Request, o Outcome, took time.Duration)

	// MaxDecoded limits the total memory of all requests in progress: their decoded structs, plus an estimate of what
	// handlers need for each element. Zero means no limit. A request that takes less than 64 KiB is not counted.
	MaxDecoded int64
	decoded    atomic.Int64
}

// decodedFree is the decoded size in bytes up to which a request does not count against MaxDecoded.
const decodedFree = 64 << 10

// countedFrom is the expanded size of a request above which any response to it counts against the budget.
const countedFrom = 4 << 20

// NewTable returns a Table of the given APIs. It fails if a key occurs twice, or if a version range is invalid or
// beyond what kmsg can decode.
func NewTable(apis ...API) (*Table, error) {
	t := new(Table)
	for i := range apis {
		a := apis[i]
		if a.key < 0 || a.min < 0 || a.min > a.max || a.max > a.newest {
			return nil, fmt.Errorf("%s v%d-%d: the versions must be within 0-%d", a.Name(), a.min, a.max, a.newest)
		}
		if t.row(a.key) != nil {
			return nil, fmt.Errorf("%s is in the table twice", a.Name())
		}
		for len(t.rows) <= int(a.key) {
			t.rows = append(t.rows, nil)
		}
		t.rows[a.key] = &a
	}
	return t, nil
}

func (t *Table) row(key int16) *API {
	if key < 0 || int(key) >= len(t.rows) {
		return nil
	}
	return t.rows[key]
}

// Cap lowers the highest served version of an API key, for broker.Config.APIMax. It fails if the key or that version is not served.
func (t *Table) Cap(key, highest int16) error {
	a := t.row(key)
	if a == nil {
		return fmt.Errorf("api key %d is not served", key)
	}
	if highest < a.min || highest > a.max {
		return fmt.Errorf("%s v%d is not within the served %d-%d", a.Name(), highest, a.min, a.max)
	}
	a.max = highest
	return nil
}

// APIs returns the APIs that the table serves, ordered by key.
func (t *Table) APIs() []API {
	var apis []API
	for _, a := range t.rows {
		if a != nil {
			apis = append(apis, *a)
		}
	}
	return apis
}

// ApiVersions returns the served keys and their version ranges, for the ApiVersions response. The caller owns the slice.
func (t *Table) ApiVersions() []kmsg.ApiVersionsResponseApiKey {
	list := make([]kmsg.ApiVersionsResponseApiKey, 0, len(t.rows)) // every new connection requests this list
	for _, a := range t.rows {
		if a != nil {
			list = append(list, kmsg.ApiVersionsResponseApiKey{ApiKey: a.key, MinVersion: a.min, MaxVersion: a.max})
		}
	}
	return list
}

// Serve handles one request frame, given without its length, and appends the whole response frame, with its length, to
// dst. A nil result without an error means that the request gets no response. The context must carry the Conn.
//
// Errors: all of them wrap ErrClose and mean that the connection must be closed: a key or version that is not served, a
// malformed request, or a handler error that the response has no field for. A server that stops cancels ctx with a cause that
// wraps ErrClose. A response with an error code is then dropped too, because that code may result from the cancellation.
func (t *Table) Serve(ctx context.Context, frame, dst []byte) ([]byte, error) {
	c := &requestContext{Context: ctx, wantsOutcome: t.Answered != nil}
	c.frame.Grant(frame, connFrom(ctx).free())
	c.lease = &c.frame
	var began time.Time
	if c.wantsOutcome {
		began = time.Now()
	}
	reply, err := t.serve(c, frame, dst)
	c.frame.Release() // not deferred: the frame is not reused after a panic
	if (err != nil || c.failed) && c.isClosing() {
		reply, err = nil, errStopping
	}
	if c.wantsOutcome {
		if err != nil {
			c.outcome = OutcomeOf(err)
		}
		t.Answered(&c.request, c.outcome, time.Since(began))
	}
	return reply, err
}

var errStopping = fmt.Errorf("the broker was stopping: %w", ErrClose)

func (t *Table) serve(ctx *requestContext, frame, dst []byte) ([]byte, error) {
	request := &ctx.request
	header, rest, err := parseHeader(frame)
	if err != nil {
		return nil, err
	}
	*request = header
	request.Conn = connFrom(ctx.Context)
	rest, err = parseClientID(request, rest) // also the events of a request that is not served need the client id
	a := t.row(request.Key)
	if a == nil {
		return nil, fmt.Errorf("api key %d v%d is not served: %w", request.Key, request.Version, ErrClose)
	}
	if request.Version < 0 || (request.Key != keyApiVersions && !a.serves(request.Version)) {
		return nil, fmt.Errorf("%s v%d is not served; the client must use v%d to v%d: %w", a.Name(), request.Version, a.min, a.max, ErrClose)
	}
	if err != nil {
		return nil, err
	}
	flexible := a.isFlexible(request.Version)
	if flexible {
		if rest, err = skipTags(rest); err != nil {
			return nil, err
		}
	}
	start := len(dst)
	dst = appendResponseHeader(dst, request.CorrelationID, flexible && request.Key != keyApiVersions)
	if !a.serves(request.Version) {
		return finishFrame(a.unsupportedVersionReply(dst), start)
	}
	reply, err := t.handle(ctx, a, rest, dst)
	if err != nil || reply == nil {
		return nil, err
	}
	return finishFrame(reply, start)
}

// handle admits and validates the request body, enforces the memory limits, calls the API's handler and appends the
// response body to dst. It converts an error to an error response if possible, and otherwise returns an error that
// wraps ErrClose.
func (t *Table) handle(ctx *requestContext, a *API, body, dst []byte) ([]byte, error) {
	if conn := ctx.request.Conn; conn != nil && conn.Admit != nil {
		if err := conn.Admit(&ctx.request); errors.Is(err, ErrClose) {
			return nil, err
		} else if err != nil {
			return a.appendFailure(ctx, ctx.request.Version, err, dst)
		}
	}
	structures, expanded, err := a.shapes[ctx.request.Version]().measure(body)
	if err != nil {
		return nil, fmt.Errorf("%s v%d: %w: %w", a.Name(), ctx.request.Version, err, ErrClose)
	}
	if expanded > expandedMax {
		return a.appendFailure(ctx, ctx.request.Version, errExpanded(a, expanded), dst)
	}
	if decoded := int64(structures) + expanded; decoded > decodedFree {
		defer t.decoded.Add(-decoded)
		if all := t.decoded.Add(decoded); t.MaxDecoded > 0 && all > t.MaxDecoded {
			return nil, fmt.Errorf("%s v%d takes %d bytes decoded, all requests %d; the limit is %d: %w: %w",
				a.Name(), ctx.request.Version, decoded, all, t.MaxDecoded, kerr.PolicyViolation, ErrClose)
		}
	}
	if expanded > collectFrom {
		collectBeforeLargeRequest()
	}
	reply, err := a.serve(ctx, ctx.request.Version, body, dst)
	if err == nil && expanded > countedFrom { // a handler that encodes its own response has counted only the records
		if err := budget.From(ctx).Reserve(min(int64(len(reply)), expanded/4)); err != nil {
			return nil, fmt.Errorf("%w: %w", err, ErrClose)
		}
	}
	if err == nil || errors.Is(err, ErrClose) {
		return reply, err
	}
	if ctx.wantsOutcome {
		ctx.outcome = OutcomeOf(err)
	}
	if t.Unexpected != nil && Unexpected(err) {
		t.Unexpected(ctx, &ctx.request, err)
	}
	return a.appendFailure(ctx, ctx.request.Version, err, dst)
}

func errExpanded(a *API, size int64) error {
	return fmt.Errorf("the %s request has too many elements: its expanded size is %d bytes, and the limit is %d; send several requests: %w",
		a.Name(), size, expandedMax, kerr.PolicyViolation)
}

func (a *API) serves(version int16) bool { return version >= a.min && version <= a.max }

// isFlexible reports whether the version uses the flexible encoding (KIP-482). A version newer than any that kmsg knows
// is flexible if the newest known version is.
func (a *API) isFlexible(version int16) bool {
	return a.flexible[min(int(version), len(a.flexible)-1)]
}
