//go:build !js

package demo

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.etcd.io/bbolt"
)

// withDatabase lists the demos whose consumers write to a database.
var withDatabase = []Demo{dedup}

var dedup = Demo{
	Name:      "dedup",
	Title:     "Three ways to detect duplicates",
	Question:  "How does a consumer recognize a record that it has already processed?",
	Scenarios: []int{45, 58, 59, 60},
	Summary:   "To skip duplicates, a consumer stores what it has processed in the same database transaction as the results.",
	Moral: []string{
		"Store which records are done in the database that holds the results, and write both in one database transaction.",
		"Keys that are unique to each order detect every duplicate, but you must store all of them. If each source numbers its " +
			"records and sends them in order to one partition, its last number is enough, and it also shows missing records.",
		"An offset is the least to store, and needs no commits to Kafka. But it detects only records that were read twice, not records that were sent twice.",
	},
	Needs: Needs{Brokers: 1, Faults: true},
	Code:  []string{"bookAnyway", "bookByKey", "bookByNumber", "bookByOffset"},
	Scenes: []Plan{
		{Name: "no detection", Effect: "booked", Doubled: 2,
			About: committedOffset, Code: []string{"bookAnyway"}, Play: with(till, bookAnyway)},
		{Name: "by key", Effect: "booked",
			About: committedOffset, Code: []string{"bookByKey"}, Play: with(till, bookByKey)},
		{Name: "by number", Effect: "booked",
			About: committedOffset, Code: []string{"bookByNumber"}, Play: with(till, bookByNumber)},
		{Name: "by number, and an order is missing", Effect: "booked",
			Code: []string{"bookByNumber"}, Play: playMissing},
		{Name: "by offset", Effect: "booked", Doubled: 1,
			Code: []string{"bookByOffset"}, Play: playByOffset},
	},
}

// A booking enters an order into the database, unless it is a duplicate. It runs in a transaction, so its deduplication
// state and the balance are written atomically.
type booking func(tx *bbolt.Tx, order *kgo.Record) (booked bool, err error)

// bookAnyway adds an order to the balance without checking for duplicates, and
// returns true.
func bookAnyway(tx *bbolt.Tx, order *kgo.Record) (bool, error) {
	accounts := tx.Bucket([]byte("accounts"))
	balance := number(accounts.Get([]byte("balance")))
	return true, accounts.Put([]byte("balance"), bytesOf(balance+10))
}

// bookByKey adds an order to the balance and stores its key, unless that key is
// already stored. It reports whether it added the order.
func bookByKey(tx *bbolt.Tx, order *kgo.Record) (bool, error) {
	known := tx.Bucket([]byte("known"))
	if known.Get(order.Key) != nil {
		return false, nil
	}
	if err := known.Put(order.Key, []byte("booked")); err != nil {
		return false, err
	}
	return bookAnyway(tx, order)
}

// errMissing reports a gap in the order numbers of a source.
var errMissing = errors.New("an order is missing")

// bookByNumber adds an order to the balance if it has the next number of the
// till (cash register) that sent it, and reports whether it did. It skips
// duplicates, and returns errMissing for a gap. Tills number their orders and
// send them to one partition, in order.
func bookByNumber(tx *bbolt.Tx, order *kgo.Record) (bool, error) {
	known := tx.Bucket([]byte("known"))
	till, n := order.Headers[0].Value, number(order.Headers[1].Value)
	switch last := number(known.Get(till)); {
	case n <= last:
		return false, nil
	case n > last+1:
		return false, fmt.Errorf("%s sent order %d after order %d: %w",
			till, n, last, errMissing)
	}
	if err := known.Put(till, bytesOf(n)); err != nil {
		return false, err
	}
	return bookAnyway(tx, order)
}

// bookByOffset adds an order to the balance, stores the next offset in the same
// transaction, and returns true. A restarted consumer starts there, instead of
// at the group's committed offset. With several partitions, store one offset
// for each.
func bookByOffset(tx *bbolt.Tx, order *kgo.Record) (bool, error) {
	known, next := tx.Bucket([]byte("known")), bytesOf(order.Offset+1)
	if err := known.Put([]byte("next offset"), next); err != nil {
		return false, err
	}
	return bookAnyway(tx, order)
}

func bytesOf(n int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }

// number decodes a big-endian number that bytesOf encoded. It returns 0 for a missing value.
func number(b []byte) int64 {
	if len(b) != 8 {
		return 0
	}
	return int64(binary.BigEndian.Uint64(b))
}

// books is the database: a file that outlives consumers.
type books struct {
	*bbolt.DB
	scene *Scene
}

// withBooks creates a temporary database, calls use with it, and deletes it.
func (sc *Scene) withBooks(use func(*books)) {
	dir, err := os.MkdirTemp("", "oncelog-demo-")
	sc.must(err)
	defer func() { sc.must(os.RemoveAll(dir)) }()
	// Only processes crash here, not machines, so no fsync is needed.
	db, err := bbolt.Open(filepath.Join(dir, "books.db"), 0o600, &bbolt.Options{NoSync: true})
	sc.must(err)
	defer func() { sc.must(db.Close()) }()
	sc.must(db.Update(func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucket([]byte("accounts"))
		_, other := tx.CreateBucket([]byte("known"))
		return errors.Join(err, other)
	}))
	use(&books{DB: db, scene: sc})
}

