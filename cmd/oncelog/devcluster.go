package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/local"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/freeport"
	"github.com/oncelog/oncelog/replication/cluster"
)

// ownSettings are those that dev chooses itself for each of several brokers.
var ownSettings = []string{
	"node.id", "broker.id", "listeners", "advertised.listeners", "controller.listener.names", "controller.quorum.voters",
}

// nodes describes the brokers that dev runs in its own process: one with the properties as
// they are, or a cluster.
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

// plan is that of a cluster in the folder dir.
func (f *devFlags) plan(properties map[string]string, dir string) *local.Plan {
	return &local.Plan{
		Dir: dir, Properties: properties, Protocol: f.security.Protocol(),
		Port: f.port, HTTPPort: f.httpPort, Headless: f.headless, Faults: f.faults, Racks: f.racks,
	}
}

// setCommon adds to the properties what all brokers of a cluster share.
func (f *devFlags) setCommon(properties map[string]string, dir string) error {
	for _, name := range ownSettings {
		if value, ok := properties[name]; ok {
			return usage("the setting %s=%s cannot be used with --brokers %d: dev chooses it for each broker. To set it yourself, use oncelog serve", name, value, f.brokers)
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

// setRacks checks --racks, and sets the selector that sends consumers to their rack. The plan gives each broker its rack.
func (f *devFlags) setRacks(properties map[string]string) error {
	if f.racks == nil {
		return nil
	}
	for i, rack := range f.racks {
		f.racks[i] = strings.TrimSpace(rack)
	}
	switch rack, set := properties["broker.rack"]; {
	case f.brokers == 1:
		return usage("--racks needs --brokers 3 or 5; for one broker, set broker.rack")
	case len(f.racks) != f.brokers:
		return usage("--racks must name one rack for each of the %d brokers, not %d; brokers may share a rack", f.brokers, len(f.racks))
	case slices.Contains(f.racks, ""):
		return usage("--racks cannot have an empty name")
	case set:
		return usage("the setting broker.rack=%s cannot be used with --racks", rack)
	}
	setDefault(properties, "replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector")
	return nil
}

func setDefault(properties map[string]string, name, value string) {
	if _, configured := properties[name]; !configured {
		properties[name] = value
	}
}

// clusterIn is the id of the cluster of n brokers whose folders lie in dir, or a
// new one where there are none.
func clusterIn(dir string, n int) (clusterID string, err error) {
	if _, found, err := broker.ReadFolder(dir); err != nil {
		return "", err
	} else if found {
		return "", usage("%s holds the data of one broker: use --brokers 1, or another folder", dir)
	}
	folders, err := foldersIn(dir)
	if err != nil {
		return "", err
	}
	if len(folders) == 0 {
		return cluster.NewUUID().String(), nil
	}
	if len(folders) != n {
		return "", usage("%s holds the data of %d brokers, not %d: use --brokers %d, or another folder", dir, len(folders), n, len(folders))
	}
	return folders[0].ClusterID, nil
}

// refuseCluster refuses a single broker above the folders of several.
func refuseCluster(dir string) error {
	folders, err := foldersIn(dir)
	if err != nil || len(folders) == 0 {
		return err
	}
	return usage("%s holds the data of %d brokers: use --brokers %d, or another folder", dir, len(folders), len(folders))
}

// foldersIn lists the folders of brokers below dir: 1, 2 and so on.
func foldersIn(dir string) (folders []broker.Folder, err error) {
	for i := 1; ; i++ {
		folder, found, err := broker.ReadFolder(filepath.Join(dir, strconv.Itoa(i)))
		if err != nil || !found {
			return folders, err
		}
		folders = append(folders, folder)
	}
}

// holdFolder keeps a second dev off the folder of a cluster, and tells a later
// one that this one lives (see removeIfLeft).
func holdFolder(dir string) (io.Closer, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("log.dirs: %w", err)
	}
	held, err := vfs.OS.Lock(filepath.Join(dir, ".lock"))
	if err != nil {
		return nil, fmt.Errorf("log.dirs: folder %s: %w", dir, err)
	}
	return held, nil
}
