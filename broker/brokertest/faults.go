package brokertest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/internal/strictmode"
	"github.com/oncelog/oncelog/internal/strictmode/unready"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/service"
)

// faultTime bounds how long it may take to start or to end a fault.
const faultTime = 30 * time.Second

// Fault injects a fault into the requests of clients until the test t ends, such as "lose-response api=Produce
// topic=receipts". It fails the test if the fault has not happened by then, and at once if the rule
// does not name what it hits; see [fault.Rule.CheckForTest]. It also affects clients that are connected
// already and, in a cluster, the requests to all brokers. A reset removes the rule.
//
// The rule hits the body of the test, including its deferred calls, but no function of t.Cleanup. A skipped test does not fail.
//
// It takes the rules for requests in https://github.com/oncelog/oncelog/blob/main/docs/reference/faults.md, and
// bump-epoch, expire, hold-markers and hold-coordinator. For the faults of brokers, see [Cluster.Fault].
func (s *Server) Fault(t testing.TB, rule string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), faultTime)
	defer cancel()
	s.Explain(t)
	id, err := s.faults.add(ctx, s, rule, t.Context().Done())
	if err != nil {
		t.Fatalf("fault %q: %v", rule, err)
	}
	t.Cleanup(func() {
		t.Helper()
		ctx, cancel := context.WithTimeout(context.Background(), faultTime)
		defer cancel()
		notes, err := s.faults.finish(ctx, id)
		if t.Skipped() && ctx.Err() == nil { // only a fault that has not ended fails it
			return
		}
		if err != nil {
			t.Error(err)
		}
		for _, note := range notes {
			notesTo(t)(note)
		}
	})
}

// Fault injects a fault into the requests to all brokers, as Server.Fault does. It also takes kill,
// pause, isolate, slow-disk and fail-disk, as in "kill api=EndTxn for=2s" or "pause topic=orders".
//
// After kill, pause and isolate, writes with acks=all, commits and transactions wait for the broker as on Kafka, for at most
// broker.session.timeout.ms (9 s). A killed broker keeps its partitions and groups for that whole time, and serves no client
// of the test. Options.Properties can shorten that time.
//
// A killed broker starts again when the fault ends, unless the test has started or stopped it since.
// Its entry in Servers is stale until Start or StartAll renews it, so use the methods of Cluster.
// The waits, sends and resets of that entry still apply to the cluster. The rules outlast restarts.
//
// Sends, reads and waits avoid a broker that is paused or isolated. A send fails if its leader
// cannot write to its disk, or is killed during the write, because a retry could store a duplicate.
//
// Stop, Kill and Crash work during any fault, and a rule for the disk does not affect the shutdown.
// A pause ends with its broker, but the other faults last: Start returns an error during fail-disk,
// and waits during isolate.
func (c *Cluster) Fault(t testing.TB, rule string) {
	t.Helper()
	s := c.anyServer()
	if s == nil {
		t.Fatalf("fault %q: no broker runs", rule)
	}
	s.Fault(t, rule)
}

// faults holds the fault rules of a broker or a cluster, the proxy that applies them, and the state for the last notes.
type faults struct {
	rules fault.Set
	proxy atomic.Pointer[proxy.Proxy] // nil until the first rule
	own   sync.Map                    // the local addresses of this package's clients, which no rule affects

	founders []string // the addresses of a cluster's first brokers
	brokers  brokers

	used   atomic.Bool            // a client other than those of this package has sent a request
	killed atomic.Pointer[Server] // the last broker that the test itself has killed
	atKill atomic.Int64           // the clients' progress at that time
	reads  await.Reads
	steps  await.Journal

	harness atomic.Pointer[service.Harness] // nil until the first Run or EachFault

	logins   ownLogins
	failures failures
}

