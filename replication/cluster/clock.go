package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// maxAhead is how far tests can move the clock ahead: 100 years, so that times still fit into a time.Duration.
const maxAhead = 100 * 365 * 24 * time.Hour

// maxClockMoves is the maximum number of clock moves that a topic records.
const maxClockMoves = 64

// A ClockMove records the offsets from which a topic's records were written with the clock ahead by a given amount.
type ClockMove struct {
	Ahead int64 `json:"ahead"`          // ms
	Time  int64 `json:"time,omitempty"` // the real time of the move, in ms since the Unix epoch
	// Ends are the log end offsets of the partitions at that time, with -1 for an unknown one. A partition that is not in
	// the list had no records.
	Ends []int64 `json:"ends,omitempty"`
}

// End returns the first offset that the partition wrote after the cluster's clock was moved ahead by m, or -1 if it is unknown.
func (m *ClockMove) End(partition int) int64 {
	if partition < len(m.Ends) {
		return m.Ends[partition]
	}
	return 0
}

// clockRequest asks to move the clock ahead.
type clockRequest struct {
	By   int64            `json:"by"` // ms
	Ends map[UUID][]int64 `json:"ends"`
}

// moveClock is the command that sets how far the cluster's clock is ahead of its machines' clocks.
type moveClock struct {
	Ahead int64            `json:"ahead"` // ms
	Time  int64            `json:"time"`
	Ends  map[UUID][]int64 `json:"ends,omitempty"` // as in ClockMove, by topic
}

// Ahead returns how far tests have moved the cluster's clock ahead of its machines' clocks.
func (i *Image) Ahead() time.Duration { return time.Duration(i.ahead) * time.Millisecond }

// MoveClock moves the cluster's clock ahead by the given duration, rounded up to milliseconds. ends holds the log end
// offsets of all partitions by topic, with -1 for an unknown one. Records from these offsets on count as written after
// the move.
//
// Errors: INVALID_REQUEST if the clock would be too far ahead, NOT_CONTROLLER.
func (m *Metadata) MoveClock(ctx context.Context, by time.Duration, ends map[UUID][]int64) error {
	ms := (by + time.Millisecond - 1).Milliseconds()
	_, err := m.change(ctx, change{MoveClock: &clockRequest{By: ms, Ends: ends}})
	return err
}

// decideClock validates the request w and returns the command that moves the clock ahead. time is the current time in ms.
//
// Errors: INVALID_REQUEST.
func decideClock(img *Image, w clockRequest, time int64) ([]command, error) {
	if err := img.checkClockMove(w.By); err != nil {
		return nil, err
	}
	return []command{{MoveClock: &moveClock{Ahead: img.ahead + w.By, Time: time, Ends: w.Ends}}}, nil
}

// CheckClockMove returns an error if MoveClock would reject the duration by, because it is not positive or would put
// the clock more than 100 years ahead.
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

// withMove returns a copy of a topic's list of clock moves (the times that tests moved the cluster's clock ahead) with
// next added, limited to maxClockMoves entries. Moves between which nothing was written are merged.
func withMove(moves []ClockMove, next ClockMove) []ClockMove {
	if !slices.ContainsFunc(next.Ends, func(end int64) bool { return end != 0 }) {
		return []ClockMove{{Ahead: next.Ahead}}
	}
	moves = slices.Clone(moves)
	if last := len(moves) - 1; last >= 0 && slices.Equal(moves[last].Ends, next.Ends) && !slices.Contains(next.Ends, -1) {
		moves = moves[:last]
	}
	if len(moves) == maxClockMoves { // records written between the oldest two count as written after both
		moves[1].Time, moves[1].Ends = moves[0].Time, moves[0].Ends
		moves = moves[1:]
	}
	return append(moves, next)
}
