package await

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/testkit/internal/idle"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// GroupSessions describes a group that has members.
type GroupSessions struct {
	Name     string
	IsShare  bool
	IsStable bool
	Members  []Session
}

// A Session describes a member of a group.
type Session struct {
	ID       string
	IsClosed bool // the connection of its last request has ended
}

// Sessions returns the groups that have members, sorted by name, without those that c.Tests ignores. It does not wait, and it
// needs brokers of oncelog.
func (c *Cluster) Sessions(ctx context.Context) ([]GroupSessions, error) {
	listed, err := kadm.NewClient(c.Client).ListGroups(ctx)
	if err != nil {
		return nil, err
	}
	scope := idle.NewScope(c.Tests.Quiet, c.Tests.Ignore, nil)
	var groups []GroupSessions
	for _, one := range listed.Sorted() {
		if one.State == "Empty" || scope.Ignores(one.Group) {
			continue
		}
		g, err := c.sessionsOf(ctx, one.Group)
		if err != nil {
			return nil, err
		}
		if len(g.Members) > 0 {
			groups = append(groups, g)
		}
	}
	return groups, nil
}

func (c *Cluster) sessionsOf(ctx context.Context, name string) (GroupSessions, error) {
	described, err := progress.Describe(ctx, c.Client, name)
	if err != nil || len(described.Members) == 0 {
		return GroupSessions{}, err
	}
	request := kmsg.NewPtrDescribeGroupsRequest()
	fetching.AskSessions(request)
	report, hasReport, err := c.reportOn(ctx, name, described, request)
	if err != nil {
		return GroupSessions{}, err
	}
	if !hasReport {
		return GroupSessions{}, fmt.Errorf("the sessions of group %s: %w", name, kerr.NotCoordinator)
	}
	g := GroupSessions{Name: name, IsShare: described.Type == progress.Share, IsStable: described.State == progress.Stable}
	for _, m := range described.Members {
		g.Members = append(g.Members, Session{ID: m.ID, IsClosed: report.Sessions[m.ID].Closed})
	}
	return g, nil
}
