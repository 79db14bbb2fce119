package replication

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/oncelog/oncelog/log"
)

// DiscardOtherFounders deletes the log of a partition that is not open, if it only names the founders of its group, and these are
// not voters. No leader has written to such a log, so the replica is then as one with an empty disk. It keeps its term. before is
// called first, and its error prevents the deletion.
func (n *Node) DiscardOtherFounders(id PartitionID, voters []int32, before func() error) error {
	dir := n.partitionDir(id)
	if _, err := n.cfg.FS.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	l, err := log.Open(dir, log.Config{Retention: log.Unlimited, RetentionBytes: log.Unlimited}, log.Options{FS: n.cfg.FS, Logger: n.cfg.Logger})
	if err != nil {
		return fmt.Errorf("open log of %v: %w", id, err)
	}
	if l.LastIndex() != 1 || l.LastTerm() != 1 {
		return l.Close()
	}
	members, _, err := readUnapplied(l)
	if err != nil || slices.Equal(union(votersOf(members)), union(voters)) {
		return errors.Join(err, l.Close())
	}
	if err := before(); err != nil {
		return errors.Join(err, l.Close())
	}
	return l.Remove()
}
