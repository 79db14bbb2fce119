package await

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/testkit/internal/idle"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// A surveyedGroup is a group while a survey collects its facts.
type surveyedGroup struct {
	idle.Group
	*survey
	described progress.Group // zero if it has no members
	places    []progress.Place
}

// addGroups adds the groups that take part in the work.
func (s *survey) addGroups(ctx context.Context) error {
	places := slices.SortedFunc(maps.Keys(s.partitions), progress.Place.Compare)
	for name := range s.Past.Groups { // a broker soon deletes an empty group without offsets
		if _, isListed := s.listed[name]; !isListed && !s.Ignores(name) {
			s.listed[name] = kadm.ListedGroup{Group: name, State: "Empty"}
		}
	}
	for _, listed := range s.listed.Sorted() {
		g := &surveyedGroup{Name: listed.Group, survey: s}
		if listed.State != "Empty" {
			if err := g.addMembers(ctx, places); err != nil {
				return err
			}
		}
		if g.addTopics(places); len(g.Topics) == 0 && !g.Rebalancing {
			continue
		}
		g.Died = !g.Connected && (len(g.described.Members) > 0 || s.Past.Of(g.Name).Expired)
		if err := g.addProgress(ctx); err != nil {
			return err
		}
		if err := g.addUnplaced(ctx); err != nil {
			return err
		}
		s.Groups = append(s.Groups, g.Group)
	}
	return nil
}

// addMembers adds the state of the group, and the topics of its members if one of them is connected.
func (g *surveyedGroup) addMembers(ctx context.Context, places []progress.Place) (err error) {
	if g.described, err = progress.Describe(ctx, g.Client, g.Name); err != nil || len(g.described.Members) == 0 {
		return err
	}
	request := kmsg.NewPtrDescribeGroupsRequest()
	fetching.AskSessions(request)
	report, _, err := g.reportOn(ctx, g.Name, g.described, request)
	if err != nil {
		return err
	}
	isConnected := func(m progress.Member) bool { return !report.Sessions[m.ID].Closed }
	isFetched := func(p progress.Place) bool { return g.partitions[p].IsFetchedBy(g.Name, true) } // after a fault has closed the other connection
	if g.Connected = slices.ContainsFunc(g.described.Members, isConnected) || slices.ContainsFunc(places, isFetched); !g.Connected {
		return nil
	}
	g.Rebalancing = g.described.State != progress.Stable
	for _, m := range g.described.Members {
		g.Topics = slices.Concat(g.Topics, m.Topics, m.Assigned.Topics(), m.Subscribed(g.topics.Names()))
		g.Clients = append(g.Clients, m.Client)
	}
	return nil
}

// addTopics adds the topics in which the group has taken part earlier in the test, and sets g.places.
func (g *surveyedGroup) addTopics(places []progress.Place) {
	g.Topics = slices.AppendSeq(g.Topics, maps.Keys(g.Past.Of(g.Name).Moved))
	for _, p := range places {
		fetches, past := g.partitions[p], g.Past.Of(g.Name)
		mayReturn := (past.Dismissed || past.Expired && past.Changed != 0) && fetches.IsFetchedBy(g.Name, true) // once it notices its removal
		isRunning := mayReturn || fetches.IsFetchedBy(g.Name, false)
		if isRunning || fetches.HadMember(g.Name, len(g.described.Members) > 0, g.Past) || g.wasSeenIn(p) {
			g.Topics, g.Connected = append(g.Topics, p.Topic), g.Connected || isRunning
		}
	}
	g.Topics = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(g.Topics))), func(topic string) bool {
		isOwnState := protocol.IsChangelog(topic) && strings.Contains(topic, "__"+g.Name+"--") // Quix Streams commits nothing there
		return !g.HasTopic(topic) || isOwnState
	})
	g.places = slices.DeleteFunc(slices.Clone(places), func(p progress.Place) bool { return !slices.Contains(g.Topics, p.Topic) })
}

// wasSeenIn reports whether the history of p is incomplete, and an earlier wait of the test has found the group there.
func (g *surveyedGroup) wasSeenIn(p progress.Place) bool {
	last := g.steps.idle
	return !g.partitions[p].Complete && last.After(g.Past.Began) && slices.Contains(last.topics[g.Name], p.Topic)
}

// offsetIn returns the group's committed offset, or -1. A share group has none.
func (g *surveyedGroup) offsetIn(p progress.Place) int64 {
	if o, found := g.committed[g.Name].Fetched.Lookup(p.Topic, p.Partition); found && o.Err == nil {
		return o.At
	}
	return -1
}

// addProgress adds the records that the group has left, or has skipped.
func (g *surveyedGroup) addProgress(ctx context.Context) error {
	var topics []string
	for _, p := range g.places {
		topics = append(topics, p.Topic)
	}
	r := progress.NewReading(g.Client, g.Name, slices.Compact(topics))
	var left progress.Backlog
	if slices.ContainsFunc(g.places, func(p progress.Place) bool { return g.offsetIn(p) != g.partitions[p].End }) {
		done, err := r.Done(ctx)
		if err == nil && !done {
			g.readings[g.Name] = r
			left, err = r.Backlog(ctx)
		}
		if err != nil {
			return err
		}
	}
	g.Blocked = left.Blocked
	for _, p := range left.Unread {
		if g.partitions[p] == nil { // its first record is newer than this survey
			g.Unread = append(g.Unread, p)
		}
	}
	for _, p := range g.places {
		if err := g.addPartition(ctx, r, p, slices.Contains(left.Unread, p)); err != nil {
			return err
		}
	}
	return nil
}

