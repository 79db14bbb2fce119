package verify

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/sleep"
)

// accounts is the number of bank accounts. Each is mapped to one partition.
const accounts = 8

// transfer returns the two records of a transaction that moves a random amount between two random accounts. Each value
// states its account and amount, for readers of the log.
func (t *transactor) transfer(txn string) []Event {
	from := t.random.IntN(accounts)
	to := (from + 1 + t.random.IntN(accounts-1)) % accounts
	amount := 1 + t.random.Int64N(100)
	half := func(i, account int, amount int64) Event {
		name := fmt.Sprintf("account-%d", account)
		return Event{
			Topic: t.names.bank, Partition: int32(account % partitionsOfTopic), Txn: txn, Account: name, Amount: amount,
			Value: fmt.Sprintf("%s#%d %s %+d", txn, i, name, amount),
		}
	}
	return []Event{half(0, from, -amount), half(1, to, amount)}
}

// An owner tracks which session holds a transactional id that several instances compete for.
type owner struct {
	mu      sync.Mutex // guards the fields below
	session string
	epoch   int16
}

// takeover records that session was granted the producer epoch for a shared transactional id, and returns the session
// that is now fenced: the previous holder, "" if there is none, or session itself if another was granted a newer epoch
// meanwhile.
func (o *owner) takeover(session string, epoch int16) (lost string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.session != "" && epoch < o.epoch {
		return session
	}
	lost = o.session
	o.session, o.epoch = session, epoch
	return lost
}

// fenceRest is the longest that a fenced instance lets the other one work before it takes the id back.
const fenceRest = 500 * time.Millisecond

// rest sleeps for a random time of up to fenceRest, scaled by the load's pace, before a client takes a shared transactional id.
func (t *transactor) rest(ctx context.Context) {
	sleep.For(ctx, t.pause(time.Duration(t.random.Int64N(int64(fenceRest)))))
}

// pollTime limits the duration of one poll in a transaction, and pollRecords the number of its records.
const (
	pollTime    = 20 * time.Millisecond
	pollRecords = 20
	pollBehind  = 50 // how far before the log end a session starts to read
)

// reader creates the read_committed consumer for a session whose transactions also read; it starts near the end of the
// transactions topic. Jepsen's list-append over Kafka has such transactions, which send to and poll the same logs.
func (t *transactor) reader(sess *clientSession) (*kgo.Client, error) {
	from := make(map[int32]kgo.Offset)
	for p := range int32(partitionsOfTopic) {
		from[p] = kgo.NewOffset().AtEnd().Relative(-pollBehind)
	}
	return t.client(append(sess.options(t.dialAgain), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.names.transactions: from}))...)
}

// poll briefly reads a few records with reader, and records them as Poll events of the transaction txn.
func (t *transactor) poll(ctx context.Context, reader *kgo.Client, session, txn string) {
	ctx, cancel := context.WithTimeout(ctx, t.pause(pollTime))
	defer cancel()
	reader.PollRecords(ctx, pollRecords).EachRecord(func(r *kgo.Record) {
		e := recordEvent(Poll, session, true, r)
		e.Txn = txn
		t.recorder.Add(e)
	})
}

// A member that comes and goes stays for stayLeast plus a random part of stayMore.
const (
	stayLeast = time.Second
	stayMore  = 2 * time.Second
)

// comeAndGo runs a process that consumes as a group member, leaves after a short random time, and rejoins as a new member.
func (l *Load) comeAndGo(ctx context.Context, process string) error {
	random := l.random(process)
	return l.sessions(ctx, process, func(name string, sess *clientSession) error {
		stay := time.AfterFunc(l.pause(stayLeast+time.Duration(random.Int64N(int64(stayMore)))), sess.leave)
		defer stay.Stop()
		return l.consumeSession(name, sess)
	})
}
