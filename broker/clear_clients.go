package broker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	sharestore "github.com/oncelog/oncelog/broker/share/store"
	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/txn"
)

// This file has the part of a clear that runs on the coordinators, and the notes about groups and transactions.

const (
	// clearMarkerTime is how long a clear waits for the markers of transactions that have ended. A fault can hold them back.
	clearMarkerTime = 2 * time.Second
	// clearMarkerPause is the time between two checks for them.
	clearMarkerPause = time.Millisecond
	// maxClearNotes limits the notes about groups, and those about transactions. One more counts the rest.
	maxClearNotes = 20
)

// localOpenTransactions waits for the markers of the transactions that have ended at this coordinator, and then returns
// the transactions that still block consumers.
func (b *core) localOpenTransactions(ctx context.Context, _ struct{}) ([]txn.Listed, error) {
	list := func(states ...string) ([]txn.Listed, error) {
		reply, err := b.txns.List(ctx, txn.ListRequest{States: append(states, "PrepareCommit", "PrepareAbort"), Duration: -1})
		return reply.Transactions, err
	}
	ending, err := list()
	for began := time.Now(); err == nil && len(ending) > 0 && time.Since(began) < clearMarkerTime; {
		if !sleep.For(ctx, clearMarkerPause) {
			return nil, ctx.Err()
		}
		var now []txn.Listed
		now, err = list()
		ending = slices.DeleteFunc(ending, func(t txn.Listed) bool { return !slices.Contains(now, t) })
	}
	if err != nil {
		return nil, err
	}
	return list("Ongoing")
}

// A groupPosition describes how far a group of any type has consumed its partitions.
type groupPosition struct {
	Group   string           `json:"group"`
	Share   bool             `json:"share,omitempty"`
	Streams bool             `json:"streams,omitempty"` // it is the group of a Kafka Streams application
	Running bool             `json:"running,omitempty"` // that application is not known to be closed
	Claimed []namedPartition `json:"claimed,omitempty"` // by its connected members; the index can be fetching.AnyIndex
	Offsets []groupOffset    `json:"offsets,omitempty"` // only if it has claims
	Gone    map[string]bool  `json:"gone,omitempty"`    // the client ids of its members, if none of them is connected to the coordinator
}

// A groupOffset is the first offset of a partition that a group has not committed or acknowledged.
type groupOffset struct {
	namedPartition
	Offset int64 `json:"offset"`
}

// shareGroupsOf returns the share groups that can get a note.
func shareGroupsOf(groups []groupPosition) (names []string) {
	for _, g := range groups {
		if g.Share && len(g.Claimed) > 0 {
			names = append(names, g.Group)
		}
	}
	return names
}

// localGroupPositions returns the positions of the groups that this broker coordinates.
func (b *core) localGroupPositions(ctx context.Context, _ struct{}) (groups []groupPosition, err error) {
	var listed kmsg.ListGroupsResponse
	if err := cmp.Or(b.groups.ListGroups(ctx, new(kmsg.ListGroupsRequest), &listed), kerr.ErrorForCode(listed.ErrorCode)); err != nil {
		return nil, fmt.Errorf("list the groups: %w", err)
	}
	for _, one := range listed.Groups {
		g := groupPosition{Group: one.Group, Share: one.GroupType == "share"}
		if err := b.fillGroupPosition(ctx, &g); err != nil {
			return nil, fmt.Errorf("group %s: %w", g.Group, err)
		}
		groups = append(groups, g)
	}
	return groups, nil
}

func (b *core) fillGroupPosition(ctx context.Context, g *groupPosition) error {
	claims, err := b.groups.ClaimsOfGroup(ctx, g.Group)
	if err != nil {
		return err
	}
	if err := b.fillApplication(ctx, g, claims); err != nil {
		return err
	}
	g.Gone = goneClients(claims)
	for _, claim := range claims {
		if claim.Gone && !g.Running { // it has ended without leaving, in this test or in an earlier one
			continue
		}
		for _, p := range claim.Partitions {
			g.Claimed = append(g.Claimed, namedPartition(p))
		}
	}
	if len(g.Claimed) == 0 { // it gets no note
		return nil
	}
	if g.Share {
		g.Offsets, err = b.acknowledgedOffsets(ctx, g.Group)
	} else {
		g.Offsets, err = b.committedOffsets(ctx, g.Group)
	}
	return err
}

// goneClients returns the client ids of the members, or nil if one of them is connected.
func goneClients(members []fetching.Claim) map[string]bool {
	clients := map[string]bool{}
	for _, m := range members {
		if !m.Gone {
			return nil
		}
		clients[m.Client] = true
	}
	return clients
}

// committedOffsets returns all committed offsets of a group that this broker coordinates.
func (b *core) committedOffsets(ctx context.Context, group string) (offsets []groupOffset, err error) {
	const withTopicNames = 8 // a version of OffsetFetch
	request := kmsg.OffsetFetchRequest{Version: withTopicNames, Groups: []kmsg.OffsetFetchRequestGroup{kmsg.NewOffsetFetchRequestGroup()}}
	request.Groups[0].Group = group
	var response kmsg.OffsetFetchResponse
	if err := b.groups.OffsetFetch(ctx, &request, &response); err != nil {
		return nil, err
	}
	for _, t := range response.Groups[0].Topics {
		for _, p := range t.Partitions {
			if p.Offset >= 0 {
				offsets = append(offsets, groupOffset{namedPartition{t.Topic, p.Partition}, p.Offset})
			}
		}
	}
	return offsets, kerr.ErrorForCode(response.Groups[0].ErrorCode)
}

