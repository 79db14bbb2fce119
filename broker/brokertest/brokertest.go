// Package brokertest starts brokers in memory, for tests of programs that use Kafka: a whole broker with its own
// network and file system, without ports or files. For clients that take no dialer, Options.TCP gives it a real port.
//
//   - [Start] starts one broker. [StartCluster] starts several, which a test can kill and restart.
//   - [Server.Fault] loses, delays, repeats or rejects the requests of clients, and breaks transactions.
//     [Cluster.Fault] also kills, pauses and isolates brokers, and breaks their disks.
//   - [Server.Send], [Server.WaitUntilIdle] and [Server.Records] are the steps of a test without
//     sleeps. A [Cluster] has them too.
//   - [Server.Run] starts a service, and [Server.EachFault] takes it through each fault that its requests allow.
//   - [Server.Clear], [Server.Reset] and [Server.ResetTo] let several tests use one broker.
//
// If a test fails, its log shows which records were lost, duplicated or rejected, and why; see [Server.Explain].
//
// It works inside a testing/synctest bubble, where an hour passes in an instant: start the broker and the clients in
// the bubble. Tests may run in parallel; each broker is isolated. When the test ends, the broker is closed and leaves
// no goroutine behind.
//
// With franz-go in a bubble, run go test -tags synctests. Without that build tag, the client can wait for a mutex during
// a request, which stops virtual time, and the test hangs. This happens mostly with a cluster or a long fault.
package brokertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/strictmode"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// closeTime bounds how long a broker may take to close.
const closeTime = 10 * time.Second

// Options configures a broker. The zero value suits most tests.
type Options struct {
	// Properties are broker settings, by Kafka's names. Unlike Kafka's, the defaults have one partition for each internal
	// topic and no delay before a group's first generation. The environment variable ONCELOG_STRICT=1 sets oncelog.strict,
	// unless it is set here. The broker then shows Kafka's races in every run, and has Kafka's delay.
	Properties map[string]string
	// Topics are created at the start, as by broker.Broker.EnsureNewTopic, which retries, and again by each reset.
	// The line of such a topic in a fixture can override its partitions and configs.
	Topics []broker.NewTopic
	// TCP makes the brokers listen on free ports of 127.0.0.1, so that any client and any process can connect without
	// Dial. There is no Network then, and the test cannot run in a testing/synctest bubble.
	// Start and StartCluster reserve the ports against other tests and commands of oncelog until the
	// test ends. If another program takes one before the first start, they choose others.
	TCP bool
	// Features are finalized levels, such as transaction.version.
	Features map[string]int16
	// FS and Network may be set to restart a broker on its previous disk and network, or to inject faults. If nil, new
	// ones are created.
	FS      vfs.FS
	Network *memnet.Network
	// Host is the name of the broker's machine in Network, by which a test can disconnect it. If it is empty, the broker
	// cannot be disconnected.
	Host string
	// Racks are the racks of a cluster's brokers 1, 2 and so on. Consumers with a rack
	// then read from the replica in it. Only StartCluster uses them.
	Racks []string
	// Logger receives the broker's log. If it is nil, warnings and errors go to the test's output when the test runs with -v.
	Logger *slog.Logger
	// Events receives the broker's events. If it is nil, the broker keeps them itself, to explain a failure of the test.
	Events *event.Ring
	// HoldTransaction delays transaction markers, like the field of broker.Config. It may be nil.
	HoldTransaction func(ctx context.Context, transactionalID, topic string, partition int32)
}

// A Server is a running broker.
type Server struct {
	*broker.Broker
	FS      vfs.FS
	Network *memnet.Network // nil with Options.TCP

	host       string // Options.Host
	properties map[string]string
	base       fixture.Base // Options.Topics, for resets
	faults     *faults
	closed     atomic.Bool
	stale      atomic.Bool       // a rule has killed it, and starts another Server in its place
	inCluster  bool              // the cluster closes faults
	note       func(text string) // receives notes on conditions that a wait could not confirm
}

// rebalanceDelay is the setting for how long a new group waits for more members.
const rebalanceDelay = "group.initial.rebalance.delay.ms"

// properties are the defaults of tests.
var properties = map[string]string{
	"listeners":                            "PLAINTEXT://127.0.0.1:9092",
	"log.dirs":                             "data",
	"offsets.topic.num.partitions":         "1",
	"transaction.state.log.num.partitions": "1",
	"oncelog.reset.enable":                 "true",

	"share.coordinator.state.topic.num.partitions": "1",
}

// Start starts an in-memory broker and closes it when the test ends. It fails the test if the broker does not start.
//
// To restart a broker, call Stop, and then Start with its FS and Network. It gets the same address, also with
// Options.TCP, so its clients can return.
func Start(t testing.TB, options Options) *Server {
	t.Helper()
	options.Logger = loggerOf(t, options)
	s, err := openForTest(t, options)
	if err != nil {
		t.Fatal(err)
	}
	s.note = notesTo(t)
	s.faults.failures.owner = t
	t.Cleanup(func() {
		if err := errors.Join(s.noteUnread(), s.Stop()); err != nil {
			t.Error(err)
		}
	})
	return s
}

