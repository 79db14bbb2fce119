package verify

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

// storedRecords returns the events of n records that were sent to topic, and are committed there. They are dealt to its partitions.
func storedRecords(topic string, partitions, n int) (h History) {
	for i := range n {
		e := Event{Process: "app", Topic: topic, Partition: int32(i % partitions), Offset: int64(i / partitions), ProducerID: -1}
		e.Value = fmt.Sprint(topic, i)
		for _, e.Kind = range []Kind{Send, Ack, Log, View} {
			h = append(h, e)
		}
	}
	return h
}

// repeated returns the events that one returns for n names.
func repeated(n int, one func(name string) History) (h History) {
	for i := range n {
		h = append(h, one(fmt.Sprint("n", i))...)
	}
	return h
}

// Each history has n of something, and n records or partitions that are wrong for each of them.
func TestAnomaliesGrowOnlyWithTheHistory(t *testing.T) {
	const n = 300
	outputs := storedRecords("out", 1, n)
	for i := range outputs {
		outputs[i].Source = "t0"
	}
	for _, partitions := range []int{1, n} {
		var openEnds History
		for p := range int32(partitions) {
			openEnds = append(openEnds, Event{Kind: Watermark, Topic: "t", Partition: p, HighWatermark: int64(n / partitions)})
		}
		end := Event{Kind: Round, At: time.Hour}
		var lateEnds History
		for _, e := range openEnds {
			e.Since = 4*n + n + 1
			lateEnds = append(lateEnds, e)
		}
		last := Event{Topic: "t", Offset: int64(n/partitions - 1), Value: fmt.Sprint("t", n-partitions)}
		for name, c := range map[string]struct {
			want  string
			one   func(name string) History
			after History
		}{
			"readers that stop": {want: "unseen", one: func(name string) History {
				return History{{Kind: Read, Process: name, Stable: true, Topic: "t", Value: "t0"}}
			}},
			"readers that jump": {want: map[int]string{1: "poll-skip", n: "unseen"}[partitions], one: func(name string) History {
				return History{{Kind: Read, Process: name, Topic: "t", Offset: last.Offset, Value: last.Value}}
			}},
			"sessions that jump": {want: map[int]string{1: "poll-skip", n: "nonmonotonic-poll"}[partitions], one: func(name string) History {
				return History{
					{Kind: Poll, Process: name, Topic: "t", Value: "t0"},
					{Kind: Poll, Process: name, Topic: "t", Offset: last.Offset, Value: last.Value},
				}
			}},
			"groups": {want: "group-lost-record", one: func(name string) History {
				return History{{Kind: Take, Group: name, Topic: "t", Value: "t0"}}
			}},
			"share groups": {want: "share-lost-record", one: func(name string) History {
				return History{{Kind: Sharing, Group: name, Topic: "t", Deliveries: 5}}
			}},
			"one share group, declared often": {want: "share-lost-record", one: func(string) History {
				return History{{Kind: Sharing, Group: "s", Topic: "t", Deliveries: 5}}
			}},
			"pipelines without output": {want: "no-progress", one: func(name string) History {
				return History{{Kind: Pipeline, Group: name, Topic: "t", To: name}}
			}},
			"pipelines with one output": {want: "etl-duplicate", after: outputs, one: func(name string) History {
				return History{{Kind: Pipeline, Group: name, Topic: "t", To: "out"}}
			}},
			"pipelines with other input": {want: "etl-phantom", after: outputs, one: func(name string) History {
				return History{{Kind: Pipeline, Group: "g", Topic: name, To: "out"}}
			}},
			"clients that leave": {want: "hung-txn", after: openEnds, one: func(string) History {
				return History{{Kind: Left, Topic: "t", Within: time.Second}}
			}},
			"clients that leave, and late responses": {want: "hung-txn", after: append(History{end}, lateEnds...), one: func(string) History {
				return History{{Kind: Left, Topic: "t", Within: time.Second}}
			}},
			"faults": {want: "no-progress", one: func(string) History {
				return History{{Kind: Healed, Within: time.Second, Each: time.Second}, end}
			}},
		} {
			h := slices.Concat(storedRecords("t", partitions, n), repeated(n, c.one), c.after)
			if c.want == "no-progress" { // Time passes between the faults.
				for i := range h {
					h[i].At = time.Duration(i) * time.Minute
				}
			}
			requireLinear(t, fmt.Sprintf("%s, %d partitions", name, partitions), h, c.want)
		}
	}
}

