package nemesis

import (
	"context"
	"time"
)

// A Cluster is a set of brokers on which faults can be injected. Nodes are identified by their node.id.
type Cluster interface {
	// Nodes lists the brokers, whether they run or not.
	Nodes() []int32
	// Bootstrap returns the bootstrap addresses for clients.
	Bootstrap() []string

	// Kill kills a broker's process immediately, and returns when it has exited.
	Kill(node int32) error
	// Terminate shuts a broker down gracefully, and returns when it has exited.
	Terminate(node int32) error
	// Ended reports whether a broker has no running process.
	Ended(node int32) bool
	// Start restarts a broker that has exited, with its existing data.
	Start(node int32) error
	// AwaitServing waits until a broker that was started serves clients.
	AwaitServing(ctx context.Context, node int32) error
	// Pause suspends a process as SIGSTOP does, and Resume continues it.
	Pause(node int32) error
	Resume(node int32) error

	// Cut holds back the bytes from one broker to another, Slow delays them, and Heal removes all cuts and delays.
	Cut(from, to int32) error
	Slow(from, to int32, delay time.Duration) error
	Heal() error
}

// Members is a Cluster that brokers can join and leave.
type Members interface {
	Cluster
	// Add starts another broker, which joins the cluster, and returns when it serves clients; it may be retried after an
	// error. Remove moves the replicas of an added broker elsewhere, removes it from the cluster and stops it. The links
	// of an added broker cannot be cut.
	Add(ctx context.Context) (node int32, err error)
	Remove(ctx context.Context, node int32) error
}
