package broker

import (
	"context"
	"slices"
	"time"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
)

// This file keeps the changelogs of running Kafka Streams applications out of a clear. Streams restores its state from them after
// a fence. It does not leave its group when it is closed, so only its connections show whether it runs.

// clearDisconnectTime is longer than a broker needs to notice that a client has disconnected during a request.
const clearDisconnectTime = 250 * time.Millisecond

// planClearAfterDisconnects is like planClear. If the plan keeps the state of an application, it waits and plans again, because
// that application may have been closed just before the clear.
//
// A broker notices a disconnect late during a request. Dropping closed connections, as a reset
// does, would discard their requests.
func (b *core) planClearAfterDisconnects(ctx context.Context) (*clearPlan, error) {
	plan, err := b.planClear(ctx)
	if err != nil || !plan.keepsState {
		return plan, err
	}
	if !sleep.For(ctx, clearDisconnectTime) {
		return nil, ctx.Err()
	}
	return b.planClear(ctx)
}

// noteApplication records the connection of the request in ctx, if that is a request of Kafka Streams to its group.
func (b *core) noteApplication(ctx context.Context, group string) {
	if r := protocol.RequestFrom(ctx); r.Conn != nil && b.ResetAllowed() && library.IsStreamThread(r.ClientName()) {
		b.fetches.fetchers.NoteApplication(r.Conn.ID, group)
	}
}

// fillApplication sets g.Streams and g.Running for a group with the given members.
func (b *core) fillApplication(ctx context.Context, g *groupPosition, members []fetching.Claim) error {
	g.Streams, g.Running = b.fetches.fetchers.Application(g.Group)
	threads := map[string]bool{}
	for _, m := range members {
		if library.IsStreamThread(m.Client) {
			mayFollowCoordinator := m.Joined == fetching.Stamp{} && !m.Gone
			g.Streams, g.Running = true, g.Running || mayFollowCoordinator
			threads[m.Client] = true
		}
	}
	if g.Running || len(threads) == 0 {
		return nil
	}
	evidence, err := b.fetchEvidence(ctx, threads) // a fault may have closed only the connection to the coordinator
	g.Running = evidence.HasFetches()
	return err
}

// keepChangelogs empties the ranges in the changelogs of running applications. If the ids of several applications fit the name of a
// changelog, as sales and sales-eu can, it belongs to the longest.
func (p *clearPlan) keepChangelogs() {
	applications := slices.DeleteFunc(slices.Clone(p.groups), func(g groupPosition) bool { return !g.Streams })
	slices.SortFunc(applications, func(x, y groupPosition) int { return len(y.Group) - len(x.Group) })
	for name, r := range p.ranges {
		if r.isEmpty() || !protocol.IsChangelog(r.Topic) {
			continue
		}
		owner := slices.IndexFunc(applications, func(g groupPosition) bool { return library.IsStreamsTopicOf(g.Group, r.Topic) })
		if owner >= 0 && applications[owner].Running {
			p.keepsState = true
			r.To = r.From
			p.ranges[name] = r
		}
	}
}
