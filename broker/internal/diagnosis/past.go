package diagnosis

import (
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/connfail"
	"github.com/oncelog/oncelog/broker/internal/history"
	"github.com/oncelog/oncelog/broker/internal/progress"
)

// A past holds the part of the history that matters to one group, since the last reset. Each list has the oldest first.
type past struct {
	removals        []*history.Event // of members
	rebalances      []*history.Event // their beginnings
	rejectedJoins   []*history.Event // without those that clients recover from
	rejectedCommits []*history.Event
	closed          []*history.Event // requests of any client for which the broker has closed the connection
	unknownTopics   []*history.Event // requests of any client for the metadata of a topic that did not exist
	missingRetries  []*history.Event // of any client, see history.IsMissingRetry

	timedOutIDs map[string]bool                     // the transactional ids of any client whose transactions have timed out
	ineffective map[progress.Place][]*history.Event // commits in transactions that are aborted or open
	advances    map[progress.Place]int64            // when each committed offset last changed, in Unix nanoseconds
	stepsBack   map[progress.Place]stepBack         // the newest commits that have lowered the offsets
	stabilized  int64                               // when the last rebalance ended
	libraries   *history.Libraries
	firstWrites map[string]int64 // when each topic got its first record, if the events show it

	history          *history.History
	hits             []*history.Hit  // of all fault rules
	transactionalIDs map[string]bool // that have sent offsets of the group
}

// A stepBack holds a commit, and the next one, which has a lower offset.
type stepBack struct{ from, to *history.Commit }

func pastOf(h *history.History, group string) past {
	g, reset := h.Group(group), h.LastReset()
	p := past{
		removals: history.After(g.Removals, reset), rebalances: history.After(g.Rebalances, reset),
		firstWrites: h.FirstWrites(), stepsBack: map[progress.Place]stepBack{}, missingRetries: h.MissingRetries(),
		libraries: h.Libraries(), timedOutIDs: map[string]bool{},
		history: h, hits: h.Hits(), transactionalIDs: map[string]bool{},
		ineffective: map[progress.Place][]*history.Event{}, advances: map[progress.Place]int64{},
	}
	if e := history.Last(g.Changes, func(e *history.Event) bool { return e.State == progress.Stable && e.Action == "" }); e.After(reset) {
		p.stabilized = e.At
	}
	for _, f := range history.After(h.Fences, reset) {
		p.timedOutIDs[f.TransactionalID] = p.timedOutIDs[f.TransactionalID] || !f.ByClient
	}
	for id, commits := range g.Commits {
		p.addCommits(progress.Place(id), history.After(commits, reset))
	}
	for _, r := range history.After(h.Rejections, reset) {
		if r.Remnant != history.OldMember && r.StoredLate() == nil {
			p.addRejection(r.Event, group)
		}
	}
	return p
}

func (p *past) addCommits(place progress.Place, commits []*history.Commit) {
	offset := int64(0)
	for _, c := range commits {
		if c.TransactionalID != "" {
			p.transactionalIDs[c.TransactionalID] = true
		}
		if !c.TookEffect() {
			p.ineffective[place] = append(p.ineffective[place], c.Event)
		} else if c.Offset != offset { // a timer also commits an offset that has not changed
			offset, p.advances[place] = c.Offset, c.At
		}
	}
	if from, to := history.LastStepBack(commits); to != nil && to.At == p.advances[place] {
		p.stepsBack[place] = stepBack{from, to}
	}
}

// rejoinErrors lists the errors after which a client joins again by itself, apart from the retriable ones.
var rejoinErrors = []error{kerr.UnknownMemberID, kerr.FencedMemberEpoch, kerr.RebalanceInProgress, kerr.MemberIDRequired}

func (p *past) addRejection(e *history.Event, group string) {
	err := kerr.ErrorForCode(e.Code)
	if e.Action == connfail.Version {
		p.closed = append(p.closed, e)
	}
	switch kmsg.Key(e.API) {
	case kmsg.Metadata:
		if isTool := strings.HasPrefix(e.Client, "oncelog"); errors.Is(err, kerr.UnknownTopicOrPartition) && !isTool {
			p.unknownTopics = append(p.unknownTopics, e)
		}
	case kmsg.OffsetCommit, kmsg.TxnOffsetCommit:
		if e.Group == group {
			p.rejectedCommits = append(p.rejectedCommits, e)
		}
	case kmsg.FindCoordinator, kmsg.JoinGroup, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat:
		if recovers := kerr.IsRetriable(err) || slices.Contains(rejoinErrors, err); e.Group == group && !recovers {
			p.rejectedJoins = append(p.rejectedJoins, e)
		}
	}
}
