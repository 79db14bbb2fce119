package idle

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	startAdvice = "Check that the service runs, uses this broker, and subscribes to its input"
	countAdvice = "If the service commits no offsets, read its results with a count instead"

	// TimerAdvice is for an Obstacle with a Committer. Its setting must be reworded for that client's library.
	TimerAdvice = "If the service commits on a timer, shorten auto.commit.interval.ms"
)

// The timers on which libraries commit by default lie between these two. The longest is that of Kafka Streams, with 30 s.
const (
	shortTimer = 5 * time.Second
	longTimer  = 35 * time.Second
)

// IgnoreAdvice returns the sentence that says how to ignore a group or a topic. It returns none for a group that can only be the
// service, because the wait would then wait for nothing.
func (f *Facts) IgnoreAdvice(name string) []string {
	if f.isService(name) {
		return nil
	}
	return []string{fmt.Sprintf("If %s is not part of the work, start the broker with --set %s=%s (in Go, with Options.Properties)",
		name, IgnoreSetting, strings.Join(append(slices.Clip(f.ignore), name), ","))}
}

// isService reports whether name is the only group, or the only one that reads a topic of the input. A test that has a producer of
// its own writes its input first.
func (f *Facts) isService(name string) bool {
	if len(f.Groups) == 1 && f.Groups[0].Name == name {
		return true
	}
	isOnlyReaderOf := func(topic string) bool { return slices.Equal(f.groupsOf(topic), []string{name}) }
	if len(f.Inputs) == 0 {
		return isOnlyReaderOf(f.Past.FirstTopic)
	}
	return slices.ContainsFunc(f.Inputs, func(in Input) bool { return isOnlyReaderOf(in.Topic) })
}

// groupsOf returns the names of the groups that read a topic.
func (f *Facts) groupsOf(topic string) (names []string) {
	for _, g := range f.Groups {
		if slices.Contains(g.Topics, topic) {
			names = append(names, g.Name)
		}
	}
	return names
}

// slowCommitter returns the client id of a group whose timer for commits can explain why a wait that was called at the given time
// still has the obstacle o, or "". Either that timer is due, or the quiet period has begun with it.
func (f *Facts) slowCommitter(o *Obstacle, called time.Time) string {
	for _, g := range f.Groups {
		last := &f.Past.Of(g.Name).Committed
		if last.IsZero() || !g.Connected || g.Rebalancing {
			continue
		}
		isDue := o.Behind != nil && o.Behind.Name == g.Name && min(f.Now.Sub(called), f.Now.Sub(last.Time())) < longTimer
		wasLate := !o.Until.IsZero() && last.Time().Sub(called) >= shortTimer && f.Past.Last.Time().Sub(last.Time()) < f.Quiet
		if isDue || wasLate {
			return last.event.Client
		}
	}
	return ""
}
