package serve

import (
	"maps"
	"strconv"
	"testing"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/protocol/event"
)

// devIn returns the properties that dev gives its brokers in a container with the given memory limit.
func devIn(t *testing.T, limit int64, f *devFlags) map[string]string {
	t.Helper()
	t.Setenv("GOMEMLIMIT", "off") // so that the limit of this process stays as it is
	read, budgets := containerMemory, *memory.Current()
	t.Cleanup(func() {
		containerMemory = read
		memory.Use(budgets)
	})
	containerMemory = func() int64 { return limit }
	obeyMemoryLimit(f.sharers())
	properties, err := f.devProperties(false)
	if err != nil {
		t.Fatal(err)
	}
	return properties
}

func TestDevFollowsTheMemoryLimit(t *testing.T) {
	small := map[string]string{
		"max.connections": "2048", "queued.max.request.bytes": "8388608", "oncelog.response.max.bytes": "6291456",
		"log.cleaner.dedupe.buffer.size": "8388608", eventsKept: "4096",
	}
	ample := map[string]string{eventsKept: strconv.Itoa(event.DefaultSize)}
	own := maps.Clone(small)
	own["queued.max.request.bytes"], own[eventsKept] = "-1", "20000"
	for name, c := range map[string]struct {
		limit int64
		flags *devFlags
		want  map[string]string
	}{
		"no limit":       {0, &devFlags{brokers: 1}, ample},
		"1 GiB":          {1 << 30, &devFlags{brokers: 3}, ample},
		"64 MiB":         {64 << 20, &devFlags{brokers: 1}, small},
		"four processes": {256 << 20, &devFlags{brokers: 3, processes: true}, small},
		"the user's settings": {
			64 << 20, &devFlags{brokers: 1, set: []string{"queued.max.request.bytes=-1", eventsKept + "=20000"}}, own,
		},
	} {
		t.Run(name, func(t *testing.T) {
			properties := devIn(t, c.limit, c.flags)
			for setting := range small {
				if properties[setting] != c.want[setting] {
					t.Errorf("%s=%q, want %q", setting, properties[setting], c.want[setting])
				}
			}
		})
	}
}

func TestEveryMemoryLimitGivesValidSettings(t *testing.T) {
	for limit := int64(1 << 20); limit < 1<<30; limit *= 3 {
		f := &devFlags{brokers: 5, processes: true, set: []string{"log.cleaner.threads=8"}}
		if _, err := broker.TopicRulesOf(devIn(t, limit, f)); err != nil {
			t.Errorf("%d bytes: %v", limit, err)
		}
	}
}
