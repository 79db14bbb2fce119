package verify

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A transactor is an application with a transactional id. If it has its own partition, its transactions also commit a
// group's offset for that partition, one higher each time.
type transactor struct {
	*Load
	id        string // prefix of its session names
	name      string // its transactional id
	partition int32
	position  int64
	random    *rand.Rand
	tv1       bool                     // uses only transaction protocol 1 (before KIP-890)
	hasty     bool                     // gives up when a broker is down for a second, and never learns the outcome
	polls     bool                     // its transactions read, too
	aborting  bool                     // commits about one transaction in ten
	owner     *owner                   // tracks the holder of the id, if another instance shares it
	records   func(txn string) []Event // returns the records of a transaction
	took      chan struct{}            // closed when the next session has the id
	lastGrant *Event                   // of its previous session, if the id is shared
	noBumps   atomic.Bool              // the broker lacks InitProducerId v3
}

// noOffsets is the partition of a transactor that commits no offsets.
const noOffsets = -1

// transact returns a function that runs a transactional producer under the process name that it is given, until its
// context is done. set customizes the producer before it starts.
func (l *Load) transact(set func(*transactor)) func(context.Context, string) error {
	return func(ctx context.Context, id string) error {
		t := &transactor{Load: l, id: id, name: l.options.Name + "-" + id, partition: noOffsets, random: l.random(id), took: make(chan struct{})}
		t.records = t.several
		set(t)
		return t.run(ctx)
	}
}

// usesTV1 reports whether the client or the brokers lack KIP-890. franz-go chooses the protocol for its own requests,
// but sends the raw ones of include and forceCommit in the highest version that it is allowed.
func (t *transactor) usesTV1() bool { return t.tv1 || t.options.TV1 }

// clients returns the options for the transactor's Kafka client in the given session.
func (t *transactor) clients(sess *clientSession) []kgo.Opt {
	options := []kgo.Opt{kgo.TransactionalID(t.name), kgo.TransactionTimeout(t.options.TransactionTimeout)}
	if t.usesTV1() {
		options = append(options, kgo.MaxVersions(t.tv1Versions()))
	}
	if t.hasty {
		options = append(options, kgo.Dialer(sess.dial(t.options.Dial)))
	}
	return options
}

// run runs transactions one after the other. After a failure, and now and then
// without one, a new client takes over the transactional id, as a restarted
// application would.
func (t *transactor) run(ctx context.Context) error {
	return t.sessions(ctx, t.id, func(name string, sess *clientSession) error {
		sess.copies = !t.tv1 && t.options.copiesTransactions() // protocol 1 has no defense against late copies (KIP-890)
		if t.owner != nil {
			t.rest(sess.ctx)
		}
		client, err := t.clientOf(sess, t.clients(sess)...)
		if err != nil {
			return err
		}
		var reader *kgo.Client
		if t.polls {
			if reader, err = t.reader(sess); err != nil {
				return err
			}
			defer reader.Close()
		}
		if !t.take(sess, client, name) {
			return nil
		}
		n := 0
		t.paced(sess.ctx, 10*time.Millisecond, func() bool {
			n++
			return t.transaction(sess, client, reader, name, fmt.Sprintf("%s/%d", name, n))
		})
		return nil
	})
}

// take initializes the client's producer id, which takes over the transactional id, and reports whether it succeeded.
// If the id is shared, it records the displaced session as a zombie, and requests a new epoch on behalf of the
// transactor's previous session. So even a short run, in which no client is frozen, has such requests.
func (t *transactor) take(sess *clientSession, client *kgo.Client, session string) bool {
	grant, err := t.grant(sess.ctx, client, session)
	if err != nil {
		return false
	}
	if t.owner != nil {
		if lost := t.owner.takeover(session, grant.Epoch); lost != "" {
			t.recorder.Add(Event{Kind: Zombie, Process: lost})
		}
		if old := t.lastGrant; old != nil {
			// The new session has no transaction yet, which Kafka would abort for this request.
			t.forceBump(sess.ctx, client, old.Process, old.ProducerID, old.Epoch)
		}
		t.lastGrant = &grant
	}
	close(t.took)
	t.took = make(chan struct{})
	return true
}

