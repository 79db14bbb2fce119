package judge

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// joinsAmidWork reports whether the instance that began at start caused a rebalance amid the work of the first one. A held
// request does not ensure that, because the heartbeats or the fetches of a client can wait behind it.
func (x *exposure) joinsAmidWork(start *story.Line) bool {
	join := x.first(func(l *story.Line) bool { return l.Program == start.Program && (l.Joins || l.HasRecords()) })
	switch {
	case join == nil:
		return false
	case !join.Joins: // Without a group, there is nothing to learn of.
		return x.has(func(l *story.Line) bool {
			return (l.HasRecords() || l == x.hit) && l.Program == 1 && l.AnsweredMs > start.Ms
		})
	case x.hit.IsWork() && x.waitsForHit(join.Ms) && x.hit.ExpectsResponse() && x.hasRecordWithoutWork(join.Ms):
		return true // If it learns of the rebalance only after that work, that is its own way.
	}
	ms, learned := x.learnsOfRebalance(join)
	getsRecords := func(l *story.Line) bool {
		return l.Program == 1 && l.HasRecords() && x.hit.Ms < l.AnsweredMs && l.AnsweredMs < ms
	}
	return learned && (x.waitsForHit(ms) || story.IsHeartbeat(x.hit.API) && x.has(getsRecords) || x.hasRecordWithoutWork(ms))
}

// waitsForHit reports whether the first instance had sent the hit request at the time ms, and had no response to it yet.
func (x *exposure) waitsForHit(ms float64) bool {
	return x.hit.Program == 1 && x.hit.Ms < ms && (x.hit.AnsweredMs == 0 || x.hit.AnsweredMs > ms)
}

// learnsOfRebalance returns the time at which the first instance learned of the rebalance that began with join.
func (x *exposure) learnsOfRebalance(join *story.Line) (ms float64, learned bool) {
	for _, l := range x.lines(func(l *story.Line) bool { return l.Program == 1 }) {
		// A story has only those heartbeats that a fault has hit, or whose response has an error or an assignment.
		tells := story.IsHeartbeat(l.API) || slices.Contains(l.Codes, kerr.RebalanceInProgress.Message)
		switch {
		case l.Joins && l.Ms > join.Ms:
			return l.Ms, true
		case tells && l.AnsweredMs > join.Ms:
			return l.AnsweredMs, true
		}
	}
	return 0, false
}

// hasRecordWithoutWork reports whether, at the time ms, the first instance had got a record that it had neither committed nor
// sent in a write.
func (x *exposure) hasRecordWithoutWork(ms float64) bool {
	writes := x.lines(func(l *story.Line) bool {
		return l.Program == 1 && l.IsWork() && l.Ms <= ms
	})
	return slices.ContainsFunc(x.uncommittedAt(1, ms), func(r *kgo.Record) bool {
		key := story.Identity(r.Key, r.Value)
		return !slices.ContainsFunc(writes, func(l *story.Line) bool { return names(l, key) })
	})
}

// names reports whether the request l writes a result of the record key, to any topic or service.
func names(l *story.Line, key string) bool {
	return l.Record == key || carries(l, key, func(string) bool { return true })
}
