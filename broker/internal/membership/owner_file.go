package membership

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/log/vfs"
)

const (
	// formatName is the file that records the version and the owner of a data directory.
	formatName = "oncelog.json"
	// formatVersion is the newest layout of a data directory that this release supports.
	formatVersion = 2
)

// ErrNewerFormat is returned if the data directory was written by a newer release.
var ErrNewerFormat = errors.New("broker: directory written by a newer version of oncelog")

// A format is the content of the format file, which identifies the owner of a data directory. The file is described in
// docs/internals/format/data-directory.md.
type format struct {
	Version   int    `json:"version"`
	NodeID    int32  `json:"node.id"`
	ClusterID string `json:"cluster.id,omitempty"` // empty for a single broker
	// Nodes holds the last known addresses of the cluster's nodes. It is empty until this node has learned that the cluster exists.
	Nodes map[int32]string `json:"nodes,omitempty"`
	// A new directory of a cluster gets these three fields. They are never read: nodeGate always
	// applies its requirements. After a downgrade, a program that reads them would skip a
	// requirement whose field is missing.
	PermissionRequired       bool `json:"permission.required,omitempty"`
	BothListenersRequired    bool `json:"both.listeners.required,omitempty"`
	SecondPermissionRequired bool `json:"second.permission.required,omitempty"`

	// grown is set if a single broker, which founded the cluster alone, accepts other brokers from now on.
	grown bool
}

// checkFormat rejects a data directory that belongs to a newer release, or to another node or cluster than want. It
// returns the directory's format, and a function mark that creates or updates the format file. The caller must call
// mark before it writes any record to the directory.
//
// Errors: ErrNewerFormat.
func checkFormat(files vfs.FS, dir string, want format) (f format, mark func() error, err error) {
	f, found, err := readFormat(files, dir)
	if err != nil {
		return f, nil, err
	}
	switch {
	case !found, f.NodeID == want.NodeID && f.ClusterID == "" && want.grown:
		want.Version, want.Nodes = formatVersion, f.Nodes
		joins := want.ClusterID != ""
		want.PermissionRequired = joins
		want.BothListenersRequired, want.SecondPermissionRequired = joins, joins
		return want, func() error { return writeFormat(files, dir, want) }, nil
	case f.NodeID == want.NodeID && f.ClusterID == want.ClusterID:
		return f, func() error { return nil }, nil
	}
	return f, nil, f.mismatch(dir, want)
}

// remembersOthersThan reports whether the format file lists a node that is not in nodes.
func (f format) remembersOthersThan(nodes []int32) bool {
	for node := range f.Nodes {
		if !slices.Contains(nodes, node) {
			return true
		}
	}
	return false
}

// mismatch returns an error that explains why dir, whose format is f, does not belong to the node and cluster of want.
func (f format) mismatch(dir string, want format) error {
	switch {
	case f.NodeID != want.NodeID:
		return fmt.Errorf("%s belongs to node.id %d, not %d", dir, f.NodeID, want.NodeID)
	case f.ClusterID == "":
		return fmt.Errorf("%s belongs to a single broker; a broker of cluster.id %q needs an empty directory, or its own", dir, want.ClusterID)
	case want.ClusterID == "":
		return fmt.Errorf("%s belongs to a node of cluster.id %q: controller.quorum.voters must name the nodes of that cluster", dir, f.ClusterID)
	}
	return fmt.Errorf("%s belongs to cluster.id %q, not %q: set that cluster.id, or use another directory", dir, f.ClusterID, want.ClusterID)
}

// rememberNodes stores the addresses of the cluster's nodes in the format file of dir, if that exists.
func rememberNodes(files vfs.FS, dir string, nodes map[int32]string) error {
	f, found, err := readFormat(files, dir)
	if err != nil || !found || maps.Equal(f.Nodes, nodes) {
		return err
	}
	f.Nodes = nodes
	return writeFormat(files, dir, f)
}

// readFormat reads the format file of dir. found is false if there is none. It returns ErrNewerFormat if the file's
// version is not supported.
func readFormat(files vfs.FS, dir string) (f format, found bool, err error) {
	name := filepath.Join(dir, formatName)
	text, err := settings.ReadFile(files, name)
	if errors.Is(err, fs.ErrNotExist) {
		return f, false, nil
	}
	if err != nil {
		return f, false, err
	}
	if err := json.Unmarshal(text, &f); err != nil {
		return f, false, fmt.Errorf("%s: %w", name, err)
	}
	if f.Version > formatVersion {
		return f, true, fmt.Errorf("%s has version %d, but this program supports only %d: %w", name, f.Version, formatVersion, ErrNewerFormat)
	}
	return f, true, nil
}

// writeFormat atomically and durably replaces the format file of dir with content.
func writeFormat(files vfs.FS, dir string, content format) error {
	text, err := json.Marshal(content)
	if err != nil {
		return err
	}
	part := filepath.Join(dir, formatName+".part")
	f, err := files.OpenFile(part, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(append(text, '\n'), 0)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, files.Remove(part))
	}
	if err := files.Rename(part, filepath.Join(dir, formatName)); err != nil {
		return err
	}
	// the directory itself may be new
	return vfs.SyncTogether(func() error { return files.SyncDir(dir) }, func() error { return files.SyncDir(filepath.Dir(dir)) })
}

// wantedFormat returns the identity that the format file in this node's data directory must record: the node id and, if the
// node is or may become part of a larger cluster, the cluster id.
func (m *Member) wantedFormat() format {
	p, s := m.cfg.Plan, m.cfg.Settings
	if !p.Joins {
		return format{NodeID: s.NodeID}
	}
	return format{NodeID: s.NodeID, ClusterID: s.ClusterID, grown: len(p.Voters) <= 1 && p.Founds(s.NodeID)}
}

// ReadOwner returns the node and the cluster that own the data directory dir. ClusterID is empty for a single broker. found is
// false if dir is not a broker's data directory.
//
// Errors: ErrNewerFormat.
func ReadOwner(files vfs.FS, dir string) (nodeID int32, clusterID string, found bool, err error) {
	f, found, err := readFormat(files, dir)
	return f.NodeID, f.ClusterID, found, err
}
