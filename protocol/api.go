package protocol

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"reflect"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/budget"
)

// An API is one row of a Table: an API key, the versions that are served, and the handler. It is created by On or OnReply.
type API struct {
	key, min, max int16
	// newest is the newest version that kmsg can decode.
	newest int16
	// flexible records, for each version up to newest, whether it uses KIP-482. shapes holds the wire layout of each
	// version's requests, computed on first use.
	flexible    []bool
	shapes      []func() *shape
	newRequest  func() kmsg.Request
	newResponse func() kmsg.Response
	// serve decodes the validated body, calls the handler and appends the response body to dst. A nil result without an
	// error means that there is no response.
	serve func(ctx context.Context, version int16, body, dst []byte) ([]byte, error)
}

// Key returns the API key.
func (a API) Key() int16 { return a.key }

// Versions returns the lowest and the highest version that are served.
func (a API) Versions() (lowest, highest int16) { return a.min, a.max }

// Name returns Kafka's name for the API, such as "InitProducerId".
func (a API) Name() string { return kmsg.NameForKey(a.key) }

// NewRequest returns an empty request of this API at the highest served version.
func (a API) NewRequest() kmsg.Request {
	r := a.newRequest()
	r.SetVersion(a.max)
	return r
}

// On creates the API entry of a dispatch Table that serves versions lowest to highest of the request type's API key.
// The handler receives the decoded request, which shares no memory with the frame, and fills in a response whose
// defaults and version are already set.
//
// Handlers write the errors that Kafka defines into the response. An error that a handler returns fails the whole
// request: it becomes the response's top-level error code and message, or closes the connection if this version has no
// such code.
func On[Q, R any, PQ interface {
	*Q
	kmsg.Request
}, PR interface {
	*R
	kmsg.Response
}](lowest, highest int16, handle func(context.Context, PQ, PR) error) API {
	a := newAPI(PQ(new(Q)), func() kmsg.Request { return PQ(new(Q)) }, lowest, highest)
	if want := a.newResponse(); reflect.TypeOf(want) != reflect.TypeFor[PR]() {
		panic(fmt.Sprintf("protocol: the response to %T must be %T, not %T", PQ(new(Q)), want, PR(new(R))))
	}
	shared, path := holdsBytes(reflect.TypeFor[Q]()), errorPathOf(reflect.TypeFor[R]())
	a.serve = func(ctx context.Context, version int16, body, dst []byte) ([]byte, error) {
		if shared {
			body = bytes.Clone(body)
		}
		request := PQ(new(Q))
		if err := a.decode(request, version, body); err != nil {
			return nil, err
		}
		response := PR(new(R))
		setDefaults(response, version)
		if err := handle(ctx, request, response); err != nil {
			return nil, err
		}
		if c, ok := ctx.(*requestContext); ok && c.needsOutcome() {
			c.setOutcome(path.find(reflect.ValueOf(response).Elem()))
		}
		response.SetVersion(version)
		throttle(ctx, response)
		return encodeCounted(ctx, dst, response)
	}
	return a
}

// encodeCounted appends the encoded response to dst. It first reserves the size of a large response in the memory
// budget of ctx, and fails if the budget cannot provide it.
func encodeCounted(ctx context.Context, dst []byte, response kmsg.Response) ([]byte, error) {
	size := budget.Measure(response)
	if size.Total() > budget.Free {
		if err := budget.From(ctx).Reserve(size.Total()); err != nil {
			return nil, err
		}
		dst = slices.Grow(dst, int(size.Encoded)) // growing in steps would take twice as much memory
	}
	return Encode(dst, response)
}

// throttle calls the connection's Throttle callback and writes a positive result into the response's throttle time. It
// reports whether it changed the response.
func throttle(ctx context.Context, response kmsg.Response) bool {
	r := RequestFrom(ctx)
	if r.Conn == nil || r.Conn.Throttle == nil {
		return false
	}
	pause := r.Conn.Throttle(r, 0)
	setter, ok := response.(kmsg.SetThrottleResponse)
	if ok = ok && pause > 0; ok {
		setter.SetThrottle(int32(min(pause.Milliseconds(), math.MaxInt32)))
	}
	return ok
}

// A Reply is a response body that the handler encodes itself, at the version of the request.
type Reply interface {
	AppendTo(dst []byte) ([]byte, error)
}

// OnReply creates the API entry of a dispatch Table for versions lowest to highest, whose handler encodes its own
// response body, as those of Produce and Fetch do. A nil Reply means that no response is sent (Produce with acks=0).
// The request's byte slices point into the frame, and the request is valid only until the reply is encoded; then it is
// reused. empty must reset a request for reuse, keeping the capacity of its slices.
func OnReply[Q any, PQ interface {
	*Q
	kmsg.Request
}](lowest, highest int16, empty func(PQ), handle func(context.Context, PQ) (Reply, error)) API {
	a := newAPI(PQ(new(Q)), func() kmsg.Request { return PQ(new(Q)) }, lowest, highest)
	respond := func(ctx context.Context, request PQ, version int16, body, dst []byte) ([]byte, error) {
		if err := a.decode(request, version, body); err != nil {
			return nil, err
		}
		reply, err := handle(ctx, request)
		if err != nil || reply == nil {
			return nil, err
		}
		if c, ok := ctx.(*requestContext); ok && c.needsOutcome() {
			if reporter, ok := reply.(OutcomeReporter); ok {
				c.setOutcome(reporter.Outcome())
			}
		}
		return reply.AppendTo(dst)
	}
	requests := sync.Pool{New: func() any { return PQ(new(Q)) }}
	a.serve = func(ctx context.Context, version int16, body, dst []byte) ([]byte, error) {
		request := requests.Get().(PQ)
		reply, err := respond(ctx, request, version, body, dst)
		empty(request)
		requests.Put(request) // not deferred: a request is not reused after a panic
		return reply, err
	}
	return a
}