// several returns one to six records to send in the transaction txn, as events, each for a random partition.
func (t *transactor) several(txn string) []Event {
	all := make([]Event, 1+t.random.IntN(6))
	for i := range all {
		all[i] = Event{Topic: t.names.transactions, Partition: t.random.Int32N(partitionsOfTopic), Value: fmt.Sprintf("%s#%d", txn, i), Txn: txn}
	}
	return all
}

// choose returns a random number that determines how a transaction ends: below 5 it is aborted with records in flight,
// below 12 left open, below 30 aborted, and otherwise committed.
func (t *transactor) choose() int {
	if t.aborting {
		return t.random.IntN(33)
	}
	return t.random.IntN(100)
}

// transaction runs one transaction: it writes a few records and possibly offsets, and then at random commits, aborts or
// abandons it. It reports whether the client can be used for another. reader is nil unless the transaction also polls.
func (t *transactor) transaction(sess *clientSession, client, reader *kgo.Client, session, txn string) bool {
	ctx := sess.ctx
	if err := client.BeginTransaction(); err != nil {
		return false
	}
	choice, offsets, records := t.choose(), t.random.IntN(2) == 0 && t.partition != noOffsets, t.records(txn)
	results := make(chan error, len(records))
	if reader != nil && t.random.IntN(2) == 0 {
		t.poll(ctx, reader, session, txn)
	}
	for _, e := range records {
		t.send(ctx, client, session, e, func(err error) { results <- err })
	}
	if choice < 5 {
		// Aborted with records in flight.
		return client.AbortBufferedRecords(ctx) == nil && t.end(ctx, client, session, txn, kgo.TryAbort)
	}
	var failed error
	for range records {
		failed = errors.Join(failed, <-results)
	}
	if reader != nil {
		t.poll(ctx, reader, session, txn)
	}
	if offsets && failed == nil {
		failed = t.include(ctx, client, session, txn)
	}
	switch {
	case failed != nil:
		isAborted := t.end(ctx, client, session, txn, kgo.TryAbort)
		return isAborted && t.options.Style != DefaultStyle && ctx.Err() == nil
	case sess.shouldInject(t.options.Zombies):
		t.startZombie(sess, client, session, txn)
		return false
	case choice < 12, ctx.Err() != nil:
		return false // left open: the next session, or the timeout, aborts it
	}
	return t.end(ctx, client, session, txn, choice >= 30)
}

// startZombie freezes a client in the middle of its transaction, with a record in flight. A goroutine resumes it after
// another client has taken over the transactional id, as after a long process pause, and tries to write, to commit and
// to get a new epoch. None of that may succeed (KIP-98, KIP-360).
func (t *transactor) startZombie(sess *clientSession, client *kgo.Client, session, txn string) {
	id, epoch, err := client.ProducerID(sess.ctx) // as at the start of the transaction
	if err != nil {
		return
	}
	sess.kept = true
	sess.freeze()
	took, record := t.took, Event{Topic: t.names.transactions, Partition: t.random.Int32N(partitionsOfTopic), Txn: txn}
	t.writers.run(sess.ctx, func(ctx context.Context) error {
		defer sess.end()
		sent := make(chan error, 2)
		record.Value = txn + "#late"
		t.send(ctx, client, session, record, func(err error) { sent <- err })
		select {
		case <-took:
		case <-ctx.Done():
			sess.thaw()
			return nil
		}
		<-time.After(sess.upTo(zombieWithin))
		t.recorder.Add(Event{Kind: Zombie, Process: session, Txn: txn})
		sess.thaw()
		ctx, cancel := context.WithTimeout(ctx, zombieTime)
		defer cancel()
		on := 1
		if sess.chance(0.5) {
			record.Value = txn + "#zombie"
			t.send(ctx, client, session, record, func(err error) { sent <- err })
			on++
		}
		for range on {
			select {
			case <-sent:
			case <-ctx.Done():
			}
		}
		t.forceCommit(ctx, client, session, txn, id, epoch)
		t.forceBump(ctx, client, session, id, epoch)
		return nil
	})
}

