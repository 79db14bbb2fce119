// Package txn is the transaction coordinator. It tracks which producer may write under a transactional id, which
// partitions belong to its transaction, and how the transaction ends.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// It holds, for each partition of __transaction_state that this node leads, the state of every transactional id. Each
// state change is a record in Kafka's own format, and is committed before the client gets its response. The one
// exception is the fence before an abort, which is in memory only.
//
// It guarantees that a transaction whose end was decided ends that way on every participant, despite any failures; that
// a fenced producer changes nothing; that an open transaction is aborted within a second of its timeout; and that each
// pair of producer id and epoch is issued only once. Both transaction protocols are supported, selected by the version
// of each request (KIP-98, KIP-360, KIP-588, KIP-890).
//
// It does not depend on Kafka's request types, groups, Raft, or the location of a participant's leader.
//
//	coordinator.go        entry point: Config, InitProducerID, EndTxn; add.go adds partitions
//	decide.go             pure functions that decide each request; decide_end.go has those for EndTxn
//	state.go              the states, their allowed transitions and their invariants
//	partition.go          one partition of __transaction_state: stores each change, and removes expired ids
//	view.go               the states, built from the records of the log
//	timeouts.go           aborts transactions that have timed out
//	stored.go             the format of these records
//	marker.go             writes the markers of a transaction to its participants
//	ids.go                takes producer ids from blocks
//	list.go               ListTransactions and DescribeTransactions
//	events.go             emits events; force.go lets tests time out a transaction
package txn