// add activates a rule for the requests before until is closed, and returns its id.
func (f *faults) add(ctx context.Context, s *Server, line string, until <-chan struct{}) (id string, err error) {
	rule, err := fault.Parse(line)
	switch {
	case err != nil:
		return "", err
	case rule.OfRegistry():
		return "", errors.New("brokertest has no rules for a schema registry: use oncelog dev --faults --schema-registry")
	case plaintextPort(s.properties) == "":
		return "", errNoPlaintext
	}
	if err := cmp.Or(f.brokers.Check(rule), rule.CheckForTest()); err != nil {
		return "", err
	}
	if err := f.prepare(ctx, s); err != nil {
		return "", err
	}
	if id, err = f.rules.AddUntil(rule, until); err == nil && strictmode.IsOn(s.properties) {
		err = unready.Skip(ctx, unready.Rule{Match: unready.Match(rule.Match), AtOnce: rule.AtOnce()}, s.reach())
	}
	if err != nil || !rule.AtOnce() {
		return id, err
	}
	return id, f.rules.Wait(ctx, id, 1)
}

var errNoPlaintext = errors.New("faults need PLAINTEXT as the first listener, without TLS or SASL")

// prepare makes the requests of clients meet the rules from now on.
func (f *faults) prepare(ctx context.Context, s *Server) error {
	switch {
	case plaintextPort(s.properties) == "":
		return errNoPlaintext
	case f.proxy.Load() != nil:
		return nil
	}
	return f.open(ctx, s)
}

// finish ends the rule id with its test, and returns the verdict of fault.Set.Judge.
func (f *faults) finish(ctx context.Context, id string) (notes []string, err error) {
	isReading := func(b *broker.Broker) bool { return f.brokers.rig.State(b.NodeID()) != "paused" }
	isReachable := slices.ContainsFunc(f.brokers.ByHealth(), isReading) // otherwise a client may have tried in vain
	err = f.rules.Finish(ctx, id)
	return f.rules.Judge(id, err, isReachable && !f.used.Load())
}

// open starts the proxy, unless a parallel test is faster.
func (f *faults) open(ctx context.Context, s *Server) error {
	f.rules.Tell(s.Events())
	stalls, err := proxy.StallsOf(&f.brokers, s.properties)
	if err != nil {
		return err
	}
	private := memnet.New()
	config := proxy.Config{
		Upstream: append([]string{s.Address()}, f.founders...), Dial: s.dialOwn,
		Listen: "127.0.0.1:0", Listener: private.Listen, Faults: &f.rules, Inside: &f.brokers, Stalls: stalls,
	}
	p, err := proxy.Open(config)
	if err != nil {
		return err
	}
	// Requests name topics by their ids. The proxy learns those from metadata, which connected clients have already.
	client, err := kgo.NewClient(kgo.SeedBrokers(p.Address()), kgo.Dialer(private.Dial), kgo.ClientID(await.ClientID))
	if err == nil {
		_, err = client.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())
		client.Close()
	}
	if err != nil || !f.proxy.CompareAndSwap(nil, p) {
		return errors.Join(err, p.Close())
	}
	return nil
}

// Close closes the broker as broker.Broker.Close does. If ctx has ended already, that kills it. A test that does so gets a
// note at its end if no client has written or committed progress since. It returns an error if a rule has killed s.
func (s *Server) Close(ctx context.Context) error {
	if s.stale.Load() {
		return errStale
	}
	if ctx.Err() != nil {
		s.recordKill()
	}
	if wasClosed := s.closed.Swap(true); s.inCluster && !wasClosed {
		return s.faults.brokers.rig.Stop(ctx, s.NodeID())
	}
	return s.Broker.Close(ctx)
}

// recordKill records that s is being killed, for the check at the end of the test.
func (s *Server) recordKill() {
	s.faults.killed.Store(s)
	s.faults.atKill.Store(s.faults.progress())
}

// close stops the proxy, if there is one, and reports a kill that no client can have noticed.
func (f *faults) close() error {
	f.noteKill()
	if p := f.proxy.Swap(nil); p != nil {
		defer f.brokers.restarts.Wait()
		return errors.Join(f.endBrokerFaults(), p.Close())
	}
	return nil
}
