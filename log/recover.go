package log

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"

	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/log/vfs"
)

// Open opens or creates the partition log in dir. It checks the entries of the segments that are not known to be
// flushed, usually only the active one, and truncates the log at the first entry that is missing or damaged; see
// docs/internals/format/log.md.
//
// Errors: ErrNewerFormat, ErrCorrupt if synced data is damaged, file system errors.
func Open(dir string, cfg Config, opts Options) (*Log, error) {
	opts.FS = cmp.Or(opts.FS, vfs.OS)
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	l := &Log{
		dir:     filepath.Clean(dir),
		fs:      opts.FS,
		logger:  opts.Logger,
		permits: opts.Permits,
		cfg:     cfg.withDefaults(),
		writer:  iomutex.New(),
		syncer:  iomutex.New(),
		cleaner: iomutex.New(),
	}
	l.handles = newHandles(l.fs, l.reportError, l.markSyncFailed)
	l.writer.Lock()
	err := l.recover(opts.RewriteUnsynced)
	l.writer.Unlock()
	if err == nil {
		err = l.repairStart(opts.OnlyMember)
	}
	if err != nil {
		l.tasks.Wait()
		l.releaseWriterState(&l.w)
		return nil, errors.Join(fmt.Errorf("open log %s: %w", dir, err), l.handles.close())
	}
	l.handles.closeIdle() // those that the recovery has read
	return l, nil
}

// recover loads the log from its directory, creating that if necessary, repairs it after a crash, and makes it
// readable. If rewrite is true, it first rewrites all data that is not known to be on disk.
func (l *Log) recover(rewrite bool) error {
	l.fs = vfs.LastWithParent(l.fs, l.dir)
	fresh, err := l.makeDirectory()
	if err != nil {
		return err
	}
	if fresh { // there is nothing to read
		r := recovery{log: l, fresh: true, view: view{boundary: &Boundary{}}, stateLoaded: true, state: state{producers: newProducers()}}
		return r.run(nil)
	}
	m, err := l.readMeta()
	if err != nil {
		return err
	}
	bases, err := l.removeLeftovers(m)
	if err != nil {
		return err
	}
	if err := l.rewriteUnsynced(bases, rewrite); err != nil {
		return err
	}
	if err := l.recoverFrom(m, bases); err != nil {
		return err
	}
	return l.readApplied()
}

// recoverFrom rebuilds the log's state from the meta file m and the uncompacted segments, whose base offsets are bases,
// and makes it visible to readers.
func (l *Log) recoverFrom(m meta, bases []int64) (err error) {
	l.meta = m
	boundary := m.boundary
	r := recovery{
		log: l, next: boundary.NextOffset, index: boundary.Index, term: boundary.Term,
		view: view{boundary: &boundary, start: m.start},
	}
	if r.view.clean, err = l.cleanSegments(m); err != nil {
		return err
	}
	return r.run(bases)
}

// makeDirectory creates the log's directory if it does not exist, and reports whether it did so. The directory becomes
// durable with the first sync of one of its files; nothing in it is acknowledged as durable before that.
func (l *Log) makeDirectory() (fresh bool, err error) {
	err = l.fs.Mkdir(l.dir, dirPerm)
	switch {
	case errors.Is(err, fs.ErrExist):
		return false, nil
	case errors.Is(err, fs.ErrNotExist):
		err = l.fs.MkdirAll(l.dir, dirPerm)
	}
	return err == nil, err
}

// readMeta reads the meta file, which records where the log begins and its compacted segments, and completes a snapshot
// installation that a crash interrupted. It returns the zero value if the file does not exist.
func (l *Log) readMeta() (meta, error) {
	b, found, err := readFile(l.fs, filepath.Join(l.dir, metaFile))
	if err != nil || !found {
		return meta{}, err
	}
	m, err := decodeMeta(b)
	if err != nil || m.install == nil {
		return m, err
	}
	if err := l.fs.SyncDir(l.dir); err != nil { // for the same reason as in removeLeftovers
		return m, err
	}
	return l.finishInstall(m)
}

func cleanName(generation uint32) string { return fmt.Sprintf("%s%08d", cleanDir, generation) }

// cleanSegments loads the compacted segments that m lists from their seal files, which summarize finished segments.
//
// Errors: those of readSeal, ErrCorrupt if a seal does not match m.
func (l *Log) cleanSegments(m meta) (list []*segment, err error) {
	dir := filepath.Join(l.dir, cleanName(m.generation))
	for _, c := range m.clean {
		s := emptySegment(dir, c.base)
		s.clean = true
		x, err := l.readSeal(s.files)
		if err != nil {
			return nil, err
		}
		if x.size != c.size || x.next != c.next {
			return nil, fmt.Errorf("%s: %d bytes up to offset %d, expected %d and %d: %w", s.files.seal, x.size, x.next, c.size, c.next, ErrCorrupt)
		}
		s.fillFromSeal(x)
		list = append(list, &s)
	}
	return list, nil
}

// A recovery walks the segments of the Raft part in order. index, term and next describe the end of the log recovered so far.
type recovery struct {
	log         *Log
	view        view
	index       uint64
	term        uint64
	next        int64
	state       state
	fresh       bool // the directory was just created
	stateLoaded bool // state is loaded, because the current segment is not trusted
	cut         bool // the log ends here; later segments are removed
	mustSync    bool // the process was killed, and a change of the members or the log start may not be synced
}

