package records

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/phrase"
)

// A member keeps consume --group running while the group's coordinator is unavailable, for at most --timeout.
type member struct {
	app   *cli.App
	group string

	mu     sync.Mutex // guards failed: the client joins the group while records are read
	failed time.Time  // of the first error since the last success, or zero
}

// options returns the client options that report to m when it is in the group again.
func (m *member) options() []kgo.Opt {
	assigned := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
		if len(partitions) == 0 { // no offsets are fetched then
			m.succeeded()
		}
	}
	fetched := func(context.Context, *kgo.Client, *kmsg.OffsetFetchResponse) error {
		m.succeeded()
		return nil
	}
	return []kgo.Opt{kgo.OnPartitionsAssigned(assigned), kgo.OnOffsetsFetched(fetched), cli.ForChanges()}
}

func (m *member) succeeded() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failed = time.Time{}
}

// tolerates reports whether err is transient, and the coordinator has been unavailable for less than --timeout. It prints
// a note for the first such error.
func (m *member) tolerates(err error) bool {
	if !cli.IsTransient(err) {
		return false
	}
	m.mu.Lock()
	isFirst := m.failed.IsZero()
	if isFirst {
		m.failed = time.Now()
	}
	failed := m.failed
	m.mu.Unlock()
	if isFirst {
		fmt.Fprintln(m.app.Err, phrase.Printable(fmt.Sprintf("group %s is unavailable; trying again: %v", m.group, err)))
	}
	return time.Since(failed) < m.app.Client.Timeout
}

// pollError returns the first error of a poll that ends the command. The client itself joins the group again after an error.
func (m *member) pollError(fetches kgo.Fetches) error {
	for _, failure := range fetches.Errors() {
		if session, isOfGroup := errors.AsType[*kgo.ErrGroupSession](failure.Err); !isOfGroup || !m.tolerates(session.Err) {
			return failure.Err
		}
	}
	return nil
}

// commit commits the records that were polled, if there are any, and repeats that after transient errors.
func (m *member) commit(ctx context.Context, client *kgo.Client) error {
	if len(client.UncommittedOffsets()) == 0 {
		return nil
	}
	return m.app.Retry(ctx, func() error {
		err := client.CommitUncommittedOffsets(ctx)
		if err == nil {
			m.succeeded()
		} else if ctx.Err() == nil {
			m.tolerates(err) // for its note; Retry has the same limit
		}
		return err
	})
}

// commitLast commits the records that were printed last, also after an interrupt.
func (m *member) commitLast(ctx context.Context, client *kgo.Client) error {
	ctx, cancel := finishing(ctx, m.app)
	defer cancel()
	return m.commit(ctx, client)
}
