package broker

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// The configuration of a cluster's first broker names no other broker, even after the cluster has grown. So with an
// empty disk, its configuration does not show whether it must found a cluster or join one.

// joinsExisting reports whether this broker must copy the metadata from other brokers, rather than found a new cluster
// if its log is empty. A first broker with an empty disk waits briefly for an existing cluster to connect.
//
// Errors: that of ctx; those of the file system.
func (b *Broker) joinsExisting(ctx context.Context, s *settings) (bool, error) {
	switch {
	case !b.plan.founds(s.nodeID):
		return true, nil
	case !b.plan.joins || len(b.plan.voters) > 1:
		return false, nil
	}
	for node := range b.knownNodes() {
		if node != s.nodeID { // the cluster has grown
			return true, nil
		}
	}
	_, err := b.cfg.FS.Stat(filepath.Join(b.dir, replication.PartitionID{TopicID: cluster.MetadataTopicID}.String()))
	if !errors.Is(err, fs.ErrNotExist) || s.foundingWait == 0 {
		return false, ignoreNotExist(err)
	}
	return b.awaitExistingCluster(ctx, s.foundingWait)
}

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// awaitExistingCluster reports whether a broker of an existing cluster dials this one within wait, and if so, stores
// that broker's address. Brokers dial a member that is down about once a second.
func (b *Broker) awaitExistingCluster(ctx context.Context, wait time.Duration) (bool, error) {
	b.logger.Info("this broker has no metadata; it founds a new cluster unless an existing one connects to it first",
		"oncelog.founding.wait.ms", wait.Milliseconds())
	select {
	case <-time.After(wait):
		return false, nil
	case <-ctx.Done():
		return false, ctx.Err()
	case caller := <-b.guard.callers:
		b.logger.Info("an existing cluster has this broker as a member; joining it", "peer", caller.id, "address", caller.address)
		nodes := b.plan.voterAddresses()
		nodes[caller.id] = caller.address
		if err := rememberNodes(b.cfg.FS, b.dir, nodes); err != nil { // without them, the next start would found a cluster
			return false, err
		}
		b.setKnownNodes(nodes)
		return true, nil
	}
}