// enter calls how to add an order to the balance in one database transaction. It reports in the demo's narration
// whether client c booked the order or skipped it as a duplicate.
func (b *books) enter(c *Client, order *kgo.Record, how booking) (err error) {
	booked := false
	err = b.Update(func(tx *bbolt.Tx) (err error) {
		booked, err = how(tx, order)
		return err
	})
	switch {
	case err != nil:
	case booked:
		b.scene.Processed(c.Name, order, "books 10 for %s", order.Key)
	default:
		b.scene.Does(c.Name, keyOf(order), "has already booked %s, and skips it", order.Key)
	}
	return err
}

// balance shows the balance of the database in the demo's narration, and checks that it equals want.
func (b *books) balance(want int64) {
	balance := b.number("accounts", "balance")
	b.scene.Does("books", "", "have a balance of %d", balance)
	b.scene.Check(balance == want, "the books hold %d, want %d", balance, want)
}

// number returns the number that is stored under key in a bucket, or 0 if there is none.
func (b *books) number(bucket, key string) (n int64) {
	b.scene.must(b.View(func(tx *bbolt.Tx) error {
		n = number(tx.Bucket([]byte(bucket)).Get([]byte(key)))
		return nil
	}))
	return n
}

// ring produces an order for each of the numbers, one at a time, with headers for its number and its till (cash
// register), which is the client's name. It ignores errors.
func (c *Client) ring(ctx context.Context, numbers ...int64) {
	for _, n := range numbers {
		order := &kgo.Record{Key: fmt.Append(nil, "order-", n), Headers: []kgo.RecordHeader{{Key: "till", Value: []byte(c.Name)}, {Key: "number", Value: bytesOf(n)}}}
		_ = c.ProduceSync(ctx, order) // the hooks report the result
	}
}

// orders announces the scene of the dedup demo and sends order-1 to order-5, with order-2 twice. consumer tells the
// learner what happens to the consumer.
func (sc *Scene) orders(ctx context.Context, consumer string) {
	sc.Ask("order-4", "A till sends five orders, and order-2 twice. %s", consumer)
	sc.Producer("till-1").ring(ctx, 1, 2, 2, 3, 4, 5)
}

// till runs the demo scene in which a consumer books orders into a database with how, while two of them arrive twice:
// one because it was sent twice, and one because the consumer crashes before its commit.
func till(ctx context.Context, sc *Scene, how booking) {
	sc.orders(ctx, "The consumer is killed after its work on order-4, before it commits.")
	sc.withBooks(func(b *books) {
		sc.Restarted(ctx, func(c *Client, first bool) error {
			return chargeThenCommit(ctx, c.Client, func(order *kgo.Record) error {
				sc.must(b.enter(c, order, how))
				return crashAt(first, order, "order-4")
			})
		})
		b.balance(10 * sc.ledger.processed())
	})
}

// playMissing runs the demo scene in which an order is lost before it is stored. The consumer detects the gap from the
// next order's number, and the producer resends.
func playMissing(ctx context.Context, sc *Scene) {
	sc.Ask("order-3", "The request with order-3 is lost, and the till ignores the error. The consumer checks the numbers of the "+
		"orders, and can ask the till for an order.")
	sc.Fault("drop api=Produce nth=3 topic=" + sc.Topic)
	till := sc.Producer("till-1", tryOnce()...)
	till.ring(ctx, 1, 2, 3, 4)
	c := sc.Consumer("consumer")
	missing := 0
	sc.withBooks(func(b *books) {
		enter := func() error {
			return chargeThenCommit(ctx, c.Client, func(order *kgo.Record) error {
				err := b.enter(c, order, bookByNumber)
				if errors.Is(err, errMissing) {
					missing++
					sc.Does(c.Name, keyOf(order), "does not book %s: %v. It asks the till to send everything from order-3 on again", order.Key, err)
					till.ring(ctx, 3, 4)
					return nil
				}
				return err
			})
		}
		for range 2 { // first the stored orders, then the resent ones
			sc.must(c.Each(ctx, enter))
		}
		b.balance(40)
	})
	sc.Check(missing == 1, "%d orders came too early, want 1", missing)
}

func playByOffset(ctx context.Context, sc *Scene) {
	sc.orders(ctx, "The consumer keeps its offset in the database, and never commits to Kafka. It is killed after its work on order-4.")
	sc.withBooks(func(b *books) {
		sc.runInstances(ctx, func(name string, first bool) (*Client, func() error) {
			next := b.number("known", "next offset")
			if first {
				sc.Does(name, "", "finds no offset in the database, and starts at 0")
			} else {
				sc.Does(name, "", "starts at offset %d, which it finds in the database", next)
			}
			c := sc.Client(name, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{sc.Topic: {0: kgo.NewOffset().At(next)}}))
			return c, func() error {
				fetches := c.PollRecords(ctx, 1)
				for _, order := range fetches.Records() {
					sc.must(b.enter(c, order, bookByOffset))
					if err := crashAt(first, order, "order-4"); err != nil {
						return err
					}
				}
				return fetches.Err()
			}
		})
		b.balance(10 * sc.ledger.processed())
	})
}
