package wire

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An Entry is one decoded request or response. It is written as one line of JSON.
type Entry struct {
	N           int             `json:"n"`
	Millis      float64         `json:"ms"` // since the first frame
	Conn        int             `json:"conn"`
	Address     string          `json:"address"`
	Direction   string          `json:"direction"` // "request" or "response"
	API         string          `json:"api,omitempty"`
	Key         int16           `json:"key"`
	Version     int16           `json:"version"`
	Correlation int32           `json:"correlation"`
	ClientID    string          `json:"client_id,omitempty"`
	Bytes       int             `json:"bytes"`
	Retried     bool            `json:"retried,omitempty"` // part of an attempt that was retried
	Body        json.RawMessage `json:"body,omitempty"`
	Raw         string          `json:"raw,omitempty"`     // hex of a frame that could not be decoded
	Problem     string          `json:"problem,omitempty"` // why it could not be decoded
	Codes       []string        `json:"-"`                 // names of the error codes in a response, in order
}

// What returns the name and version of the message, such as "Produce v13".
func (e Entry) What() string {
	if e.API == "" {
		return "bytes that are no request"
	}
	return fmt.Sprintf("%s v%d", e.API, e.Version)
}

// Entries decodes and returns all recorded frames, in order. If frames were dropped, a last entry reports how many.
func (r *Recorder) Entries() []Entry {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	frames, dropped := slices.Clone(r.frames), r.dropped
	r.mu.Unlock()
	var d Decoder
	entries := make([]Entry, 0, len(frames))
	for i, f := range frames {
		e := d.Decode(f.Frame)
		e.N, e.Millis, e.Retried = i+1, float64(f.at.Round(time.Microsecond))/float64(time.Millisecond), f.retried
		entries = append(entries, e)
	}
	if dropped > 0 {
		entries = append(entries, Entry{N: len(frames) + 1, Problem: fmt.Sprintf("%d more frames were not kept", dropped)})
	}
	return entries
}

// WriteLines writes all recorded entries to w, one JSON object per line.
func (r *Recorder) WriteLines(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	for _, e := range r.Entries() {
		if err := enc.Encode(e); err != nil {
			return err
		}
	}
	return nil
}

// A requestID matches a response with its request.
type requestID struct {
	conn        int
	correlation int32
}

// A Frame is one request or response as it was on the wire, without its length prefix.
type Frame struct {
	Conn    int
	Address string
	Answer  bool
	Size    int    // full size in bytes
	Raw     []byte // the bytes that were kept; may be truncated
}

// A Decoder decodes frames of any number of connections; those of each connection must be passed in order. The zero
// value is ready to use. It is not safe for concurrent use.
type Decoder struct {
	pending map[requestID]Entry
	secret  map[int]bool // connections that authenticate with raw SASL frames
}

// maxPending is how many requests without a response a Decoder remembers. Beyond that, as with a producer that uses
// acks=0, it forgets them all.
const maxPending = 64 << 10

// Decode decodes one request or response frame into an Entry, with secrets removed. A decoding error is reported in
// Problem. The caller sets N, Millis and Retried.
func (d *Decoder) Decode(f Frame) Entry {
	if d.pending == nil || len(d.pending) >= maxPending {
		d.pending = map[requestID]Entry{}
	}
	if d.secret == nil {
		d.secret = map[int]bool{}
	}
	e := Entry{Conn: f.Conn, Address: f.Address, Direction: "request", Bytes: f.Size}
	var err error
	if f.Answer {
		e.Direction = "response"
		err = d.response(&e, f.Raw)
	} else {
		err = d.request(&e, f.Raw)
	}
	switch {
	case err == nil:
	case d.secret[f.Conn] || e.Key == kmsg.SASLAuthenticate.Int16():
		e.Problem = err.Error() + "; not shown, it may be a secret"
	default:
		e.Problem, e.Raw = err.Error(), hex.EncodeToString(f.Raw[:min(len(f.Raw), 1024)])
	}
	return e
}

var (
	errShort = errors.New("the frame is cut short")
	errOther = errors.New("no request has that key")
)

func (d *Decoder) request(e *Entry, raw []byte) error {
	r := kbin.Reader{Src: raw}
	e.Key, e.Version, e.Correlation = r.Int16(), r.Int16(), r.Int32()
	if !r.Ok() {
		return errShort
	}
	req := kmsg.RequestForKey(e.Key)
	if req == nil {
		return errOther
	}
	e.API = kmsg.NameForKey(e.Key)
	d.pending[requestID{e.Conn, e.Correlation}] = *e
	if e.Key == kmsg.SASLHandshake.Int16() && e.Version == 0 {
		d.secret[e.Conn] = true
	}
	if e.Version < 0 || e.Version > req.MaxVersion() {
		return fmt.Errorf("version %d is not known", e.Version)
	}
	req.SetVersion(e.Version)
	if id := r.NullableString(); id != nil {
		e.ClientID = *id
	}
	if req.IsFlexible() && !SkipTags(&r) || !r.Ok() || e.Bytes > len(raw) {
		return errShort
	}
	return e.decode(req, r.Src)
}

func (d *Decoder) response(e *Entry, raw []byte) error {
	if len(raw) < 4 {
		return errShort
	}
	e.Correlation = int32(binary.BigEndian.Uint32(raw))
	of, ok := d.pending[requestID{e.Conn, e.Correlation}]
	if !ok {
		return errors.New("no request has that correlation id")
	}
	delete(d.pending, requestID{e.Conn, e.Correlation})
	e.API, e.Key, e.Version = of.API, of.Key, of.Version
	if e.Bytes > len(raw) {
		return errShort
	}
	resp := kmsg.ResponseForKey(e.Key)
	if e.Version < 0 || e.Version > resp.MaxVersion() {
		return fmt.Errorf("version %d is not known", e.Version)
	}
	resp.SetVersion(e.Version)
	r := kbin.Reader{Src: raw[4:]}
	if resp.IsFlexible() && e.Key != kmsg.ApiVersions.Int16() && !SkipTags(&r) {
		return errShort
	}
	err := e.decode(resp, r.Src)
	if err != nil && e.Key == kmsg.ApiVersions.Int16() {
		// A broker rejects an unknown version with a v0 response (KIP-511).
		resp.SetVersion(0)
		err = e.decode(resp, r.Src)
	}
	return err
}

// SkipTags skips the tagged fields of a header, and reports whether they were well formed. kmsg's own function loops
// for the declared count, up to 2^32, even when no bytes are left.
func SkipTags(r *kbin.Reader) bool {
	for left := r.Uvarint(); left > 0 && r.Ok(); left-- {
		r.Uvarint()
		r.Span(int(r.Uvarint()))
	}
	return r.Ok()
}

// decode parses body into m, and stores its JSON form and the names of its error codes in e.
func (e *Entry) decode(m interface{ ReadFrom([]byte) error }, body []byte) error {
	if err := m.ReadFrom(body); err != nil {
		return err
	}
	var t jsonWriter
	t.value(m)
	e.Body, e.Codes = t.out, t.codes
	return nil
}
