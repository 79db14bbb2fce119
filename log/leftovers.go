package log

import (
	"path/filepath"
	"slices"
	"strings"
)

// removeLeftovers removes the files that, according to the meta file m, are not part of the log, and returns the sorted
// base offsets of the remaining uncompacted segments. If the previous process was killed, the current meta file may not
// be synced yet. It is synced first, because a power failure would otherwise restore the older one, which still refers
// to the removed files.
func (l *Log) removeLeftovers(m meta) (bases []int64, err error) {
	entries, err := l.fs.ReadDir(l.dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		name := entry.Name()
		if base, ok := baseOf(name, logSuffix); ok && base >= m.boundary.NextOffset {
			bases = append(bases, base)
		}
	}
	slices.Sort(bases)
	removed := false
	for _, entry := range entries {
		if !l.isLeftover(m, bases, entry.Name()) {
			continue
		}
		if !removed {
			if err := l.fs.SyncDir(l.dir); err != nil {
				return nil, err
			}
		}
		removed = true
		if err := l.fs.RemoveAll(filepath.Join(l.dir, entry.Name())); err != nil {
			return nil, err
		}
	}
	if !removed {
		return bases, nil
	}
	return bases, l.fs.SyncDir(l.dir) // otherwise a later crash could restore them
}

// isLeftover reports whether the named file is left over from an unfinished operation or a removed segment. bases are
// the base offsets of the live segments.
func (l *Log) isLeftover(m meta, bases []int64, name string) bool {
	if strings.HasSuffix(name, tempSuffix) || name == installDir {
		return true
	}
	if strings.HasPrefix(name, cleanDir) {
		return m.generation == 0 || name != cleanName(m.generation)
	}
	if offset, ok := baseOf(name, snapshotSuffix); ok {
		return offset < m.boundary.NextOffset
	}
	for _, suffix := range []string{logSuffix, indexSuffix, timeSuffix, txnSuffix, rowSuffix, payloadSuffix, sealSuffix} {
		if base, ok := baseOf(name, suffix); ok {
			return !slices.Contains(bases, base)
		}
	}
	return false
}
