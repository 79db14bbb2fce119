package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// A cgroup is the memory cgroup of a container. Its files and fields have other names in each version.
type cgroup struct {
	dir       string
	limitFile string
	killsFile string // has the field oom_kill
	anonymous string // a field of memory.stat
}

// findCgroup returns the memory cgroup below root of a process whose /proc/PID/cgroup has the text memberships.
func findCgroup(root, memberships string) (cgroup, error) {
	var unified cgroup
	for line := range strings.Lines(memberships) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // hierarchy, controllers, path
		switch {
		case len(fields) < 3:
		case slices.Contains(strings.Split(fields[1], ","), "memory"):
			return cgroup{filepath.Join(root, "memory", fields[2]), "memory.limit_in_bytes", "memory.oom_control", "total_rss"}, nil
		case fields[0] == "0":
			unified = cgroup{filepath.Join(root, fields[2]), "memory.max", "memory.events", "anon"}
		}
	}
	if unified.dir == "" {
		return cgroup{}, fmt.Errorf("no memory cgroup in %q", memberships)
	}
	return unified, nil
}

// checkLimit returns an error unless the kernel limits the cgroup to mb. Docker only warns if it cannot set a limit.
func (g cgroup) checkLimit(mb int) error {
	text, err := os.ReadFile(filepath.Join(g.dir, g.limitFile))
	if err != nil {
		return err
	}
	if limit := strings.TrimSpace(string(text)); limit != strconv.Itoa(mb<<20) {
		return fmt.Errorf("the limit of the cgroup is %s, not %d MB", limit, mb)
	}
	return nil
}

// sample returns the anonymous memory in bytes, and how many processes the kernel has killed for lack of memory.
func (g cgroup) sample() (anonymous, kills int64, err error) {
	if anonymous, err = g.field("memory.stat", g.anonymous); err != nil {
		return 0, 0, err
	}
	kills, err = g.field(g.killsFile, "oom_kill")
	return anonymous, kills, err
}

func (g cgroup) field(file, name string) (int64, error) {
	text, err := os.ReadFile(filepath.Join(g.dir, file))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			return strconv.ParseInt(strings.TrimSpace(value), 10, 64)
		}
	}
	return 0, fmt.Errorf("%s has no field %s", file, name)
}
