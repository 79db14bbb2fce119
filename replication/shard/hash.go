package shard

import "unicode/utf16"

// PartitionFor returns the partition of an internal topic that holds the records of a group or a transactional id: the
// absolute value of Java's hash code of id, modulo partitions. Source: Utils.abs(String.hashCode) in
// GroupCoordinatorService.partitionFor.
func PartitionFor(id string, partitions int32) int32 {
	var (
		hash  int32
		units [2]uint16 // of one character
	)
	for _, char := range id {
		for _, unit := range utf16.AppendRune(units[:0], char) {
			hash = 31*hash + int32(unit)
		}
	}
	return max(hash, -hash, 0) % partitions // math.MinInt32 counts as 0
}
