package transport

import context "context"
import net "net"
import raft "github.com/hashicorp/raft"
import slog "log/slog"
import time "time"

func CandidateName(node int32) []byte { panic(0) }

type Config struct {
	NodeID       int32
	ClusterID    string
	Secret       []byte
	Admit        func(ctx context.Context, from int32, c net.Conn) error
	Address      string
	Listener     net.Listener
	Dial         func(ctx context.Context, address string) (net.Conn, error)
	Receive      func(from int32, group Group, request any) Wait
	Call         func(ctx context.Context, from int32, request []byte) ([]byte, error)
	Changed      func()
	Connected    func(node int32)
	Logger       *slog.Logger
	Second       *Second
	Introducer   Introducer
	PingInterval time.Duration
	DeadAfter    time.Duration
	BeatInterval time.Duration
}

var ErrClosed error
var ErrNotOpen error
var ErrRefused error
var ErrUnreachable error

type Group struct {
	TopicID    [16]byte
	Partition  int32
	Generation uint32
}
type Idle struct {
	*raft.AppendEntriesRequest
}
type Install struct {
	raft.InstallSnapshotRequest
	State []byte
}
type Introducer interface {
	Check(ctx context.Context, other Introduction) error
	Introduce(ctx context.Context, to int32) ([]byte, error)
}
type Introduction struct {
	Node    int32
	Address string
	Inbound bool
	Body    []byte
}
type Mesh struct {
	_ [0]func()
}

func (*Mesh) Readmit(ctx context.Context)           { panic(0) }
func (*Mesh) Reintroduce(ctx context.Context) error { panic(0) }
func (*Mesh) SetPeers(addresses map[int32]string)   { panic(0) }
func (*Mesh) Peer(node int32) *Peer                 { panic(0) }
func (*Mesh) Peers() []*Peer                        { panic(0) }
func (*Mesh) NodeID() int32                         { panic(0) }
func (*Mesh) Close() error                          { panic(0) }
func (*Mesh) AnnounceStop(ctx context.Context)      { panic(0) }
func (*Mesh) CallAddress(ctx context.Context, address string, request []byte) (response []byte, err error) {
	panic(0)
}
func Open(cfg Config) (*Mesh, error) { panic(0) }

type Peer struct {
	_ [0]func()
}

func (*Peer) Node() int32                                                   { panic(0) }
func (*Peer) LastContact() (age time.Duration, ever bool)                   { panic(0) }
func (*Peer) AnsweredRecently() bool                                        { panic(0) }
func (*Peer) Alive() bool                                                   { panic(0) }
func (*Peer) Resumed() time.Time                                            { panic(0) }
func (*Peer) Up() <-chan struct{}                                           { panic(0) }
func (*Peer) Reaches(node int32) (alive bool, known bool)                   { panic(0) }
func (*Peer) Send(group Group, req any, done func(response any, err error)) { panic(0) }
func (*Peer) Call(ctx context.Context, request []byte) ([]byte, error)      { panic(0) }
func RequestHeader(from int32) raft.RPCHeader                               { panic(0) }

type Second struct {
	Secret     []byte
	Source     string
	Greetings  func() (with bool, without bool)
	Credential func(c net.Conn) ([]byte, error)
	Admit      func(ctx context.Context, from int32, c net.Conn, proved bool, credential []byte) error
}

func ServerID(node int32) raft.ServerID { panic(0) }

type Urgent struct {
	*raft.AppendEntriesRequest
}
type Wait func(ctx context.Context) (response any, err error)
