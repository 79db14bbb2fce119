package consumer

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A Commit identifies the member and the partitions of an offset commit.
type Commit struct {
	MemberID      string
	InstanceID    *string
	Epoch         int32 // of the member, or the generation of a classic one
	Transactional bool
	Version       int16 // of the request
	Partitions    []Partition
}

// CheckCommit returns an error unless the offsets may be committed. A member with an older epoch may commit for
// partitions that it has held since that epoch.
//
// Errors: GroupIDNotFound for a share group, UnknownMemberID, UnsupportedVersion; StaleMemberEpoch, or IllegalGeneration for a classic
// member and for TxnOffsetCommit below version 6. Source: ConsumerGroup.validateOffsetCommit, KIP-1319.
func (g *Group) CheckCommit(r Commit) error {
	if g.Share {
		return fmt.Errorf("%s is a share group, which has no committed offsets: %w", g.ID, kerr.GroupIDNotFound)
	}
	if r.Epoch < 0 && len(g.members) == 0 {
		return nil // from an admin, or a consumer that assigns its partitions itself
	}
	if r.Transactional && r.Epoch == -1 && r.MemberID == "" && r.InstanceID == nil {
		return nil
	}
	m := g.members.Get(r.MemberID)
	switch {
	case m == nil:
		return g.unknownMember(r.MemberID)
	case !r.Transactional && m.Classic == nil && r.Version < 9:
		return fmt.Errorf("a member of the new protocol needs OffsetCommit version 9, but sent %d: %w", r.Version, kerr.UnsupportedVersion)
	case r.Epoch == m.Epoch:
		return nil
	case r.Epoch < m.Epoch && m.hadSince(r.Epoch, r.Partitions):
		return nil
	}
	return m.stale(r.Epoch, r.Transactional && r.Version < 6)
}

// hadSince reports whether the member has held all the partitions since epoch or earlier.
func (m *Member) hadSince(epoch int32, partitions []Partition) bool {
	for _, p := range partitions {
		since, ok := m.Assigned.since(p)
		if !ok {
			since, ok = m.Revoking.since(p)
		}
		if !ok || epoch < since {
			return false
		}
	}
	return true
}

func (m *Member) stale(epoch int32, asGeneration bool) error {
	code := kerr.StaleMemberEpoch
	if m.Classic != nil || asGeneration {
		code = kerr.IllegalGeneration
	}
	return fmt.Errorf("member %s sent epoch %d, but has %d: %w", m.ID, epoch, m.Epoch, code)
}

// CheckFetch returns an error unless the member may read the committed offsets. A request without a member comes from
// an admin client and is allowed. So is any request for a share group, which has no offsets.
//
// Errors: UnknownMemberID, StaleMemberEpoch, IllegalGeneration for a classic member. Source:
// ConsumerGroup.validateOffsetFetch.
func (g *Group) CheckFetch(memberID *string, epoch int32) error {
	if g.Share || memberID == nil && epoch < 0 {
		return nil
	}
	var id string
	if memberID != nil {
		id = *memberID
	}
	m := g.members.Get(id)
	switch {
	case m == nil:
		return g.unknownMember(id)
	case m.Epoch != epoch:
		return m.stale(epoch, false)
	}
	return nil
}
