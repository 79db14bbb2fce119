package await

import (
	"context"
	"errors"
	"slices"

	"github.com/oncelog/oncelog/broker/fault"
)

// Hit waits until a rule of c.Faults has hit, or has hit already. The rule is given by its text; of
// several equal rules, it is the newest. A hit whose fault could not be carried out does not count.
// Hit does not use c.Client.
func (c *Cluster) Hit(ctx context.Context, rule string) error {
	id, err := c.findRule(rule)
	if err != nil {
		return err
	}
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	for n := int64(1); ; n++ {
		if err := c.Faults.Wait(ctx, id, n); errors.Is(err, context.DeadlineExceeded) {
			return &MissingError{err.Error()}
		} else if errors.Is(err, fault.ErrNoRule) {
			return badRequestf("the rule %q was removed during the wait for its hit: end the faults or reset only after the wait", rule)
		} else if err != nil {
			return err
		}
		hits := c.Faults.Hits(id) // empty if those of other rules have displaced them
		if len(hits) == 0 || slices.ContainsFunc(hits, func(h fault.Hit) bool { return !h.Failed }) {
			c.Tests.Journal.update(func(s *steps) { s.hit = hitStep{stampNow(c.Tests.Events), id} })
			return nil
		}
	}
}

// endHit records that the last wait of the test is no longer one for a hit.
func (c *Cluster) endHit() { c.Tests.Journal.update(func(s *steps) { s.hit = hitStep{} }) }

// findRule returns the ID of the newest active rule that means the same as text.
func (c *Cluster) findRule(text string) (id string, err error) {
	rule, err := fault.Parse(text)
	if err != nil {
		return "", badRequest{err}
	}
	if c.Faults != nil {
		for _, active := range slices.Backward(c.Faults.List()) {
			if active.Line == rule.String() {
				return active.ID, nil
			}
		}
	}
	return "", badRequestf("the rule %q is not active: pass the text of a rule that the test has added since the last reset", text)
}