// forceCommit sends a raw EndTxn commit with the given producer id and epoch, and records the attempt and its result.
// The client itself would not send one after it has been fenced.
func (t *transactor) forceCommit(ctx context.Context, client *kgo.Client, session, txn string, id int64, epoch int16) {
	t.recorder.Add(Event{Kind: End, Process: session, Txn: txn, Commit: true})
	end := kmsg.NewPtrEndTxnRequest()
	end.TransactionalID, end.ProducerID, end.ProducerEpoch, end.Commit = t.name, id, epoch, true
	var err error
	t.eventually(ctx, zombieTime, func(ctx context.Context) bool {
		var resp *kmsg.EndTxnResponse
		if resp, err = end.RequestWith(ctx, client); err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		return !errors.Is(err, kerr.ConcurrentTransactions) && !errors.Is(err, kerr.NotCoordinator)
	})
	t.ended(session, txn, true, err)
}

// forceBump sends a raw InitProducerId with the given producer id and epoch, as a client does to recover from an error
// (KIP-360), and records the broker's final response, if there is one.
func (t *transactor) forceBump(ctx context.Context, client *kgo.Client, session string, id int64, epoch int16) {
	if t.noBumps.Load() {
		return
	}
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = &t.name, id, epoch
	req.TransactionTimeoutMillis = int32(t.options.TransactionTimeout.Milliseconds())
	e := Event{Kind: bump, Since: t.recorder.Now(), Process: session, ProducerID: id, Epoch: epoch}
	t.eventually(ctx, zombieTime, func(ctx context.Context) bool {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return true // The client has already retried.
		}
		if resp.Version < 3 {
			t.noBumps.Store(true)
			return true // The request had no epoch, so the broker rightly took it for a new instance.
		}
		err = kerr.ErrorForCode(resp.ErrorCode)
		if errors.Is(err, kerr.ConcurrentTransactions) || kerr.IsRetriable(err) {
			return false
		}
		if err != nil {
			e.Error = err.Error()
		}
		t.recorder.Add(e)
		return true
	})
}

// include commits a consumer group offset, one higher than the last time, within the open transaction, and records that
// in the history. It sends raw requests, because the client does this only as a group member, and only when it commits.
func (t *transactor) include(ctx context.Context, client *kgo.Client, session, txn string) error {
	id, epoch, err := client.ProducerID(ctx)
	if err != nil {
		return err
	}
	t.position++
	t.recorder.Add(Event{Kind: Include, Process: session, Txn: txn, Group: t.names.offsets, Topic: t.names.plain, Partition: t.partition, Offset: t.position})
	if add := kmsg.NewPtrAddOffsetsToTxnRequest(); t.usesTV1() {
		add.TransactionalID, add.ProducerID, add.ProducerEpoch, add.Group = t.name, id, epoch, t.names.offsets
		resp, err := add.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return err
		}
	}
	commit := kmsg.NewPtrTxnOffsetCommitRequest()
	commit.TransactionalID, commit.ProducerID, commit.ProducerEpoch, commit.Group, commit.Generation = t.name, id, epoch, t.names.offsets, -1
	topic, partition := kmsg.NewTxnOffsetCommitRequestTopic(), kmsg.NewTxnOffsetCommitRequestTopicPartition()
	partition.Partition, partition.Offset = t.partition, t.position
	topic.Topic, topic.Partitions = t.names.plain, append(topic.Partitions, partition)
	commit.Topics = append(commit.Topics, topic)
	resp, err := commit.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}

// hastyTime is how long a hasty client waits for the outcome of its transaction.
const hastyTime = time.Second

// end commits or aborts a transaction, records the result, and reports whether the outcome is known. The client retries
// until it gets a response or, if t.hasty is set, for one second. Without a response the client is unusable, because
// the commit may have happened.
func (t *transactor) end(ctx context.Context, client *kgo.Client, session, txn string, how kgo.TransactionEndTry) bool {
	if t.hasty {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, hastyTime)
		defer cancel()
	}
	t.recorder.Add(Event{Kind: End, Process: session, Txn: txn, Commit: bool(how)})
	err := client.EndTransaction(ctx, how)
	t.ended(session, txn, bool(how), err)
	return err == nil
}

// ended records an Ended event with the transaction's outcome or, if err is not nil, an Unsure event.
func (l *Load) ended(session, txn string, committed bool, err error) {
	e := Event{Kind: Ended, Process: session, Txn: txn, Commit: committed}
	if err != nil {
		e.Kind, e.Commit, e.Error = Unsure, false, err.Error()
	}
	l.recorder.Add(e)
}
