package proxy

import context "context"
import event "github.com/oncelog/oncelog/protocol/event"
import fault "github.com/oncelog/oncelog/broker/fault"
import http "net/http"
import kmsg "github.com/twmb/franz-go/pkg/kmsg"
import net "net"
import sasl "github.com/twmb/franz-go/pkg/sasl"
import slog "log/slog"
import time "time"
import tls "crypto/tls"
import wire "github.com/oncelog/oncelog/conformance/wire"

func BeforeRegistry(faults *fault.Set, registry http.Handler) http.Handler { panic(0) }

type Config struct {
	Upstream  []string
	Listen    string
	Nodes     []Node
	Advertise string
	Faults    *fault.Set
	Inside    Inside
	Registry  bool
	MaxFrame  int32
	MaxHeld   int64
	Logger    *slog.Logger
	Observe   func(m Message)
	Login     sasl.Mechanism
	TLS       *tls.Config
	Events    *event.Ring
	Listener  func(network string, address string) (net.Listener, error)
	Dial      func(ctx context.Context, network string, address string) (net.Conn, error)
}

func (*Config) Check(r fault.Rule) error { panic(0) }

type Control struct {
	_ struct{}
}

func (*Control) Address() string { panic(0) }
func (*Control) Close() error    { panic(0) }

type End func(ctx context.Context) (outcome string, err error)

func ErrorCodes(response kmsg.Response) []string         { panic(0) }
func Guard(token string, next http.Handler) http.Handler { panic(0) }

type Hits struct {
	Hits []fault.Hit
}
type Inside interface {
	Check(rule fault.Rule) error
	Do(ctx context.Context, rule fault.Rule, event fault.Event) (outcome string, end End, err error)
}
type Message struct {
	At     time.Time
	Conn   int64
	Peer   string
	Answer bool
	Size   int
	Raw    []byte
	Event  *fault.Event
	Hit    *fault.Hit
}
type NewRule struct {
	ID      string
	Rule    string
	Outcome string
}
type Node struct {
	ID       int32
	Upstream string
	Listen   string
}

func Open(config Config) (*Proxy, error) { panic(0) }

type Proxy struct {
	_ [0]func()
}

func (*Proxy) Handler() http.Handler                              { panic(0) }
func (*Proxy) Address() string                                    { panic(0) }
func (*Proxy) AddressOf(node int32) string                        { panic(0) }
func (*Proxy) Close() error                                       { panic(0) }
func (*Proxy) Relay(client net.Conn, broker net.Conn, node int32) { panic(0) }
func (*Proxy) Watch(match fault.Match) (*Watcher, error)          { panic(0) }
func (*Proxy) Unwatch(w *Watcher)                                 { panic(0) }

type Rules struct {
	Rules []fault.Standing
}

func Serve(p *Proxy, address string, token string) (*Control, error) { panic(0) }
func ServeBehind(p *Proxy, address string, guard func(next http.Handler) http.Handler) (*Control, error) {
	panic(0)
}

type Told struct {
	Time time.Time
	wire.Entry
	Node   int32
	Fault  string
	Missed int64
	Text   string
	_      struct{}
}

func (*Told) Line() string { panic(0) }

type Watcher struct {
	_ [0]func()
}

func (*Watcher) Next(ctx context.Context) (Told, error) { panic(0) }
