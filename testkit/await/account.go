package await

import (
	"context"
	"errors"
	"strings"

	"github.com/oncelog/oncelog/testkit/internal/account"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
)

// maxAccountLines limits the lines that follow the message of a timeout.
const maxAccountLines = 6

// An accountedError is the error of a wait, followed by lines with facts.
type accountedError struct {
	error
	lines []string
}

func (e accountedError) Error() string { return e.error.Error() + "\n" + strings.Join(e.lines, "\n") }
func (e accountedError) Unwrap() error { return e.error }

// withGroupAccount adds the lines of scope.Group, of the faults and of the brokers that were down to the error of a wait.
// x may be nil.
func (c *Cluster) withGroupAccount(ctx context.Context, err error, x *diagnosis.Examiner, scope account.Scope) error {
	if err == nil || errors.Is(err, context.Canceled) || c.Events == nil {
		return err
	}
	if x == nil {
		x = c.examiner(ctx)
	}
	return withLines(err, x.Account(ctx, scope, false).Only(account.AboutReader, account.AboutFault, account.AboutDown))
}

// withDownBrokers adds the lines of the brokers that are still down to the error of a wait.
func (c *Cluster) withDownBrokers(ctx context.Context, err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	return withLines(err, account.Of(account.Sources{History: c.history(ctx)}, account.Scope{}).Only(account.AboutDown))
}

func withLines(err error, facts account.Account) error {
	if len(facts) == 0 {
		return err
	}
	return accountedError{err, facts.Text(maxAccountLines)}
}
