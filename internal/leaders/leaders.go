// Package leaders names the partitions that have no leader, so that tools can mark what they cannot show.
package leaders

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/phrase"
)

// The topics in which coordinators store their state. If one of their partitions has no leader, ListGroups or
// ListTransactions leaves out its contents without an error.
const (
	Groups       = "__consumer_offsets"
	Transactions = "__transaction_state"
)

// A MissingError lists partitions that have no leader, such as "orders-1". It wraps kerr.LeaderNotAvailable.
type MissingError []string

func (e MissingError) Error() string {
	const shown = 3
	switch n := len(e); {
	case n == 1:
		return e[0] + " has no leader"
	case n <= shown:
		return fmt.Sprintf("%s and %s have no leader", strings.Join(e[:n-1], ", "), e[n-1])
	default:
		return phrase.FirstOf(e, shown) + " have no leader"
	}
}

func (MissingError) Unwrap() error { return kerr.LeaderNotAvailable }

// Missing returns a MissingError if partitions of the named topics have no leader, and otherwise nil.
func Missing(topics kadm.TopicDetails, names ...string) error {
	var missing MissingError
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		for _, p := range topics[name].Partitions.Sorted() {
			if p.Leader < 0 {
				missing = append(missing, fmt.Sprintf("%s-%d", name, p.Partition))
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return missing
}

// Check returns the result of Missing for the current metadata, or the error of that request.
func Check(ctx context.Context, admin *kadm.Client, names ...string) error {
	// A request that names a missing or forbidden topic would be reported as a client's error.
	topics, err := admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return err
	}
	return Missing(topics, names...)
}