// Open starts an in-memory broker outside of a test. The caller must stop it. With Options.TCP, each call takes another
// port, unless the property listeners names one.
func Open(ctx context.Context, options Options) (*Server, error) {
	s, config, err := newServer(withEvents(options), new(faults))
	if err != nil {
		return nil, err
	}
	if s.Broker, err = broker.Open(ctx, config); err != nil {
		return nil, err
	}
	s.faults.brokers.add(s.NodeID(), options).server = s
	s.faults.failures.running = func() *Server { return s }
	if err := s.createTopics(ctx, options.Topics); err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return s, nil
}

// newServer returns a Server whose clients get the given faults, and the configuration with which
// the caller opens its Broker.
func newServer(options Options, faults *faults) (*Server, broker.Config, error) {
	s := &Server{FS: cmp.Or[vfs.FS](options.FS, vfs.NewMem()), host: options.Host, properties: maps.Clone(properties), faults: faults}
	s.base = fixture.Base{Topics: options.Topics, Properties: s.properties}
	s.note = func(text string) { cmp.Or(options.Logger, slog.Default()).Warn(text) }
	config := broker.Config{
		Properties: s.properties, Features: options.Features, FS: s.FS, Logger: options.Logger, Events: options.Events,
		HoldTransaction: s.withHolds(options.HoldTransaction),
	}
	switch {
	case options.TCP && options.Network != nil:
		return nil, config, errors.New("the options TCP and Network cannot be used together")
	case options.TCP:
		s.properties["listeners"] = "PLAINTEXT://127.0.0.1:0"
		config.Listen = s.tapped(freeport.ListenAt)
	default:
		s.Network = cmp.Or(options.Network, memnet.New())
		host := s.Network.Host(options.Host)
		config.Listen, config.Dial = s.tapped(host.Listen), host.Dial
		if options.Logger != nil {
			config.Logger = slog.New(memoryLog{options.Logger.Handler()})
		}
	}
	if _, inMemory := s.FS.(*vfs.Mem); !inMemory && s.FS != vfs.OS {
		s.properties["oncelog.first.producer.id"] = "0" // the broker cannot see that a wrapped file system is in memory
	}
	return s, config, s.applyProperties(options.Properties)
}

// applyProperties adds the settings of a test, and that of the variable ONCELOG_STRICT, to the defaults in s.properties.
func (s *Server) applyProperties(own map[string]string) error {
	maps.Copy(s.properties, own)
	if err := strictmode.ApplyVariable(s.properties); err != nil {
		return err
	}
	if strictmode.IsOn(s.properties) {
		s.faults.failures.strict.Store(true)
	} else if _, isSet := own[rebalanceDelay]; !isSet {
		s.properties[rebalanceDelay] = "0"
	}
	return nil
}

func (s *Server) createTopics(ctx context.Context, topics []broker.NewTopic) error {
	for _, topic := range topics {
		if err := s.EnsureNewTopic(ctx, topic); err != nil {
			return fmt.Errorf("create topic %s: %w", topic.Name, err)
		}
	}
	return nil
}

// memoryHost is the host in the addresses of brokers in memory. No name server has it (RFC 6761), so a client without
// the dialer cannot reach a real broker, and its error names the remedy. Dial ignores the host.
const memoryHost = "use-brokertest-server-dial-or-option-tcp.invalid."

// Address returns the address that clients use as the bootstrap server. Without Options.TCP, only Dial can connect to
// it. A listener with TLS keeps its own host, because its certificate names that.
func (s *Server) Address() string {
	if s.Network == nil || s.Access().Server != nil {
		return s.Addr().String()
	}
	return memoryAddress(protocol.PortOf(s.Addr()))
}

func memoryAddress(port int32) string { return fmt.Sprint(memoryHost, ":", port) }

// Dial connects to an address on the broker's network. Pass it to a client, for example with franz-go's
// kgo.Dialer(s.Dial). With Options.TCP, clients do not need it.
func (s *Server) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if s.Network == nil {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return s.Network.Dial(ctx, network, address)
}

// Stop closes the broker before the test ends, for example to restart it on the same FS. It may be called more than once.
func (s *Server) Stop() error {
	if !s.inCluster {
		s.faults.failures.explainFailed()
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	if s.inCluster {
		return s.Close(ctx)
	}
	return errors.Join(s.Close(ctx), s.faults.close())
}

// Clear deletes the records of all topics in the broker or its cluster, as broker.Broker.Clear does, and writes its notes
// to the log of the test. Topics, groups, producers and faults stay, so an application can keep running between two tests.
func (s *Server) Clear(ctx context.Context) error {
	s.faults.failures.explainFailed()
	notes, err := s.current().Clear(ctx)
	for _, note := range notes {
		s.note(note)
	}
	return err
}

// Reset returns the broker, or the cluster that it belongs to, to the state of a new one while clients stay connected,
// as broker.Broker.Reset does, and creates Options.Topics again. It first clears all faults: the rules of Fault, the cuts
// and delays of the Network, and the rules of an FS that is a vfs.Err.
func (s *Server) Reset(ctx context.Context) error {
	if !s.ResetAllowed() {
		return broker.ErrResetDisabled
	}
	s.faults.failures.beforeReset()
	if s.Network != nil {
		s.Network.HealAll()
	}
	if disk, ok := s.FS.(*vfs.Err); ok {
		disk.SetRules()
	}
	if err := s.faults.rules.End(ctx); err != nil {
		return err
	}
	return s.base.Reset(ctx, s.current())
}
