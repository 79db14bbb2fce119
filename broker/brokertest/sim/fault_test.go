//go:build synctests

package sim_test

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
)

// A kind is a type of fault.
type kind string

const (
	cutOff    kind = "cut off"           // nothing passes between the node and the others
	deaf      kind = "deaf"              // nothing reaches the node from the others
	mute      kind = "mute"              // nothing reaches the others from the node
	parted    kind = "parted"            // nothing passes between the node and one other
	split     kind = "split"             // nothing passes between two random groups of nodes
	stalled   kind = "stalled"           // the node is cut off from clients too
	slow      kind = "slow link"         // everything that the node sends arrives late
	restarted kind = "restarted"         // the node is shut down, and started again
	killed    kind = "killed"            // the node's process is killed, and started again
	unplugged kind = "power failure"     // likewise, and unsynced data is lost
	wiped     kind = "new disk"          // likewise, and everything is gone
	removed   kind = "directory removed" // likewise, and the directories of some partitions are gone
	killedAll kind = "all killed"        // every process
	cutAll    kind = "all lose power"    // every node
	faulty    kind = "disk errors"       // some of the node's disk operations fail
	full      kind = "disk full"         // all writes fail
	slowReads kind = "slow reads"        // of the node's disk
	slowSyncs kind = "slow syncs"        // likewise
	slowDisk  kind = "slow disk"         // slow writes and syncs
	moved     kind = "move"              // some partitions get other replicas
	movedBack kind = "move back"         // a move, and a while later the same partitions get their former replicas
	canceled  kind = "canceled move"     // a move begins, and all moves are canceled a moment later
	elected   kind = "election"          // of the preferred leaders
	created   kind = "topic created"     // or a partition is added to such a topic
)

// kinds lists all kinds of faults, with their weights in an average world.
var kinds = []struct {
	kind   kind
	weight int
}{
	{cutOff, 4}, {deaf, 1}, {mute, 1}, {parted, 1}, {split, 2}, {stalled, 1}, {slow, 1},
	{restarted, 2}, {killed, 3}, {unplugged, 4}, {wiped, 3}, {removed, 2}, {killedAll, 1}, {cutAll, 3},
	{faulty, 2}, {full, 1}, {slowReads, 2}, {slowSyncs, 1}, {slowDisk, 2},
	{moved, 6}, {movedBack, 3}, {canceled, 2}, {elected, 1}, {created, 4},
}

// isRequest reports whether k is an operator's request (a reassignment, its cancellation, an election or a new partition),
// rather than a fault that lasts until it is ended.
func (k kind) isRequest() bool {
	return k == moved || k == movedBack || k == canceled || k == elected || k == created
}

// needsPeers reports whether a fault of kind k requires more than one broker.
func (k kind) needsPeers() bool {
	return k.isRequest() && k != created ||
		k == cutOff || k == deaf || k == mute || k == parted || k == split || k == wiped || k == removed
}

// A fault is one step of a plan. Faults may overlap, also on one node.
type fault struct {
	at       time.Duration // since the start of the plan
	kind     kind
	node     int32
	length   time.Duration // for a request, the time until it is reverted
	delay    time.Duration // for the slow kinds
	rule     vfs.Rule      // for faulty and full
	mode     vfs.CrashMode // for a power failure
	seed     uint64        // for the remaining choices, such as partitions, replicas and links
	oneByOne bool          // links heal, and nodes start, at different times
	asked    bool          // for cutOff: when it ends, a client fetches group offsets from the node
}

func (f fault) String() string {
	text := fmt.Sprintf("at %v: %s", f.at, f.kind)
	switch {
	case f.kind.isRequest():
		return text + fmt.Sprintf(", for %v", f.length)
	case f.kind != killedAll && f.kind != cutAll:
		text += fmt.Sprintf(", node %d", f.node)
	}
	switch f.kind {
	case slow, slowReads, slowSyncs, slowDisk:
		text += fmt.Sprintf(", by %v", f.delay)
	case faulty:
		text += fmt.Sprintf(", %v after %d, %d times, %v, %d bytes written", f.rule.Op, f.rule.After, f.rule.Times, f.rule.Error, f.rule.Short)
	case unplugged, cutAll:
		text += fmt.Sprintf(", mode %d", f.mode)
	}
	text += fmt.Sprintf(", for %v", f.length)
	if f.oneByOne {
		text += ", ends one by one"
	}
	return text
}

// random returns a new generator, seeded by the fault, for its remaining choices, such as partitions and links.
func (f fault) random() *rand.Rand { return rand.New(rand.NewPCG(f.seed, 8)) }

// faultOf returns a random fault of kind k on one of the given number of brokers. It lasts at most longest milliseconds.
func faultOf(r *rand.Rand, k kind, brokers, longest int) fault {
	f := fault{
		kind: k, node: int32(1 + r.IntN(brokers)), length: between(r, 100, longest), delay: between(r, 1, 400),
		mode: oneOf(r, vfs.Lost, vfs.Lost, vfs.Partly, vfs.Torn, vfs.Prefix), seed: r.Uint64(),
		oneByOne: r.IntN(2) == 0, asked: k == cutOff && r.IntN(2) == 0,
		rule: vfs.Rule{
			Op:    oneOf(r, vfs.OpWrite, vfs.OpWrite, vfs.OpSync, vfs.OpTruncate),
			After: r.IntN(20), Times: 1 + r.IntN(3), Error: oneOf(r, vfs.ENOSPC, vfs.EIO), Short: r.IntN(100),
		},
	}
	// A broker rightly assumes a loss if the run record in bytes 16 to 88 of its slot file is torn. No real disk tears a sector,
	// and the judge would not know of that loss.
	if f.rule.Short > 16 && f.rule.Short < 88 {
		f.rule.Short %= 16
	}
	switch k {
	case moved, elected, created:
		f.length = 0
	case canceled:
		f.length = between(r, 0, oneOf(r, 20, 200, longest))
	}
	return f
}

// between draws a duration from least to most milliseconds.
func between(r *rand.Rand, least, most int) time.Duration {
	return time.Duration(least+r.IntN(most-least+1)) * time.Millisecond
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }
