package protocol

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Body is a request or response of kmsg, without its header.
type Body interface {
	Key() int16
	MaxVersion() int16
	SetVersion(int16)
	GetVersion() int16
	IsFlexible() bool
	AppendTo([]byte) []byte
	ReadFrom([]byte) error
}

// ParseRequest parses the header of a request frame and returns it with the bytes that follow. It is meant for proxies:
// frame must contain the whole header, but the body is not examined and may be incomplete. For a key or version that
// kmsg does not know, the error wraps ErrClose.
func ParseRequest(frame []byte) (r Request, body []byte, err error) {
	r, rest, err := parseHeader(frame)
	if err != nil {
		return r, nil, err
	}
	request := kmsg.RequestForKey(r.Key)
	if request == nil {
		return r, nil, fmt.Errorf("api key %d is not known: %w", r.Key, ErrClose)
	}
	if rest, err = parseClientID(&r, rest); err != nil {
		return r, nil, err
	}
	if r.Version < 0 || r.Version > request.MaxVersion() {
		return r, rest, fmt.Errorf("%s v%d; the version must be from 0 to %d: %w", kmsg.NameForKey(r.Key), r.Version, request.MaxVersion(), ErrClose)
	}
	request.SetVersion(r.Version)
	if request.IsFlexible() {
		rest, err = skipTags(rest)
	}
	return r, rest, err
}

// ParseResponse parses the header of a response frame, given the key and version of its request, and returns the
// correlation id and the body.
func ParseResponse(key, version int16, frame []byte) (correlationID int32, body []byte, err error) {
	if len(frame) < 4 {
		return 0, nil, fmt.Errorf("response of %d bytes has no header: %w", len(frame), ErrClose)
	}
	correlationID, body = int32(binary.BigEndian.Uint32(frame)), frame[4:]
	if flexibleResponse(key, version) {
		body, err = skipTags(body)
	}
	return correlationID, body, err
}

// AppendResponse appends a whole response frame, with its length.
//
// Errors: ErrTooLong; ErrClose if the response does not fit in a frame.
func AppendResponse(dst []byte, correlationID int32, response kmsg.Response) ([]byte, error) {
	start := len(dst)
	dst = appendResponseHeader(dst, correlationID, flexibleResponse(response.Key(), response.GetVersion()))
	dst, err := Encode(dst, response)
	if err != nil {
		return nil, err
	}
	return finishFrame(dst, start)
}

func flexibleResponse(key, version int16) bool {
	response := kmsg.ResponseForKey(key)
	if response == nil || key == keyApiVersions {
		return false
	}
	response.SetVersion(version)
	return response.IsFlexible()
}

// shapesOf caches the shapes of messages for all brokers of the process.
var shapesOf sync.Map // maps messageKind to func() (*shape, error)

type messageKind struct {
	kind    reflect.Type
	version int16
}

// shape returns the wire layout of such messages, which it computes at the first call.
func (k messageKind) shape() (*shape, error) {
	found, ok := shapesOf.Load(k)
	if !ok {
		found, _ = shapesOf.LoadOrStore(k, sync.OnceValues(func() (*shape, error) {
			return shapeOf(reflect.New(k.kind.Elem()).Interface().(Body), k.version)
		}))
	}
	return found.(func() (*shape, error))()
}

// Decode decodes body into m, whose version the caller must have set. Afterwards m may point into body. The body is
// validated first, so that false lengths in it cannot allocate much more memory than its size (see shape).
func Decode(m Body, body []byte) error {
	s, err := messageKind{reflect.TypeOf(m), m.GetVersion()}.shape()
	if err == nil {
		_, err = s.check(body)
	}
	if err == nil {
		err = m.ReadFrom(body)
	}
	if err != nil {
		return fmt.Errorf("%s v%d: %w: %w", kmsg.NameForKey(m.Key()), m.GetVersion(), err, ErrClose)
	}
	return nil
}

// IsFetch reports whether requests with this API key wait for records.
func IsFetch(key int16) bool { return kmsg.Key(key) == kmsg.Fetch || kmsg.Key(key) == kmsg.ShareFetch }
