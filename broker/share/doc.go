// Package share is the side of share groups (KIP-932) that the leader of a partition has: it delivers records to the
// members of a group, and holds their locks.
//
// It promises that a record is given to one member at a time, and that what a member says of it is stored before it counts.
// It does not know who is a member: whoever asks gets records, as in Kafka. Package delivery decides what happens to records.
//
//	leader.go      the entry: a Leader has the partitions of all groups that read from this broker
//	session.go     remembers what each member reads, and takes its records back when it has left
//	partition.go   reads the state of a partition, and ends its locks
//	fetch.go       reads the log for a member
//	save.go        has changes stored
//	deadletters.go writes the records that are given up to the dead-letter topic; deadletters_events.go reports that
//	store.go       what is asked of the share coordinators; package store is one
//	events.go      reports what becomes of records
//	settings.go    what is asked of a group's settings
package share
