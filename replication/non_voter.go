package replication

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log"
)

var errNonVoter = errors.New("this replica votes once a leader has brought it up to date")

// A replica that is no voter by its own log does not vote. It may have been a member
// before, with a log that was removed since. A candidate with an old list of members
// would still ask it, and its vote could elect a leader that lacks committed records.
//
// Neither does a replica that began with an empty log and is still catching up, also after
// a restart. Its log passes through the members of long ago, which may name it as a voter,
// or as the only one.
//
// It may vote as soon as a leader has brought it up to date (receiveToRestoreVote), not
// only when its log has the entry that makes it a voter. If that leader dies before the
// entry arrives, the vote may be needed for a majority.

// isNonVoter says whether a replica that starts is no voter by its own log.
func isNonVoter(c raft.Configuration, self int32) bool { return !slices.Contains(votersOf(c), self) }

// hasEntry says whether the log holds an entry of exactly this index and term.
func (s *store) hasEntry(index, term uint64) bool {
	if b := s.log.Boundary(); b.Index == index {
		return index > 0 && b.Term == term
	}
	row, err := s.log.Row(index)
	return err == nil && row.Term == term
}

// membersIn reads the newest members from a log, before Raft runs on it.
func membersIn(l *log.Log) (raft.Configuration, error) {
	for index := l.LastIndex(); index >= l.FirstIndex() && index > 0; index-- {
		row, err := l.Row(index)
		if err != nil {
			return raft.Configuration{}, err
		}
		if row.Kind != log.KindConfiguration {
			continue
		}
		data, err := l.Payload(row, nil)
		if err != nil {
			return raft.Configuration{}, err
		}
		return decodeMembers(data)
	}
	if c := l.Boundary().Configuration; len(c) > 0 {
		return decodeMembers(c)
	}
	return raft.Configuration{}, nil
}
