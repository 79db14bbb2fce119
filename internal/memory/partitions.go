package memory

import (
	"log/slog"
	"sync/atomic"
)

// The usable memory for each replica that is in use. It is more than one takes, so that the warning comes before the process stalls.
// In 64 MB, stalls begin at about 1,500 partitions with one replica on disk, and at 350 on tmpfs, if
// each has its own topic, a group and five small records.
const (
	partitionCost = 48 << 10  // with its topic, producers and groups, and the kernel's memory for its files
	raftCost      = 48 << 10  // in addition, if it has other members
	tmpfsCost     = 112 << 10 // in addition, for its files on tmpfs, because a log preallocates 64 KiB
)

// PartitionsWarning begins the warning of CountPartition.
const PartitionsWarning = "more partitions are in use than fit safely into "

// partitionUse counts the replicas that are in use, in all brokers of a process.
type partitionUse struct {
	count, bytes atomic.Int64
	warned       atomic.Bool
}

// partitions is nil before Use.
var partitions atomic.Pointer[partitionUse]

// CountPartition counts a replica with files below dir as in use, until the caller calls release. It logs a warning the
// first time that the replicas of the process exceed Budgets.Partitions.
func CountPartition(dir string, runsRaft bool, logger *slog.Logger) (release func()) {
	budgets, use := Current(), partitions.Load()
	if budgets.Partitions == 0 {
		return func() {}
	}
	return use.add(budgets, runsRaft, isTmpfs(dir), logger)
}

func (u *partitionUse) add(budgets *Budgets, runsRaft, onTmpfs bool, logger *slog.Logger) (release func()) {
	cost, advice := int64(partitionCost), "raise the limit, or delete topics"
	if runsRaft {
		cost += raftCost
	}
	if onTmpfs {
		cost, advice = cost+tmpfsCost, "raise the limit, delete topics, or move the data off tmpfs, where it counts as memory"
	}
	count := u.count.Add(1)
	if u.bytes.Add(cost) > budgets.Partitions && !u.warned.Swap(true) {
		logger.Warn(PartitionsWarning+budgets.Cause()+", so Linux may kill the broker: "+advice, "partitions", count)
	}
	return func() {
		u.count.Add(-1)
		u.bytes.Add(-cost)
	}
}
