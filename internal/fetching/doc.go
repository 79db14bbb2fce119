// Package fetching finds out whether the members of a group fetch the partitions that they are assigned. A consumer that
// fetches has a position, so it receives the next record. Decision 0606 explains the design. The package also keeps the
// history of what each connection was sent (decision 0512).
//
//	tracker.go  records which connection fetches which partition, on each broker
//	members.go  records which connections act as members, to recognize them after a reset; applications.go those of Kafka Streams
//	states.go   tracks the state that events last reported for each connection and partition
//	view.go     a broker's report about connections and members, and how reports are merged
//	judge.go    attributes connections to members
//	history.go  the bounded history of fetches; entry.go has its entries and reports
//	tag.go      the tagged fields of oncelog's own requests and the broker's responses
package fetching
