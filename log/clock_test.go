package log

import (
	"slices"
	"testing"
	"time"

	"github.com/oncelog/oncelog/protocol/record"
)

// After the log's clock is moved ahead past the retention time, RetentionStart expires the records written before the
// move, whatever their timestamps, and keeps later ones for their full time. Timestamps decide only if the log end at
// the move is unknown.
func TestRetentionAfterAMoveOfTheClock(t *testing.T) {
	const week, day = 7 * 24 * time.Hour, 24 * time.Hour
	now := time.UnixMilli(1_700_000_000_000)
	write := func(l *Log, at time.Time, byBroker bool) int64 {
		b := keyed(record.NoProducer(), at.UnixMilli(), "key=value")
		if byBroker {
			b.SetLogAppendTime(at.UnixMilli())
		}
		put(t, l, b)
		return l.EndOffset()
	}
	for _, test := range []struct {
		name     string
		byBroker bool
		old, new time.Duration // timestamps relative to now; new is 0 for no second record
		unknown  bool          // the log end at the time of the move is unknown
		passed   time.Duration // since the move
		want     int64         // the log start
	}{
		{name: "what is old goes", old: -time.Minute, want: 1},
		{name: "what is new stays", old: -time.Minute, new: time.Second, want: 1},
		{name: "a new record is new whatever the client's clock says", old: -time.Second, new: -time.Minute, want: 1},
		{name: "an old record is old if the client's clock is fast", old: time.Minute, want: 1},
		{name: "a new record stays for its whole time", old: -time.Minute, new: time.Second, passed: week, want: 1},
		{name: "and then goes", old: -time.Minute, new: time.Second, passed: week + time.Minute, want: 2},
		{name: "timestamps of the broker follow the clock", byBroker: true, old: -time.Minute, new: 8 * day, want: 1},
		{name: "and such records go after their time", byBroker: true, old: -time.Minute, new: 8 * day, passed: week + time.Minute, want: 2},
		{name: "timestamps decide where nobody knows the end", unknown: true, old: -time.Minute, want: 1},
		{name: "a newer timestamp does so too", unknown: true, old: time.Minute, want: 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			l := mustOpen(t, newDisk(), Config{Retention: week})
			putKind(t, l, 1, KindNoop, nil)
			from := write(l, now.Add(test.old), test.byBroker)
			if start, ok := l.RetentionStart(now, from); ok {
				t.Fatalf("the log starts at %d before the clock is moved", start)
			}
			if test.unknown {
				from = -1
			}
			l.SetConfig(Config{Retention: week, Clock: Clock{Ahead: 8 * day, Moves: []ClockMove{{Ahead: 8 * day, From: from, At: now.UnixMilli()}}}})
			if test.new != 0 {
				write(l, now.Add(test.new), test.byBroker)
			}
			if got, _ := l.RetentionStart(now.Add(test.passed), l.EndOffset()); got != test.want {
				t.Errorf("the log starts at %d, want %d", got, test.want)
			}
		})
	}
}

// moveClock advances a log's clock by d. now is the real time.
func moveClock(l *Log, now time.Time, d time.Duration) {
	cfg := l.Config()
	cfg.Clock.Ahead += d
	cfg.Clock.Moves = append(cfg.Clock.Moves, ClockMove{Ahead: cfg.Clock.Ahead, From: l.EndOffset(), At: now.UnixMilli()})
	l.SetConfig(cfg)
}

// When the log's clock is moved ahead, retention still acts on whole segments, as in Kafka: a record is deleted before
// the next one in its segment only if it had expired when that one was written.
func TestRetentionKeepsASegmentWhole(t *testing.T) {
	const day = 24 * time.Hour
	now := time.UnixMilli(1_700_000_000_000)
	for _, test := range []struct {
		name    string
		between []time.Duration // the moves between two records
		after   time.Duration
		want    int64 // the log start
	}{
		{"the second record keeps the first", []time.Duration{4 * day}, 4 * day, 0},
		{"both go together", []time.Duration{4 * day}, 8 * day, 2},
		{"the first had expired", []time.Duration{8 * day}, day, 1},
		{"the first had expired in two moves", []time.Duration{4 * day, 4 * day}, day, 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			l := mustOpen(t, newDisk(), Config{Retention: 7 * day, SegmentAge: 30 * day})
			putKind(t, l, 1, KindNoop, nil)
			put(t, l, keyed(record.NoProducer(), now.UnixMilli(), "a=1"))
			for _, d := range test.between {
				moveClock(l, now, d)
			}
			put(t, l, keyed(record.NoProducer(), now.UnixMilli(), "b=1"))
			moveClock(l, now, test.after)
			if got, _ := l.RetentionStart(now, l.EndOffset()); got != test.want {
				t.Errorf("the log starts at %d, want %d", got, test.want)
			}
		})
	}
}

