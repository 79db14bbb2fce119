package serve

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/log/vfs"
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
		behind, err := f.ports.Address()
		if err != nil {
			return nil, err
		}
		n.Public = fmt.Sprintf("localhost:%d", f.port)
		properties["listeners"] = f.listener + "://" + behind
	}
	return []*local.Node{n}, nil
}

// plan returns the plan (ports, racks and shared properties) for a cluster with its data in dir.
func (f *devFlags) plan(properties map[string]string, dir string) *local.Plan {
	return &local.Plan{
		Dir: dir, Properties: properties, Listener: f.listener, Ports: &f.ports,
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
// unless the existing data belongs to a cluster of n brokers.
func clusterIn(dir string, n int) (clusterID string, err error) {
	if _, found, err := broker.ReadFolder(dir); err != nil {
		return "", err
	} else if found {
		return "", cli.Usage("%s holds the data of one broker: use --brokers 1, or another directory", dir)
	}
	stored, err := readCluster(dir)
	switch {
	case err != nil:
		return "", err
	case len(stored.dirs) == 0:
		return cluster.NewUUID().String(), nil
	case stored.size == n, len(stored.dirs) == n && slices.Max(stored.dirs) == n: // further brokers may have joined with oncelog serve
		return stored.id, nil
	}
	return "", cli.Usage("%s holds the data of %d brokers, not %d: use --brokers %d, or another directory", dir, stored.size, n, stored.size)
}

// refuseCluster returns a usage error if dir holds the data directories of a cluster, where a single broker must not start.
func refuseCluster(dir string) error {
	stored, err := readCluster(dir)
	if err != nil || len(stored.dirs) == 0 {
		return err
	}
	return cli.Usage("%s holds the data of %d brokers: use --brokers %d, or another directory", dir, stored.size, stored.size)
}

// A storedCluster is what an earlier run of dev with several brokers has left in its directory.
type storedCluster struct {
	id   string
	size int   // 3 or 5
	dirs []int // the brokers whose data directories exist; the others copy their data at the start
}

// readCluster reads the brokers' data directories below dir, which are named 1 to 5.
func readCluster(dir string) (storedCluster, error) {
	stored := storedCluster{size: 3}
	for node := 1; node <= 5; node++ {
		own := filepath.Join(dir, strconv.Itoa(node))
		owner, found, err := broker.ReadFolder(own)
		if err != nil {
			return stored, err
		}
		if !found {
			continue
		}
		if len(stored.dirs) > 0 && owner.ClusterID != stored.id {
			return stored, cli.Usage("the directories %d and %d in %s belong to different clusters: remove one of them", stored.dirs[0], node, dir)
		}
		peers, err := peersOf(own)
		if err != nil {
			return stored, err
		}
		if node > 3 || peers[4] != "" && peers[5] != "" {
			stored.size = 5
		}
		stored.id = owner.ClusterID
		stored.dirs = append(stored.dirs, node)
	}
	return stored, nil
}

// peersOf returns the addresses of the brokers that the data directory dir lists (docs/internals/format/data-directory.md).
func peersOf(dir string) (map[int]string, error) {
	text, err := os.ReadFile(filepath.Join(dir, "oncelog.json"))
	if err != nil {
		return nil, err
	}
	var format struct{ Nodes map[int]string }
	err = json.Unmarshal(text, &format)
	return format.Nodes, err
}

// lockDir creates and locks the directory of a cluster. The lock keeps a second dev out, and shows later runs that this
// one is alive (see tempdir.RemoveIfStale). Closing the result releases it.
func lockDir(dir string) (io.Closer, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("log.dirs: %w", err)
	}
	held, err := vfs.OS.Lock(filepath.Join(dir, ".lock"))
	if err != nil {
		return nil, fmt.Errorf("log.dirs: directory %s: %w", dir, err)
	}
	return held, nil
}