func TestALongValueIsNotCopiedForEachReader(t *testing.T) {
	h := storedRecords("t", 1, 2)
	for i := 4; i < len(h); i++ {
		h[i].Value = strings.Repeat("v", 100_000)
	}
	h = append(h, repeated(300, func(name string) History { return History{{Kind: Read, Process: name, Topic: "t", Value: "t0"}} })...)
	requireLinear(t, "a long value", h, "unseen")
}

// requireLinear requires that Judge finds the anomaly want in h, with a small amount of memory for each event.
func requireLinear(t *testing.T, name string, h History, want string) {
	t.Helper()
	const maxPerEvent = 8 << 10 // bytes, including garbage
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	found := Judge(h, Floors{}).Anomalies
	runtime.ReadMemStats(&after)
	if !slices.ContainsFunc(found, func(a Anomaly) bool { return a.Name == want }) {
		t.Errorf("%s: %s was not found", name, want)
	}
	if perEvent := (after.TotalAlloc - before.TotalAlloc) / uint64(len(h)); len(found) > len(h) || perEvent > maxPerEvent {
		t.Errorf("%s: %d anomalies in %d events, and %d bytes for each event", name, len(found), len(h), perEvent)
	}
}

func TestMissingRecordsAreCounted(t *testing.T) {
	h := storedRecords("t", 3, 18)
	for _, offset := range []int64{0, 3} {
		h = append(h, Event{Kind: Read, Process: "r", Topic: "t", Partition: 1, Offset: offset, Value: fmt.Sprint("t", 3*offset+1)})
	}
	var got []string
	for _, a := range anomaliesOf(h) {
		got = append(got, a.Name+": "+a.Detail)
	}
	want := []string{
		`unseen: r never read "t0" at t-0@0 (the first of 12 records in 2 partitions)`,
		`poll-skip: r never read "t4" at t-1@1 (the first of 2 records)`,
		`unseen: r never read "t13" at t-1@4 (the first of 2 records)`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Whichever records a consumer lacks, its anomalies name only such records, and count each of them once.
func TestNoMissingRecordIsLeftOut(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		stored := storedRecords("t", 1+random.IntN(4), 1+random.IntN(12))
		for name, c := range map[string]struct {
			begin   History
			receive func(e Event) History
		}{
			"never read": {receive: func(e Event) History {
				e.Kind = Read
				return History{e}
			}},
			"no member of group": {receive: func(e Event) History {
				e.Kind = Take
				return History{e}
			}},
			"no worker of group": {History{{Kind: Sharing, Topic: "t", Deliveries: 1}}, func(e Event) History {
				e.Kind = Take
				e.Deliveries = 1
				return History{e}
			}},
			"nothing was made": {History{{Kind: Pipeline, Topic: "t", To: "out"}, {Kind: Position, Topic: "t", Offset: 2}}, func(e Event) History {
				return History{{Kind: View, Topic: "out", Partition: e.Partition, Offset: e.Offset, Value: "from " + e.Value, Source: e.Value}}
			}},
		} {
			h := slices.Concat(stored, c.begin, c.receive(Event{Process: "app", Topic: "t", Offset: 99, Value: "gone"}))
			var missing []string
			for _, e := range stored.each(View) {
				if random.IntN(2) == 0 {
					missing = append(missing, e.Value)
				} else {
					h = append(h, c.receive(*e)...)
				}
			}
			counted := 0
			for _, a := range anomaliesOf(h) {
				if !strings.Contains(a.Detail, name) {
					continue
				}
				count := 1
				if _, more, found := strings.Cut(a.Detail, "(the first of "); found {
					if _, err := fmt.Sscan(more, &count); err != nil {
						t.Fatal(err)
					}
				}
				counted += count
				if !slices.Contains(missing, h[a.Event].Value) {
					t.Errorf("seed %d: %s, but only %q are missing", seed, a, missing)
				}
			}
			if counted != len(missing) {
				t.Errorf("seed %d, %s: %d records are counted, but %q are missing", seed, name, counted, missing)
			}
		}
	}
}
