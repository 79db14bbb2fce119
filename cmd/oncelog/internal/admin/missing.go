package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/leaders"
)

// firstCause returns the error of the first broker if err is that of a request to several brokers, and otherwise err.
func firstCause(err error) error {
	if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(shards.Errs) > 0 {
		return fmt.Errorf("%s: %w", shards.Name, shards.Errs[0].Err)
	}
	return err
}

// withLeaders adds to a transient error which partitions of the topics have no leader, if any.
func withLeaders(ctx context.Context, admin *kadm.Client, err error, topics ...string) error {
	if !cli.IsTransient(err) {
		return err
	}
	if missing, ok := errors.AsType[leaders.MissingError](leaders.Check(ctx, admin, topics...)); ok {
		return fmt.Errorf("%w\n  %w", firstCause(err), missing)
	}
	return err
}

// A coordinatorList is a list that each coordinator contributes to: that of groups, or of transactional ids.
type coordinatorList struct {
	what  string // its contents, in the plural
	topic string // in which the coordinators store them
}

// read calls list, and returns the results of a cli.PartialRead with show. The list is incomplete if leaders.List
// finds a gap, or a broker does not respond.
func (l coordinatorList) read(ctx context.Context, client *kgo.Client, list, show func() error) (func() error, error) {
	missing, err := leaders.List(ctx, client, l.topic, list)
	switch {
	case err == nil && missing == nil:
		return show, nil
	case err == nil:
		return show, fmt.Errorf("some %s may be missing: %w", l.what, missing)
	case !isPartial(err):
		return nil, err
	case missing != nil:
		return show, fmt.Errorf("some %s may be missing: %w\n  %w", l.what, missing, firstCause(err))
	}
	return show, fmt.Errorf("some %s may be missing: %w", l.what, firstCause(err))
}

// isPartial reports whether err is a transient error of a request that other brokers have responded to.
func isPartial(err error) bool {
	shards, ok := errors.AsType[*kadm.ShardErrors](err)
	return ok && !shards.AllFailed && cli.IsTransient(err)
}

// unlessEmpty returns show, or nil if missing is the reason why there are no rows: an empty table would say that none exist.
func unlessEmpty[Row any](rows []Row, missing error, show func() error) func() error {
	if len(rows) == 0 && missing != nil {
		return nil
	}
	return show
}
