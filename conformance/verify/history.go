// Package verify puts a Kafka-compatible broker under client load, records the clients' requests and results as a
// history of events, and checks the history for anomalies.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// Checking is a pure function: a saved history can be checked again, and hand-edited histories prove that each check
// detects its fault. Anomalies have Jepsen's names where the meaning is the same. The package knows nothing about the
// broker behind the address, or about the code that kills it. That code adds the Round and Kill events; a run without
// them is inconclusive.
package verify

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"
)

// A Kind is the type of an event.
type Kind string

const (
	Send      Kind = "send"      // Value is handed to the producer for a partition, in Txn if that is set
	Ack       Kind = "ack"       // Value was acknowledged at Offset
	Fail      Kind = "fail"      // the client gave up on Value, which may or may not be in the log
	Include   Kind = "include"   // Offset of Group is added to Txn
	End       Kind = "end"       // the end of Txn is requested; from here on it may be committed
	Ended     Kind = "ended"     // the end of Txn was confirmed
	Unsure    Kind = "unsure"    // the outcome of Txn is unknown
	Grant     Kind = "grant"     // a session was granted ProducerID and Epoch
	Poll      Kind = "poll"      // the client of Txn, which reads committed data, received a record during it
	Read      Kind = "read"      // a tailing reader received a record
	Loss      Kind = "loss"      // a client detected that data is lost
	Watermark Kind = "watermark" // a response reported HighWatermark or LastStable; an unreported one is -1
	Commit    Kind = "commit"    // Group requests a commit of Offset
	Committed Kind = "committed" // that commit was confirmed
	Position  Kind = "position"  // a fetch of Group's committed offset returned Offset
	Own       Kind = "own"       // Process, a member of Group, was assigned a partition in Generation
	Disown    Kind = "disown"    // the member gave the partition up, or lost it
	Take      Kind = "take"      // Process, a member of Group, received Value to work on
	Pipeline  Kind = "pipeline"  // Group writes a record to To for each committed record of Topic
	Left      Kind = "left"      // the last transactional client of Topic left; all transactions must end in Within
	Log       Kind = "log"       // a record of the final log, control records and aborted ones included
	View      Kind = "view"      // a record that a read_committed reader sees at the end
	Round     Kind = "round"     // a round of faults starts
	Tolerate  Kind = "tolerate"  // anomalies named Value are reported, but do not fail the run
	Complete  Kind = "complete"  // the history must have all final observations; a missing one makes it inconclusive
	Minimums  Kind = "minimums"  // the run must reach Floors; otherwise it is inconclusive
	Begin     Kind = "begin"     // the history is written while its run lasts; without a Minimums event, that run was killed
	Full      Kind = "full"      // the run ends early, because the history has reached its limit; so it is inconclusive
	Kill      Kind = "kill"      // a broker was killed or shut down
	Fault     Kind = "fault"     // the fault Value starts on Process
	Mishap    Kind = "mishap"    // the client fault Value hit Process or one of its requests
	Zombie    Kind = "zombie"    // Process, which was frozen in Txn, resumes after another client took its transactional id
	// all faults are repaired; a record must be acknowledged in Within, and one per partition in Each (twice that for pipelines)
	Healed Kind = "healed"
	// the broker responded to the request of Process for the epoch after Epoch of ProducerID; Error is set if it refused
	bump Kind = "bump"

	// The events of verify run --restart. A Kill after a Restart shows that a broker closed a connection.
	Restart       Kind = "restart"        // the command that restarts brokers begins
	Resumed       Kind = "resumed"        // the brokers are back, and the clients have made progress
	RestartFailed Kind = "restart-failed" // the command failed, or the brokers or the clients did not go on; see Error
	TopicLost     Kind = "topic-lost"     // all brokers respond, and none has Topic, in which records were acknowledged
	Unread        Kind = "unread"         // the final logs could not be read, so only the checks that need none apply

	// The events of share group workers. Sharing declares that the workers of Group receive each record of Topic at most
	// Deliveries times. To is the group's dead-letter topic, if it has one.
	Sharing      Kind = "sharing"
	Acknowledge  Kind = "acknowledge"  // Process sends an acknowledgement of the given Type
	Acknowledged Kind = "acknowledged" // the broker responded to that acknowledgement
	Disconnect   Kind = "disconnect"   // Process closes a connection, which releases its locks
	DeadLetter   Kind = "dead-letter"  // at the end, Group's dead-letter topic has this record; Type is reject if it names that cause
)

// kinds lists all event kinds.
var kinds = []Kind{
	Send, Ack, Fail, Include, End, Ended, Unsure, Grant, Poll, Read, Loss, Watermark, Commit, Committed, Position,
	Own, Disown, Take, Pipeline, Left, Log, View, Round, Tolerate, Complete, Kill, Fault, Mishap, Zombie, Healed, bump,
	Restart, Resumed, RestartFailed, TopicLost, Unread, Sharing, Acknowledge, Acknowledged, Disconnect, DeadLetter, Minimums,
	Begin, Full,
}

