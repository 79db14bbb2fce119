package replication

import "github.com/oncelog/oncelog/log"

// isSyncDue reports whether the entries just written must be synced before they are acknowledged: with fsync=always
// after every write except an only member's first no-op, otherwise every flush.messages records. It advances the count
// for flush.messages, so the caller must sync if it returns true.
func (s *store) isSyncDue() bool {
	if s.syncAlways {
		return !s.isFirstTerm()
	}
	limit := s.config.Load().FlushMessages
	if limit <= 0 {
		return false
	}
	end := s.log.EndOffset()
	if end-s.synced < limit {
		return false
	}
	s.synced = end
	return true
}

// isFirstTerm reports whether the entry just written is the no-op that begins the first term of the only member. That
// entry promises nothing, and is synced with the next one. A later no-op commits all entries before it, which may not
// be synced yet.
func (s *store) isFirstTerm() bool {
	last := s.entries[len(s.entries)-1]
	return last.Kind == log.KindNoop && last.Index == firstNoop && s.isOnlyMember.Load()
}

// firstNoop is the index after the first configuration.
const firstNoop = 2
