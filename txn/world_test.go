package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// A tester is the subset of *testing.T and *rapid.T that a world needs.
type tester interface {
	Helper()
	Cleanup(func())
	Context() context.Context
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// A world is a coordinator of one partition over an in-memory log, with participants that only record their markers. It
// runs in a synctest bubble.
type world struct {
	t       tester
	cfg     Config
	p       *shardtest.Partition
	c       *Coordinator
	epoch   int32
	markers *fakeMarkers
	ids     *fakeIDs
	seen    int // batches of the log already shown
	events  *event.Ring
	emitted uint64 // the newest event already shown
}

func newWorld(t tester, change func(*Config)) *world {
	w := &world{t: t, p: shardtest.New(), epoch: 1, markers: newFakeMarkers(), ids: &fakeIDs{next: 1000}, events: event.NewRing(0)}
	w.cfg = Config{Markers: w.markers, IDs: w.ids, Partitions: func() int32 { return 1 }, Events: w.events.Sink(1)}
	if change != nil {
		change(&w.cfg)
	}
	w.start()
	t.Cleanup(func() {
		w.markers.release()
		w.c.Close()
	})
	return w
}

func (w *world) start() {
	w.c = New(w.cfg)
	w.c.Lead(0, w.p)
}

// restart replaces the coordinator with a new one in the next leader epoch. Only the log is kept.
func (w *world) restart() {
	w.c.Close()
	w.epoch++
	w.p.Lead(w.epoch)
	w.start()
}

// put stores t as the state of a transactional id directly in the coordinator's log, without a request.
func (w *world) put(id string, t *Transaction) {
	b := record.NewBuilder(record.BuilderOptions{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1})
	b.Append(encode(id, t, time.Now()))
	w.p.Put(b.Build())
}

// news returns one line of text for each record that was stored in the coordinator's log since the last call.
func (w *world) news() []string {
	var lines []string
	batches := w.p.Batches()
	for _, b := range batches[w.seen:] {
		for r, err := range b.Records(new(record.Buffers)) {
			if err != nil {
				w.t.Fatal(err)
			}
			id, t, err := Decode(r)
			if err != nil {
				w.t.Fatal(err)
			}
			lines = append(lines, "log: "+id+" "+show(t))
		}
	}
	w.seen = len(batches)
	return lines
}

// heard returns, as lines of text, the events that the coordinator has emitted since the last call. Consecutive marker
// events are sorted, because markers are written concurrently. Rejections come last, because they race with the
// coordinator's other work.
func (w *world) heard() []string {
	var refused, lines []string
	markers := 0 // number of marker events at the end of lines
	for {
		var some [64]event.Event
		n, dropped := w.events.Read(w.emitted, some[:])
		if n == 0 {
			return append(lines, refused...)
		}
		if dropped > 0 {
			w.t.Fatal("events are missing")
		}
		for i := range some[:n] {
			if some[i].Kind == event.Refused {
				refused = append(refused, "told: "+heard(&some[i]))
				continue
			}
			lines = append(lines, "told: "+heard(&some[i]))
			if markers++; some[i].Kind != event.Marker {
				markers = 0
			}
			slices.Sort(lines[len(lines)-markers:])
		}
		w.emitted = some[n-1].N
	}
}

func heard(e *event.Event) string {
	s := fmt.Sprintf("%v %s", e.Kind, e.TransactionalID)
	if e.From != "" {
		s += " " + e.From + " ->"
	}
	if e.State != "" {
		s += " " + e.State
	}
	if e.Code != 0 {
		s += " " + kerr.ErrorForCode(e.Code).(*kerr.Error).Message
	}
	s += fmt.Sprintf(" %d/%d", e.ProducerID, e.ProducerEpoch)
	if e.Topic != "" {
		s += fmt.Sprintf(" %s-%d", e.Topic, e.Partition)
	}
	if e.Conn >= 0 {
		s += fmt.Sprintf(", %s of %s", kmsg.NameForKey(e.API), e.Client)
	}
	return s + ": " + e.Reason
}

func show(t *Transaction) string {
	if t == nil {
		return "tombstone"
	}
	s := fmt.Sprintf("%v %d/%d", t.State, t.ProducerID, t.ProducerEpoch)
	if t.LastProducerEpoch != NoProducerEpoch {
		s += fmt.Sprintf(" last=%d", t.LastProducerEpoch)
	}
	if t.NextProducerID != NoProducerID {
		s += fmt.Sprintf(" next=%d", t.NextProducerID)
	}
	if len(t.Participants) > 0 {
		s += " " + strings.Trim(fmt.Sprint(t.Participants), "[]")
	}
	return s
}

// fakeIDs grants blocks of three producer ids.
type fakeIDs struct {
	mu       sync.Mutex
	next     int64
	fail     error
	requests int
	held     chan struct{} // if not nil, granting waits until it is closed
}

func (f *fakeIDs) AllocateProducerIDs(ctx context.Context) (int64, int32, error) {
	f.mu.Lock()
	f.requests++
	held := f.held
	f.mu.Unlock()
	if held != nil {
		select {
		case <-held:
		case <-ctx.Done():
			return 0, 0, ctx.Err()
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return 0, 0, f.fail
	}
	f.next += 3
	return f.next - 3, 3, nil
}

// set makes future requests for a block of producer ids fail with fail and wait until held is closed. Either may be nil.
func (f *fakeIDs) set(fail error, held chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fail, f.held = fail, held
}

// fakeMarkers records the markers that the coordinator writes.
type fakeMarkers struct {
	mu      sync.Mutex
	notes   []string
	all     []Marker
	written []Marker      // those of all that did not fail
	held    chan struct{} // if not nil, writing waits until it is closed
	fails   int           // number of upcoming writes that fail
	open    int           // markers being written now
}

func newFakeMarkers() *fakeMarkers { return &fakeMarkers{} }

func (f *fakeMarkers) hold() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.held == nil {
		f.held = make(chan struct{})
	}
}

func (f *fakeMarkers) release() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.held != nil {
		close(f.held)
		f.held = nil
	}
}

