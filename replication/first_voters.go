package replication

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/oncelog/oncelog/log"
)

// The first entry of a group lists its first voters. Each of them writes it itself, so it is the only entry without a leader.

// DiscardIfNeverLed deletes the log of a partition that is not open, if it has at most the first entry. It reports whether the
// partition has no log afterwards. The replica keeps its term and its vote.
func (n *Node) DiscardIfNeverLed(id PartitionID) (isGone bool, err error) {
	dir := n.partitionDir(id)
	if _, err := n.cfg.FS.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	l, err := log.Open(dir, log.Config{Retention: log.Unlimited, RetentionBytes: log.Unlimited}, log.Options{FS: n.cfg.FS, Logger: n.cfg.Logger})
	if err != nil {
		return false, fmt.Errorf("open log of %v: %w", id, err)
	}
	if l.LastIndex() > 1 {
		return false, l.Close()
	}
	return true, l.Remove()
}

// FirstVoters returns the sorted voters of the first entry, or nil if the log does not have that entry.
func (p *Partition) FirstVoters() ([]int32, error) {
	l := p.Log()
	if l.LastIndex() == 0 || l.FirstIndex() > 1 {
		return nil, nil
	}
	row, err := l.Row(1)
	if err != nil {
		return nil, err
	}
	payload, err := l.Payload(row, nil)
	if err != nil {
		return nil, err
	}
	members, err := decodeMembers(payload)
	return union(votersOf(members)), err
}
