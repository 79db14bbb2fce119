//go:build synctests

package sim_test

import (
	"regexp"
	"strconv"
	"sync"
	"testing"
)

var (
	leftoverLine = regexp.MustCompile(`msg="could not delete the files of a replica that has moved" node=(\d+) folder=(\S+)`)
	startLine    = regexp.MustCompile(`msg=start by=nemesis node=(\d+)`)
)

// leftovers reads the log for the directories of moved replicas that a disk error kept a broker from deleting. The broker warns of
// each, and tries again at its next start.
type leftovers struct {
	mu     sync.Mutex
	byNode map[string]map[string]bool
}

// Write takes one line of the log.
func (l *leftovers) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m := startLine.FindSubmatch(line); m != nil {
		delete(l.byNode, string(m[1]))
	}
	if m := leftoverLine.FindSubmatch(line); m != nil {
		node := string(m[1])
		if l.byNode[node] == nil {
			l.byNode[node] = map[string]bool{}
		}
		l.byNode[node][string(m[2])] = true
	}
	return len(line), nil
}

// has reports whether the node has warned of the directory since its last start.
func (l *leftovers) has(node int32, directory string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byNode[strconv.Itoa(int(node))][directory]
}

func newLeftovers() *leftovers { return &leftovers{byNode: map[string]map[string]bool{}} }

func TestALeftoverIsAllowedOnlyUntilTheNextStart(t *testing.T) {
	l := newLeftovers()
	log := func(line string) {
		if _, err := l.Write([]byte(line)); err != nil {
			t.Fatal(err)
		}
	}
	log(`msg="could not delete the files of a replica that has moved" node=1 folder=a-0 error=EIO`)
	log(`msg=start by=nemesis node=2`)
	if !l.has(1, "a-0") || l.has(2, "a-0") || l.has(1, "a-1") {
		t.Errorf("got %v, want only a-0 on node 1", l.byNode)
	}
	log(`msg=start by=nemesis node=1`)
	if l.has(1, "a-0") {
		t.Error("a-0 is still allowed after a start")
	}
}
