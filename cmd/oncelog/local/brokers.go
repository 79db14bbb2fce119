package local

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"time"

	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
)

// Brokers are those of one cluster, wherever they run, and what can be done to them: Here
// has them in this process, package processes in one each.
type Brokers interface {
	rig.Brokers  // what commands do, and the nemesis
	proxy.Inside // what fault rules do

	// Outages are what rules and commands have done to these brokers.
	Outages() *rig.Outages
	// Process says what a broker's process does, and its process id.
	Process(node int32) (state string, pid int)
	// Replica is a broker's copy of a partition. nil: it has none, or nobody can look.
	Replica(node int32, topic string, partition int32) console.Copy
	// Reset deletes all topics, groups and transactions. It asks a broker that runs.
	Reset(ctx context.Context) error
	// ResetTo does the same, and has the brokers start from a fixture while their clients wait.
	ResetTo(ctx context.Context, s Start) error
	// MoveClock moves the clock of the cluster ahead, 0 not at all, and says how far it is ahead then. It asks a broker that runs.
	MoveClock(ctx context.Context, by time.Duration) (ahead time.Duration, err error)
	// SchemaRegistry is one that keeps its schemas in the cluster.
	SchemaRegistry(logger *slog.Logger) http.Handler
}

// What the process of a broker does.
const (
	Running  = "running"
	Starting = "starting"
	Paused   = "paused"
	Ended    = "ended"
)

// Here are brokers of this process.
type Here struct{ *rig.Rig }

var _ Brokers = Here{}

// Process is this process for all.
func (h Here) Process(node int32) (state string, pid int) {
	if h.Starting(node) {
		return Starting, os.Getpid()
	}
	switch h.State(node) {
	case "down":
		return Ended, 0
	case "paused":
		return Paused, os.Getpid()
	}
	return Running, os.Getpid()
}

func (h Here) Replica(node int32, topic string, partition int32) console.Copy {
	b := h.Broker(node)
	if b == nil {
		return nil
	}
	if replica, ok := b.Replica(topic, partition); ok {
		return replica
	}
	return nil
}

func (h Here) Reset(ctx context.Context) error {
	for _, b := range h.Brokers() {
		return b.Reset(ctx)
	}
	return ErrNoneRuns
}

func (h Here) ResetTo(ctx context.Context, s Start) error {
	for _, b := range h.Brokers() {
		return s.replace(ctx, b)
	}
	return ErrNoneRuns
}

func (h Here) MoveClock(ctx context.Context, by time.Duration) (ahead time.Duration, err error) {
	b := h.Healthy()
	if b == nil {
		return 0, ErrNoneRuns
	}
	if by > 0 {
		err = b.PassTime(ctx, by)
	}
	return b.ClockAhead(), err
}
