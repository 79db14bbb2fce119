package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A logWriter writes the input with the judge's own producers, and so has the outcome of each record.
type logWriter struct {
	scene   *scene
	clients map[byte]*kgo.Client
	open    map[byte][]int64 // the offsets of each producer's open transaction
	log     inputLog
	last    int64   // the offset of the last record
	middles []int64 // the offsets of records that are not the first of their transaction
}

func (s *scene) newLogWriter() *logWriter {
	s.createInput()
	return &logWriter{scene: s, clients: map[byte]*kgo.Client{'P': s.connect()}, open: map[byte][]int64{}, log: inputLog{}}
}

func (w *logWriter) close() {
	for _, client := range w.clients {
		client.Close()
	}
}

// write executes steps: with A2, producer A writes two records, with A+ it commits, and with A- it aborts. P has no transactions.
func (w *logWriter) write(steps string) {
	s := w.scene
	s.Note("input: %s", steps)
	for step := range strings.FieldsSeq(steps) {
		producer, action := step[0], step[1]
		if w.clients[producer] == nil {
			w.clients[producer] = s.connect(kgo.TransactionalID(s.id+"-input-"+step[:1]), kgo.TransactionTimeout(2*attemptTimeout))
		}
		switch action {
		case '+':
			w.end(producer, committed)
		case '-':
			w.end(producer, aborted)
		default:
			w.produce(producer, int(action-'0'))
		}
	}
}

func (w *logWriter) produce(producer byte, n int) {
	if producer != 'P' && w.open[producer] == nil {
		must("begin a transaction of the input", w.clients[producer].BeginTransaction())
	}
	var records []*kgo.Record
	for range n {
		records = append(records, &kgo.Record{Topic: w.scene.settings.Input, Value: []byte{producer}})
	}
	must("write the input", w.clients[producer].ProduceSync(w.scene.Ctx, records...).FirstErr())
	for _, r := range records {
		w.last, w.log[r.Offset] = r.Offset, committed
		if w.open[producer] != nil {
			w.middles = append(w.middles, r.Offset)
		}
		if producer != 'P' {
			w.open[producer], w.log[r.Offset] = append(w.open[producer], r.Offset), undecided
		}
	}
}

func (w *logWriter) end(producer byte, how outcome) {
	must("end a transaction of the input", w.clients[producer].EndTransaction(w.scene.Ctx, how == committed))
	for _, offset := range w.open[producer] {
		w.log[offset] = how
	}
	delete(w.open, producer)
}

// interleave returns steps in which each of three producers commits two transactions and aborts two, in a random order.
func interleave(seed int) string {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	queues := [][]string{{"P1", "P2"}}
	for _, producer := range "ABC" {
		var queue []string
		for _, end := range random.Perm(4) {
			for range 1 + random.IntN(2) {
				queue = append(queue, fmt.Sprintf("%c%d", producer, 1+random.IntN(3)))
			}
			queue = append(queue, fmt.Sprintf("%c%c", producer, "+-"[end%2]))
		}
		queues = append(queues, queue)
	}
	var steps []string
	for len(queues) > 0 {
		i := random.IntN(len(queues))
		steps, queues[i] = append(steps, queues[i][0]), queues[i][1:]
		queues = slices.DeleteFunc(queues, func(queue []string) bool { return len(queue) == 0 })
	}
	return strings.Join(steps, " ")
}

// readLog has a consumer read a seeded log up to two open transactions, and go on when they have ended.
func readLog(fetchBytes int, inTransaction bool) func(*scene) (verdict, error) {
	return func(s *scene) (verdict, error) {
		w := s.newLogWriter()
		defer w.close()
		w.write(interleave(s.seed) + " P1")
		stable, start := w.last, int64(-1)
		if inTransaction {
			wanted := []outcome{committed, aborted}[s.seed%2]
			start = w.middles[slices.IndexFunc(w.middles, func(offset int64) bool { return w.log[offset] == wanted })]
		}
		w.write("A1 B2 C1 C+ P1")
		s.settings.FetchBytes = fetchBytes
		p := s.start()
		must("open the consumer", p.assign(start))
		p.pollTo(stable)
		p.pollMore()
		if v, err := judgeRead(w.log, start, p.got); err != nil || v.harm != "" {
			return v, err
		}
		w.write("A1 B+ A- P1")
		p.pollTo(w.last)
		return judgeRead(w.log, start, p.got)
	}
}

// readCommits has a consumer read transactions of which none is aborted.
func (s *scene) readCommits() (verdict, error) {
	w := s.newLogWriter()
	defer w.close()
	w.write("A2 A+ A1 A+ P1")
	p := s.start()
	must("open the consumer", p.assign(-1))
	p.pollTo(w.last)
	return judgeRead(w.log, -1, p.got)
}

// smallFetch is a limit in bytes for about five batches of the input.
const smallFetch = 400

// writeSeveralFetches writes an input that takes several small fetches, which end within transactions.
func (w *logWriter) writeSeveralFetches() {
	if w.scene.library.Has("breaks-on-aborts") {
		w.write(strings.Repeat("P2 ", 15))
	} else {
		w.write("P2 A2 B2 A1 B1 A2 B1 A- B+ A2 B2 A1 B- A+ P2")
	}
}

// disturbRead injects the fault while a consumer reads. keys select the request.
func disturbRead(keys string) func(*scene) (verdict, error) {
	return func(s *scene) (verdict, error) {
		w := s.newLogWriter()
		defer w.close()
		w.writeSeveralFetches()
		s.settings.FetchBytes = smallFetch
		p := s.start()
		s.inject(s.situation.fault, keys, func() {
			if p.assign(-1) == nil {
				p.catchUp(w)
			}
		})
		return judgeDisturbedRead(w.log, -1, p.got, p.Failed, s.library.Has("only-groups"))
	}
}

// readFromNewLeader moves the leader twice while the library has fetched more than the program has received. The program goes on
// while a fetch fails, and while the library validates its position with the new leader.
func (s *scene) readFromNewLeader() (verdict, error) {
	s.replicas = 3
	w := s.newLogWriter()
	defer w.close()
	w.writeSeveralFetches()
	s.settings.FetchBytes, s.settings.OneByOne = smallFetch, true
	p := s.start()
	must("open the consumer", p.assign(-1))
	p.pollTo(0)
	s.AddFault("delay api=OffsetForLeaderEpoch at=response for=300ms times=all") // not every library sends it
	s.WithFault("error api=Fetch partition=0 code="+notLeader, func() {
		for range 2 {
			w.write("P3")
			s.moveLeader(s.settings.Input)
			w.write("P3 P3")
			for range 4 * (1 + s.seed%3) {
				p.try("poll")
				time.Sleep(100 * time.Millisecond)
			}
		}
		p.catchUp(w)
		w.write("P1")
		p.catchUp(w)
	})
	return judgeDisturbedRead(w.log, -1, p.got, p.Failed, s.library.Has("only-groups"))
}
