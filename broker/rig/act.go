package rig

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/inject"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/log/vfs"
)

var (
	_ proxy.Inside  = (*Rig)(nil)
	_ proxy.Targets = (*Rig)(nil)
)

// Check returns an error if the fault rule has no valid target among the brokers that r runs.
func (r *Rig) Check(rule fault.Rule) error { return CheckTarget(rule, r.Nodes()) }

// CheckTarget returns an error if the fault rule names a broker that is not in nodes, isolates the only broker, or
// needs a target broker and names none.
func CheckTarget(rule fault.Rule, nodes []int32) error {
	node := rule.Match.Node
	switch {
	case node != nil && !slices.Contains(nodes, *node):
		return NoBroker(*node, nodes)
	case rule.Act == fault.Isolate && len(nodes) == 1:
		return errAlone
	case rule.AtOnce() && slices.Contains(targetedActs, rule.Act) && node == nil && rule.Match.Topic == "" && len(nodes) > 1:
		return fmt.Errorf("%s needs node= (one of %s), or topic= and partition= for the leader of that partition", rule.Act, names(nodes))
	}
	return nil
}

var errAlone = errors.New("there is no other broker to isolate this one from: start more, with oncelog dev --brokers 3")

// NoBroker returns the error that node is not among the broker IDs nodes.
func NoBroker(node int32, nodes []int32) error {
	return fmt.Errorf("broker %d does not exist; the brokers are %s", node, names(nodes))
}

func names(nodes []int32) string {
	var all []string
	for _, node := range nodes {
		all = append(all, fmt.Sprint(node))
	}
	return strings.Join(all, ", ")
}

// targetedActs are the acts that apply to a single broker.
var targetedActs = []fault.Act{fault.Kill, fault.Pause, fault.Isolate, fault.SlowDisk, fault.FailDisk}

// Do injects the fault of rule, triggered by the event e, into the brokers that r runs. It returns a description of the
// outcome and, for a lasting fault, a function that ends it.
func (r *Rig) Do(ctx context.Context, rule fault.Rule, e fault.Event) (string, proxy.End, error) {
	switch rule.Act {
	case fault.HoldCoordinator, fault.HoldMarkers:
		return r.holds.Begin(rule, e)
	case fault.Expire:
		outcome, err := inject.Expire(ctx, r.ByHealth(), e.TransactionalID)
		return outcome, nil, err
	case fault.Clock:
		outcome, err := r.passTime(ctx, rule.By)
		return outcome, nil, err
	}
	node, err := r.Target(ctx, e)
	if err != nil {
		return "", nil, err
	}
	m, err := r.find(node)
	if err != nil {
		return "", nil, err
	}
	switch rule.Act {
	case fault.SlowDisk:
		return m.addDiskFault(fmt.Sprintf("each write and sync takes %v longer", rule.By), &diskFault{delay: rule.By})
	case fault.FailDisk:
		if rule.As == "full" {
			full := []vfs.Rule{{Op: vfs.OpWrite, Error: vfs.ENOSPC}, {Op: vfs.OpPreallocate, Error: vfs.ENOSPC}}
			return m.addDiskFault("each write fails because the disk is full", &diskFault{errors: full})
		}
		broken := []vfs.Rule{{Op: vfs.OpWrite, Error: vfs.EIO}, {Op: vfs.OpSync, Error: vfs.EIO}}
		return m.addDiskFault("each write and sync fails", &diskFault{errors: broken})
	}
	return r.outages.Begin(r, rule.Act, node)
}

// Target returns the ID of the broker that a fault applies to: the node of e, the only broker, or the leader of e's
// first partition.
func (r *Rig) Target(ctx context.Context, e fault.Event) (int32, error) {
	return inject.Target(ctx, r, e)
}

// A diskFault is what one rule does to the disk of a broker.
type diskFault struct {
	delay  time.Duration // of each write and sync
	errors []vfs.Rule
}

// addDiskFault adds f to the broker's disk, and returns an outcome text that includes what, and a
// function that removes it.
func (m *member) addDiskFault(what string, f *diskFault) (string, proxy.End, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.faults = append(m.faults, f)
	m.applyDiskFaultsLocked()
	return fmt.Sprintf("disk of broker %d: %s", m.id.Load(), what), func(context.Context) (string, error) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.faults = slices.DeleteFunc(m.faults, func(other *diskFault) bool { return other == f })
		m.applyDiskFaultsLocked()
		return fmt.Sprintf("the disk of broker %d works again", m.id.Load()), nil
	}, nil
}

// applyDiskFaultsLocked passes all disk faults to the disk, unless they are suspended. Their delays
// add up, and an operation that several of them fail gets the error of the oldest.
func (m *member) applyDiskFaultsLocked() {
	var all diskFault
	for _, f := range m.faults {
		if m.suspensions == 0 {
			all.delay, all.errors = all.delay+f.delay, append(all.errors, f.errors...)
		}
	}
	m.disk.SetRules(all.errors...)
	if all.delay != m.delay { // new rules release the operations that wait
		m.delay = all.delay
		m.slowDisk.SetRules(vfs.Rule{Op: vfs.OpWrite, Delay: m.delay}, vfs.Rule{Op: vfs.OpSync, Delay: m.delay})
	}
}

// suspendDiskFaults lets the disk work until restore is called, so that a broker that is ending
// does not wait for it.
func (m *member) suspendDiskFaults() (restore func()) {
	add := func(n int) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.suspensions += n
		m.applyDiskFaultsLocked()
	}
	add(1)
	return func() { add(-1) }
}

// suspendDiskFaultsAfter is like suspendDiskFaults, but takes effect only when ctx ends.
func (m *member) suspendDiskFaultsAfter(ctx context.Context) (restore func()) {
	suspended := make(chan func(), 1)
	stop := context.AfterFunc(ctx, func() { suspended <- m.suspendDiskFaults() })
	return func() {
		if !stop() {
			(<-suspended)()
		}
	}
}

// hasDiskFault reports whether a disk fault is active.
func (m *member) hasDiskFault() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.faults) > 0
}

// passTime advances the cluster's clock by the given duration, and returns a description of the outcome.
func (r *Rig) passTime(ctx context.Context, by time.Duration) (string, error) {
	b := r.Healthy()
	if b == nil {
		return "", errors.New("no broker is running")
	}
	return fmt.Sprintf("the clock jumped forward by %v", by.Round(time.Millisecond)), b.PassTime(ctx, by)
}
