// Package store is the share coordinator: it persists the record states of share groups (KIP-932), so that the next
// leader of a partition can continue from them.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// It holds, for each partition of __share_group_state that this node leads, the state of the partitions that share
// groups read. Each change is a record in Kafka's own format, and is committed before the leader of the partition gets
// its response.
//
// It guarantees that an acknowledged change is reflected in every later response, and that a leader can change nothing
// once the next leader has read the state.
//
// It does not track members, locks, or the location of partition leaders.
//
//	coordinator.go  entry point: Config, Request and Do
//	decide.go       a pure function that decides each request
//	view.go         the states, built from the records of the log; batches.go merges changes
//	stored.go       the format of these records
//	prune.go        deletes records that no coordinator needs any more
package store
