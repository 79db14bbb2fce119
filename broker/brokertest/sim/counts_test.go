//go:build synctests

package sim_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/conformance/verify"
)

// counts maps the name of an event to how often it occurred. Each kind of fault is counted under its own name.
type counts map[string]int

const (
	lostEntries          = "faults that lost entries"
	movedPartitions      = "partitions moved"
	canceledPartitions   = "partitions whose move was canceled"
	followerBytes        = "bytes served by followers to readers in racks"
	addedPartitions      = "partitions added during faults"
	servedAfterReturn    = "partitions served promptly after a return"
	recreations          = "pipelines that ran on recreated topics"
	timedResponses       = "responses that were timed"
	changedSettings      = "settings changed"
	deletedGroups        = "groups deleted"
	restartedMembers     = "static members restarted"
	servedSlowly         = "partitions served beside a very slow disk"
	slowStarts           = "starts with a very slow disk"
	pipelinedBatches     = "batches of producers with five in flight"
	behindFailedFirst    = "batches that were in flight behind a failed first one"
	overtakenElsewhere   = "first batches that were overtaken on another connection"
	refusingCoordinators = "refusals of brokers that were asked about a coordinator"
	outlastedOutages     = "outages with live and dead members"
	longAbsences         = "returns after more than 80 s"
)

// logged maps the name of a count to the broker log message that it counts.
var logged = map[string]string{
	"snapshots installed":            "installed the leader's boundary",
	"log starts raised by retention": "retention raised the log start",
	"compactions":                    "msg=compacted",
}

func longerThan(timer time.Duration) string {
	return fmt.Sprintf("faults longer than %2.0f s", timer.Seconds())
}

// servedBeside names the count of partitions that a majority served alone, while one of its brokers had the slowness k, if any.
func servedBeside(k kind) string {
	if k == "" {
		return "partitions served by a majority alone"
	}
	return fmt.Sprintf("partitions served by a majority alone (%s)", k)
}

func lostAllCopies(k kind) string { return fmt.Sprintf("partitions that lost all copies (%s)", k) }

func worldsWith(what string, n int) string { return fmt.Sprintf("worlds with %d %s", n, what) }

func (c counts) add(other counts) {
	for name, n := range other {
		c[name] += n
	}
}

func (c counts) addFigures(f verify.Figures) {
	c.add(counts{
		"acknowledged records": f.Acked, "committed transactions": f.Committed, "aborted transactions": f.Aborted,
		"records through a pipeline": f.Transformed, "offsets committed by classic groups": f.Positions,
		"changes of a group's protocol": f.ProtocolChanges, "records delivered to share groups": f.Delivered,
		"killed clients": f.ClientKills, "late copies of requests": f.LateCopies, "lost responses": f.LostAnswers, "zombies": f.Zombies,
		"dead letters": f.DeadLetters,
	})
}

// countEvents adds to o.counts the simulated cluster's numbers of brokers and replicas, and how often the brokers
// logged events such as compactions and snapshots.
func (o *outcome) countEvents() {
	o.counts[worldsWith("brokers", o.plan.brokers)]++
	o.counts[worldsWith("replicas", o.plan.replicas)]++
	if o.plan.grown {
		o.counts["worlds that grew from one broker"]++
	}
	for name, message := range logged {
		o.counts[name] += bytes.Count(o.log.bytes(), []byte(message))
	}
}

func (c counts) String() string {
	var s strings.Builder
	for _, name := range slices.Sorted(maps.Keys(c)) {
		fmt.Fprintf(&s, "\n%8d %s", c[name], name)
	}
	return s.String()
}

// conclusiveSeeds is the number of seeds in which even the rarest event is expected to occur.
const conclusiveSeeds = 150

// missing returns the names of the events that occurred too rarely for a simulation of the given number of seeds to be conclusive.
func (c counts) missing(seeds int) (names []string) {
	least := counts{"acknowledged records": seeds, "committed transactions": seeds, "records through a pipeline": seeds}
	if seeds >= conclusiveSeeds {
		least.add(everything())
	}
	for _, name := range slices.Sorted(maps.Keys(least)) {
		if c[name] < least[name] {
			names = append(names, name)
		}
	}
	return names
}

// everything returns a count of 1 for each event, such as a kind of fault or a cluster size, that a long simulation must cover.
func everything() counts {
	all := counts{}
	all.addFigures(verify.Figures{})
	names := slices.Concat(slices.Collect(maps.Keys(all)), slices.Collect(maps.Keys(logged)),
		[]string{lostEntries, movedPartitions, canceledPartitions, followerBytes, "worlds that grew from one broker"})
	names = append(names, addedPartitions, servedAfterReturn, longAbsences, recreations, lostAllCopies(wiped), lostAllCopies(removed))
	names = append(names, timedResponses, changedSettings, deletedGroups, restartedMembers, servedSlowly, slowStarts)
	names = append(names, pipelinedBatches, behindFailedFirst, refusingCoordinators, outlastedOutages)
	names = append(names, foundingRecords, emptyMajorities, replacedFounders, longLists, shortLists, guardedFoundings, copiedMetadata)
	names = append(names, servedBeside(""), servedBeside(slowDisk), servedBeside(slowSyncs), servedBeside(slow))
	for _, k := range kinds {
		names = append(names, string(k.kind))
	}
	for _, timer := range timers {
		names = append(names, longerThan(timer))
	}
	for n := range 5 {
		names = append(names, worldsWith("brokers", n+1), worldsWith("replicas", n+1))
	}
	for _, name := range names {
		all[name] = 1
	}
	return all
}

func TestAKindThatNeverHappenedIsMissing(t *testing.T) {
	c := everything()
	for name := range c {
		c[name] = 1000
	}
	if got := c.missing(conclusiveSeeds); got != nil {
		t.Errorf("missing: %v, want nothing", got)
	}
	delete(c, string(wiped))
	if got := c.missing(conclusiveSeeds); !slices.Equal(got, []string{string(wiped)}) {
		t.Errorf("missing: %v, want %s", got, wiped)
	}
}
