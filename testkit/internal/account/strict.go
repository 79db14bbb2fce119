package account

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/strictmode"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// strictBehaviors has the behaviors of the strict mode. Those that client libraries do not hide from a program come first.
var strictBehaviors = []struct{ state, name string }{
	{event.LateMetadata, "Late metadata"},
	{event.LateMarkers, "Late markers"},
	{event.FirstRebalance, "First rebalance"},
	{event.OtherOrder, "Order"},
	{event.UnreadyCoordinator, "Coordinator not ready"},
	{event.CutBatch, "Incomplete batch"},
}

// StrictLines returns one to three printable lines on what the strict mode has done to clients since a time, which may be zero.
// Like an account, they do not reach back beyond the last reset or clear.
//
// The lines miss a member of a share group that waits for late markers, and leave out the reads of
// oncelog's own tools.
func StrictLines(h *history.History, since time.Time) []string {
	const guide, didNothing = ": " + strictmode.Guide, "The strict mode was on, but changed no response and made no client wait"
	if h.IsEmpty() {
		return []string{"The strict mode was on. Without the broker's events, it is not known what it did" + guide}
	}
	effects := lastingUntil(h, h.Aside(event.Strict), since)
	if len(effects) == 0 {
		return []string{didNothing + "."}
	}
	sentences := strictSentences(lastingUntil(h, history.After(effects, h.LastReset()), h.SinceClear(since)))
	if len(sentences) == 0 {
		return []string{didNothing + " since the last reset or clear."}
	}
	lines, half := []string{"The strict mode showed these races of Kafka on purpose" + guide}, len(sentences)/2
	for _, part := range [][]string{sentences[:half], sentences[half:]} {
		if len(part) > 0 {
			lines = append(lines, "  "+phrase.Printable(strings.Join(part, " ")))
		}
	}
	return lines
}

// lastingUntil returns the effects that had not ended at a time. The wait for a first rebalance is long enough to reach into
// the next test.
func lastingUntil(h *history.History, effects []*history.Event, at time.Time) []*history.Event {
	isEarlier := func(e *history.Event) bool { return time.Unix(0, e.At).Before(at) }
	return slices.DeleteFunc(slices.Clone(effects), func(e *history.Event) bool {
		if e.State != event.FirstRebalance || e.Before(h.LastReset()) {
			return isEarlier(e)
		}
		end := history.First(history.After(h.Group(e.Group).Changes, e), func(c *history.Event) bool { return endsWait(c, e) })
		return end != nil && isEarlier(end)
	})
}

// endsWait reports whether a change of a group ends a wait for its first rebalance. A share group prepares no rebalance.
func endsWait(change, wait *history.Event) bool {
	if wait.API == kmsg.ShareGroupHeartbeat.Int16() {
		return change.Assigned || change.State == "Empty"
	}
	return change.State != "PreparingRebalance"
}

// strictSentences returns a sentence for each behavior that has events. It has the first effects, and counts the others.
func strictSentences(events []*history.Event) (sentences []string) {
	const maxEffects = 2
	effects := map[string]*tally{}
	for _, e := range events {
		effects[e.State] = cmp.Or(effects[e.State], new(tally))
		effects[e.State].add(clientName(e.Client)+" "+e.Reason, 1)
	}
	for _, behavior := range strictBehaviors {
		all := cmp.Or(effects[behavior.state], new(tally)).names
		if len(all) == 0 {
			continue
		}
		text := strings.Join(all[:min(len(all), maxEffects)], "; ")
		if len(all) > maxEffects {
			text += " (and more like this)"
		}
		sentences = append(sentences, fmt.Sprintf("%s: %s.", behavior.name, text))
	}
	return sentences
}
