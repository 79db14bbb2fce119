package history

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

var testTopics, testNames = []string{"a", "b", "c"}, []string{"x", "y"}

// recreations returns the events of transactions, commits and writes in topics that are created again at random.
func recreations(r *rand.Rand) (all []event.Event) {
	ends := map[string]int64{}
	for range 40 {
		topic, name := testTopics[r.IntN(len(testTopics))], testNames[r.IntN(len(testNames))]
		add := func(kind event.Kind, set func(*event.Event)) {
			e := event.Of(kind)
			e.N, e.At, e.Topic, e.Partition = uint64(len(all)+1), int64(len(all)+1), topic, 0
			set(&e)
			all = append(all, e)
		}
		switch r.IntN(5) {
		case 0:
			add(event.Request, func(e *event.Event) { e.API, e.Topic = kmsg.DeleteTopics.Int16(), "" })
			add(event.Advance, func(e *event.Event) { e.LogEndOffset, e.HighWatermark, ends[topic] = 0, 0, 0 })
		case 1:
			add(event.Commit, func(e *event.Event) { e.Group, e.Offset = name, ends[topic] })
			add(event.Group, func(e *event.Event) { e.Group, e.Action, e.Topic = name, event.Leave, "" })
		case 2:
			add(event.Transaction, func(e *event.Event) { e.TransactionalID, e.State = name, "Ongoing" })
			add(event.Commit, func(e *event.Event) { e.TransactionalID, e.Group, e.Offset = name, name, ends[topic] })
			add(event.Transaction, func(e *event.Event) { e.TransactionalID, e.State = name, "CompleteCommit" })
		default:
			add(event.Append, func(e *event.Event) { e.Offset, e.LastOffset = ends[topic], ends[topic] })
			ends[topic]++
		}
	}
	return all
}

// describe returns what h has about a partition and its readers.
func describe(h *History, id PartitionID) string {
	var b strings.Builder
	p := h.Partition(id)
	fmt.Fprintln(&b, len(h.Batches), len(h.Transactions), len(p.Batches), len(p.Commits), p.CoveredEnd(), p.CoversAllWrites())
	for _, name := range testNames {
		g := h.Group(name)
		fmt.Fprintln(&b, name, h.SendsOffsets(name), len(g.Removals), len(g.Commits))
		for _, c := range g.Commits[id] {
			if fmt.Fprintln(&b, c.N); c.Transaction != nil {
				fmt.Fprintln(&b, c.Transaction.Advances, c.Transaction.Distance)
			}
		}
	}
	return b.String()
}

func TestAPartIsLikeTheHistoryOfItsEvents(t *testing.T) {
	parts := 0
	for seed := range uint64(100) {
		events := recreations(rand.New(rand.NewPCG(seed, 0)))
		h := New(events)
		for _, topic := range testTopics {
			id := PartitionID{Topic: topic}
			first := h.Partition(id).recreated
			if first == nil {
				continue
			}
			parts++
			if got, want := describe(h.SinceCreated(id), id), describe(New(events[first.position-1:]), id); got != want {
				t.Fatalf("seed %d, topic %s: got\n%swant\n%s", seed, topic, got, want)
			}
			// A history of its own would need several for each event.
			if n := testing.AllocsPerRun(1, func() { h.SinceCreated(id) }); n > 2 {
				t.Fatalf("seed %d, topic %s: a part needs %v allocations", seed, topic, n)
			}
		}
	}
	if parts < 100 {
		t.Errorf("only %d topics were created again", parts)
	}
}
