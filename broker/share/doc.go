// Package share implements the partition leader's side of share groups (KIP-932): it delivers records to the members of
// a group and manages their acquisition locks.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// It guarantees that a record is acquired by one member at a time, and that an acknowledgement is stored before it
// takes effect. It does not check group membership: any client that fetches gets records, as in Kafka. Package delivery
// decides the state transitions of records.
//
//	leader.go      entry point: a Leader holds the partitions of all groups that read from this broker
//	session.go     tracks the partitions that each member fetches, and releases its records when it leaves
//	partition.go   loads the state of a partition, and expires its locks
//	fetch.go       reads the log for a member
//	save.go        stores state changes
//	deadletters.go writes the records that are given up to the dead-letter topic; deadletters_events.go reports that
//	store.go       the interface to the share coordinators, which package store implements
//	events.go      reports the state changes of records
//	settings.go    the group settings that a leader uses
package share