func (f *fakeMarkers) fail(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fails = n
}

func (f *fakeMarkers) WriteMarker(ctx context.Context, m Marker) error {
	f.mu.Lock()
	held := f.held
	f.open++
	f.mu.Unlock()
	if held != nil {
		select {
		case <-held:
		case <-ctx.Done():
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.open--
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	f.all = append(f.all, m)
	result, level := "abort", "TV1"
	if m.Commit {
		result = "commit"
	}
	if m.TV2 {
		level = "TV2"
	}
	note := fmt.Sprintf("marker: %v %s %d/%d %s session %d.%d",
		m.Participant, result, m.ProducerID, m.ProducerEpoch, level, m.CoordinatorEpoch, m.Session)
	if f.fails > 0 {
		f.fails--
		f.notes = append(f.notes, note+" fails")
		return fmt.Errorf("no leader: %w", kerr.NotLeaderForPartition)
	}
	f.notes = append(f.notes, note)
	f.written = append(f.written, m)
	return nil
}

// news returns the lines that describe the marker writes since the last call, sorted.
func (f *fakeMarkers) news() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	notes := f.notes
	f.notes = nil
	slices.Sort(notes)
	return notes
}

// formatResponse formats the coordinator's response as "ok", "ok ID/EPOCH" if it has a producer, or the error's name and code.
func formatResponse(p ProducerIDAndEpoch, err error) string {
	var code *kerr.Error
	switch {
	case err == nil && p == noProducer:
		return "ok"
	case err == nil:
		return fmt.Sprintf("ok %d/%d", p.ID, p.Epoch)
	case errors.As(err, &code):
		return fmt.Sprintf("%s (%d)", code.Message, code.Code)
	default:
		return err.Error()
	}
}

// orders returns the given partition of the topic "orders", which most tests use.
func orders(partition int32) Participant {
	return Participant{Topic: "orders", TopicID: [16]byte{1}, Partition: partition}
}

func (w *world) init(id string) ProducerIDAndEpoch {
	w.t.Helper()
	p, err := w.c.InitProducerID(w.t.Context(), InitProducerIDRequest{
		TransactionalID: id, Timeout: time.Minute, ProducerID: NoProducerID, ProducerEpoch: NoProducerEpoch, Version: 5,
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return p
}

func (w *world) add(id string, p ProducerIDAndEpoch, ps ...Participant) error {
	return w.c.AddPartitions(w.t.Context(), AddPartitionsRequest{id, p.ID, p.Epoch, ps, 3})
}

func (w *world) end(id string, p ProducerIDAndEpoch, commit bool, version int16) (ProducerIDAndEpoch, error) {
	return w.c.EndTxn(w.t.Context(), EndTxnRequest{id, p.ID, p.Epoch, commit, version})
}

func (w *world) state(id string) State {
	w.t.Helper()
	t, err := w.c.Describe(w.t.Context(), id)
	if err != nil {
		w.t.Fatal(err)
	}
	return t.State
}
