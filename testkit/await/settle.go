package await

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/testkit/internal/idle"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// settle waits before a read until the faults of the test have had their effects, so that the read cannot miss a duplicate.
// It does not wait if the test looks at the log in the middle of a fault.
func (c *Cluster) settle(ctx context.Context) error {
	s := c.newSurvey(ctx)
	isUnchanged := func(since idle.Stamp) bool { return since.At != 0 && !s.Past.Last.After(since) }
	const unchecked = "the read has not waited for the service, because %s, so it can miss a duplicate. " +
		"To see all results, wait until idle before the read"
	switch rule, inEffect := s.ruleInEffect(); {
	case isUnchanged(s.steps.idle.Stamp), s.stallsBy(s.steps.hit.rule):
		return nil
	case isUnchanged(s.steps.hit.Stamp):
		c.notef(unchecked, "it follows the wait for a hit")
		return nil
	case inEffect:
		c.notef(unchecked, fmt.Sprintf("rule %s (%s) is still in effect", rule.ID, rule.Rule.Act))
		return nil
	}
	const intro = "the test has a fault rule, so the read waits for the service, but "
	w := &idling{Cluster: c, intro: intro, decide: func(f *idle.Facts) *idle.Obstacle { return idle.DecideRead(*f) }}
	return w.wait(ctx)
}

// stallsBy reports whether a client waits for a request because of the rule with this ID.
func (s *survey) stallsBy(rule string) bool {
	return slices.ContainsFunc(s.Stalls, func(stall traffic.Stalled) bool { return stall.Ended.IsZero() && stall.Rule.ID == rule })
}

// ruleInEffect returns a rule that may keep the service from becoming idle, as its test intends. That does not include a broken broker
// for which writes wait, because they go on within its session timeout.
func (s *survey) ruleInEffect() (fault.Standing, bool) {
	for _, r := range s.rules() {
		isPassing := r.Rule.Act != fault.Hold && s.stallsBy(r.ID)
		if r.Rule.Times == 0 || r.Lasting > 0 && !isPassing || r.Rule.Act == fault.Hold && r.Hits == 0 {
			return r, true
		}
	}
	return fault.Standing{}, false
}

// noteBehind gives a note if a connected group is behind on what a client has written during the test. A service commits
// just after it writes, so it allows inputTime for that.
func (c *Cluster) noteBehind(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*stallTime)
	defer cancel()
	topics := c.subscribedTopics(ctx)
	if len(topics) == 0 {
		return
	}
	if _, _, found := c.newSurvey(ctx).findBehind(ctx, topics); !found || !sleep.For(ctx, inputTime) {
		return
	}
	s := c.newSurvey(ctx)
	if group, p, found := s.findBehind(ctx, topics); found {
		advice := append([]string{"Wait until idle before it"}, s.IgnoreAdvice(group)...)
		c.notef("group %s has not committed all that clients have written to %s, so the read can lack results. %s",
			group, p.Topic, strings.Join(advice, ". "))
	}
}

// subscribedTopics returns the topics that are assigned to the members of stable groups. It leaves out the groups that cannot be
// described, as findBehind does.
func (c *Cluster) subscribedTopics(ctx context.Context) (topics []string) {
	stable, _ := kadm.NewClient(c.Client).ListGroups(ctx, progress.Stable)
	for name := range stable {
		group, _ := progress.Describe(ctx, c.Client, name)
		for _, m := range group.Members {
			topics = append(topics, m.Assigned.Topics()...)
		}
	}
	return topics
}

// findBehind returns a connected group that has records of a client left in one of the topics, and their partition. After an
// error it finds none, because a read must work while other parts of the cluster are down.
func (s *survey) findBehind(ctx context.Context, topics []string) (group string, p progress.Place, found bool) {
	s.only = map[string]bool{}
	for p := range s.Past.Written {
		if slices.Contains(topics, p.Topic) {
			s.only[p.Topic] = true
		}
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
