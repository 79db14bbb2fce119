package store

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/internal/testing/scenario"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

var golden = flag.Bool("golden", false, "rewrite the golden files")

// TestScenarios runs the commands in testdata/*.txt against a share coordinator in virtual time. The response and the
// stored records of each must match the file.
func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", *golden, func(t *testing.T, steps []*scenario.Step) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			for _, s := range steps {
				resp := w.run(s.Command)
				synctest.Wait()
				s.Got = strings.Join(append([]string{resp}, w.news()...), "\n")
			}
		})
	})
}

// A world is a coordinator of one partition, over an in-memory log.
type world struct {
	*testing.T
	p       *shardtest.Partition
	c       *Coordinator
	epoch   int32
	seen    int64 // the offset after the records already shown
	deleted map[[16]byte]bool
	sent    map[string]Request     // the last request of each command
	known   map[delivery.Key]int64 // Created, as the partition's leader last read it
	calls   chan string            // of Resume and Dropped
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, p: shardtest.New(), epoch: 1, deleted: map[[16]byte]bool{}, sent: map[string]Request{}, known: map[delivery.Key]int64{}}
	w.calls = make(chan string, 100)
	w.start()
	t.Cleanup(func() { w.c.Close() })
	return w
}

func (w *world) start() {
	w.c = New(Config{
		Partitions:         func() int32 { return 1 },
		Deleted:            func(id [16]byte) bool { return w.deleted[id] },
		UpdatesPerSnapshot: 3,
		Resume:             func(_ context.Context, keys []delivery.Key) { w.calls <- "resume " + keys[0].Group },
		Dropped:            func(_ Request, dropped []delivery.Batch) { w.calls <- fmt.Sprint("dropped ", dropped) },
	})
	w.c.Lead(0, w.p, func(_ context.Context, before int64) (int64, error) {
		w.p.Trim(before)
		return w.p.StartOffset(), nil
	})
}

var kinds = map[string]Kind{
	"initialize": Initialize, "reset": Reset, "forget": Forget, "read": Read, "write": Write, "delete": Delete, "summary": Summary,
}

// run executes one scenario command, and returns the response as text. The first arguments of a request are the group
// and the topic, whose first letter is its id.
func (w *world) run(command string) string {
	name, args := scenario.Args(command)
	if kind, ok := kinds[name]; ok {
		r := w.request(kind, args)
		w.sent[name] = r
		return w.do(r)
	}
	switch name {
	case "late": // the last request of a command arrives once more
		return w.do(w.sent[args["0"]])
	case "restart": // another process is the next leader
		w.c.Close()
		w.epoch++
		w.p.Lead(w.epoch)
		w.start()
	case "doubt":
		w.p.Fail(map[string]shardtest.Fault{"lost": shardtest.Lost, "stored": shardtest.Stored}[args["0"]])
	case "drop": // the topic is deleted
		w.deleted[topicID(args["0"])] = true
	case "advance":
		d, err := time.ParseDuration(args["0"])
		if err != nil {
			w.Fatal(err)
		}
		time.Sleep(d)
		synctest.Wait() // for the work that is due now
		return fmt.Sprintf("the log starts at %d", w.p.StartOffset())
	case "repeat":
		_, rest, _ := strings.Cut(command, ": ")
		resp := ""
		for range w.number(args, "0", 1) {
			resp = w.run(rest)
		}
		w.seen = w.p.EndOffset()
		return resp
	default:
		w.Fatalf("unknown command %q", command)
	}
	return "done"
}

// request builds a coordinator request from the arguments of a scenario command. A leader's request refers to the state
// that the leader last read, and an administrative one to the current state.
func (w *world) request(kind Kind, args map[string]string) Request {
	r := Request{Kind: kind, Key: delivery.Key{Group: args["0"], Topic: topicID(args["1"])}}
	r.StateEpoch = int32(w.number(args, "state", 0))
	r.LeaderEpoch = int32(w.number(args, "leader", 0))
	r.Start = w.number(args, "start", -1)
	r.Complete = int32(w.number(args, "complete", 0))
	r.Batches = w.batches(args["batches"])
	switch kind {
	case Write, Forget:
		r.Created = w.known[r.Key]
	case Initialize, Reset, Delete:
		now, err := w.c.Do(w.Context(), Request{Kind: Summary, Key: r.Key})
		if err != nil {
			w.Fatal(err)
		}
		r.Created = now.Created
	}
	return r
}

func (w *world) do(r Request) string {
	s, err := w.c.Do(w.Context(), r)
	switch {
	case err != nil:
		return *protocol.Message(err)
	case r.Kind == Read:
		w.known[r.Key] = s.Created
		return show(&s)
	case r.Kind == Summary:
		return show(&s)
	}
	return "ok"
}

func topicID(name string) [16]byte { return [16]byte{name[0]} }

func (w *world) number(args map[string]string, name string, fallback int64) int64 {
	text, ok := args[name]
	if !ok {
		return fallback
	}
	n, err := strconv.ParseInt(strings.TrimSuffix(text, ":"), 10, 64)
	if err != nil {
		w.Fatalf("%s: %v", name, err)
	}
	return n
}

var states = map[string]delivery.RecordState{
	"available": delivery.Available, "acquired": delivery.Acquired, "acknowledged": delivery.Acknowledged, "archived": delivery.Archived,
	"archiving": delivery.Archiving,
}

// batches parses text such as 0-4/acknowledged/1,5-5/available/2: offsets, state and deliveries.
func (w *world) batches(text string) (all []delivery.Batch) {
	for _, one := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' }) {
		var b delivery.Batch
		parts := strings.Split(one, "/")
		if _, err := fmt.Sscanf(parts[0]+" "+parts[2], "%d-%d %d", &b.First, &b.Last, &b.Deliveries); err != nil {
			w.Fatalf("%s: %v", one, err)
		}
		b.State = states[parts[1]]
		all = append(all, b)
	}
	return all
}

// news returns a line of text for each record stored, and each call of Config.Resume or Config.Dropped, since news was last called.
func (w *world) news() (lines []string) {
	for _, b := range w.p.Batches() {
		for r, err := range b.Records(new(record.Buffers)) {
			if err != nil {
				w.Fatal(err)
			}
			if r.Offset < w.seen {
				continue
			}
			s, err := Decode(r)
			if err != nil {
				w.Fatal(err)
			}
			lines = append(lines, fmt.Sprintf("log %d: %s", r.Offset, showStored(&s)))
		}
	}
	w.seen = w.p.EndOffset()
	for len(w.calls) > 0 {
		lines = append(lines, <-w.calls)
	}
	return lines
}

func showStored(s *Stored) string {
	switch {
	case s.Snapshot != nil:
		return fmt.Sprintf("%s snapshot %d: %s", s.Key.Group, s.SnapshotEpoch, show(s.Snapshot))
	case s.Update != nil:
		u := delivery.Snapshot{LeaderEpoch: s.Update.LeaderEpoch, Start: s.Update.Start, Complete: s.Update.Complete, Batches: s.Update.Batches}
		return fmt.Sprintf("%s update of %d: %s", s.Key.Group, s.SnapshotEpoch, show(&u))
	}
	return s.Key.Group + " tombstone"
}

func show(s *delivery.Snapshot) string {
	text := fmt.Sprintf("state=%d leader=%d start=%d complete=%d", s.StateEpoch, s.LeaderEpoch, s.Start, s.Complete)
	for _, b := range s.Batches {
		for name, state := range states {
			if state == b.State {
				text += fmt.Sprintf(" %d-%d/%s/%d", b.First, b.Last, name, b.Deliveries)
			}
		}
	}
	return text
}
