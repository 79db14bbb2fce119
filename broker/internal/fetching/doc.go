// Package fetching finds out whether the members of a group fetch the partitions that they are assigned. A consumer that
// fetches has a position, so it receives the next record. Decision 0606 explains the design.
//
//	tracker.go  records which connection fetches which partition, on each broker
//	members.go  records which connections act as members, to recognize them after a reset
//	states.go   remembers what events have said about each connection and partition
//	view.go     what a broker reports about connections and members, and how reports are merged
//	judge.go    attributes connections to members
//	tag.go      the tagged fields in which package await asks, and the broker responds
package fetching
