package brokertest

import broker "github.com/oncelog/oncelog/broker"
import context "context"
import event "github.com/oncelog/oncelog/protocol/event"
import kgo "github.com/twmb/franz-go/pkg/kgo"
import memnet "github.com/oncelog/oncelog/protocol/memnet"
import net "net"
import slog "log/slog"
import testing "testing"
import time "time"
import vfs "github.com/oncelog/oncelog/log/vfs"

type Cluster struct {
	Network *memnet.Network
	Servers []*Server
	_       [0]func()
}

func (*Cluster) Add(t testing.TB) int32                                              { panic(0) }
func (*Cluster) Remove(ctx context.Context, node int32) error                        { panic(0) }
func (*Cluster) StartAll(ctx context.Context) error                                  { panic(0) }
func (*Cluster) Start(ctx context.Context, node int32) error                         { panic(0) }
func (*Cluster) Stop(node int32) error                                               { panic(0) }
func (*Cluster) Kill(node int32) error                                               { panic(0) }
func (*Cluster) Addresses() []string                                                 { panic(0) }
func (*Cluster) Clear(ctx context.Context) error                                     { panic(0) }
func (*Cluster) Reset(ctx context.Context) error                                     { panic(0) }
func (*Cluster) WaitFor(ctx context.Context, group string, topics ...string) error   { panic(0) }
func (*Cluster) WaitForMembers(ctx context.Context, group string, members int) error { panic(0) }
func (*Cluster) WaitForTransaction(ctx context.Context, id string) (committed bool, err error) {
	panic(0)
}
func (*Cluster) Records(ctx context.Context, topic string, count int) ([]*kgo.Record, error) {
	panic(0)
}
func (*Cluster) Faults(node int32) *vfs.Err                                             { panic(0) }
func (*Cluster) Crash(node int32, mode vfs.CrashMode, seed uint64)                      { panic(0) }
func (*Cluster) Wipe(node int32)                                                        { panic(0) }
func (*Cluster) Explain(t testing.TB)                                                   { panic(0) }
func (*Cluster) Fault(t testing.TB, rule string)                                        { panic(0) }
func (*Cluster) Send(ctx context.Context, topic string, values ...string) error         { panic(0) }
func (*Cluster) SendRecords(ctx context.Context, topic string, records ...Record) error { panic(0) }
func HostName(node int32) string                                                        { panic(0) }
func Open(ctx context.Context, options Options) (*Server, error)                        { panic(0) }

type Options struct {
	Properties      map[string]string
	Topics          []broker.NewTopic
	TCP             bool
	Features        map[string]int16
	FS              vfs.FS
	Network         *memnet.Network
	Host            string
	Racks           []string
	Logger          *slog.Logger
	Events          *event.Ring
	HoldTransaction func(ctx context.Context, transactionalID string, topic string, partition int32)
}
type Record struct {
	Key       []byte
	Value     []byte
	KeyJSON   any
	ValueJSON any
	Headers   []kgo.RecordHeader
	Partition *int32
	Timestamp time.Time
}
type Server struct {
	*broker.Broker
	FS      vfs.FS
	Network *memnet.Network
	_       [0]func()
}

func (*Server) Address() string                                                            { panic(0) }
func (*Server) Dial(ctx context.Context, network string, address string) (net.Conn, error) { panic(0) }
func (*Server) Stop() error                                                                { panic(0) }
func (*Server) Clear(ctx context.Context) error                                            { panic(0) }
func (*Server) Reset(ctx context.Context) error                                            { panic(0) }
func (*Server) Explain(t testing.TB)                                                       { panic(0) }
func (*Server) Fault(t testing.TB, rule string)                                            { panic(0) }
func (*Server) Close(ctx context.Context) error                                            { panic(0) }
func (*Server) Send(ctx context.Context, topic string, values ...string) error             { panic(0) }
func (*Server) SendRecords(ctx context.Context, topic string, records ...Record) error     { panic(0) }
func (*Server) WaitFor(ctx context.Context, group string, topics ...string) error          { panic(0) }
func (*Server) WaitForMembers(ctx context.Context, group string, members int) error        { panic(0) }
func (*Server) WaitForTransaction(ctx context.Context, id string) (committed bool, err error) {
	panic(0)
}
func (*Server) Records(ctx context.Context, topic string, count int) (records []*kgo.Record, err error) {
	panic(0)
}
func (*Server) Clock(ctx context.Context, by time.Duration) error { panic(0) }
func (*Server) ResetTo(ctx context.Context, file string) error    { panic(0) }
func Start(t testing.TB, options Options) *Server                 { panic(0) }
func StartCluster(t testing.TB, n int, options Options) *Cluster  { panic(0) }
