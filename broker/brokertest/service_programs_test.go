package brokertest_test

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the services of the tests of Run and EachFault.

// noRetries makes a producer fail at a lost response.
var noRetries = []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RecordRetries(0)}

func (p *process) member(group, topic string, options ...kgo.Opt) *kgo.Client {
	return p.client(append([]kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic)}, options...)...)
}

// poll returns the records of a consumer until the process ends.
func (p *process) poll(consumer *kgo.Client) iter.Seq[*kgo.Record] {
	return func(yield func(*kgo.Record) bool) {
		for p.ctx.Err() == nil {
			for r := range consumer.PollFetches(p.ctx).RecordsAll() {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// attempt reports whether a write has succeeded.
func (p *process) attempt(producer *kgo.Client, topic string, key []byte, value string) bool {
	return producer.ProduceSync(p.ctx, &kgo.Record{Topic: topic, Key: key, Value: []byte(value)}).FirstErr() == nil
}

// write repeats a write until it succeeds.
func (p *process) write(producer *kgo.Client, topic string, key []byte, value string) {
	for !p.attempt(producer, topic, key, value) && p.pause(100*time.Millisecond) {
	}
}

// commit reports whether a commit has succeeded. If not, the record comes again.
func (p *process) commit(consumer *kgo.Client, r *kgo.Record) bool {
	return consumer.CommitRecords(p.ctx, r) == nil
}

var errWrite = errors.New("the write has failed")

// A biller writes a receipt for each order, and then commits the order. Its zero value is correct.
type biller struct {
	group, input, output string // billing, orders and receipts if they are empty
	consumer, producer   []kgo.Opt

	commitsFirst bool
	// number returns the value of a receipt. If it is nil, that is the key of the order.
	number func(p *process, key string) string
	// failed replaces the repetition of a write that has failed.
	failed reaction
	// after runs between the write and the commit.
	after func(p *process, producer *kgo.Client, order *kgo.Record)
	// masked writes a receipt again with the next order if its commit has failed.
	masked bool
}

// A reaction is what a biller does after a failed write.
type reaction int

const (
	repeats reaction = iota
	exitsWithError
	exitsWithZero
	leavesGroup
	skipsOrder
	writesDeadLetter
	attemptsDeadLetter
)

func (b biller) main(p *process) error {
	consumer := p.member(cmp.Or(b.group, "billing"), cmp.Or(b.input, "orders"), append(slices.Clone(b.consumer), kgo.DisableAutoCommit())...)
	producer := p.client(b.producer...)
	output := cmp.Or(b.output, "receipts")
	var later []byte
	for order := range p.poll(consumer) {
		p.print(fmt.Sprintf("process %d bills order %s", p.number, order.Key))
		if later != nil && !slices.Equal(later, order.Key) {
			p.write(producer, output, later, "again")
			later = nil
		}
		if b.commitsFirst && !p.commit(consumer, order) {
			continue
		}
		value := string(order.Key)
		if b.number != nil {
			value = b.number(p, value)
		}
		if !p.attempt(producer, output, order.Key, value) {
			switch b.failed {
			case repeats:
				p.write(producer, output, order.Key, value)
			case exitsWithError:
				return errWrite
			case exitsWithZero:
				return nil
			case leavesGroup:
				consumer.Close()
				p.pause(time.Hour)
			case skipsOrder:
				continue
			case writesDeadLetter:
				p.write(producer, "dead-letters", order.Key, value)
			case attemptsDeadLetter:
				p.attempt(producer, "dead-letters", order.Key, value)
			}
		}
		if b.after != nil {
			b.after(p, producer, order)
		}
		if !b.commitsFirst && !p.commit(consumer, order) && b.masked {
			later = order.Key
		}
	}
	return nil
}

// numberInMemory gives an order the same number only within one process.
func numberInMemory(p *process, key string) string { return fmt.Sprint(p.number, "-", key) }

func auditsFirstOrder(p *process, producer *kgo.Client, order *kgo.Record) {
	if string(order.Key) == "0" {
		p.write(producer, "audit", order.Key, "seen")
	}
}

// startsIn returns a program that needs the given time for each start.
func startsIn(d time.Duration, main program) program {
	return func(p *process) error {
		p.pause(d)
		return main(p)
	}
}

// beats returns a program that also writes heartbeats.
func beats(period time.Duration, main program) program {
	return func(p *process) error {
		producer := p.client()
		p.threads.Go(func() {
			for p.ctx.Err() == nil {
				p.attempt(producer, "heartbeats", nil, "alive")
				p.pause(period)
			}
		})
		return main(p)
	}
}

// sink stores each order in the database.
func sink(commitsFirst bool) program {
	return func(p *process) error {
		consumer := p.member("sink", "orders", kgo.DisableAutoCommit())
		for order := range p.poll(consumer) {
			if commitsFirst && !p.commit(consumer, order) {
				continue
			}
			p.insert(string(order.Key), "stored")
			if !commitsFirst {
				p.commit(consumer, order)
			}
		}
		return nil
	}
}

// autoCommitter commits on a timer, without waiting for its writes. It repeats those that fail, if it checks them.
func autoCommitter(interval time.Duration, checksWrites bool) program {
	return func(p *process) error {
		consumer := p.member("billing", "orders", kgo.AutoCommitInterval(interval))
		producer := p.client()
		for order := range p.poll(consumer) {
			p.threads.Go(func() {
				if !p.attempt(producer, "receipts", order.Key, string(order.Key)) && checksWrites {
					p.write(producer, "receipts", order.Key, string(order.Key))
				}
			})
		}
		return nil
	}
}

// backsOff commits first, and follows a failed write with a new receipt after a delay.
func backsOff(delay time.Duration) program {
	return func(p *process) error {
		consumer := p.member("billing", "orders", kgo.DisableAutoCommit())
		producer := p.client(noRetries...)
		for order := range p.poll(consumer) {
			if p.commit(consumer, order) {
				for !p.attempt(producer, "receipts", order.Key, rand.Text()) && p.pause(delay) {
				}
			}
		}
		return nil
	}
}

// An outbox stores each receipt in the database before its order is committed, and sends it from there.
type outbox struct {
	relayPeriod time.Duration // 0 to send at once, and to commit on a timer
	noIndex     bool          // a redelivered order gets a second row
	marksFirst  bool          // a row counts as sent before it is
}

func (o outbox) main(p *process) error {
	producer := p.client()
	relay := func() {
		rows := p.database.all()
		for row, value := range rows {
			if strings.HasPrefix(row, "sent ") || rows["sent "+row] != "" {
				continue
			}
			key, _, _ := strings.Cut(row, " ")
			if o.marksFirst {
				p.insert("sent "+row, "yes")
				p.attempt(producer, "receipts", []byte(key), value)
				continue
			}
			p.write(producer, "receipts", []byte(key), value)
			p.insert("sent "+row, "yes")
		}
	}
	store := func(order *kgo.Record) {
		row := string(order.Key)
		if o.noIndex {
			row += " " + rand.Text()
		}
		p.insert(row, rand.Text())
	}
	if o.relayPeriod == 0 {
		relay()
		for order := range p.poll(p.member("billing", "orders")) {
			store(order)
			relay()
		}
		return nil
	}
	p.threads.Go(func() {
		for p.pause(o.relayPeriod) {
			relay()
		}
	})
	consumer := p.member("billing", "orders", kgo.DisableAutoCommit())
	for order := range p.poll(consumer) {
		store(order)
		p.commit(consumer, order)
	}
	return nil
}

// A transactor bills in transactions, and gives each receipt a new number.
type transactor struct {
	newID         bool // each process has its own transactional ID
	commitsAnyway bool // even if a write has failed
}

func (x transactor) main(p *process) error {
	id := "billing"
	if x.newID {
		id = fmt.Sprintf("billing-%d", 1000+p.number)
	}
	session, err := kgo.NewGroupTransactSession(p.options(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.TransactionalID(id), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		return err
	}
	p.own(session.Client())
	for p.ctx.Err() == nil {
		orders := session.PollFetches(p.ctx).Records()
		if err := session.Begin(); err != nil {
			return err
		}
		isWritten := true
		for _, order := range orders {
			isWritten = p.attempt(session.Client(), "receipts", order.Key, rand.Text()) && isWritten
		}
		if _, err := session.End(p.ctx, kgo.TransactionEndTry(isWritten || x.commitsAnyway)); err != nil {
			return err
		}
	}
	return nil
}

// A retryLoop writes an order that has failed to orders-retry, from where a second group returns it.
type retryLoop struct {
	namesByOffset bool // the number of a receipt is the offset of its order, which changes on that way
	stops         bool // its consumer stops for good if the write to orders-retry fails
}

func (l retryLoop) main(p *process) error {
	producer := p.client(noRetries...)
	forwarder := p.client()
	retries := p.member("billing-retry", "orders-retry", kgo.DisableAutoCommit())
	p.threads.Go(func() {
		for order := range p.poll(retries) {
			p.pause(2 * time.Second)
			p.write(forwarder, "orders", order.Key, "again")
			p.commit(retries, order)
		}
	})
	consumer := p.member("billing", "orders", kgo.DisableAutoCommit())
	for order := range p.poll(consumer) {
		number := string(order.Key)
		if l.namesByOffset {
			number = fmt.Sprint(order.Offset)
		}
		if !p.attempt(producer, "receipts", order.Key, number) && !p.attempt(forwarder, "orders-retry", order.Key, "failed") {
			if l.stops {
				consumer.Close()
				p.pause(time.Hour)
			}
			p.write(forwarder, "orders-retry", order.Key, "failed")
		}
		p.commit(consumer, order)
	}
	return nil
}

// counter counts the orders of each key, and keeps the counts in a changelog, as Kafka Streams does without transactions.
// Its cache absorbs a redelivery within one process.
func counter(p *process) error {
	const changelog = "audit"
	counts := map[string]int{}
	restorer := p.client(kgo.ConsumeTopics(changelog))
	ends, err := kadm.NewClient(restorer).ListEndOffsets(p.ctx, changelog)
	if err != nil {
		return err
	}
	if end := ends[changelog][0].Offset; end > 0 {
		for r := range p.poll(restorer) {
			counts[string(r.Key)], err = strconv.Atoi(string(r.Value))
			if err != nil || r.Offset == end-1 {
				break
			}
		}
	}
	restorer.Close()
	if err != nil {
		return err
	}
	consumer := p.member("billing", "orders", kgo.DisableAutoCommit())
	producer := p.client()
	next := int64(0)
	for order := range p.poll(consumer) {
		if order.Offset >= next {
			next = order.Offset + 1
			counts[string(order.Key)]++
			count := strconv.Itoa(counts[string(order.Key)])
			p.write(producer, "receipts", order.Key, count)
			p.write(producer, changelog, order.Key, count)
		}
		p.commit(consumer, order)
	}
	return nil
}

// shareWorker is a member of a share group.
func shareWorker(acknowledgesFirst bool) program {
	return func(p *process) error {
		consumer := p.client(kgo.ShareGroup("billing"), kgo.ConsumeTopics("orders"))
		producer := p.client()
		acknowledge := func(order *kgo.Record) {
			order.Ack(kgo.AckAccept)
			if err := consumer.FlushAcks(p.ctx); err != nil {
				p.print(err.Error())
			}
		}
		for order := range p.poll(consumer) {
			if acknowledgesFirst {
				acknowledge(order)
			}
			p.write(producer, "receipts", order.Key, string(order.Key))
			if !acknowledgesFirst {
				acknowledge(order)
			}
		}
		return nil
	}
}

// assigned reads with assign(), and commits for a group that it does not join.
func assigned(number func(*process, string) string) program {
	return func(p *process) error {
		producer := p.client()
		admin := kadm.NewClient(producer)
		committed, err := admin.FetchOffsets(p.ctx, "billing")
		if err != nil && !strings.Contains(err.Error(), "GROUP_ID_NOT_FOUND") {
			return err
		}
		at := kgo.NewOffset().At(max(committed["orders"][0].At, 0))
		for order := range p.poll(p.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: at}}))) {
			p.write(producer, "receipts", order.Key, number(p, string(order.Key)))
			if err := admin.CommitAllOffsets(p.ctx, "billing", kadm.OffsetsFromRecords(*order)); err != nil {
				return err
			}
		}
		return nil
	}
}

func numberByKey(_ *process, key string) string { return key }
