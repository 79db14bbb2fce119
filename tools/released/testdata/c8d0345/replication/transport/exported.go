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
	Address      string
	Listener     net.Listener
	Dial         func(ctx context.Context, address string) (net.Conn, error)
	Receive      func(from int32, group Group, request any) Wait
	Call         func(ctx context.Context, from int32, request []byte) ([]byte, error)
	Changed      func()
	Connected    func(node int32)
	Logger       *slog.Logger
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
type Mesh struct {
	_ [0]func()
}

func (*Mesh) SetPeers(addresses map[int32]string) { panic(0) }
func (*Mesh) Peer(node int32) *Peer               { panic(0) }
func (*Mesh) Peers() []*Peer                      { panic(0) }
func (*Mesh) NodeID() int32                       { panic(0) }
func (*Mesh) Close() error                        { panic(0) }
func (*Mesh) Visit(ctx context.Context, address string, request []byte) (answer []byte, err error) {
	panic(0)
}
func Open(cfg Config) (*Mesh, error) { panic(0) }

type Peer struct {
	_ [0]func()
}

func (*Peer) Node() int32                                                 { panic(0) }
func (*Peer) LastContact() (age time.Duration, ever bool)                 { panic(0) }
func (*Peer) Near() bool                                                  { panic(0) }
func (*Peer) Alive() bool                                                 { panic(0) }
func (*Peer) Resumed() time.Time                                          { panic(0) }
func (*Peer) Up() <-chan struct{}                                         { panic(0) }
func (*Peer) Hears(node int32) (alive bool, known bool)                   { panic(0) }
func (*Peer) Send(group Group, req any, done func(answer any, err error)) { panic(0) }
func (*Peer) Call(ctx context.Context, request []byte) ([]byte, error)    { panic(0) }
func ServerID(node int32) raft.ServerID                                   { panic(0) }

type Urgent struct {
	*raft.AppendEntriesRequest
}
type Wait func(ctx context.Context) (answer any, err error)
