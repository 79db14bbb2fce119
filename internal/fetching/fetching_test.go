package fetching

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

var orders = Partition{"orders", 0}

// at converts seconds to a Stamp.
func at(seconds float64) Stamp { return Stamp{At: int64(seconds * 1e9)} }

func streamOf(began, last float64) Stream {
	return Stream{Partition: orders, Client: "c", Began: at(began), Last: at(last), Until: at(last + 0.5)}
}

func claimOf(group string, joined float64, p Partition) Claim {
	return Claim{Group: group, Member: "m", Client: "c", Joined: at(joined), Partitions: []Partition{p}}
}

// For each set of observed fetches and other members with the same client id, Judge returns the expected verdict on
// whether a group member fetches its partition. The member joined at 10 s and got its partitions at 11 s; it is 20 s
// now.
func TestJudge(t *testing.T) {
	rival := func(joined float64) []Claim { return []Claim{claimOf("other", joined, orders)} }
	gone := rival(5)
	gone[0].Gone = true
	polling := streamOf(10.5, 10.9)
	polling.Until = at(25)
	otherID, shared := streamOf(12, 19), streamOf(12, 19)
	otherID.Client, shared.Group = "d", "workers"
	for _, test := range []struct {
		name    string
		streams []Stream
		rivals  []Claim
		want    Verdict
	}{
		{"it fetches", []Stream{streamOf(12, 12)}, nil, Fetches},
		{"nobody fetches", nil, nil, Silent},
		{"another client id fetches", []Stream{otherID}, nil, Silent},
		{"a share consumer fetches", []Stream{shared}, nil, Silent},
		{"it fetched before the assignment", []Stream{streamOf(10.5, 10.9)}, nil, Silent},
		{"it waits in that fetch", []Stream{polling}, nil, Polling},
		{"its offset was out of range", []Stream{streamOf(12, 0)}, nil, Silent},
		{"a consumer from before it joined fetches", []Stream{streamOf(5, 19)}, nil, Unclear},
		{"both fetch", []Stream{streamOf(5, 19), streamOf(12, 19)}, nil, Fetches},
		{"another group may be the one", []Stream{streamOf(12, 19)}, rival(9), Unclear},
		{"a group that has rejoined may be the one", []Stream{streamOf(10.5, 19)}, rival(11), Unclear},
		{"a rebalancing group may be the one", []Stream{streamOf(12, 19)}, []Claim{claimOf("other", 9, Partition{"orders", AnyIndex})}, Unclear},
		{"another group and a consumer without one", []Stream{streamOf(2, 19), streamOf(12, 19)}, rival(9), Unclear},
		{"another group has just reconnected", []Stream{streamOf(9.5, 19.9), streamOf(19.95, 19.95)}, rival(9), Unclear},
		{"both groups fetch", []Stream{streamOf(9.5, 19), streamOf(12, 19)}, rival(9), Fetches},
		{"another group has another partition", []Stream{streamOf(12, 19)}, []Claim{claimOf("other", 9, Partition{"orders", 1})}, Fetches},
		{"the member of another group was killed", []Stream{streamOf(12, 19)}, gone, Fetches},
	} {
		member := claimOf("billing", 10, orders)
		e := NewEvidence(View{Now: at(20), Streams: test.streams, Claims: append(test.rivals, member), Changed: map[string]Stamp{"c": at(11)}})
		if got := e.Judge(member, orders); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}

func TestMergeConvertsOtherClocks(t *testing.T) {
	for _, ahead := range []float64{0, 1000, -90} {
		var v View
		other := View{Now: at(100 + ahead), Streams: []Stream{streamOf(95+ahead, 99+ahead)}, Claims: []Claim{{}}}
		v.Merge(other, at(99), at(101))
		if v.Streams[0].Began != at(95) || v.Streams[0].Last != at(99) || v.Claims[0].Joined != (Stamp{}) {
			t.Errorf("a clock that is %v s ahead: %+v", ahead, v)
		}
	}
}

func fetch(t *Tracker, connection int64, p Partition, topicID byte) (held bool) {
	f := t.Begin(connection, "c", time.Second)
	defer f.End(1)
	return f.Add(p, [16]byte{topicID}, true)
}

func TestAFetchAllocatesNothing(t *testing.T) {
	var tracker Tracker
	if got := testing.AllocsPerRun(100, func() { fetch(&tracker, 1000, orders, 1) }); got != 0 {
		t.Errorf("%v allocations", got)
	}
}

func TestPartitionsAreHeldOnlyShortlyAfterAReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tracker Tracker
		if fetch(&tracker, 1, orders, 1) || fetch(&tracker, 1, orders, 2) {
			t.Error("held without a reset")
		}
		tracker.NoteReset()
		if !fetch(&tracker, 1, orders, 3) {
			t.Error("not held after a reset")
		}
		time.Sleep(HoldTime)
		if fetch(&tracker, 1, orders, 3) {
			t.Error("still held")
		}
	})
}

func TestMemoryIsBounded(t *testing.T) {
	var tracker Tracker
	clients := map[string]bool{"c": true}
	tracker.NoteChange("c")
	changed := tracker.Changes(clients)["c"]
	for i := range 2 * maxClients {
		tracker.NoteChange(fmt.Sprint(i))
		fetch(&tracker, 1, Partition{"orders", int32(i)}, 1)
		tracker.NoteMember(1, "c", fmt.Sprint(i), "m", Stamp{})
	}
	if groups := len(tracker.members); groups > maxMemberships+1 || len(tracker.disconnected) > maxDisconnected {
		t.Errorf("%d groups of one connection", groups)
	}
	if streams := len(tracker.Streams(clients)); streams > spareStreams+2 || len(tracker.changed) > maxClients {
		t.Errorf("%d streams, %d client ids", streams, len(tracker.changed))
	}
	if changed.After(tracker.Changes(clients)["c"]) {
		t.Error("a forgotten change lets older fetches count")
	}
	if tracker.Forget(1); len(tracker.Streams(clients)) > 0 || len(tracker.memberships)+len(tracker.members) > 0 {
		t.Error("a closed connection has streams or groups")
	}
}

// After a reset, MayRelease keeps withholding a partition from a fetch that arrived before its member rejoined the
// group, and releases it for a later fetch. The member can rejoin while the evidence is being collected, especially
// while the coordinators load.
func TestAFetchFromBeforeTheRejoinStaysHeld(t *testing.T) {
	e := NewEvidence(View{Now: at(20), Claims: []Claim{claimOf("billing", 19, orders)}, Survivors: []string{"c"}})
	if e.MayRelease(&Fetch{Client: "c", at: at(18)}, orders) || !e.MayRelease(&Fetch{Client: "c", at: at(19.5)}, orders) {
		t.Error("only a fetch that arrives after the member has joined may be released")
	}
}

func TestAMemberThatHasJustDisconnectedSurvivesAReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tracker Tracker
		clients := map[string]bool{"killed": true, "reconnects": true, "leaves": true}
		for i, client := range []string{"killed", "reconnects", "leaves"} {
			tracker.NoteMember(int64(i), client, "billing", client, Now())
			tracker.Forget(int64(i))
			if client == "killed" {
				time.Sleep(reconnectTime + time.Second)
			}
		}
		tracker.NoteReset()
		tracker.NoteLeave("billing", "leaves")
		if got := tracker.Survivors(clients); len(got) != 1 || got[0] != "reconnects" {
			t.Errorf("the survivors are %q", got)
		}
	})
}
