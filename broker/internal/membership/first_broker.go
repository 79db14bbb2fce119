package membership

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

type onlyBrokerKey struct{}

// WithOnlyBroker returns a context for the start of a broker that has never had others beside it. It then waits for an existing
// cluster only if its settings say so.
func WithOnlyBroker(ctx context.Context) context.Context {
	return context.WithValue(ctx, onlyBrokerKey{}, true)
}

// JoinsExisting reports whether this broker must copy the metadata from other brokers, rather than found a new cluster
// if its log is empty. A first broker with an empty disk waits briefly for an existing cluster to connect.
//
// Errors: that of ctx; those of the file system.
func (m *Member) JoinsExisting(ctx context.Context) (bool, error) {
	s := m.cfg.Settings
	switch {
	case !m.cfg.Plan.Founds(s.NodeID):
		return true, nil
	case !m.cfg.Plan.Joins || len(m.cfg.Plan.Voters) > 1:
		return false, nil
	}
	for node := range m.knownNodes() {
		if node != s.NodeID { // the cluster has grown
			return true, nil
		}
	}
	_, err := m.cfg.FS.Stat(filepath.Join(m.dir, replication.PartitionID{TopicID: cluster.MetadataTopicID}.String()))
	isOnly := ctx.Value(onlyBrokerKey{}) != nil && s.Values["oncelog.founding.wait.ms"] == ""
	if !errors.Is(err, fs.ErrNotExist) || s.FoundingWait == 0 || isOnly {
		return false, ignoreNotExist(err)
	}
	return m.awaitExistingCluster(ctx, s.FoundingWait)
}

// forgetOtherFounders discards the voters of an earlier start that never had a controller, if the configuration names others now.
// A new cluster needs all its voters, so a wrong list could otherwise not be corrected.
func (m *Member) forgetOtherFounders() error {
	plan, id := m.cfg.Plan, replication.PartitionID{TopicID: cluster.MetadataTopicID}
	if !plan.Joins || !plan.Founds(m.nodeID()) {
		return nil
	}
	first, err := m.cfg.FS.Stat(filepath.Join(m.dir, id.String(), firstSegment))
	if err != nil || first.Size() > 0 { // this spares an ordinary start from opening the log twice
		return ignoreNotExist(err)
	}
	voters := plan.VoterIDs()
	if len(voters) == 0 {
		voters = []int32{m.nodeID()}
	}
	return m.node.DiscardOtherFounders(id, voters, func() error {
		m.cfg.Logger.Info("no cluster was founded with the earlier voters; using those that are configured now", "voters", voters)
		m.stored.Nodes = nil
		return rememberNodes(m.cfg.FS, m.dir, nil)
	})
}

// firstSegment is the file with the first batches of the metadata, which are never deleted.
const firstSegment = "00000000000000000000.log"

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// awaitExistingCluster reports whether a broker of an existing cluster dials this one within wait, and if so, stores
// that broker's address. Brokers dial a member that is down about once a second.
func (m *Member) awaitExistingCluster(ctx context.Context, wait time.Duration) (bool, error) {
	m.cfg.Logger.Warn("this broker has no data, so it waits for a cluster that it may belong to before it founds a new one. "+
		"If it is the only broker, set oncelog.founding.wait.ms=0 (KAFKA_ONCELOG_FOUNDING_WAIT_MS=0)",
		"oncelog.founding.wait.ms", wait.Milliseconds())
	select {
	case <-time.After(wait):
		return false, nil
	case <-ctx.Done():
		return false, ctx.Err()
	case caller := <-m.guard.callers:
		m.cfg.Logger.Info("an existing cluster has this broker as a member; joining it", "peer", caller.ID, "address", caller.Address)
		nodes := m.cfg.Plan.VoterAddresses()
		nodes[caller.ID] = caller.Address
		if err := rememberNodes(m.cfg.FS, m.dir, nodes); err != nil { // without them, the next start would found a cluster
			return false, err
		}
		m.setKnownNodes(nodes)
		return true, nil
	}
}
