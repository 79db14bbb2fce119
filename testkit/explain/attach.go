package explain

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/internal/account"
)

// Attach adds the explanations to the configuration of a page, whose Client and Events must already be set.
// If Wait is set too, the text for a failed test begins with what the test has waited for.
func Attach(config *console.Config) {
	config.Why = Handler(config.Client, config.Events)
	named := new(account.Named)
	if config.Wait != nil {
		config.Wait = NoteWaits(config.Wait, named)
	}
	config.Problems = ProblemsHandler(config.Client, config.Events, named)
	config.History = RecordHistories(config.Client, config.Events)
	config.Copies = MarkCopies(config.Events)
}

// AttachStrict makes the text for a failed test end with what the strict mode has done. It must be called after Attach.
func AttachStrict(config *console.Config) {
	if config.Problems != nil {
		config.Problems = WithStrictText(config.Problems, config.Events)
	}
}

// Warnings returns a function that takes a broker's events in order. It returns a cause and advice if e shows that a member or a
// transaction has timed out, or that a client cannot recover by itself, and otherwise empty strings. It is not safe for concurrent use.
func Warnings() func(e *event.Event) (cause, do string) { return new(Warner).Warning }

// Transaction returns the history of q.TransactionalID on any broker. q.Events must return only the events of that id, and nil
// if no broker has sent any. expiration is the brokers' transactional.id.expiration.ms, or 0 if it is not known.
func Transaction(ctx context.Context, client *kgo.Client, q Query, expiration time.Duration) (*History, error) {
	known, err := Gather(ctx, client, q.TransactionalID)
	if err != nil {
		return nil, err
	}
	events, missing, err := q.Events(ctx)
	if err != nil {
		return nil, err
	}
	known.Events, known.Told = events, events != nil
	known.Unknown = append(known.Unknown, missing...)
	known.Expires = expiration
	return new(Tell(known)), nil
}
