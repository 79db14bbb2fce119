package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// maxAhead is how far tests can move the clock ahead: 100 years, so that times still fit into a time.Duration.
const maxAhead = 100 * 365 * 24 * time.Hour

// maxClockMoves bounds what a topic remembers of the clock.
const maxClockMoves = 64

// A ClockMove says from which offsets on the records of a topic were written with the clock so far ahead.
type ClockMove struct {
	Ahead int64 `json:"ahead"`          // ms
	Time  int64 `json:"time,omitempty"` // when the clock was moved, ms of the Unix epoch by a clock that nobody moves
	// Ends are the log end offsets of the partitions at that time, -1 if nobody knew one. A partition
	// that is not in the list had no records.
	Ends []int64 `json:"ends,omitempty"`
}

// End is the first offset that a partition has written since. -1: it is not known.
func (m *ClockMove) End(partition int) int64 {
	if partition < len(m.Ends) {
		return m.Ends[partition]
	}
	return 0
}

// clockWant asks for the clock to move ahead.
type clockWant struct {
	By   int64            `json:"by"` // ms
	Ends map[UUID][]int64 `json:"ends"`
}

// moveClock sets how far the clock of the cluster is ahead of those of its machines.
type moveClock struct {
	Ahead int64            `json:"ahead"` // ms
	Time  int64            `json:"time"`
	Ends  map[UUID][]int64 `json:"ends,omitempty"` // as in ClockMove, by topic
}

// Ahead is how far tests have moved the clock of the cluster ahead of those of its machines.
func (i *Image) Ahead() time.Duration { return time.Duration(i.ahead) * time.Millisecond }

// MoveClock moves the clock of the cluster ahead, by at least a millisecond. ends are the log end offsets of all partitions
// by topic, -1 where nobody knows one: what lies behind them counts as written afterwards.
//
// Errors: INVALID_REQUEST for a clock that would be too far ahead, NOT_CONTROLLER, UNSUPPORTED_VERSION when the
// controller is an older program.
func (m *Metadata) MoveClock(ctx context.Context, by time.Duration, ends map[UUID][]int64) error {
	ms := (by + time.Millisecond - 1).Milliseconds()
	out, err := m.change(ctx, change{MoveClock: &clockWant{By: ms, Ends: ends}})
	if err == nil && !out.ClockMoved { // an older program takes the change for a question
		err = fmt.Errorf("metadata: node %d runs a version whose clock cannot be moved; upgrade it: %w", m.Leader(), kerr.UnsupportedVersion)
	}
	return err
}

// decideClock decides that the clock moves ahead.
//
// Errors: INVALID_REQUEST.
func decideClock(img *Image, w clockWant, time int64) ([]command, error) {
	if err := img.checkClockMove(w.By); err != nil {
		return nil, err
	}
	return []command{{MoveClock: &moveClock{Ahead: img.ahead + w.By, Time: time, Ends: w.Ends}}}, nil
}

// CheckClockMove says whether MoveClock can move the clock so far.
//
// Errors: INVALID_REQUEST.
func (i *Image) CheckClockMove(by time.Duration) error {
	return i.checkClockMove((by + time.Millisecond - 1).Milliseconds())
}

func (i *Image) checkClockMove(ms int64) error {
	limit := maxAhead.Milliseconds()
	if ms <= 0 || ms > limit-i.ahead {
		return refusal(kerr.InvalidRequest, "the clock can be at most %d days ahead", limit/(24*3_600_000))
	}
	return nil
}

func (i *Image) moveClock(c moveClock, dirty map[part]struct{}) {
	i.ahead = c.Ahead
	for _, old := range i.Topics() {
		t := *old
		next := ClockMove{Ahead: c.Ahead, Time: c.Time, Ends: c.Ends[t.ID]}
		if next.Ends == nil {
			next.Ends = slices.Repeat([]int64{-1}, len(t.Partitions))
		}
		t.Clock = withMove(t.Clock, next)
		i.setTopic(&t, dirty)
	}
}

// withMove adds a move to what a topic remembers. Moves between which nothing was written count as one.
func withMove(moves []ClockMove, next ClockMove) []ClockMove {
	if !slices.ContainsFunc(next.Ends, func(end int64) bool { return end != 0 }) {
		return []ClockMove{{Ahead: next.Ahead}}
	}
	moves = slices.Clone(moves)
	if last := len(moves) - 1; last >= 0 && slices.Equal(moves[last].Ends, next.Ends) && !slices.Contains(next.Ends, -1) {
		moves = moves[:last]
	}
	if len(moves) == maxClockMoves { // what was written between the oldest two counts as written after both
		moves[1].Time, moves[1].Ends = moves[0].Time, moves[0].Ends
		moves = moves[1:]
	}
	return append(moves, next)
}
