//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/log/vfs"
)

// dataDirectory is where a broker of brokertest keeps its partitions.
const dataDirectory = "data"

// A machine is the process and the disk of one broker. A start can take long, so it runs in the background and is
// retried until it succeeds, as by a service manager.
type machine struct {
	node    int32
	cluster *brokertest.Cluster
	logger  *slog.Logger
	holds   int           // number of faults that keep the broker down
	rules   []*[]vfs.Rule // the disk's active faults
	delays  []vfs.Rule    // the disk's normal latencies
	badDisk bool          // the disk has had a fault since the broker was started

	cancelStart context.CancelFunc
	startEnded  chan struct{} // the start's goroutine owns the broker and started until it closes this
	started     time.Time
}

// newMachine returns a handle that controls the process and disk of the running broker node. It applies delays as the
// disk's normal latencies.
func newMachine(c *brokertest.Cluster, node int32, delays []vfs.Rule, logger *slog.Logger) *machine {
	m := &machine{node: node, cluster: c, delays: delays, logger: logger.With("node", node)}
	m.cancelStart, m.startEnded = func() {}, make(chan struct{})
	m.applyRules()
	close(m.startEnded)
	return m
}

// server returns the broker, or nil while it is down or starting.
func (m *machine) server() *brokertest.Server {
	select {
	case <-m.startEnded:
		return m.cluster.Servers[m.node-1]
	default:
		return nil
	}
}

func (m *machine) start(ctx context.Context) {
	ctx, m.cancelStart = context.WithCancel(ctx)
	m.startEnded = make(chan struct{})
	m.badDisk = len(m.rules) > 0
	m.logger.Info("start")
	go func() {
		defer close(m.startEnded)
		for ctx.Err() == nil {
			err := m.cluster.Start(ctx, m.node)
			if err == nil {
				m.started = time.Now()
				return
			}
			m.logger.Info("the start failed", "error", err)
			sleep.For(ctx, 300*time.Millisecond)
		}
	}()
}

// abortStart cancels a start that is in progress, and waits for it to end.
func (m *machine) abortStart() {
	m.cancelStart()
	<-m.startEnded
}

// shutDown stops the broker cleanly. If that fails on a faulty disk, it kills the broker and returns nil.
func (m *machine) shutDown() error {
	if m.abortStart(); m.server() == nil {
		return nil
	}
	err := m.cluster.Stop(m.node)
	if err != nil && m.badDisk {
		m.logger.Info("the shutdown failed", "error", err)
		m.crash(vfs.Killed, 0)
		return nil
	}
	return err
}

// freeze makes the disk reject all changes, until its rules are applied again.
func (m *machine) freeze() {
	var frozen []vfs.Rule
	for _, op := range []vfs.Op{vfs.OpOpen, vfs.OpWrite, vfs.OpTruncate, vfs.OpRename, vfs.OpRemove, vfs.OpMkdir} {
		frozen = append(frozen, vfs.Rule{Op: op, Error: vfs.ErrCrashed})
	}
	m.cluster.Faults(m.node).SetRules(frozen...)
}

// crash kills the broker immediately, even during its start.
func (m *machine) crash(mode vfs.CrashMode, seed uint64) {
	if m.server() == nil { // an aborted start must not clean up
		m.freeze()
	}
	m.abortStart()
	disk := m.cluster.Faults(m.node)
	hurry := time.AfterFunc(time.Nanosecond, func() { disk.SetRules() }) // pending disk operations fail, and do not delay the kill
	m.cluster.Crash(m.node, mode, seed)
	hurry.Stop()
	synctest.Wait()
	m.applyRules()
}

// wipe replaces the disk of a broker that is down.
func (m *machine) wipe() {
	m.cluster.Wipe(m.node)
	m.applyRules()
}

// remove removes the directory of a partition from a broker that is down.
func (m *machine) remove(name string) error {
	disk := m.cluster.Faults(m.node)
	err := errors.Join(disk.RemoveAll(filepath.Join(dataDirectory, name)), disk.SyncDir(dataDirectory))
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a new disk is empty
		return fmt.Errorf("node %d: %w", m.node, err)
	}
	return nil
}

// segments returns the names of the log files in the directory of a partition, which need not exist.
func (m *machine) segments(directory string) (names []string, err error) {
	entries, err := m.cluster.Faults(m.node).ReadDir(filepath.Join(dataDirectory, directory))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".log" {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// addRules injects a disk fault until the returned function is called.
func (m *machine) addRules(rules ...vfs.Rule) (end func()) {
	m.rules = append(m.rules, &rules)
	m.badDisk = true
	m.applyRules()
	return func() {
		m.rules = slices.DeleteFunc(m.rules, func(r *[]vfs.Rule) bool { return r == &rules })
		m.applyRules()
	}
}

// delaysOf returns the rules that delay each of ops by delay.
func delaysOf(delay time.Duration, ops ...vfs.Op) (rules []vfs.Rule) {
	for _, op := range ops {
		rules = append(rules, vfs.Rule{Op: op, Delay: delay})
	}
	return rules
}

func (m *machine) applyRules() {
	var failures, delays []vfs.Rule
	for _, rules := range m.rules {
		for _, r := range *rules {
			if r.Error != nil {
				failures = append(failures, r)
			} else {
				delays = append(delays, r)
			}
		}
	}
	m.cluster.Faults(m.node).SetRules(slices.Concat(failures, delays, m.delays)...)
}
