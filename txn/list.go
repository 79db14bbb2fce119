package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ListRequest holds the filters of ListTransactions. An empty field matches everything (KIP-664, KIP-994, KIP-1152).
type ListRequest struct {
	ProducerIDs []int64
	States      []string      // Kafka's names
	Duration    time.Duration // only transactions that started longer ago; all if negative
	Pattern     string        // a regular expression for the whole transactional id
}

// ListReply is the result of ListTransactions.
type ListReply struct {
	UnknownStates []string
	Transactions  []Listed // sorted by transactional id
}

// Listed is one transactional id of the list.
type Listed struct {
	TransactionalID string
	ProducerID      int64
	State           State
}

// A listFilter is a ListRequest whose states and pattern are parsed.
type listFilter struct {
	ids      []int64
	byState  bool
	states   []State
	duration time.Duration
	pattern  *regexp.Regexp
	now      time.Time
}

// List returns the transactional ids that this node coordinates and that match the filters of r.
//
// Errors: InvalidRegularExpression, CoordinatorLoadInProgress while any partition
// is loading. Source: listTransactionStates of Kafka 4.3.1.
func (c *Coordinator) List(ctx context.Context, r ListRequest) (ListReply, error) {
	f := listFilter{ids: slices.Sorted(slices.Values(r.ProducerIDs)), byState: len(r.States) > 0, duration: r.Duration, now: c.now()}
	reply := ListReply{UnknownStates: []string{}, Transactions: []Listed{}}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(r.States))) { // Kafka removes duplicates
		if s, ok := ParseState(name); ok {
			f.states = append(f.states, s)
		} else {
			reply.UnknownStates = append(reply.UnknownStates, name)
		}
	}
	if r.Pattern != "" {
		var err error
		if f.pattern, err = regexp.Compile(`\A(?:` + r.Pattern + `)\z`); err != nil {
			return reply, fmt.Errorf("pattern %q: %v: %w", r.Pattern, err, kerr.InvalidRegularExpression)
		}
	}
	for _, p := range c.openPartitions() {
		err := p.shard.Answer(ctx, func(v *view) {
			for id, e := range v.entries {
				if f.includes(id, e.txn) {
					reply.Transactions = append(reply.Transactions, Listed{id, e.txn.ProducerID, e.txn.State})
				}
			}
		})
		if err != nil && !errors.Is(err, kerr.NotCoordinator) {
			return reply, err
		}
	}
	slices.SortFunc(reply.Transactions, func(a, b Listed) int { return cmp.Compare(a.TransactionalID, b.TransactionalID) })
	return reply, nil
}

// includes reports whether a transactional id passes all filters. As in Kafka, an id that never had a transaction has
// the start time -1, so a duration filter does not exclude it.
func (f listFilter) includes(id string, t *Transaction) bool {
	_, listed := slices.BinarySearch(f.ids, t.ProducerID)
	switch {
	case len(f.ids) > 0 && !listed:
		return false
	case f.byState && !slices.Contains(f.states, t.State):
		return false
	case f.duration >= 0 && f.now.UnixMilli()-t.StartTime <= f.duration.Milliseconds():
		return false
	}
	return f.pattern == nil || f.pattern.MatchString(id)
}

func (c *Coordinator) openPartitions() []*partition {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.SortedFunc(maps.Values(c.partitions), func(a, b *partition) int { return cmp.Compare(a.number, b.number) })
}

// Describe returns a copy of the state of a transactional id.
//
// Errors: InvalidRequest, TransactionalIDNotFound, and those of finding the
// coordinator. Source: KIP-664.
func (c *Coordinator) Describe(ctx context.Context, id string) (Transaction, error) {
	p, err := c.find(id)
	if err != nil {
		return Transaction{}, err
	}
	var t *Transaction
	if err := p.shard.Answer(ctx, func(v *view) { t = v.get(id) }); err != nil {
		return Transaction{}, err
	}
	if t == nil {
		return Transaction{}, fmt.Errorf("transactional id %q: %w", id, kerr.TransactionalIDNotFound)
	}
	d := *t
	d.Participants = slices.Clone(t.Participants)
	return d, nil
}