func (r *recovery) run(bases []int64) error {
	l := r.log
	for i, base := range bases {
		last := i == len(bases)-1
		if !r.stateLoaded && base < l.f.base && !last {
			trusted, err := r.trustSeal(base)
			if err != nil {
				return err
			}
			if trusted {
				continue
			}
		}
		if err := r.loadStateAt(base); err != nil {
			return err
		}
		if r.cut || base != r.next {
			if base <= l.f.base {
				return fmt.Errorf("%s was synced, but the log before it ends at offset %d: %w", filesOf(l.dir, base).log, r.next, ErrCorrupt)
			}
			if err := l.dropFrom(bases[i:]); err != nil {
				return err
			}
			break
		}
		end := int64(-1) // known only if the whole segment was synced
		if base < l.f.base && !last {
			end = bases[i+1]
		}
		if err := r.recoverSegment(base, last, end); err != nil {
			return err
		}
	}
	return r.finish()
}

// loadStateAt loads the producer state and the leader epochs as of offset base, where the first segment that recovery
// must scan begins. Later calls do nothing.
func (r *recovery) loadStateAt(base int64) error {
	if r.stateLoaded {
		return nil
	}
	r.stateLoaded = true
	v := r.view
	v.active = segment{base: base, active: true}
	p, err := r.log.producersAt(&v, base)
	if err != nil {
		return err
	}
	known := r.log.meta.epochs
	if n := len(v.sealed); n > 0 {
		known = v.sealed[n-1].sums.epochs
	}
	r.state = state{producers: p, epochs: known.capped(base), configured: r.index}
	return nil
}

// trustSeal adds the flushed segment at base to the recovered log from its seal file, a checksummed summary, without
// scanning its entries, and returns true. It returns false if the seal or a file is damaged; the segment must then be
// scanned.
//
// Errors: ErrCorrupt, ErrNewerFormat, file system errors.
func (r *recovery) trustSeal(base int64) (bool, error) {
	l := r.log
	if base != r.next {
		return false, fmt.Errorf("%s was synced, but the log before it ends at offset %d: %w", filesOf(l.dir, base).log, r.next, ErrCorrupt)
	}
	s := emptySegment(l.dir, base)
	s.firstIndex = r.index + 1
	x, err := l.readSeal(s.files)
	var last Row
	if err == nil {
		s.fillFromSeal(x)
		last, err = l.checkAgainstSeal(&s)
	}
	switch {
	case errors.Is(err, ErrNewerFormat), err != nil && !vanished(err):
		return false, err
	case err != nil:
		l.logger.Warn("a sealed segment is damaged; rebuilding it from its rows", "dir", l.dir, "error", err)
		return false, nil
	}
	r.index = s.lastIndex()
	r.term = last.Term
	r.next = s.next
	r.view.sealed = append(r.view.sealed, &s)
	return true, nil
}

// checkAgainstSeal runs the cheap checks of a finished segment against its seal, the stored summary (file sizes,
// transaction index, first and last entry), and returns the row of its last entry.
//
// Errors: ErrCorrupt, file system errors.
func (l *Log) checkAgainstSeal(s *segment) (last Row, err error) {
	sizes := map[string]int64{
		s.files.log:   s.size,
		s.files.rows:  int64(s.rows) * rowSize,
		s.files.index: s.sums.index.size,
		s.files.time:  s.sums.times.size,
	}
	for name, want := range sizes {
		info, err := l.fs.Stat(name)
		if err != nil {
			return last, err
		}
		if info.Size() != want {
			return last, fmt.Errorf("%s has %d bytes, expected %d: %w", name, info.Size(), want, ErrCorrupt)
		}
	}
	if _, err := l.abortedOf(s); err != nil {
		return last, err
	}
	if s.rows == 0 {
		return last, fmt.Errorf("%s has no rows: %w", s.files.rows, ErrCorrupt)
	}
	if _, err := l.readRow(s, s.firstIndex); err != nil {
		return last, err
	}
	if last, err = l.readRow(s, s.lastIndex()); err == nil && last.NextOffset() != s.next {
		err = fmt.Errorf("%s ends at offset %d, expected %d: %w", s.files.rows, last.NextOffset(), s.next, ErrCorrupt)
	}
	return last, err
}

// finish completes the recovery: it creates an active segment if there is none, makes the log visible to readers, and
// syncs or starts to sync the data that requires it.
func (r *recovery) finish() error {
	l, v := r.log, &r.view
	if !r.stateLoaded {
		if err := r.loadStateAt(r.next); err != nil {
			return err
		}
	}
	if v.active.files == nil || len(v.sealed) > 0 && v.sealed[len(v.sealed)-1].base == v.active.base {
		l.releaseWriterState(&l.w)
		if !r.fresh {
			if err := l.handles.discard(filesOf(l.dir, r.next).payload); err != nil {
				return err
			}
		}
		fresh, w, err := l.newSegment(r.next, r.index+1)
		if err != nil {
			return err
		}
		v.active, l.w = fresh, w
	}
	if l.f.base > v.active.base {
		return fmt.Errorf("the log ends in segment %d, but %d was synced: %w", v.active.base, l.f.base, ErrCorrupt)
	}
	v.lastTerm = r.term
	if v.start > 0 { // a crash may have occurred between writing the meta file and the next checkpoint
		r.state.epochs = r.state.epochs.trim(v.start)
	}
	l.mu.Lock() // after ResetTo, readers are running
	l.state, v.epochs = r.state, r.state.epochs
	l.unsynced.directory, l.unsynced.rows = true, v.active.rows > 0 // the previous process may not have synced them
	l.view.Store(v)
	l.mu.Unlock()
	if r.mustSync {
		return l.flush(true)
	}
	if len(l.unsynced.segments) > 0 {
		l.tasks.Go(l.flushSealedSegments)
	}
	return nil
}
