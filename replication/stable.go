package replication

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/oncelog/oncelog/internal/iomutex"
)

// The keys that hashicorp/raft keeps in its stable store.
const (
	keyCurrentTerm  = "CurrentTerm"
	keyLastVoteTerm = "LastVoteTerm"
	keyLastVoteCand = "LastVoteCand"
)

// errNotFound has the exact text that hashicorp/raft checks for.
var errNotFound = errors.New("not found")

// stable implements raft.StableStore for one group; it keeps the term and the vote in the group's slot. It is used by
// Raft's main goroutine and by readmitIfCaughtUp.
//
// Raft panics if it cannot store a term, so that error is not returned. Instead fail takes the group offline, and from
// then on none of the group's messages leave the node (see groupTransport). A vote that cannot be stored is refused.
type stable struct {
	slots        *slots
	slot         *slot
	fail         func(error)
	isOnlyVoter  func() bool
	checkVote    func(term uint64, candidate []byte) error // rejects a vote that must not be stored
	upcomingVote func(term uint64) (candidate []byte)      // returns the vote that will follow a new term, if any
	enterTerm    func(term uint64, candidate []byte)       // called when both are stored

	mu     iomutex.Mutex // guards the fields below; held while the slot is written
	value  hardState     // the state that Raft believes to be stored
	staged uint64        // vote term, waiting for its candidate
}

func newStable(s *slots, v *slot, g *group) *stable {
	value, t := v.value, g.transport
	value.term = g.partition.termFrom(value.term)
	checkVote := func(term uint64, candidate []byte) error {
		if node, _ := candidateNode(candidate); node != t.self {
			return nil // the request was checked when it arrived
		}
		err := t.checkCampaign(term) // Raft's own timer may have started the campaign
		if err != nil {
			t.campaign.end() // without its own vote, Raft counts none
		}
		return err
	}
	return &stable{
		slots: s, slot: v, mu: iomutex.New(), value: value,
		fail: t.store.markFailed, isOnlyVoter: t.store.isOnlyVoter.Load, checkVote: checkVote,
		upcomingVote: g.upcomingVote, enterTerm: g.enterTerm,
	}
}

// clearUncleanShutdown clears the unclean-shutdown mark in memory. The change reaches the disk with the next save.
func (s *stable) clearUncleanShutdown() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.value.uncleanShutdown = false
}

// markComplete durably clears the slot's marks that the replica's log may be incomplete. A write error takes the group offline.
func (s *stable) markComplete() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.value.uncleanShutdown = false
	s.value.catchingUp = false
	if err := s.slots.save(s.slot, s.value); err != nil {
		s.fail(fmt.Errorf("store that the log is complete: %w", err))
	}
}

// SetUint64 implements raft.StableStore. It saves the current term, or stages the term of a vote until Set supplies the
// candidate. An only voter saves its term later, together with its vote. A write error takes the group offline instead
// of being returned.
func (s *stable) SetUint64(key []byte, val uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch string(key) {
	case keyCurrentTerm:
		if val == s.value.term {
			return nil
		}
		s.value.term = val
		if s.isOnlyVoter() {
			return nil // no other node leads in any term, and this one stores its vote before it leads
		}
		s.saveTermLocked()
		return nil
	case keyLastVoteTerm:
		s.staged = val
		return nil
	default:
		return fmt.Errorf("stable store has no key %q", key)
	}
}

// saveTermLocked saves the new term in s.value. If a vote will follow, the same write saves it too. It stays out of s.value
// until Raft gives it.
func (s *stable) saveTermLocked() {
	next := s.value
	candidate := s.upcomingVote(next.term)
	if candidate != nil {
		next.voteTerm, next.candidate = next.term, string(candidate)
	}
	if err := s.slots.save(s.slot, next); err != nil {
		s.fail(fmt.Errorf("store term %d: %w", next.term, err))
		return
	}
	s.enterTerm(next.term, candidate)
}

// Set implements raft.StableStore. It durably saves a vote for the candidate val, with the term that SetUint64 staged.
// It fails if this replica may not cast that vote.
func (s *stable) Set(key, val []byte) error {
	if string(key) != keyLastVoteCand {
		return fmt.Errorf("stable store has no key %q", key)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkVote(s.staged, val); err != nil {
		return err
	}
	next := s.value
	next.voteTerm, next.candidate = s.staged, string(val)
	if next == s.slot.value { // it was saved with its term
		s.value = next
		return nil
	}
	if err := s.slots.save(s.slot, next); err != nil {
		err = fmt.Errorf("store vote of term %d: %w", s.staged, err)
		s.fail(err)
		return err
	}
	s.value = next
	return nil
}

// GetUint64 implements raft.StableStore. It returns the current term or the term of the last vote, which is 0 if there
// was none, and errNotFound for any other key.
func (s *stable) GetUint64(key []byte) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch string(key) {
	case keyCurrentTerm:
		return s.value.term, nil
	case keyLastVoteTerm:
		return s.value.voteTerm, nil
	default:
		return 0, errNotFound
	}
}

// Get implements raft.StableStore. It returns the candidate of the last vote, or errNotFound if this replica has never voted.
func (s *stable) Get(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if string(key) != keyLastVoteCand || s.value.candidate == "" {
		return nil, errNotFound
	}
	return []byte(s.value.candidate), nil
}

// candidateNode decodes the node id from a candidate's name in a vote, and reports whether the name is valid.
func candidateNode(name []byte) (int32, bool) {
	if len(name) != 4 {
		return -1, false
	}
	return int32(binary.BigEndian.Uint32(name)), true
}
