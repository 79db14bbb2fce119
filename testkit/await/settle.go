package await

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/commits"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/testkit/internal/idle"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// settle waits before a read until the faults of the test have had their effects, so that the read cannot miss a duplicate.
// It does not wait if the test looks at the log in the middle of a fault.
func (c *Cluster) settle(ctx context.Context) error {
	s := c.newSurvey(ctx)
	isUnchanged := func(since idle.Stamp) bool { return since.At != 0 && !s.Past.Last.After(since) }
	isOfHit := func(stall commits.Stalled) bool { return stall.Ended.IsZero() && stall.Rule.ID == s.steps.hit.rule }
	if isUnchanged(s.steps.hit.Stamp) || slices.ContainsFunc(s.Stalls, isOfHit) || isUnchanged(s.steps.idle.Stamp) {
		return nil
	}
	rules := c.rules()
	if i := slices.IndexFunc(rules, isInEffect); i >= 0 {
		c.notef("the read has not waited for the service, because rule %s (%s) is still in effect, so it can miss a duplicate. "+
			"To see all results, wait until idle before the read", rules[i].ID, rules[i].Rule.Act)
		return nil
	}
	const intro = "the test has a fault rule, so the read waits for the service, but "
	w := &idling{Cluster: c, intro: intro, decide: func(f *idle.Facts) *idle.Obstacle { return idle.DecideRead(*f) }}
	return w.wait(ctx)
}

// isInEffect reports whether a rule may keep the service from becoming idle, as its test wants.
func isInEffect(r fault.Standing) bool {
	return r.Rule.Times == 0 || r.Lasting > 0 || r.Rule.Act == fault.Hold && r.Hits == 0
}

// noteBehind gives a note if a connected group is behind on what a client has written during the test. A service commits
// just after it writes, so it allows inputTime for that.
func (c *Cluster) noteBehind(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*stallTime)
	defer cancel()
	if active, _ := kadm.NewClient(c.Client).ListGroups(ctx, progress.Stable); len(active) == 0 { // see findBehind about errors
		return
	}
	if _, _, found := c.newSurvey(ctx).findBehind(ctx); !found || !sleep.For(ctx, inputTime) {
		return
	}
	s := c.newSurvey(ctx)
	if group, p, found := s.findBehind(ctx); found {
		c.notef("group %s has not committed all that clients have written to %s, so the read can lack results. Wait until idle before it. %s",
			group, p.Topic, s.IgnoreAdvice(group))
	}
}

// findBehind returns a connected group that has records of a client left, and their partition. After an error it finds none,
// because a read must work while other parts of the cluster are down.
func (s *survey) findBehind(ctx context.Context) (group string, p progress.Place, found bool) {
	s.only = map[string]bool{}
	for p := range s.Past.Written {
		s.only[p.Topic] = true
	}
	if len(s.only) == 0 || !s.Past.Last.After(s.steps.idle.Stamp) || s.collect(ctx) != nil {
		return "", p, false
	}
	for _, g := range s.Groups {
		for _, p := range g.Unread {
			if written, isWritten := s.Past.Written[p]; g.Connected && isWritten && written >= s.readings[g.Name].At[p] {
				return g.Name, p, true
			}
		}
	}
	return "", p, false
}
