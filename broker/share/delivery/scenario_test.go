package delivery

import (
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/testing/scenario"
	"github.com/oncelog/oncelog/protocol"
	"github.com/twmb/franz-go/pkg/kerr"
)

var golden = flag.Bool("golden", false, "rewrite the golden files")

// TestScenarios runs the commands in testdata/*.txt against a Partition. After each, the response to the member, the
// stored changes, and the state of all delivered records must match the file.
//
//	log 0-9 10-19!              adds batches; ! marks one of an aborted transaction
//	limits deliveries=5 locks=2000   letters=on: the group has a dead-letter topic
//	due 10                      lists so many records that wait for their dead letters
//	archive 0-4                 their dead letters are written
//	fetch MEMBER records=5      exact: not one more; size= of a range, skip= records of others
//	ack MEMBER 0-4=accept 5=release 6-7=gap,renew
//	leave MEMBER
//	wait 30s                    locks may end
//	hold, store, fail           changes wait; the oldest of them is stored, or not
//	lead                        another broker leads
//	delete 10                   records before offset 10 are deleted
func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", *golden, func(t *testing.T, steps []*scenario.Step) {
		w := newWorld(t)
		for _, s := range steps {
			name, args := scenario.Args(s.Command)
			w.why = nil
			lines := []string{w.run(name, args, strings.Fields(s.Command)[1:])}
			lines = append(lines, w.why...)
			lines = append(lines, fmt.Sprintf("from %d", w.p.Start()))
			for _, r := range w.p.Ranges() {
				line := show(r.Batch)
				if r.Member != "" {
					line += fmt.Sprintf(" %s for %v", r.Member, r.Until.Sub(w.now))
				}
				lines = append(lines, line)
			}
			s.Got = strings.Join(lines, "\n")
		}
	})
}

func (w *world) run(name string, args map[string]string, words []string) string {
	number := func(key string, fallback int64) int64 {
		if args[key] == "" {
			return fallback
		}
		n, err := strconv.ParseInt(args[key], 10, 64)
		if err != nil {
			w.t.Fatal(err)
		}
		return n
	}
	switch name {
	case "log":
		for _, word := range words {
			first, last := w.offsets(strings.TrimSuffix(word, "!"))
			w.log = append(w.log, Found{first, last, strings.HasSuffix(word, "!")})
			w.below = last + 1
		}
	case "limits":
		w.limits = Limits{Deliveries: int16(number("deliveries", 5)), Locks: number("locks", 2000), DeadLetters: args["letters"] == "on"}
	case "fetch":
		_, exact := args["1"]
		d := Demand{Records: number("records", 500), Exact: exact, BatchSize: number("size", 0), Skip: number("skip", 100)}
		var got []string
		for _, b := range w.fetch(args["0"], d) {
			got = append(got, fmt.Sprintf("%d-%d x%d", b.First, b.Last, b.Deliveries))
		}
		return "gets " + strings.Join(got, ", ")
	case "ack":
		return w.ack(words[0], words[1:]) // args["0"] may be offset 0
	case "leave":
		w.change(w.p.Release(args["0"], Left, w.limits))
	case "wait":
		d, err := time.ParseDuration(args["0"])
		if err != nil {
			w.t.Fatal(err)
		}
		w.now = w.now.Add(d)
		w.change(w.p.Expire(w.now, w.limits))
	case "hold":
		w.holds = true
	case "store", "fail":
		changes := w.held[0]
		w.held = w.held[1:]
		w.settle(changes, name == "store")
	case "due":
		return w.due(number("0", 0))
	case "archive":
		w.change(w.p.Archive(w.offsets(words[0])))
	case "lead":
		w.lead()
	case "delete":
		w.p.Advance(number("0", 0))
	default:
		w.t.Fatalf("unknown command %q", name)
	}
	return "done"
}

func (w *world) ack(member string, words []string) string {
	var acks []Ack
	for _, word := range words {
		place, types, _ := strings.Cut(word, "=")
		a := Ack{}
		a.First, a.Last = w.offsets(place)
		for typ := range strings.SplitSeq(types, ",") {
			a.Types = append(a.Types, map[string]int8{"gap": Gap, "accept": Accept, "release": Release, "reject": Reject, "renew": Renew}[typ])
		}
		acks = append(acks, a)
	}
	err := CheckAcks(acks, true)
	var changes []Change
	if err == nil {
		changes, err = w.p.Acknowledge(member, acks, w.limits, w.now.Add(lockTime))
	}
	if err != nil {
		return kerr.ErrorForCode(protocol.Code(err)).(*kerr.Error).Message
	}
	w.change(changes)
	return "done"
}

func (w *world) due(limit int64) string {
	var all []string
	for _, c := range w.p.Archiving(w.limits, limit) {
		all = append(all, fmt.Sprintf("%d-%d x%d %s", c.First, c.Last, c.Deliveries, c.Action))
	}
	return "due " + strings.Join(all, ", ")
}

func (w *world) offsets(text string) (first, last int64) {
	from, to, several := strings.Cut(text, "-")
	if !several {
		to = from
	}
	first, err := strconv.ParseInt(from, 10, 64)
	if err == nil {
		last, err = strconv.ParseInt(to, 10, 64)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return first, last
}
