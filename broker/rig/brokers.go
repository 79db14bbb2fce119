package rig

import (
	"context"
	"time"
)

// Brokers controls the brokers of one cluster by their node IDs. A Rig runs them in this process; other implementations
// may have a process for each. Pause, Isolate and Cut are idempotent.
type Brokers interface {
	// Nodes returns the IDs of all brokers, whether they run or not.
	Nodes() []int32
	// Bootstrap returns the bootstrap addresses for clients.
	Bootstrap() []string

	// Kill stops a broker as SIGKILL does, and Terminate as SIGTERM does.
	Kill(node int32) error
	Terminate(node int32) error
	// Ended reports whether a broker is not running.
	Ended(node int32) bool
	// Start restarts a stopped broker with its existing data. It returns before the broker serves; AwaitServing waits for that.
	Start(node int32) error
	AwaitServing(ctx context.Context, node int32) error

	// Pause blocks all network traffic to and from a broker, until Resume.
	Pause(node int32) error
	Resume(node int32) error
	// Isolate cuts a broker off from all others, until Rejoin. Clients still reach it.
	Isolate(node int32) error
	Rejoin(node int32) error

	// Cut blocks the traffic from one broker to another. Slow delays each byte of it. Heal undoes both, and Isolate, for
	// all brokers.
	Cut(from, to int32) error
	Slow(from, to int32, delay time.Duration) error
	Heal() error
	// Links describes the impaired links between brokers, such as "1->2 cut".
	Links() []string

	// State returns "down", "paused" or "isolated", or "" for a healthy broker.
	State(node int32) string
}

var _ Brokers = (*Rig)(nil)