// Moving the log's clock ahead past the segment age rolls the segment once, but only when the next batch is appended.
func TestTheClockRollsSegments(t *testing.T) {
	l := mustOpen(t, newDisk(), Config{SegmentAge: time.Hour})
	putKind(t, l, 1, KindNoop, nil)
	now := time.Now()
	segments := func() int { return len(l.view.Load().sealed) + 1 }
	put(t, l, keyed(record.NoProducer(), now.UnixMilli(), "a=1"))
	l.SetConfig(Config{SegmentAge: time.Hour, Clock: Clock{Ahead: 2 * time.Hour, Moves: []ClockMove{{Ahead: 2 * time.Hour, From: 1}}}})
	if n := segments(); n != 1 {
		t.Errorf("%d segments before the next batch", n)
	}
	for _, key := range []string{"b=1", "c=1"} {
		put(t, l, keyed(record.NoProducer(), now.UnixMilli(), key))
		if n := segments(); n != 2 {
			t.Errorf("%d segments with %s, want 2", n, key)
		}
	}
}

func TestTheClockExpiresProducers(t *testing.T) {
	l := mustOpen(t, newDisk(), Config{ProducerExpiration: time.Hour})
	putKind(t, l, 1, KindNoop, nil)
	put(t, l, keyed(record.BuilderOptions{ProducerID: 1}, 5, "a=1"))
	l.SetConfig(Config{ProducerExpiration: time.Hour, Clock: Clock{Ahead: 2 * time.Hour}})
	put(t, l, keyed(record.BuilderOptions{ProducerID: 2}, 5, "a=1"))
	if l.ExpireProducers(time.Now()); len(l.Producers()) != 1 || l.Producers()[0].ProducerID != 2 {
		t.Errorf("producers %v are left, want the one that wrote since the clock was moved", l.Producers())
	}
}

// Moving the log's clock ahead past the minimum compaction lag lets compaction run, and moving it further removes the tombstone.
func TestTheClockLetsCompactionRun(t *testing.T) {
	cfg := compactConfig
	cfg.MinCompactionLag = time.Hour
	l := mustOpen(t, newDisk(), cfg)
	putKind(t, l, 1, KindNoop, nil)
	put(t, l, keyed(record.NoProducer(), compactionTime.UnixMilli(), "a=1"))
	put(t, l, keyed(record.NoProducer(), compactionTime.UnixMilli(), "a"))
	for _, step := range []struct {
		ahead time.Duration
		ran   bool
		first int64 // offset of the first batch that is left
	}{
		{ahead: 0, ran: false, first: 0},
		{ahead: 2 * time.Hour, ran: true, first: 1}, // the tombstone
		{ahead: 4 * time.Hour, ran: true, first: 2},
	} {
		sealAll(t, l)
		cfg.Clock.Ahead = step.ahead
		cfg.Clock.Moves = append(cfg.Clock.Moves, ClockMove{Ahead: step.ahead, From: l.EndOffset()})
		l.SetConfig(cfg)
		if ran := mustCompact(t, l, compactionTime).Ran; ran != step.ran {
			t.Errorf("%v ahead: compaction ran: %v", step.ahead, ran)
		}
		if got := baseOffsets(t, l)[0]; got != step.first && !(step.first == 2 && got > 2) {
			t.Errorf("%v ahead: the log begins with offset %d, want %d", step.ahead, got, step.first)
		}
	}
}

// The retention of a tombstone starts when Kafka would first have compacted it, even if the log's clock is moved ahead
// over that time. The tombstone is removed only if its retention has passed since then.
func TestTombstonesAgeWhileTheClockJumps(t *testing.T) {
	const h = time.Hour
	for _, test := range []struct {
		name           string
		minLag, maxLag time.Duration
		ratio          float64
		sealed         bool // a record starts the next segment before the moves
		moves          []time.Duration
		stays          bool
	}{
		{name: "one move", minLag: h, ratio: 0.01, sealed: true, moves: []time.Duration{192 * h}},
		{name: "two moves", minLag: h, ratio: 0.01, sealed: true, moves: []time.Duration{2 * h, 190 * h}},
		{name: "not before the minimum lag", minLag: h, ratio: 0.01, sealed: true, moves: []time.Duration{24*h + h/2}, stays: true},
		{name: "from the maximum lag", maxLag: 2 * h, ratio: 1, sealed: true, moves: []time.Duration{27 * h}},
		{name: "not before the maximum lag", maxLag: 2 * h, ratio: 1, sealed: true, moves: []time.Duration{25 * h}, stays: true},
		{name: "not in the active segment", minLag: h, ratio: 0.01, moves: []time.Duration{192 * h}, stays: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			l := mustOpen(t, newDisk(), Config{
				CleanupCompact: true, SegmentAge: time.Minute, DeleteRetention: 24 * h,
				MinCompactionLag: test.minLag, MaxCompactionLag: test.maxLag, MinCleanableRatio: test.ratio,
			})
			putKind(t, l, 1, KindNoop, nil)
			write := func(text string) { put(t, l, keyed(record.NoProducer(), compactionTime.UnixMilli(), text)) }
			pass := func(d time.Duration) {
				moveClock(l, compactionTime, d)
				mustCompact(t, l, compactionTime)
			}
			write("a=1")
			write("a")
			pass(2 * time.Minute)
			if test.sealed {
				write("z=1")
			}
			for _, d := range test.moves {
				pass(d)
			}
			write("y=1")
			pass(2 * time.Minute)
			write("x=1")
			pass(time.Second)
			stays := slices.ContainsFunc(batchesOf(t, l), func(b record.Batch) bool { return b.BaseOffset() == 1 && b.Count() > 0 })
			if stays != test.stays {
				t.Errorf("the tombstone stays: %v, want %v", stays, test.stays)
			}
		})
	}
}
