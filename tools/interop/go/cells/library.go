// Package cells holds the tests, called cells, that every client library must pass, written once for all Go libraries.
//
// Each library has a small adapter; the cells call its methods and check the results. The same cells exist in
// ../../python/cells.py, ../../js/cells.js and ../../java.
package cells

import "context"

// A Record is a record to send, or one that was read, with its offset.
type Record struct {
	Partition  int32
	Offset     int64
	Key, Value []byte
	Headers    []Header
}

// A Header is one record header.
type Header struct {
	Key   string
	Value []byte
}

// A Library is one client library.
type Library interface {
	// CreateTopic creates a topic with one replica and returns when the metadata shows it, which in Kafka is later than the response.
	CreateTopic(ctx context.Context, topic string, partitions int32) error
	// ListTopics returns the names of all topics that the library sees.
	ListTopics(ctx context.Context) ([]string, error)
	// HighWatermarks returns the high watermark of each partition.
	HighWatermarks(ctx context.Context, topic string) (map[int32]int64, error)
	// Committed returns the offsets that a group has committed.
	Committed(ctx context.Context, group, topic string) (map[int32]int64, error)
	// Read reads each partition without a group, from its first record through the one for which isLast returns true.
	Read(ctx context.Context, topic string, partitions int32, committedOnly bool, isLast func(Record) bool) ([]Record, error)
	// Producer returns an idempotent producer, which is transactional if the id is not empty.
	Producer(ctx context.Context, transactionalID string) (Producer, error)
	// Member joins a group. The member starts at the earliest offset and commits only when Commit is called.
	Member(ctx context.Context, group, topic string) (Member, error)
	// Pattern is like Member, but subscribes to all topics whose names match a regular expression.
	Pattern(ctx context.Context, group, pattern string) (Member, error)
	// Transformer returns a Transformer that consumes one topic in a group and produces to another, both in one transaction.
	Transformer(ctx context.Context, transactionalID, group, from, to string) (Transformer, error)
}

// A Producer sends records. Each method returns when the broker has responded.
type Producer interface {
	Send(ctx context.Context, topic string, records []Record) error
	Begin(ctx context.Context) error
	Commit(ctx context.Context) error
	Abort(ctx context.Context) error
	Close()
}

// A Member is one consumer of a group.
type Member interface {
	// Assigned returns the number of partitions that are currently assigned.
	Assigned() int
	// Poll returns the available records, or none after about 100 ms.
	Poll(ctx context.Context) ([]Record, error)
	// Commit commits the offsets after all records that Poll has returned.
	Commit(ctx context.Context) error
	// Close leaves the group.
	Close()
}

// A Transformer is a loop of consume, transform and produce, whose offsets are part of the transaction.
type Transformer interface {
	// Attempt polls once and, if there are records, produces f of each in one transaction, which it commits or aborts. It
	// returns the consumed records. After an abort they are consumed again.
	Attempt(ctx context.Context, commit bool, f func(Record) Record) ([]Record, error)
	Close()
}
