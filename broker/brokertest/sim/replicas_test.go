//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/compare"
	"github.com/oncelog/oncelog/log/vfs"
)

// rebalanceInterval is the time between two checks for preferred leaders, in the plans that have them.
const rebalanceInterval = 3 * time.Second

// compareReplicas kills all brokers at the same moment and compares the replicas of every partition. It reports
// replica-differs, replica-behind for a replica that does not reach the end of the log, and replica-misplaced if the
// nodes that hold a partition differ from the metadata.
func (n *nemesis) compareReplicas(ctx context.Context) (found []verify.Anomaly, err error) {
	n.ledger.unsure = false // the cluster has settled
	states, err := n.look(ctx, n.nodes())
	if err != nil {
		return nil, err
	}
	unused, err := n.unusedSinceLoss(ctx, states)
	if err != nil {
		return nil, err
	}
	n.cluster.Network.HealAll() // without delays, no entry is in flight at the end
	if n.rebalances {
		synctest.Sleep(2 * rebalanceInterval) // a preferred leader that has just returned writes an entry when it is elected
	}
	synctest.Sleep(2 * time.Second) // followers learn of the last commit within a second
	for _, node := range n.nodes() {
		n.machines[node].freeze() // or the last brokers could elect a leader while the first are killed
	}
	for _, node := range n.nodes() {
		n.machines[node].crash(vfs.Killed, 0)
	}
	holders := map[string][]int32{} // by directory
	for _, node := range n.nodes() {
		names, err := compare.Partitions(n.cluster.Faults(node), dataDirectory)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			holders[name] = append(holders[name], node)
		}
	}
	for _, p := range sorted(states) {
		s := states[p]
		if unused[p] && len(holders[s.directory]) == 0 {
			continue
		}
		held := slices.DeleteFunc(holders[s.directory], func(node int32) bool {
			return !slices.Contains(s.replicas, node) && n.leftovers.has(node, s.directory)
		})
		if !slices.Equal(held, slices.Sorted(slices.Values(s.replicas))) {
			found = append(found, anomaly("replica-misplaced", "%v is on the nodes %v, want %v", p, held, s.replicas))
			continue
		}
		report, err := compareDirectories(n.cluster, s.directory, s.replicas)
		if err != nil {
			return found, fmt.Errorf("%v: %w", p, err)
		}
		for _, d := range report.Differences {
			found = append(found, anomaly("replica-differs", "%v: %v", p, d))
		}
		if !report.Settled {
			found = append(found, anomaly("replica-behind", "%v: %+v", p, report.Positions))
		}
	}
	return found, nil
}

// unusedSinceLoss returns the partitions that have lost their only replica, and have had no record since. Like new
// ones, they need no directory before their first record (decision 0207).
func (n *nemesis) unusedSinceLoss(ctx context.Context, states map[partition]state) (map[partition]bool, error) {
	unused := map[partition]bool{}
	for _, p := range n.ledger.emptied {
		if replicas := states[p].replicas; len(replicas) == 1 {
			end, err := n.operator.endOffset(ctx, replicas[0], p)
			if err != nil {
				return nil, fmt.Errorf("%v: %w", p, err)
			}
			unused[p] = end == 0
		}
	}
	return unused, nil
}

func compareDirectories(c *brokertest.Cluster, name string, nodes []int32) (report compare.Report, err error) {
	var replicas []compare.Replica
	for _, node := range nodes {
		l, openErr := log.Open(filepath.Join(dataDirectory, name), log.Config{}, log.Options{FS: c.Faults(node)})
		if openErr != nil {
			return report, openErr
		}
		defer func() { err = errors.Join(err, l.Close()) }()
		replicas = append(replicas, compare.Replica{Name: brokertest.HostName(node), Log: l})
	}
	return compare.Replicas(replicas), nil
}
