package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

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
		stable, start, kind := w.last, int64(-1), "assign"
		if inTransaction {
			wanted := []outcome{committed, aborted}[s.seed%2]
			start = w.middles[slices.IndexFunc(w.middles, func(offset int64) bool { return w.log[offset] == wanted })]
		}
		w.write("A1 B2 C1 C+ P1")
		if s.library.onlyGroups {
			kind = "classic"
		}
		s.settings.FetchBytes = fetchBytes
		p := s.start()
		p.openConsumer(kind, start)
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

// shortTransactions is an input in which a marker follows each record.
var shortTransactions = strings.Repeat("A1 A+ A1 A+ A1 A+ A1 A- ", 3) + "A1 A+"

// closeConsumer closes a member of a group that has fetched more records than the program has received.
func closeConsumer(commits string) func(*scene) (verdict, error) {
	return func(s *scene) (verdict, error) {
		w := s.newLogWriter()
		defer w.close()
		w.write(shortTransactions)
		s.settings.OneByOne, s.settings.Commits, s.settings.StoreOffsets = true, commits, s.workaround == storeOffsets
		p := s.start()
		p.openConsumer("classic", -1)
		for next := int64(0); len(p.got) < 2+s.seed%3; next = slices.Max(p.got) + 1 {
			p.pollTo(next)
			if commits != "auto" {
				p.do("commit")
			}
		}
		p.close()
		return judgeShutdown(w.log, p.got, s.committedOffset())
	}
}
