package local

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"time"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// Brokers controls the brokers of one cluster, wherever they run. Here implements it for brokers in this process, and
// package processes for one process per broker.
type Brokers interface {
	rig.Brokers  // operations of commands and the nemesis
	proxy.Inside // operations of fault rules
	proxy.Targets

	// Outages returns the record of the outages that rules and commands have caused.
	Outages() *rig.Outages
	// Process returns the state of a broker's process, such as Running, and its process id.
	Process(node int32) (state string, pid int)
	// Replica returns a broker's replica of a partition, or nil if it has none or cannot be inspected.
	Replica(node int32, topic string, partition int32) console.Copy
	// Reset deletes all topics, groups and transactions, through a running broker, and restores base.
	Reset(ctx context.Context, base fixture.Base) error
	// ResetTo resets like Reset, and then loads a fixture while clients are held back.
	ResetTo(ctx context.Context, s Start) error
	// Clear deletes the records of all topics through a running broker, and returns the notes of broker.Broker.Clear.
	Clear(ctx context.Context) (notes []string, err error)
	// MoveClock advances the cluster's clock through a running broker, and returns how far it is then ahead. If by is 0,
	// it only reads the clock.
	MoveClock(ctx context.Context, by time.Duration) (ahead time.Duration, err error)
	// SchemaRegistry returns the handler of a schema registry that stores its schemas in the cluster.
	SchemaRegistry(logger *slog.Logger) http.Handler
}

// The states of a broker's process.
const (
	Running  = "running"
	Starting = "starting"
	Paused   = "paused"
	Ended    = "ended"
)

// Here implements Brokers for the brokers in this process.
type Here struct{ *rig.Rig }

var _ Brokers = Here{}

// Process returns the state of a broker, and the id of this process, or 0 if the broker has ended.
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

func (h Here) Reset(ctx context.Context, base fixture.Base) error {
	for _, b := range h.Brokers() {
		return base.Reset(ctx, b)
	}
	return ErrNoneRuns
}

func (h Here) ResetTo(ctx context.Context, s Start) error {
	for _, b := range h.Brokers() {
		return s.replace(ctx, b)
	}
	return ErrNoneRuns
}

// Clear implements Brokers.
func (h Here) Clear(ctx context.Context) (notes []string, err error) {
	b := h.Healthy()
	if b == nil {
		return nil, ErrNoneRuns
	}
	return b.Clear(ctx)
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