// The values of a Mishap event.
const (
	ClientKill = "client-kill"
	LateCopy   = "late-copy"   // a duplicate of a request arrived late and got a response
	LostAnswer = "lost-answer" // the response to a request was dropped
	Cut        = "cut"         // a connection was cut in the middle of a request

	ProtocolChange = "protocol-change" // a group member rejoined with the other protocol
)

// The processes of the tailing readers, and the Request of their Watermark events.
const (
	readerAll       = "reader-all"
	readerCommitted = "reader-committed"
	fetchRequest    = "Fetch"
)

// oldListOffsets is the Request of a Watermark event from a broker that lacks ListOffsets v5, and so KIP-207.
const oldListOffsets = "ListOffsets before v5"

// The acknowledgement types, by Kafka's names.
const (
	accept  = "accept"  // the record is processed
	release = "release" // another worker should try it
	reject  = "reject"  // the record cannot be processed
	renew   = "renew"   // the worker needs more time
)

// An Event is one action of a client or one result that it received. Which fields apply depends on its kind.
type Event struct {
	Kind    Kind          `json:"kind"`
	At      time.Duration `json:"at"`              // since the start of the history
	Since   int           `json:"since,omitempty"` // for a response: the length of the history when its request was sent
	Process string        `json:"process,omitempty"`

	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition,omitempty"`
	Offset    int64  `json:"offset,omitempty"`
	Value     string `json:"value,omitempty"`  // unique for each sent record
	Source    string `json:"source,omitempty"` // the input value from which a pipeline derived it

	Account string `json:"account,omitempty"` // for a Send that is half of a transfer: the account
	Amount  int64  `json:"amount,omitempty"`  // the amount credited to it; negative for a debit

	Txn        string `json:"txn,omitempty"`        // one transaction, not the transactional id
	Group      string `json:"group,omitempty"`      // a consumer group
	Generation int32  `json:"generation,omitempty"` // of a group, or the epoch of its member
	Deliveries int32  `json:"deliveries,omitempty"` // how often a share group has delivered the record, this time included
	Type       string `json:"type,omitempty"`       // of an acknowledgement: accept, release, reject or renew
	To         string `json:"to,omitempty"`         // where a pipeline writes, or a share group's dead-letter topic
	Commit     bool   `json:"commit,omitempty"`
	Stable     bool   `json:"stable,omitempty"` // read with read_committed

	ProducerID    int64 `json:"producer_id,omitempty"`
	Epoch         int16 `json:"epoch,omitempty"`
	Control       bool  `json:"control,omitempty"`       // a control record; Commit gives its type
	Transactional bool  `json:"transactional,omitempty"` // the record belongs to a transaction

	HighWatermark int64         `json:"high_watermark,omitempty"`
	LastStable    int64         `json:"last_stable,omitempty"`
	LeaderEpoch   int32         `json:"leader_epoch,omitempty"` // of the responding broker; 0 if not reported
	Start         int64         `json:"start,omitempty"`        // log start offset
	Within        time.Duration `json:"within,omitempty"`       // a time limit; for a Take, how long the share group locks the record
	Each          time.Duration `json:"each,omitempty"`
	Request       string        `json:"request,omitempty"` // the API of a Watermark, or of a late copy, whose original was sent at Since
	Error         string        `json:"error,omitempty"`

	Floors *Floors `json:"minimums,omitempty"`
}

// A partition identifies one partition of a topic.
type partition struct {
	topic string
	index int32
}

// A place is one offset of a partition.
type place struct {
	partition
	offset int64
}

func (e *Event) partition() partition { return partition{e.Topic, e.Partition} }
func (e *Event) place() place         { return place{e.partition(), e.Offset} }

func (p partition) compare(other partition) int {
	return cmp.Or(cmp.Compare(p.topic, other.topic), cmp.Compare(p.index, other.index))
}

func (p partition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.index) }
func (p place) String() string     { return fmt.Sprintf("%s@%d", p.partition, p.offset) }

// A History lists events in the order in which they were recorded. An action is recorded before it starts, and a
// response after it has arrived.
type History []Event

// each yields the events of the given kinds with their positions, or all events if no kind is given.
func (h History) each(kinds ...Kind) iter.Seq2[int, *Event] {
	return func(yield func(int, *Event) bool) {
		for i := range h {
			wanted := len(kinds) == 0 || slices.Contains(kinds, h[i].Kind)
			if wanted && !yield(i, &h[i]) {
				return
			}
		}
	}
}

// only yields the events at the given positions, each with its position.
func (h History) only(positions []int) iter.Seq2[int, *Event] {
	return func(yield func(int, *Event) bool) {
		for _, i := range positions {
			if !yield(i, &h[i]) {
				return
			}
		}
	}
}

// Floors returns those of the last Minimums event. A history without that event has none.
func (h History) Floors() (f Floors) {
	for _, e := range h.each(Minimums) {
		if e.Floors != nil {
			f = *e.Floors
		}
	}
	return f
}

// Write writes the history to w, one line of JSON for each event.
func (h History) Write(w io.Writer) error {
	out := bufio.NewWriter(w)
	encoder := json.NewEncoder(out)
	for i := range h {
		if err := encoder.Encode(&h[i]); err != nil {
			return fmt.Errorf("event %d: %w", i, err)
		}
	}
	return out.Flush()
}
