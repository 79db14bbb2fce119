// Package inject carries out faults of transactions and brokers in this process, for the packages rig and brokertest.
package inject

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
)

// The outcomes of a kill and of its end, as formats for a node ID.
const (
	Killed    = "broker %d was killed"
	Restarted = "broker %d is running again"
	Unchanged = "broker %d stays as it is, because of another rule or a command"
)

// ErrClosed is the error of a fault that comes too late.
var ErrClosed = errors.New("the brokers are being closed")

var errNoID = errors.New("the request names no transactional id")

// A Cluster has the brokers that a fault can affect, as a rig.Rig does.
type Cluster interface {
	Nodes() []int32
	ByHealth() []*broker.Broker
}

// Target returns the ID of the broker that a fault applies to: the node of e, or the only broker of
// c, or the leader of e's first partition.
func Target(ctx context.Context, c Cluster, e fault.Event) (int32, error) {
	nodes := c.Nodes()
	switch {
	case e.Node >= 0:
		return e.Node, nil
	case len(nodes) == 1:
		return nodes[0], nil
	case len(e.Parts) > 0:
		for _, b := range c.ByHealth() { // a broker with a fault may still name a former leader
			if leader := b.Leader(ctx, e.Parts[0].Topic, max(e.Parts[0].Partition, 0)); leader >= 0 {
				return leader, nil
			}
		}
		return -1, fmt.Errorf("%s-%d does not exist, or has no leader at the moment", e.Parts[0].Topic, max(e.Parts[0].Partition, 0))
	}
	return -1, errors.New("no such broker")
}

// Expire aborts the transaction of txid as a timeout would, by trying each running broker until it finds the
// coordinator. It returns a description of the outcome.
func Expire(ctx context.Context, running []*broker.Broker, txid string) (string, error) {
	if txid == "" {
		return "", errNoID
	}
	for _, b := range running {
		if err := b.ExpireTransaction(ctx, txid); !errors.Is(err, kerr.NotCoordinator) {
			return fmt.Sprintf("the transaction of %s is aborted, and its producer fenced", txid), err
		}
	}
	return "", fmt.Errorf("%s has no coordinator at the moment", txid)
}