func newAPI(r kmsg.Request, newRequest func() kmsg.Request, lowest, highest int16) API {
	a := API{
		key: r.Key(), min: lowest, max: highest, newest: r.MaxVersion(),
		flexible:    make([]bool, r.MaxVersion()+1),
		newRequest:  newRequest,
		newResponse: r.ResponseKind,
	}
	for v := range a.flexible {
		r.SetVersion(int16(v))
		a.flexible[v] = r.IsFlexible()
		a.shapes = append(a.shapes, sync.OnceValue(func() *shape {
			s, err := messageKind{reflect.TypeOf(r), int16(v)}.shape()
			if err != nil {
				panic(err) // a test covers every request type of kmsg
			}
			return s
		}))
	}
	return a
}

// decode decodes body into r at the given version. The caller must have validated body against its shape (the request's
// wire layout). Errors wrap ErrClose.
func (a *API) decode(r kmsg.Request, version int16, body []byte) error {
	r.SetVersion(version)
	if err := r.ReadFrom(body); err != nil {
		return fmt.Errorf("%s v%d: %v: %w", kmsg.NameForKey(r.Key()), version, err, ErrClose)
	}
	return nil
}

func setDefaults(r kmsg.Response, version int16) {
	if d, ok := r.(interface{ Default() }); ok {
		d.Default()
	}
	setKafkaDefaults(r)
	r.SetVersion(version)
}

// setKafkaDefaults sets the response fields that Kafka's own classes initialize, although the message format defines no
// default for them.
func setKafkaDefaults(r kmsg.Response) {
	switch r := r.(type) {
	case *kmsg.InitProducerIDResponse:
		r.ProducerEpoch = -1
	case *kmsg.AlterPartitionAssignmentsResponse:
		r.ErrorMessage = new("")
	case *kmsg.DescribeClientQuotasResponse:
		r.ErrorMessage = new("")
	case *kmsg.DescribeUserSCRAMCredentialsResponse:
		r.ErrorMessage = new("")
	case *kmsg.DescribeQuorumResponse:
		r.ErrorMessage = new("")
	}
}

// appendFailure appends to dst a response body that contains only err, as its top-level error code and message. If this
// version has no top-level error code, which is detected by encoding with and without it, appendFailure returns an
// error that wraps ErrClose.
func (a *API) appendFailure(ctx *requestContext, version int16, err error, dst []byte) ([]byte, error) {
	ctx.failed = true
	response := a.newResponse()
	setDefaults(response, version)
	plain := len(dst)
	dst, unfit := Encode(dst, response)
	if unfit != nil {
		return nil, fmt.Errorf("%w: %w", unfit, ErrClose)
	}
	fields := reflect.ValueOf(response).Elem()
	code := fields.FieldByName("ErrorCode")
	if !code.IsValid() || code.Kind() != reflect.Int16 {
		return nil, fmt.Errorf("%w: %w", err, ErrClose)
	}
	code.SetInt(int64(Code(err)))
	if text := fields.FieldByName("ErrorMessage"); text.IsValid() && text.Type() == reflect.TypeFor[*string]() {
		text.Set(reflect.ValueOf(Message(err)))
	}
	failed, unfit := Encode(nil, response)
	if unfit != nil || bytes.Equal(failed, dst[plain:]) {
		return nil, fmt.Errorf("%w: %w", err, ErrClose)
	}
	if throttle(ctx, response) {
		return Encode(dst[:plain], response)
	}
	return append(dst[:plain], failed...), nil
}

// holdsBytes reports whether a decoded value of type t can contain byte slices that point into the frame.
func holdsBytes(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Slice:
		return t.Elem().Kind() == reflect.Uint8 || holdsBytes(t.Elem())
	case reflect.Pointer:
		return holdsBytes(t.Elem())
	case reflect.Struct:
		if t == reflect.TypeFor[kmsg.Tags]() {
			return false // unknown tags are never read
		}
		for i := range t.NumField() {
			if holdsBytes(t.Field(i).Type) {
				return true
			}
		}
	}
	return false
}

// unsupportedVersionReply appends to dst the response body for an unsupported version of ApiVersions:
// UNSUPPORTED_VERSION and the supported range, encoded as v0.
func (a *API) unsupportedVersionReply(dst []byte) []byte {
	response := kmsg.NewPtrApiVersionsResponse()
	response.ErrorCode = kerr.UnsupportedVersion.Code
	own := kmsg.NewApiVersionsResponseApiKey()
	own.ApiKey, own.MinVersion, own.MaxVersion = a.key, a.min, a.max
	response.ApiKeys = append(response.ApiKeys, own)
	return response.AppendTo(dst)
}
