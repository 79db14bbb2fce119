package try

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// otherInput returns a message, with the --input flags to use, if the program reads topics that get no input. It
// returns "" if the program reads its input.
func (t *trial) otherInput() string {
	if t.cluster == nil {
		return ""
	}
	others, unread := t.cluster.traffic.misread(t.settings.Inputs)
	joined := func(l *story.Line) bool { return l.Joins }
	if len(others) == 0 && len(unread) == len(t.settings.Inputs) && t.cluster.traffic.wrote() == 0 && t.cluster.traffic.any(joined) {
		others = t.cluster.created // it got no further than requesting their metadata
	}
	flags := "--input " + strings.Join(others, " --input ")
	switch {
	case len(others) == 0:
		return ""
	case len(unread) == 0:
		return fmt.Sprintf("the program reads %s. Add %s, so that it gets records", strings.Join(others, " and "), flags)
	}
	return fmt.Sprintf("the program reads %s, but not %s. Use %s instead of --input %s",
		strings.Join(others, " and "), strings.Join(unread, " and "), flags, strings.Join(unread, " --input "))
}

// readsOther returns a channel that is closed once the program is idle and waits for records from topics that get no input.
func (t *traffic) readsOther(s *config.Settings) <-chan struct{} {
	return t.watch(func(*story.Line) bool {
		if time.Since(t.busy) < 3*s.Quiet {
			return false
		}
		others, _ := t.misreadLocked(s.Inputs)
		return len(others) > 0
	})
}

// misread returns the topics that the program reads although they get no input, and the inputs that it does not read.
// Both are empty if the program reads all its inputs, or has none and has written records.
func (t *traffic) misread(inputs []string) (others, unread []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.misreadLocked(inputs)
}

func (t *traffic) misreadLocked(inputs []string) (others, unread []string) {
	var read []string
	for _, l := range t.lines {
		if l.API != "ListOffsets" && !story.IsFetch(l.API) { // consumers first request the start or end offset of a topic
			continue
		}
		for _, p := range l.Parts {
			read = append(read, p.Topic)
		}
	}
	for _, one := range t.instances {
		for at := range one.positions {
			read = append(read, at.Topic)
		}
		for _, s := range one.shared {
			for at := range s.partitions {
				read = append(read, at.Topic)
			}
		}
	}
	for _, topic := range inputs {
		if !slices.Contains(read, topic) {
			unread = append(unread, topic)
		}
	}
	if len(unread) == 0 && len(inputs) > 0 || len(inputs) == 0 && t.written > 0 {
		return nil, nil
	}
	slices.Sort(read)
	others = slices.DeleteFunc(slices.Compact(read), func(topic string) bool {
		return topic == "" || slices.Contains(inputs, topic) || story.IsState(topic)
	})
	return others, unread
}
