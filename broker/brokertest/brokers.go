package brokertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/inject"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/internal/iomutex"
)

// brokers implements proxy.Inside for a single broker or a cluster. Rules act in the proxy's goroutines, so they use
// this list of the brokers, and never Cluster.Servers, which tests read without a lock.
type brokers struct {
	rig      rig.Rig           // runs the brokers of a cluster; empty for a single broker
	voters   int               // the number of a cluster's first brokers; 0 for a single broker
	note     func(text string) // writes to the log of the test that has started the cluster
	holds    inject.Holds
	restarts sync.WaitGroup

	mu      sync.Mutex // guards members
	members []*member  // sorted by node id
}

// Check returns an error if the rule cannot be carried out.
func (b *brokers) Check(rule fault.Rule) error {
	nodes := b.Nodes()
	switch {
	case !rule.Act.Inside():
		return nil
	case rule.Act == fault.Clock:
		return errors.New("brokertest does not support clock as a rule: use Server.Clock")
	case rule.Act == fault.Isolate && len(nodes) == 1:
		return errors.New("isolate needs other brokers: use StartCluster with 3 brokers")
	case b.voters == 0 && (rig.IsOutage(rule.Act) || rule.Act == fault.SlowDisk || rule.Act == fault.FailDisk):
		return fmt.Errorf("%s needs a Cluster: use StartCluster, which can also start a single broker", rule.Act)
	}
	return rig.CheckTarget(rule, nodes)
}

// Do injects the fault of a rule that Check accepts.
func (b *brokers) Do(ctx context.Context, rule fault.Rule, e fault.Event) (string, proxy.End, error) {
	switch rule.Act {
	case fault.HoldCoordinator, fault.HoldMarkers:
		return b.holds.Begin(rule, e)
	case fault.Expire:
		outcome, err := inject.Expire(ctx, b.ByHealth(), e.TransactionalID)
		return outcome, nil, err
	}
	return b.breakBroker(ctx, rule, e)
}

// Target implements proxy.Targets.
func (b *brokers) Target(ctx context.Context, e fault.Event) (int32, error) {
	return inject.Target(ctx, b, e)
}

// State implements proxy.Targets.
func (b *brokers) State(node int32) string { return b.rig.State(node) }

// add appends a broker that does not run yet.
func (b *brokers) add(node int32, options Options) *member {
	m := &member{id: node, brokers: b, lifecycle: iomutex.New()}
	m.options.Store(&options)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.members = append(b.members, m)
	return m
}

func (b *brokers) truncate(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.members = b.members[:n]
}

func (b *brokers) all() []*member {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.members)
}

// Nodes returns the ids of the brokers, whether they run or not, except those that were removed.
func (b *brokers) Nodes() (all []int32) {
	for _, m := range b.all() {
		if !m.removed.Load() {
			all = append(all, m.id)
		}
	}
	return all
}

// ByHealth returns the running brokers, as rig.Rig.ByHealth does.
func (b *brokers) ByHealth() []*broker.Broker {
	if b.voters > 0 {
		return b.rig.ByHealth()
	}
	if s := b.anyAlive(); s != nil {
		return []*broker.Broker{s.Broker}
	}
	return nil
}

// anyAlive returns a broker that runs, preferably one without a fault, or nil.
func (b *brokers) anyAlive() (found *Server) {
	healthy := b.rig.Healthy()
	for _, m := range b.all() {
		if s := m.alive(); s != nil && (found == nil || s.Broker == healthy) {
			found = s
		}
	}
	return found
}

// current returns the broker for an operation on the whole cluster: that of s or, if a rule has
// killed or impaired s, the one of anyAlive.
func (s *Server) current() *broker.Broker {
	b := &s.faults.brokers
	if other := b.anyAlive(); other != nil && s.inCluster && (s.stale.Load() || b.all()[s.NodeID()-1].isImpaired()) {
		return other.Broker
	}
	return s.Broker
}

// A holdFunc has the signature of Options.HoldTransaction.
type holdFunc = func(ctx context.Context, transactionalID, topic string, partition int32)

// withHolds returns a function that calls the test's own, which may be nil, and then waits while a rule holds the transaction.
func (s *Server) withHolds(own holdFunc) holdFunc {
	return func(ctx context.Context, transactionalID, topic string, partition int32) {
		if own != nil {
			own(ctx, transactionalID, topic, partition)
		}
		s.faults.brokers.holds.Await(ctx, s.configuredID(), transactionalID, topic, partition)
	}
}

// endBrokerFaults ends the lasting faults of brokers that have been stopped. A closed proxy would not end them, so their
// tests would wait in vain.
func (f *faults) endBrokerFaults() error {
	f.brokers.holds.Close()
	ctx, cancel := context.WithTimeout(context.Background(), faultTime)
	defer cancel()
	for _, r := range f.rules.List() {
		if !r.Rule.Act.Inside() || r.Matched < r.Rule.Nth {
			continue
		}
		if err := f.rules.Finish(ctx, r.ID); ctx.Err() != nil { // any other error is a verdict, which the rule's test gets at its end
			return err
		}
	}
	return nil
}
