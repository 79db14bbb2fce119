package replication

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log/vfs"
)

// memberActions holds the fuzzer's actions, most of which affect the given node. An action returns false if it is not
// currently possible.
var memberActions = map[string]func(w *membersWorld, id int32) (detail string, done bool){
	"move": func(w *membersWorld, _ int32) (string, bool) {
		w.requestMove(w.drawVoters())
		return fmt.Sprint(w.meta.target), true
	},
	"move back": func(w *membersWorld, _ int32) (string, bool) {
		w.requestMove(w.meta.before)
		return fmt.Sprint(w.meta.target), true
	},
	"cut off": func(w *membersWorld, id int32) (string, bool) {
		w.isolate(id)
		w.away[id] = w.random.IntN(2) == 0
		return fmt.Sprintf("%d, from the controller too: %t", id, w.away[id]), true
	},
	"depose": func(w *membersWorld, _ int32) (string, bool) { // the leader is cut off until the others have had time to elect another
		p := w.leader()
		if p == nil {
			return "", false
		}
		id := p.node.cfg.NodeID
		w.healAll()
		w.isolate(id)
		w.away[id] = w.random.IntN(2) == 0
		time.Sleep(3 * time.Second)
		return fmt.Sprintf("%d, cut off from the controller too: %t", id, w.away[id]), true
	},
	"cut a link": func(w *membersWorld, id int32) (string, bool) {
		other := w.pick()
		w.setCut(id, other, true)
		return fmt.Sprint(id, " to ", other), true
	},
	"heal a link": func(w *membersWorld, id int32) (string, bool) {
		other := w.pick()
		w.setCut(id, other, false)
		w.setCut(other, id, false)
		w.away[id] = false
		return fmt.Sprint(id, " and ", other), true
	},
	"heal all": func(w *membersWorld, _ int32) (string, bool) {
		w.healAll()
		return "", true
	},
	"limit appends": func(w *membersWorld, id int32) (string, bool) {
		w.judgeMu.Lock()
		defer w.judgeMu.Unlock()
		w.budget[id] = w.random.IntN(3)
		return fmt.Sprintf("%d more reach %d", w.budget[id], id), true
	},
	"slow disk": func(w *membersWorld, id int32) (string, bool) { // until the next such action on the node, or until all heals
		delay := w.drawDiskDelay()
		w.slowDisk(id, delay)
		return fmt.Sprint(id, " by ", delay), true
	},
	"rewire":           (*membersWorld).rewire,
	"change sides":     (*membersWorld).changeSides,
	"start":            (*membersWorld).startNode,
	"kill":             (*membersWorld).killNode,
	"power failure":    (*membersWorld).cutPower,
	"new disk":         (*membersWorld).giveNewDisk,
	"remove directory": (*membersWorld).removeDirectory,
	"burst":            (*membersWorld).burst,
	"delete records":   (*membersWorld).deleteRecords,
	"wait": func(w *membersWorld, _ int32) (string, bool) {
		length := []time.Duration{2, 2, 2, 2, 2, 2, 6, 6, 6, 11, 11, 11, 31, 80}[w.random.IntN(14)] * time.Second
		time.Sleep(length)
		return length.String(), true
	},
}

// hasBudget reports whether the fuzzer lets the Raft request req reach node to. Only appends with entries can be
// limited, and each uses up one of those that the node may still receive.
func (w *membersWorld) hasBudget(_, to int32, req any) bool {
	w.judgeMu.Lock()
	defer w.judgeMu.Unlock()
	left, limited := w.budget[to]
	if a, ok := req.(*raft.AppendEntriesRequest); !ok || len(a.Entries) == 0 || !limited {
		return true
	}
	w.budget[to] = max(left-1, 0)
	return left > 0
}

func (w *membersWorld) drawDiskDelay() time.Duration {
	return []time.Duration{0, 0, 1, 5, 20, 50, 200, 1000}[w.random.IntN(8)] * time.Millisecond
}

// slowDisk delays each write and sync of a node. A delay of 0 ends that.
func (w *membersWorld) slowDisk(id int32, delay time.Duration) {
	w.disk[id].SetRules(vfs.Rule{Op: vfs.OpWrite, Delay: delay}, vfs.Rule{Op: vfs.OpSync, Delay: delay})
}

func (w *membersWorld) healAll() {
	for _, id := range w.members {
		w.slowDisk(id, 0)
	}
	w.judgeMu.Lock()
	clear(w.budget)
	w.judgeMu.Unlock()
	clear(w.away)
	w.heal()
	w.letPass(w.hasBudget)
}

// rewire randomly chooses which of the other nodes node id can reach. It returns a description for the fuzzer's history, and true.
func (w *membersWorld) rewire(id int32) (string, bool) {
	var reached []int32
	for _, other := range without(w.members, id) {
		cut := w.random.IntN(3) == 0
		w.setCut(id, other, cut)
		w.setCut(other, id, cut)
		if !cut {
			reached = append(reached, other)
		}
	}
	w.away[id] = false
	return fmt.Sprint(id, " reaches ", reached), true
}

