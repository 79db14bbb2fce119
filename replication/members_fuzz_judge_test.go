package replication

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
)

// fail adds a violation to the fuzzer's history, and keeps the first one as the reason why the seed fails.
func (w *membersWorld) fail(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	w.note("violation", text)
	w.judgeMu.Lock()
	defer w.judgeMu.Unlock()
	if w.violation == "" {
		w.violation = text
	}
}

func (w *membersWorld) hasFailed() bool {
	w.judgeMu.Lock()
	defer w.judgeMu.Unlock()
	return w.violation != ""
}

func (w *membersWorld) lastAcked() int64 {
	w.judgeMu.Lock()
	defer w.judgeMu.Unlock()
	return w.last
}

// appendTimeout is how long the fuzzer waits for an append while it goes on with its actions.
const appendTimeout = 100 * time.Millisecond

// appendToLeaders appends a record to each replica that believes it is the leader, and reports whether any was acknowledged
// within timeout.
func (w *membersWorld) appendToLeaders(timeout time.Duration) (acknowledged bool) {
	for _, id := range w.members {
		if p := w.partition(id); p != nil && p.Leadership().Ready {
			acknowledged = w.appendTo(p, timeout) || acknowledged
		}
	}
	return acknowledged
}

// appendTo appends a record to p with acks=all and reports whether it was acknowledged within timeout. If so, it
// records a violation unless the offset is above all that were acknowledged before it was sent, and the voters that
// lack it are unable to elect a leader.
func (w *membersWorld) appendTo(p *Partition, timeout time.Duration) (acknowledged bool) {
	w.judgeMu.Lock()
	w.records++
	name, before := w.records, w.last
	w.judgeMu.Unlock()
	got, err := p.Append(within(timeout), Append{Batch: batchOf(name, 0, 0, 1), Acks: -1})
	if err != nil {
		return false
	}
	w.judgeMu.Lock()
	_, twice := w.acked[got.BaseOffset]
	w.acked[got.BaseOffset] = name
	w.last = max(w.last, got.BaseOffset)
	w.counts["acknowledged"]++
	w.judgeMu.Unlock()
	if twice || got.BaseOffset <= before {
		w.fail("node %d acknowledges offset %d after offset %d", p.node.cfg.NodeID, got.BaseOffset, before)
	}
	votesWithout := func(id int32) bool {
		other := w.partition(id)
		return other != nil && !other.isStillForgetful() && other.EndOffset() <= got.BaseOffset
	}
	if voters := p.Voters(); isMajority(voters, votesWithout) {
		w.fail("node %d acknowledges offset %d; a majority of %v lacks it and may vote", p.node.cfg.NodeID, got.BaseOffset, voters)
	}
	return true
}

// checkHolders records a violation unless a majority of target, the replicas at the end of a reassignment, has every
// record up to offset acked.
func (w *membersWorld) checkHolders(target []int32, acked int64) {
	holds := func(id int32) bool {
		if p := w.partition(id); p != nil {
			return p.EndOffset() > acked
		}
		return w.endAtEnd[id] > acked
	}
	if !isMajority(target, holds) {
		w.fail("the move to %v ends, and a majority of these lacks offset %d", target, acked)
	}
}

// checkReplicas records a violation if an epoch has two leaders, a replica is offline, or a replica that lost its log
// may vote before it has caught up.
func (w *membersWorld) checkReplicas() {
	for _, id := range w.members {
		p := w.partition(id)
		if p == nil {
			continue
		}
		intact := !p.isStillForgetful()
		w.forgot[id] = w.forgot[id] && !intact
		if intact && p.EndOffset() < w.owes[id] {
			w.fail("node %d may vote with a log that ends at %d; it lost its log when %d records were acknowledged", id, p.EndOffset(), w.owes[id])
		}
		if hasFailed(p) {
			w.fail("the replica of node %d is offline", id)
		}
		if epoch := int32(p.electedTerm()); epoch > 0 {
			if other, led := w.leaders[epoch]; led && other != id {
				w.fail("nodes %d and %d lead in epoch %d", other, id, epoch)
			}
			w.leaders[epoch] = id
		}
	}
}

// awaitAcknowledgement appends records until one is acknowledged, and reports whether that happened within limit. Each append
// allows for a disk that is slower by diskDelay.
func (w *membersWorld) awaitAcknowledgement(limit, diskDelay time.Duration) bool {
	for began := time.Now(); time.Since(began) < limit; time.Sleep(200 * time.Millisecond) {
		if w.appendToLeaders(appendTimeout + slowOperations*diskDelay) {
			return true
		}
	}
	return false
}

