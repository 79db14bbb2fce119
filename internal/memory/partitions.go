package memory

import (
	"log/slog"
	"sync/atomic"
)

// partitionCost is the usable memory for each replica that is in use. With its topic, producers and groups, and the kernel's
// memory for its files, one takes about 70 kB; the rest lets the warning come before the process stalls. On tmpfs, its files
// take about as much again, because a log preallocates 64 KiB.
const partitionCost, tmpfsPartitionCost = 96 << 10, 192 << 10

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
func CountPartition(dir string, logger *slog.Logger) (release func()) {
	budgets, use := Current(), partitions.Load()
	if budgets.Partitions == 0 {
		return func() {}
	}
	return use.add(budgets, isTmpfs(dir), logger)
}

func (u *partitionUse) add(budgets *Budgets, onTmpfs bool, logger *slog.Logger) (release func()) {
	cost, advice := int64(partitionCost), "raise the limit, or delete topics"
	if onTmpfs {
		cost, advice = tmpfsPartitionCost, "raise the limit, delete topics, or move the data off tmpfs, where it counts as memory"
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