// changeSides inverts a node's links, so that it reaches exactly the nodes that it did not reach. It returns a
// description for the fuzzer's history, and false if it did nothing because no link is cut.
func (w *membersWorld) changeSides(id int32) (string, bool) {
	others := without(w.members, id)
	reached := slices.DeleteFunc(slices.Clone(others), func(other int32) bool { return !w.isCut(id, other) })
	if len(reached) == 0 {
		return fmt.Sprint(id), false
	}
	for _, other := range others {
		w.setCut(id, other, !slices.Contains(reached, other))
		w.setCut(other, id, !slices.Contains(reached, other))
	}
	return fmt.Sprint(id, " reaches ", reached), true
}

// startNode starts the given node if it is down, and otherwise another one that is. It returns the started node's id as
// text, or false if all nodes are running.
func (w *membersWorld) startNode(id int32) (string, bool) {
	for _, id := range slices.Concat([]int32{id}, w.members) {
		if w.node(id) == nil {
			w.boot(id)
			return fmt.Sprint(id), true
		}
	}
	return "", false
}

// takeDown stops a node if it is running, and crashes its disk with the given mode.
func (w *membersWorld) takeDown(id int32, mode vfs.CrashMode) {
	w.checkReplicas()
	if p := w.partition(id); p != nil {
		w.endAtEnd[id] = p.EndOffset()
		w.forgot[id] = p.isStillForgetful()
	} else if w.node(id) != nil {
		w.endAtEnd[id] = 0
	}
	w.crash(id, mode, w.seed)
}

// mayRestart randomly leaves a node down or restarts it immediately, possibly with different links. It returns a
// description for the fuzzer's history, and true.
func (w *membersWorld) mayRestart(id int32) (string, bool) {
	detail := fmt.Sprint(id)
	switch w.random.IntN(4) {
	case 0:
		return detail + ", stays down", true
	case 1:
		detail, _ = w.changeSides(id)
	}
	w.boot(id)
	return detail + ", starts again", true
}

func (w *membersWorld) killNode(id int32) (string, bool) {
	w.takeDown(id, vfs.Killed)
	return w.mayRestart(id)
}

// mayForget reports whether the guarantees allow a node to lose its data now: it holds no replica, or afterwards fewer
// than a majority of the voters have lost data and not caught up.
func (w *membersWorld) mayForget(id int32) bool {
	forgetful := 0
	for _, other := range w.meta.replicas {
		if other == id || w.forgot[other] {
			forgetful++
		}
	}
	return forgetful <= w.meta.fewest/2 || !slices.Contains(w.meta.replicas, id)
}

// forget crashes a node with the given mode, calls lose to destroy its data, and may restart it. It returns a
// description for the fuzzer's history, or false if it did nothing because a majority of the voters would have lost
// data.
func (w *membersWorld) forget(id int32, mode vfs.CrashMode, lose func()) (string, bool) {
	if !w.mayForget(id) {
		return "", false
	}
	w.takeDown(id, mode)
	w.forgot[id] = true
	w.owes[id] = w.lastAcked() + 1
	lose()
	return w.mayRestart(id)
}

func (w *membersWorld) cutPower(id int32) (string, bool) {
	mode := []vfs.CrashMode{vfs.Lost, vfs.Lost, vfs.Partly, vfs.Torn, vfs.Prefix}[w.random.IntN(5)]
	if w.cfg.Fsync != FsyncAlways {
		return w.forget(id, mode, func() {})
	}
	w.takeDown(id, mode)
	return w.mayRestart(id)
}

func (w *membersWorld) giveNewDisk(id int32) (string, bool) {
	return w.forget(id, vfs.Killed, func() { w.replaceDisk(id) })
}

func (w *membersWorld) removeDirectory(id int32) (string, bool) {
	return w.forget(id, vfs.Killed, func() {
		err := w.mem[id].RemoveAll("data/" + w.spec.ID.String())
		if err == nil {
			err = w.mem[id].SyncDir("data") // or a power failure would bring it back
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a new disk has no data directory yet
			w.t.Error(err)
		}
	})
}

// burst appends more records to the leader than fit in one request to a follower. The last append waits in the
// background up to a minute for its commit. It returns a description for the fuzzer's history, or false if there is no
// leader or an append fails.
func (w *membersWorld) burst(int32) (string, bool) {
	p := w.leader()
	if p == nil {
		return "", false
	}
	for range 70 {
		if _, err := p.Append(within(time.Second), Append{Batch: plainBatch(1), Acks: 1}); err != nil {
			return "", false
		}
	}
	w.appends.Go(func() { w.appendTo(p, time.Minute) })
	return fmt.Sprint("to ", p.node.cfg.NodeID), true
}

// deleteRecords raises the leader's log start to three quarters of its high watermark, so that replicas which are
// behind need a snapshot. It returns a description for the fuzzer's history and whether it succeeded.
func (w *membersWorld) deleteRecords(int32) (string, bool) {
	p := w.leader()
	if p == nil {
		return "", false
	}
	start, err := p.DeleteRecords(within(200*time.Millisecond), p.HighWatermark()*3/4)
	return fmt.Sprint("before ", start), err == nil
}
