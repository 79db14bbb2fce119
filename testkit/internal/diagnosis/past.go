package diagnosis

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/connfail"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// A past holds the part of the history that matters to one group, since the last reset. Each list has the oldest first.
type past struct {
	*commonPast

	removals        []*history.Event // of members
	rebalances      []*history.Event // their beginnings
	rejectedJoins   []*history.Event // without those that clients recover from
	rejectedCommits []*history.Event

	ineffective map[progress.Place][]*history.Event // commits in transactions that are aborted or open
	advances    map[progress.Place]int64            // when each committed offset last changed, in Unix nanoseconds
	stepsBack   map[progress.Place]stepBack         // the newest commits that have lowered the offsets
	stabilized  int64                               // when the last rebalance ended

	transactionalIDs map[string]bool // that have sent offsets of the group
}

// A commonPast holds the part of the history that matters to all groups, since the last reset. It is collected once.
type commonPast struct {
	closed         []*history.Event // requests of any client for which the broker has closed the connection
	unknownTopics  []*history.Event // requests of any client for the metadata of a topic that did not exist
	missingRetries []*history.Event // of any client, see history.IsMissingRetry

	timedOutIDs map[string]bool // the transactional ids of any client whose transactions have timed out
	libraries   *history.Libraries
	firstWrites map[string]int64 // when each topic got its first record, if the events show it

	history    *history.History
	hits       []*history.Hit              // of all fault rules
	rejections map[string][]*history.Event // by group
}

// A stepBack holds a commit, and the next one, which has a lower offset.
type stepBack struct{ from, to *history.Commit }

func commonPastOf(h *history.History) *commonPast {
	c := &commonPast{
		missingRetries: h.MissingRetries(), timedOutIDs: map[string]bool{}, libraries: h.Libraries(), firstWrites: h.FirstWrites(),
		history: h, hits: h.Hits(), rejections: map[string][]*history.Event{},
	}
	for _, f := range history.After(h.Fences, h.LastReset()) {
		c.timedOutIDs[f.TransactionalID] = c.timedOutIDs[f.TransactionalID] || !f.ByClient
	}
	for _, r := range history.After(h.Rejections, h.LastReset()) {
		if r.Remnant != history.OldMember && r.StoredLate() == nil {
			c.add(r.Event)
		}
	}
	return c
}

// add adds the rejection e.
func (c *commonPast) add(e *history.Event) {
	c.rejections[e.Group] = append(c.rejections[e.Group], e)
	if e.Action == connfail.Version {
		c.closed = append(c.closed, e)
	}
	isUnknownTopic := e.API == kmsg.Metadata.Int16() && e.Code == kerr.UnknownTopicOrPartition.Code
	if isTool := strings.HasPrefix(e.Client, "oncelog"); isUnknownTopic && !isTool {
		c.unknownTopics = append(c.unknownTopics, e)
	}
}

func pastOf(common *commonPast, group string) past {
	g, reset := common.history.Group(group), common.history.LastReset()
	p := past{
		commonPast: common, removals: history.After(g.Removals, reset), rebalances: history.After(g.Rebalances, reset),
		stepsBack: map[progress.Place]stepBack{}, transactionalIDs: map[string]bool{},
		ineffective: map[progress.Place][]*history.Event{}, advances: map[progress.Place]int64{},
	}
	if e := history.Last(g.Changes, func(e *history.Event) bool { return e.State == progress.Stable && e.Action == "" }); e.After(reset) {
		p.stabilized = e.At
	}
	for id, commits := range g.Commits {
		p.addCommits(progress.Place(id), history.After(commits, reset))
	}
	for _, e := range common.rejections[group] {
		p.addRejection(e)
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

func (p *past) addRejection(e *history.Event) {
	switch kmsg.Key(e.API) {
	case kmsg.OffsetCommit, kmsg.TxnOffsetCommit:
		p.rejectedCommits = append(p.rejectedCommits, e)
	case kmsg.FindCoordinator, kmsg.JoinGroup, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat:
		err := kerr.ErrorForCode(e.Code)
		if recovers := kerr.IsRetriable(err) || slices.Contains(rejoinErrors, err); !recovers {
			p.rejectedJoins = append(p.rejectedJoins, e)
		}
	}
}
