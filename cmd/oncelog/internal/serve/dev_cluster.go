package serve

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/local"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/freeport"
	"github.com/oncelog/oncelog/replication/cluster"
)

// ownSettings lists the settings that dev chooses itself for each broker of a cluster.
var ownSettings = []string{
	"node.id", "broker.id", "listeners", "advertised.listeners", "controller.listener.names", "controller.quorum.voters",
}

// nodes returns the configurations of the brokers that dev runs in its own process, with their data in dir: a single
// broker with the given properties, or a cluster.
func (f *devFlags) nodes(properties map[string]string, dir string) ([]*local.Node, error) {
	if f.brokers > 1 {
		if err := f.setCommon(properties, dir); err != nil {
			return nil, err
		}
		return f.plan(properties, dir).Nodes(f.brokers)
	}
	if err := refuseCluster(dir); err != nil {
		return nil, err
	}
	properties["log.dirs"] = dir
	n := &local.Node{Properties: properties}
	if !f.headless {
		n.HTTP = fmt.Sprintf("localhost:%d", f.httpPort)
	}
	if f.faults {
		behind, err := freeport.Address()
		if err != nil {
			return nil, err
		}
		n.Public = fmt.Sprintf("localhost:%d", f.port)
		properties["listeners"] = f.security.Protocol() + "://" + behind
	}
	return []*local.Node{n}, nil
}

// plan returns the plan (ports, racks and shared properties) for a cluster with its data in dir.
func (f *devFlags) plan(properties map[string]string, dir string) *local.Plan {
	return &local.Plan{
		Dir: dir, Properties: properties, Protocol: f.security.Protocol(),
		Port: f.port, HTTPPort: f.httpPort, Headless: f.headless, Faults: f.faults, Racks: f.racks,
	}
}

// setCommon adds the defaults that all brokers of a cluster share to properties: the cluster id and the replication
// factor. It fails if properties has a setting that dev chooses per broker.
func (f *devFlags) setCommon(properties map[string]string, dir string) error {
	for _, name := range ownSettings {
		if value, ok := properties[name]; ok {
			return cli.Usage("the setting %s=%s cannot be used with --brokers %d: dev chooses it for each broker. To set it yourself, "+
				"use oncelog serve", name, value, f.brokers)
		}
	}
	clusterID, err := clusterIn(dir, f.brokers)
	if err != nil {
		return err
	}
	setDefault(properties, "cluster.id", clusterID)
	setDefault(properties, "default.replication.factor", "3")
	return nil
}

// setRacks checks --racks and, if it was given, sets the default replica selector in properties to the one that sends
// consumers to their rack. It does not set broker.rack; the cluster's plan gives each broker its rack.
func (f *devFlags) setRacks(properties map[string]string) error {
	if f.racks == nil {
		return nil
	}
	for i, rack := range f.racks {
		f.racks[i] = strings.TrimSpace(rack)
	}
	switch rack, set := properties["broker.rack"]; {
	case f.brokers == 1:
		return cli.Usage("--racks needs --brokers 3 or 5; for one broker, set broker.rack")
	case len(f.racks) != f.brokers:
		return cli.Usage("--racks must name one rack for each of the %d brokers, not %d; brokers may share a rack", f.brokers, len(f.racks))
	case slices.Contains(f.racks, ""):
		return cli.Usage("--racks cannot have an empty name")
	case set:
		return cli.Usage("the setting broker.rack=%s cannot be used with --racks", rack)
	}
	setDefault(properties, "replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector")
	return nil
}

func setDefault(properties map[string]string, name, value string) {
	if _, configured := properties[name]; !configured {
		properties[name] = value
	}
}

// clusterIn returns the cluster id in the brokers' data directories below dir, or a new id if there are none. It fails
// unless the existing data belongs to exactly n brokers.
func clusterIn(dir string, n int) (clusterID string, err error) {
	if _, found, err := broker.ReadFolder(dir); err != nil {
		return "", err
	} else if found {
		return "", cli.Usage("%s holds the data of one broker: use --brokers 1, or another folder", dir)
	}
	dirs, err := dataDirsIn(dir)
	if err != nil {
		return "", err
	}
	if len(dirs) == 0 {
		return cluster.NewUUID().String(), nil
	}
	if len(dirs) != n {
		return "", cli.Usage("%s holds the data of %d brokers, not %d: use --brokers %d, or another folder", dir, len(dirs), n, len(dirs))
	}
	return dirs[0].ClusterID, nil
}

// refuseCluster returns a usage error if dir holds the data directories of a cluster, where a single broker must not start.
func refuseCluster(dir string) error {
	dirs, err := dataDirsIn(dir)
	if err != nil || len(dirs) == 0 {
		return err
	}
	return cli.Usage("%s holds the data of %d brokers: use --brokers %d, or another folder", dir, len(dirs), len(dirs))
}

// dataDirsIn reads the identities of the brokers' data directories below dir, which are named 1, 2 and so on. It stops
// at the first that is missing.
func dataDirsIn(dir string) (dirs []broker.Folder, err error) {
	for i := 1; ; i++ {
		identity, found, err := broker.ReadFolder(filepath.Join(dir, strconv.Itoa(i)))
		if err != nil || !found {
			return dirs, err
		}
		dirs = append(dirs, identity)
	}
}

// lockDir creates and locks the directory of a cluster. The lock keeps a second dev out, and shows later runs that this
// one is alive (see tempdir.RemoveIfStale). Closing the result releases it.
func lockDir(dir string) (io.Closer, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("log.dirs: %w", err)
	}
	held, err := vfs.OS.Lock(filepath.Join(dir, ".lock"))
	if err != nil {
		return nil, fmt.Errorf("log.dirs: folder %s: %w", dir, err)
	}
	return held, nil
}
