package protocol

import atomic "sync/atomic"
import bufio "bufio"
import context "context"
import event "github.com/oncelog/oncelog/protocol/event"
import io "io"
import kmsg "github.com/twmb/franz-go/pkg/kmsg"
import lease "github.com/oncelog/oncelog/protocol/lease"
import net "net"
import time "time"

type API struct {
	_ [0]func()
}

func (API) Key() int16                              { panic(0) }
func (API) Versions() (lowest int16, highest int16) { panic(0) }
func (API) Name() string                            { panic(0) }
func (API) NewRequest() kmsg.Request                { panic(0) }

const Anonymous = "User:ANONYMOUS"

func Append[T any, P interface {
	Default()
	*T
}](list *[]T) P {
	panic(0)
}
func AppendResponse(dst []byte, correlationID int32, response kmsg.Response) ([]byte, error) {
	panic(0)
}

type Body interface {
	AppendTo([]byte) []byte
	GetVersion() int16
	IsFlexible() bool
	Key() int16
	MaxVersion() int16
	ReadFrom([]byte) error
	SetVersion(int16)
}

func Code(err error) int16 { panic(0) }

type Conn struct {
	ID        int64
	Local     net.Addr
	Remote    net.Addr
	Host      string
	Listener  string
	Protocol  string
	Admit     func(*Request) error
	Throttle  func(r *Request, sent int) time.Duration
	Rest      time.Duration
	Timed     bool
	Waited    atomic.Int64
	Abandoned atomic.Bool
	Free      func(frame []byte)
	_         struct{}
}

func (*Conn) Principal() string                                                       { panic(0) }
func (*Conn) SetPrincipal(principal string)                                           { panic(0) }
func (*Conn) Software() Software                                                      { panic(0) }
func (*Conn) SetSoftware(s Software)                                                  { panic(0) }
func Count(n int, noun string) string                                                 { panic(0) }
func Decode(m Body, body []byte) error                                                { panic(0) }
func Encode(dst []byte, message interface{ AppendTo([]byte) []byte }) ([]byte, error) { panic(0) }

var ErrClose error
var ErrTooLong error

func FreePages(b []byte) { panic(0) }

type Grow func(old []byte, size int) ([]byte, error)

func IsChangelog(topic string) bool              { panic(0) }
func IsLocal(hostPort string) bool               { panic(0) }
func IsRepartition(topic string) bool            { panic(0) }
func LargeFrameReader(c net.Conn) io.Reader      { panic(0) }
func LeaseFrom(ctx context.Context) *lease.Lease { panic(0) }
func Listen(listen func(network string, address string) (net.Listener, error), address string) (net.Listener, error) {
	panic(0)
}
func Markdown(t *Table) string             { panic(0) }
func Message(err error) *string            { panic(0) }
func NewBuffer(size int) []byte            { panic(0) }
func NewTable(apis ...API) (*Table, error) { panic(0) }
func On[Q, R any, PQ interface {
	*Q
	kmsg.Request
}, PR interface {
	*R
	kmsg.Response
}](lowest int16, highest int16, handle func(context.Context, PQ, PR) error) API {
	panic(0)
}
func OnReply[Q any, PQ interface {
	*Q
	kmsg.Request
}](lowest int16, highest int16, empty func(PQ), handle func(context.Context, PQ) (Reply, error)) API {
	panic(0)
}

type Outcome struct {
	Code   int16
	Reason string
	Topic  string
	Idle   bool
}

func OutcomeOf(err error) Outcome { panic(0) }

type OutcomeReporter interface{ Outcome() Outcome }

func ParseRequest(frame []byte) (r Request, body []byte, err error) { panic(0) }
func ParseResponse(key int16, version int16, frame []byte) (correlationID int32, body []byte, err error) {
	panic(0)
}
func PortOf(a net.Addr) int32                                                          { panic(0) }
func Printable(s string) string                                                        { panic(0) }
func PrintableLines(s string) string                                                   { panic(0) }
func ReadBody(r *bufio.Reader, size int, buf []byte, grow Grow) (_ []byte, err error)  { panic(0) }
func ReadFrame(r *bufio.Reader, maxBytes int32, buf []byte, grow Grow) ([]byte, error) { panic(0) }

type Reply interface {
	AppendTo(dst []byte) ([]byte, error)
}
type Request struct {
	Key           int16
	Version       int16
	CorrelationID int32
	ClientID      *string
	Conn          *Conn
}

func (*Request) ClientName() string                { panic(0) }
func (*Request) Event(kind event.Kind) event.Event { panic(0) }
func RequestFrom(ctx context.Context) *Request     { panic(0) }
func Shorten(text string, limit int) string        { panic(0) }

type Software struct {
	Name    string
	Version string
}
type Table struct {
	Unexpected func(ctx context.Context, r *Request, err error)
	Answered   func(r *Request, o Outcome, took time.Duration)
	MaxDecoded int64
	_          [0]func()
}

func (*Table) Cap(key int16, highest int16) error                                  { panic(0) }
func (*Table) APIs() []API                                                         { panic(0) }
func (*Table) ApiVersions() []kmsg.ApiVersionsResponseApiKey                       { panic(0) }
func (*Table) Serve(ctx context.Context, frame []byte, dst []byte) ([]byte, error) { panic(0) }
func Unexpected(err error) bool                                                    { panic(0) }
func ValueOr[T any](field *T, null T) T                                            { panic(0) }
func WithConn(ctx context.Context, c *Conn) context.Context                        { panic(0) }
func WithRequest(ctx context.Context, r Request) context.Context                   { panic(0) }