// addPartition adds a partition to g.Unread unless the group has skipped all that is left, and sets g.Skip if it has skipped a
// record that is newer than the last wait.
func (g *surveyedGroup) addPartition(ctx context.Context, r *progress.Reading, p progress.Place, isUnread bool) (err error) {
	gaps, settled := g.partitions[p].Gaps(g.Name, g.offsetIn(p)), g.steps.idle.settled(g.topics[p.Topic], p.Partition)
	for _, gap := range gaps {
		if g.Skip != nil || gap.End <= settled {
			continue
		}
		offset, err := r.FirstRecord(ctx, p, max(gap.First, settled))
		if err != nil {
			return err
		}
		if 0 <= offset && offset < gap.End {
			g.Skip = &idle.Skip{Place: p, Gap: gap, Offset: offset, Advice: g.skipAdvice(ctx, gap)}
		}
	}
	gaps = g.withLateCommit(p, gaps)
	if isUnread {
		isUnread, err = hasRecordBeyond(ctx, r, p, gaps)
	}
	if isUnread {
		g.Unread = append(g.Unread, p)
	}
	if isUnread || err != nil {
		return err
	}
	return g.addAborted(ctx, r, p, gaps)
}

// addAborted sets g.Aborted if the group owes an aborted record in a partition in which it owes no committed one.
func (g *surveyedGroup) addAborted(ctx context.Context, r *progress.Reading, p progress.Place, gaps []idle.Gap) error {
	fetches := g.partitions[p]
	if g.Aborted != nil || g.offsetIn(p) == fetches.End || slices.Contains(g.Blocked, p) || !fetches.ReadsAborted(g.Name) {
		return nil
	}
	offset, err := firstBeyond(ctx, r.FirstWritten, p, r.At[p], gaps)
	if 0 <= offset && offset < fetches.End && fetches.Owes(g.Name, offset) {
		g.Aborted = &idle.Record{Place: p, Offset: offset}
	}
	return err
}

// withLateCommit adds a gap for the records that a running consumer has committed, and will not get again, although a late
// request has moved the offset back.
func (g *surveyedGroup) withLateCommit(p progress.Place, gaps []idle.Gap) []idle.Gap {
	highest := g.Past.Of(g.Name).Highest[p]
	wentBack := 0 <= g.offsetIn(p) && g.offsetIn(p) < highest.Offset && highest.Offset <= g.partitions[p].End
	if !wentBack || !g.Connected || g.partitions[p].HasBegunAnew(g.Name, highest.At) {
		return gaps
	}
	return append([]idle.Gap{{End: highest.Offset}}, gaps...)
}

// hasRecordBeyond reports whether a partition in which a group has records left has one outside of the gaps.
func hasRecordBeyond(ctx context.Context, r *progress.Reading, p progress.Place, gaps []idle.Gap) (bool, error) {
	if len(gaps) == 0 {
		return true, nil
	}
	next, err := firstBeyond(ctx, r.FirstRecord, p, r.At[p], gaps)
	return next >= 0, err
}

// A recordFinder returns the offset of the first record of a partition from an offset on, or -1.
type recordFinder func(ctx context.Context, p progress.Place, from int64) (int64, error)

// firstBeyond returns the first result of find that is outside of the gaps.
func firstBeyond(ctx context.Context, find recordFinder, p progress.Place, from int64, gaps []idle.Gap) (int64, error) {
	next, err := find(ctx, p, from)
	for _, gap := range gaps {
		if err == nil && !gap.IsShared && gap.First <= next && next < gap.End {
			next, err = find(ctx, p, gap.End)
		}
	}
	return next, err
}

func (g *surveyedGroup) skipAdvice(ctx context.Context, gap idle.Gap) string {
	const orWait = ", or wait until idle before the first send"
	switch {
	case !gap.FollowsReset():
		return "Check where the service seeks, and which offsets it commits"
	case gap.After.Share:
		return "Set share.auto.offset.reset=earliest before the group starts" + orWait
	}
	advice := "If it needs that record, " + g.history(ctx).Libraries().OfClient(gap.After.Client).Reword(library.SetEarliest)
	if gap.WasSent {
		return advice
	}
	return advice + orWait
}

// addUnplaced sets g.Unplaced. A member that has not fetched within fetchTimeout is taken to be paused.
func (g *surveyedGroup) addUnplaced(ctx context.Context) error {
	if !g.Connected || g.described.State != progress.Stable || g.Now.Sub(time.Unix(0, g.Past.Of(g.Name).Changed)) >= fetchTimeout {
		return nil
	}
	request := kmsg.NewPtrDescribeGroupsRequest()
	fetching.Ask(&request.UnknownTags)
	report, _, err := g.reportOn(ctx, g.Name, g.described, request)
	if report.Error != "" {
		g.Unplaced = partitionsText(nil)
	}
	for _, m := range report.Members {
		for _, one := range m.Partitions {
			p := progress.Place{Topic: one.Topic, Partition: one.Index}
			if slices.Contains(g.Topics, p.Topic) && g.offsetIn(p) < 0 {
				g.Unplaced = cmp.Or(g.Unplaced, p.String())
			}
		}
	}
	return err
}
