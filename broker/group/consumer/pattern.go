package consumer

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// patternRest is the minimum time between two resolutions of a group's regular expressions. Source:
	// GroupMetadataManager.REGEX_BATCH_REFRESH_MIN_INTERVAL_MS.
	patternRest = 10 * time.Second
	// patternRefresh is the maximum time between them (group.consumer.regex.refresh.interval.ms).
	patternRefresh = 10 * time.Minute
)

// A patternChange describes how the regular expression of a member has changed.
type patternChange int8

const (
	patternSame     patternChange = iota
	patternNew                    // its topics are not known yet
	patternResolved               // its topics are known, or the member no longer has an expression
)

// updatePattern handles a change of a member's regular expression from was to now; the new subscription is already
// stored. It validates a new expression, deletes an unused one, and lists in the outcome the expressions to resolve.
// The caller matches them later, because that can be slow. The result says whether the expression is unchanged, new and
// unresolved, or needs no resolving.
//
// Errors: InvalidRegularExpression. Source: GroupMetadataManager.maybeUpdateRegularExpressions.
func (c *change) updatePattern(was, now string) (patternChange, error) {
	change := patternSame
	if was != now {
		change = patternNew
		if _, ok := c.patterns[was]; ok && c.subscribers[was] == 0 {
			c.put(KindPattern, was, nil)
		}
		_, known := c.patterns[now]
		switch {
		case now == "" || known:
			change = patternResolved
		case c.subscribers[now] == 1:
			if _, err := compile(now); err != nil {
				return 0, fmt.Errorf("%q is not a valid regular expression: %w: %w", now, err, kerr.InvalidRegularExpression)
			}
		}
	}
	c.out.Resolve = c.unresolved()
	return change, nil
}

// unresolved returns all regular expressions of the group if they are due to be matched against the topics again, and
// nil otherwise.
func (c *change) unresolved() []string {
	if len(c.subscribers) == 0 {
		return nil
	}
	now, due := c.env.Now.UnixMilli(), len(c.subscribers) != len(c.patterns)
	for _, r := range c.patterns {
		if now <= r.Time+patternRest.Milliseconds() {
			return nil
		}
		due = due || r.Version < c.env.Topics.Version() || now > r.Time+patternRefresh.Milliseconds()
	}
	if !due {
		return nil
	}
	return slices.Sorted(maps.Keys(c.subscribers))
}

// Match returns, for each pattern, the topics whose whole name matches it, stamped with the metadata version and the
// time now. It can be slow.
func Match(patterns []string, topics []string, version int64, now time.Time) map[string]Resolved {
	found := make(map[string]Resolved, len(patterns))
	for _, pattern := range patterns {
		r := Resolved{Topics: []string{}, Version: version, Time: now.UnixMilli()}
		if whole, err := compile(pattern); err == nil { // updatePattern has rejected invalid ones
			for _, topic := range topics {
				if whole.MatchString(topic) {
					r.Topics = append(r.Topics, topic)
				}
			}
		}
		slices.Sort(r.Topics)
		found[pattern] = r
	}
	return found
}

// Resolve returns the outcome with the records that store found, the topics that each regular expression matches. It
// also bumps the group epoch if the matched topics or their metadata have changed. Source:
// GroupMetadataManager.handleRegularExpressionsResult.
func (g *Group) Resolve(found map[string]Resolved, env Env) Outcome {
	c := &change{Group: g, env: env}
	changed := false
	for _, pattern := range slices.Sorted(maps.Keys(found)) {
		if c.subscribers[pattern] == 0 {
			continue
		}
		changed = changed || !slices.Equal(c.patterns[pattern].Topics, found[pattern].Topics)
		c.put(KindPattern, pattern, found[pattern])
	}
	if !c.copied {
		return c.out
	}
	if hash := c.metadataHash(); changed || hash != c.MetadataHash {
		c.bumpEpoch(hash, "other topics match the subscribed regular expressions")
	}
	return c.out
}
