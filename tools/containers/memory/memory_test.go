package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestOnlyAnObservedSurvivorPasses(t *testing.T) {
	if err := judge(state{Running: true}, 0, nil); err != nil {
		t.Errorf("a running broker: %v", err)
	}
	for name, err := range map[string]error{
		"killed":                    judge(state{OOMKilled: true, ExitCode: 137}, 0, os.ErrNotExist),
		"ended without an error":    judge(state{}, 0, nil),
		"its health check killed":   judge(state{Running: true}, 1, nil),
		"only Docker saw the kill":  judge(state{Running: true, OOMKilled: true}, 0, nil),
		"the counter is unreadable": judge(state{Running: true}, 0, errors.New("permission denied")),
	} {
		if err == nil {
			t.Errorf("%s: passed", name)
		}
	}
}

func TestBothVersionsOfCgroupsAreRead(t *testing.T) {
	for memberships, files := range map[string]map[string]string{
		"5:cpu,cpuacct:/other\n4:memory:/c\n0::/other\n": {
			"memory/c/memory.limit_in_bytes": "67108864\n",
			"memory/c/memory.stat":           "total_cache 1\ntotal_rss_huge 2\ntotal_rss 4096\n",
			"memory/c/memory.oom_control":    "oom_kill_disable 0\nunder_oom 0\noom_kill 3\n",
		},
		"0::/c\n": {
			"c/memory.max":    "67108864\n",
			"c/memory.stat":   "anon_thp 2\nanon 4096\nfile 1\n",
			"c/memory.events": "oom 5\noom_kill 3\noom_group_kill 0\n",
		},
	} {
		root := t.TempDir()
		g, err := findCgroup(root, memberships)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := g.sample(); err == nil {
			t.Errorf("%q: a sample without files", memberships)
		}
		for name, text := range files {
			path := filepath.Join(root, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
				t.Fatal(err)
			}
		}
		if anonymous, kills, err := g.sample(); anonymous != 4096 || kills != 3 || err != nil {
			t.Errorf("%q: %d bytes, %d kills, %v", memberships, anonymous, kills, err)
		}
		if right, wrong := g.checkLimit(64), g.checkLimit(32); right != nil || wrong == nil {
			t.Errorf("%q: a limit of 64 MB: %v; of 32 MB: %v", memberships, right, wrong)
		}
	}
}

// accepts reports whether c is done after these records, and has rejected none.
func accepts(c checker, records ...*kgo.Record) bool {
	for _, r := range records {
		if c.add(r) != nil {
			return false
		}
	}
	return c.done()
}

func TestTallyRequiresAllRecords(t *testing.T) {
	l := layout{partitions: 1, each: 2, size: 8}
	at := func(offset int64) *kgo.Record { return &kgo.Record{Offset: offset, Value: l.value(0, offset)} }
	for name, c := range map[string]struct {
		records         []*kgo.Record
		ordered, shared bool
	}{
		"all":           {[]*kgo.Record{at(0), at(1)}, true, true},
		"none":          {nil, false, false},
		"one twice":     {[]*kgo.Record{at(0), at(0)}, false, false},
		"a duplicate":   {[]*kgo.Record{at(0), at(0), at(1)}, false, true},
		"another order": {[]*kgo.Record{at(1), at(0)}, false, true},
		"one more":      {[]*kgo.Record{at(0), at(1), at(2)}, false, false},
		"another value": {[]*kgo.Record{at(0), {Offset: 1, Value: at(0).Value}}, false, false},
	} {
		ordered, shared := accepts(newTally(l, true), c.records...), accepts(newTally(l, false), c.records...)
		if ordered != c.ordered || shared != c.shared {
			t.Errorf("%s: accepted from a consumer: %t, from a share consumer: %t", name, ordered, shared)
		}
	}
}

func TestSurvivorsAreTheNewestRecords(t *testing.T) {
	from := func(first int, offsets ...int) bool {
		s := &survivors{next: first}
		for _, offset := range offsets {
			r := keyed(offset)
			r.Offset = int64(offset)
			if s.add(r) != nil {
				return false
			}
		}
		return true
	}
	if !from(0, 1, 2) || !from(99, 99, 101) || !from(keys-1, keys-1, keys, keys+1) {
		t.Error("the newest records were rejected")
	}
	if from(0, 0) || from(99, 99, 100) {
		t.Error("a superseded record was accepted")
	}
	if from(0, 1, 3) || from(keys-1, keys-1, keys+1) || accepts(&survivors{next: lastOffset}) {
		t.Error("a lost record was not noticed")
	}
}

func TestSelectionMustNotBeEmpty(t *testing.T) {
	if trials, err := selectTrials("64 256", "^share/"); len(trials) != 2 || err != nil {
		t.Errorf("%d trials, %v", len(trials), err)
	}
	for _, c := range [][2]string{{"64", "shares"}, {"", ""}, {"64m", ""}, {"64", "("}} {
		if _, err := selectTrials(c[0], c[1]); err == nil {
			t.Errorf("the limits %q and the expression %q were accepted", c[0], c[1])
		}
	}
}

func TestAWarningOfPartitionsFailsAWorkload(t *testing.T) {
	for log, fails := range map[string]bool{
		"WARN a batch is too large after decompression for the container's memory limit of 64 MiB":    false,
		"WARN more partitions are in use than fit safely into the container's memory limit of 64 MiB": true,
	} {
		if err := judgeLog(log); (err != nil) != fails {
			t.Errorf("%s: %v", log, err)
		}
	}
}