// checkMajorityLeads leaves running only a bare majority of voters that have lost no data, and records a violation
// unless they acknowledge a record within 40 s. One of them may have a slow disk, and gets more time while it copies older entries.
// It does nothing if the voters are not certain.
func (w *membersWorld) checkMajorityLeads() {
	voters := w.certainVoters()
	healthy := slices.DeleteFunc(slices.Clone(voters), func(id int32) bool {
		p := w.partition(id)
		return w.forgot[id] || p != nil && p.isStillForgetful()
	})
	if len(healthy) <= len(voters)/2 {
		return
	}
	w.random.Shuffle(len(healthy), func(i, j int) { healthy[i], healthy[j] = healthy[j], healthy[i] })
	healthy = healthy[:len(voters)/2+1]
	for _, id := range w.members {
		if !slices.Contains(healthy, id) {
			w.takeDown(id, vfs.Killed)
		} else if w.node(id) == nil {
			w.boot(id)
		}
	}
	w.healAll()
	delay := w.drawDiskDelay()
	w.slowDisk(healthy[0], delay)
	w.note("majority led", fmt.Sprintf("%v of %v, and the disk of %d is slower by %v", healthy, voters, healthy[0], delay))
	catchUp := time.Duration(w.lastAcked()/maxAppendEntries) * 3 * delay // a restarted leader does not know what is committed
	backlog := w.longestLog(healthy)
	for copied := w.longestLog(healthy[:1]); !w.awaitAcknowledgement(40*time.Second+catchUp, delay); {
		before := copied
		if copied = min(w.longestLog(healthy[:1]), backlog); copied <= before { // each small segment costs the slow disk several syncs
			w.fail("stuck: %v are a majority of %v, and acknowledge nothing", healthy, voters)
			return
		}
	}
}

// longestLog returns the highest last index of the nodes' replicas.
func (w *membersWorld) longestLog(nodes []int32) (index uint64) {
	for _, id := range nodes {
		if p := w.partition(id); p != nil {
			index = max(index, p.LogInfo().LastIndex)
		}
	}
	return index
}

// certainVoters returns the committed voters. It returns nil during a move whose last change of voters may not be committed.
func (w *membersWorld) certainVoters() []int32 {
	if lead := w.leader(); lead != nil && w.appendTo(lead, time.Second) {
		return lead.Voters()
	}
	if w.meta.moving {
		return nil
	}
	return w.meta.replicas
}

// checkAllHeals ends all faults. It records a violation unless, within two minutes, the last reassignment ends and
// every replica may vote and holds every acknowledged record.
func (w *membersWorld) checkAllHeals() {
	w.healAll()
	for _, id := range w.members {
		if w.node(id) == nil {
			w.boot(id)
		}
	}
	w.note("all heals", fmt.Sprint(w.meta.target))
	for began := time.Now(); !w.hasFailed(); time.Sleep(500 * time.Millisecond) {
		w.work()
		if !w.meta.moving && w.appendToLeaders(appendTimeout) && w.awaitReplicas() {
			break
		}
		if time.Since(began) > 2*time.Minute {
			w.fail("stuck: all nodes run, and the partition does not settle at %+v", w.meta)
		}
	}
	for _, id := range w.meta.replicas {
		if !w.hasFailed() {
			w.checkLog(id, w.partition(id).Log())
		}
	}
}

// awaitReplicas sleeps three seconds, then reports whether all replicas may vote and have committed all acknowledged
// records. Their log ends would not show that: a replica that lags may still have uncommitted records of an older term.
func (w *membersWorld) awaitReplicas() bool {
	time.Sleep(3 * commitIdle)
	return !slices.ContainsFunc(w.meta.replicas, func(id int32) bool {
		return w.partition(id).isStillForgetful() || w.partition(id).HighWatermark() <= w.lastAcked()
	})
}

// checkLog records a violation unless l, the log of node id, has each acknowledged record above its start at its offset.
func (w *membersWorld) checkLog(id int32, l *log.Log) {
	held := map[int64]int64{}
	for index := l.Boundary().Index + 1; index <= l.LastIndex(); index++ {
		row, err := l.Row(index)
		if err != nil {
			w.fail("node %d: %v", id, err)
			return
		}
		if row.Kind == log.KindBatch {
			held[row.BaseOffset] = row.ProducerID
		}
	}
	w.judgeMu.Lock()
	acked := maps.Clone(w.acked)
	w.judgeMu.Unlock()
	for offset, name := range acked {
		if offset >= l.StartOffset() && held[offset] != name {
			w.fail("node %d has record %d at offset %d, where record %d was acknowledged", id, held[offset], offset, name)
			return
		}
	}
}
