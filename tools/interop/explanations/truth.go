package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// A place is the position of a record in the topic.
type place struct {
	Partition int32
	Offset    int64
}

func (p place) String() string { return fmt.Sprintf("%s:%d@%d", topic, p.Partition, p.Offset) }

func span(partition int32, first, last int64) (all []place) {
	for offset := first; offset <= last; offset++ {
		all = append(all, place{partition, offset})
	}
	return all
}

// A truth holds what happened in a cell, according to the clients' output and the log.
type truth struct {
	sends, failed map[string]int           // by value: how often the application sent it, and got an error
	log           map[place]string         // the values
	got           map[string]map[place]int // by group, or "" without one: how often its consumers printed a record

	causes        string // as in a situation
	faulty        bool   // a fault has hit a Produce request
	rejected      bool   // that fault was an error code
	oneConnection bool   // all fetches came on one connection
	groupHidden   bool   // neither a consumer's client id nor its earlier requests prove its group
}

func newTruth(causes string) truth {
	return truth{sends: map[string]int{}, failed: map[string]int{}, log: map[place]string{}, got: map[string]map[place]int{}, causes: causes}
}

func (t truth) String() string {
	return fmt.Sprintf("the truth: sent %v, failed %v, stored %v, received %v", t.sends, t.failed, t.log, t.got)
}

// where returns the places of the records that satisfy is, in order.
func (t truth) where(is func(place) bool) []place {
	byPosition := func(a, b place) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	}
	return slices.DeleteFunc(slices.SortedFunc(maps.Keys(t.log), byPosition), func(at place) bool { return !is(at) })
}

func (t truth) holding(value string) []place {
	return t.where(func(at place) bool { return t.log[at] == value })
}

// equals returns the places of the records with the value of the one at a place, including itself.
func (t truth) equals(at place) []place { return t.holding(t.log[at]) }

// retried reports whether the record is stored more often than the application sent it.
func (t truth) retried(at place) bool { return len(t.equals(at)) > t.sends[t.log[at]] }

// repeats reports whether an earlier record is equal.
func (t truth) repeats(at place) bool { return slices.Index(t.equals(at), at) > 0 }

func (t truth) isDuplicate(at place) bool { return t.retried(at) && t.repeats(at) }

// missing returns the number of records that the application sent and the log does not have.
func (t truth) missing() (n int) {
	for value, times := range t.sends {
		n += max(0, times-len(t.holding(value)))
	}
	return n
}

// lostSilently reports whether the log lacks a record that the client has reported as acknowledged.
func (t truth) lostSilently() bool {
	for value, times := range t.sends {
		if len(t.holding(value)) < times-t.failed[value] {
			return true
		}
	}
	return false
}

// state returns how often a group got a record, in the words of the API.
func (t truth) state(group string, at place) string {
	switch times := t.got[group][at]; {
	case times > 1:
		return "again"
	case times == 1:
		return "once"
	}
	for other := range t.got[group] {
		if other.Partition == at.Partition && other.Offset > at.Offset {
			return "never"
		}
	}
	return "not-yet"
}

func (t truth) inState(group, state string) []place {
	return t.where(func(at place) bool { return t.state(group, at) == state })
}