// acknowledgedOffsets is like committedOffsets for a share group. It uses the stored state, which can be older than that of
// the partition's leader.
func (b *core) acknowledgedOffsets(ctx context.Context, group string) (offsets []groupOffset, err error) {
	partitions, err := b.groups.SharePartitions(ctx, group)
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		t, exists := b.image().TopicByID(p.Topic)
		if !exists {
			continue
		}
		state, err := shareStore{b}.ask(ctx, sharestore.Request{Kind: sharestore.Summary, Key: shareKey(group, p), WithBatches: true})
		if err != nil {
			return nil, err
		}
		offset := state.Start
		for _, done := range doneRanges(state.Batches) {
			if done.First <= offset && offset <= done.Last {
				offset = done.Last + 1
			}
		}
		if state.Start >= 0 {
			offsets = append(offsets, groupOffset{namedPartition{t.Name, p.Index}, offset})
		}
	}
	return offsets, nil
}

// notes returns the notes about the groups that are behind, and about the open transactions.
//
// A clear does not wait for such a group, because the consumer of a retry topic can be paused for
// minutes, and a test may leave a group behind on purpose.
func (p *clearPlan) notes() []string {
	ranges := slices.SortedFunc(maps.Values(p.ranges), func(x, y clearRange) int { return x.compare(y.namedPartition) })
	behind, open := map[string][]namedPartition{}, map[string][]namedPartition{}
	ofTopic := map[string][]clearRange{}
	for _, r := range ranges {
		ofTopic[r.Topic] = append(ofTopic[r.Topic], r)
	}
	for _, g := range p.groups {
		if unread := g.unreadIn(p.claimedBy(g, ofTopic)); len(unread) > 0 {
			behind[g.Group] = unread
		}
	}
	for _, r := range ranges {
		for _, producer := range r.Open {
			name := cmp.Or(p.transactions[producer], fmt.Sprint("producer ", producer))
			open[name] = append(open[name], r.namedPartition)
		}
	}
	const (
		behindText = "group %s had not committed all records of %s that the clear has deleted. Records that it has fetched can reach " +
			"the next test, and it can skip a record of that test. Wait for the group before the clear"
		openText = "the transaction of %s is still open in %s, so the clear has kept its records and all later ones. " +
			"It blocks read_committed consumers, and the records can reach the next test"
	)
	return append(notesAbout(behind, behindText, "groups are behind"), notesAbout(open, openText, "transactions are open")...)
}

// claimedBy returns the ranges of the partitions that members of g claim, sorted. ofTopic has all ranges by their topic.
// Other partitions do not count, so that a group of an earlier test is not named.
func (p *clearPlan) claimedBy(g groupPosition, ofTopic map[string][]clearRange) (claimed []clearRange) {
	for _, claim := range slices.Compact(slices.SortedFunc(slices.Values(g.Claimed), namedPartition.compare)) {
		if r, exists := p.ranges[claim]; exists {
			claimed = append(claimed, r)
		} else if claim.Index == fetching.AnyIndex {
			claimed = append(claimed, ofTopic[claim.Topic]...)
		}
	}
	slices.SortFunc(claimed, func(x, y clearRange) int { return x.compare(y.namedPartition) })
	return slices.CompactFunc(claimed, func(x, y clearRange) bool { return x.namedPartition == y.namedPartition })
}

// unreadIn returns the partitions in which the ranges have records that g has not consumed.
func (g *groupPosition) unreadIn(ranges []clearRange) (unread []namedPartition) {
	offsets := map[namedPartition]int64{}
	for _, o := range g.Offsets {
		offsets[o.namedPartition] = o.Offset
	}
	for _, r := range ranges {
		offset, hasOffset := offsets[r.namedPartition]
		if start, ok := r.ShareStarts[g.Group]; ok {
			offset, hasOffset = max(offset, start), true
		}
		if !hasOffset && protocol.IsChangelog(r.Topic) { // a stream processor commits nothing there
			continue
		}
		if !r.isEmpty() && offset < r.To {
			unread = append(unread, r.namedPartition)
		}
	}
	return unread
}

// notesAbout formats a note for each name and its partitions. rest completes the note that counts those beyond maxClearNotes.
func notesAbout(partitions map[string][]namedPartition, format, rest string) (notes []string) {
	const longestName = 200
	for _, name := range slices.Sorted(maps.Keys(partitions)) {
		if len(notes) == maxClearNotes {
			return append(notes, fmt.Sprintf("%d more %s", len(partitions)-len(notes), rest))
		}
		where := partitions[name][0].String()
		if others := len(partitions[name]) - 1; others > 0 {
			where += " and " + phrase.Count(others, "other partition")
		}
		notes = append(notes, fmt.Sprintf(format, phrase.Printable(phrase.Shorten(name, longestName)), where))
	}
	return notes
}
