package broker

import auth "github.com/oncelog/oncelog/broker/auth"
import context "context"
import event "github.com/oncelog/oncelog/protocol/event"
import http "net/http"
import io "io"
import net "net"
import pages "github.com/oncelog/oncelog/protocol/pages"
import record "github.com/oncelog/oncelog/protocol/record"
import slog "log/slog"
import store "github.com/oncelog/oncelog/broker/registry/store"
import time "time"
import tls "crypto/tls"
import vfs "github.com/oncelog/oncelog/log/vfs"

type Access struct {
	Server *tls.Config
	Client auth.Client
}
type Broker struct {
	_ [0]func()
}

func (*Broker) SetPassword(ctx context.Context, user string, password string) error { panic(0) }
func (*Broker) AddUser(ctx context.Context, mechanism string, user string, password string, iterations int32) error {
	panic(0)
}
func (*Broker) AddHashedUser(ctx context.Context, mechanism string, user string, salt []byte, salted []byte, iterations int32) error {
	panic(0)
}
func (*Broker) Unregister(ctx context.Context, node int32) error                     { panic(0) }
func (*Broker) Close(ctx context.Context) error                                      { panic(0) }
func (*Broker) Addr() net.Addr                                                       { panic(0) }
func (*Broker) Events() *event.Ring                                                  { panic(0) }
func (*Broker) NodeID() int32                                                        { panic(0) }
func (*Broker) ClusterID() string                                                    { panic(0) }
func (*Broker) Clear(ctx context.Context) (notes []string, err error)                { panic(0) }
func (*Broker) ClockAhead() time.Duration                                            { panic(0) }
func (*Broker) PassTime(ctx context.Context, d time.Duration) error                  { panic(0) }
func (*Broker) AsksLogin() bool                                                      { panic(0) }
func (*Broker) Access() Access                                                       { panic(0) }
func (*Broker) EnsureTopic(ctx context.Context, name string, partitions int32) error { panic(0) }
func (*Broker) EnsureNewTopic(ctx context.Context, t NewTopic) error                 { panic(0) }
func (*Broker) ExpireTransaction(ctx context.Context, transactionalID string) error  { panic(0) }
func (*Broker) Leader(ctx context.Context, topic string, partition int32) int32      { panic(0) }
func (*Broker) Replica(topic string, partition int32) (Replica, bool)                { panic(0) }
func (*Broker) WhileClientsWait(ctx context.Context, do func(ctx context.Context, clientID string) error) error {
	panic(0)
}
func (*Broker) Ready() bool                                     { panic(0) }
func (*Broker) MetadataOffset() int64                           { panic(0) }
func (*Broker) WaitReady(ctx context.Context, upTo int64) error { panic(0) }
func (*Broker) Handler() http.Handler                           { panic(0) }
func (*Broker) ResetAllowed() bool                              { panic(0) }
func (*Broker) Reset(ctx context.Context) error                 { panic(0) }
func (*Broker) CheckAfterReset(ctx context.Context, rules TopicRules, topics []NewTopic) (index int, err error) {
	panic(0)
}
func (*Broker) ExchangeSchemas(ctx context.Context, r store.Request) (store.Answer, error) { panic(0) }
func (*Broker) AdmitToSchemas(r *http.Request, change bool) error                          { panic(0) }

type Config struct {
	Properties      map[string]string
	Providers       *ConfigProviders
	Features        map[string]int16
	APIMax          map[int16]int16
	FS              vfs.FS
	Listen          func(network string, address string) (net.Listener, error)
	Dial            func(ctx context.Context, network string, address string) (net.Conn, error)
	HoldTransaction func(ctx context.Context, transactionalID string, topic string, partition int32)
	ClientsWait     bool
	Logger          *slog.Logger
	Events          *event.Ring
	Forwarded       func(local net.Addr, remote net.Addr) bool
	AdvertisedHost  string
	AdvertisedPort  int32
	Pages           *pages.List
}

func (Config) WithDefaults() Config { panic(0) }

type ConfigProviders struct {
	_ [0]func()
}

func EnvProperties(environ []string) map[string]string { panic(0) }

var ErrClosed error
var ErrConfig error
var ErrNewerFormat error
var ErrResetDisabled error

type Folder struct {
	NodeID    int32
	ClusterID string
}

func FormatProperty(name string, value string) string { panic(0) }
func IsGroupConfig(name string) bool                  { panic(0) }
func IsSecret(name string) bool                       { panic(0) }
func IsTopicConfig(name string) bool                  { panic(0) }

type NewTopic struct {
	Name       string
	Partitions int32
	Replicas   int16
	Configs    map[string]string
}

func Open(ctx context.Context, cfg Config) (*Broker, error)       { panic(0) }
func ReadFolder(dir string) (owner Folder, found bool, err error) { panic(0) }
func ReadProperties(r io.Reader) (map[string]string, error)       { panic(0) }

type Replica struct {
	_ struct{}
}

func (Replica) Leadership() (leader int32, epoch int32)                  { panic(0) }
func (Replica) Ends() (lastStable int64, highWatermark int64, end int64) { panic(0) }
func (Replica) Read(from int64, maxBytes int) ([]byte, error)            { panic(0) }
func (Replica) Window(producerID int64, each func(sequence int32, lastSequence int32, base int64)) {
	panic(0)
}
func (Replica) Shared(group string, each func(first int64, last int64, state string, deliveries int16, member string, until time.Time)) (start int64, known bool) {
	panic(0)
}
func ResolveProperties(properties map[string]string, files vfs.FS, environ []string) (map[string]string, *ConfigProviders, error) {
	panic(0)
}

type TopicRules struct {
	_ struct{}
}

func (TopicRules) MaxRequest() int                                         { panic(0) }
func (TopicRules) CheckGroup(name string, configs map[string]string) error { panic(0) }
func (TopicRules) CheckOffsetMetadata(metadata string) error               { panic(0) }
func (TopicRules) Limits(t NewTopic, now int64) (record.Limits, error)     { panic(0) }
func TopicRulesOf(properties map[string]string) (TopicRules, error)        { panic(0) }
func WaitAllReady(ctx context.Context, brokers ...*Broker) error           { panic(0) }
