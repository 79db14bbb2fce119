// Package why gives the commands and the page their explanations of lost, duplicated, rejected and hidden records.
//
// This package is part of oncelog's implementation; docs/reference/go.md lists the packages to use.
package why

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/broker/internal/account"
	"github.com/oncelog/oncelog/broker/internal/explain"
	"github.com/oncelog/oncelog/protocol/event"
)

// The arguments and results. Their JSON forms are those of the commands and of the HTTP API.
type (
	Query              = explain.Query
	Problem            = explain.Explanation
	ProblemList        = explain.ProblemList
	Summary            = explain.Summary
	Question           = explain.Question
	Answer             = explain.Answer
	RecordHistory      = explain.RecordHistory
	TransactionHistory = explain.History
	TransactionStep    = explain.Step
	OpenTransaction    = explain.OpenTransaction
	Stopped            = explain.Stopped
)

// Problems returns the newest problems that q selects, at most limit, and a sentence for each part that could not be checked.
func Problems(ctx context.Context, client *kgo.Client, q Query, limit int) (found []Problem, unknown []string, err error) {
	return explain.Problems(ctx, client, q, limit)
}

// Summarize returns all problems that q selects, ranked and grouped for a person to read.
func Summarize(ctx context.Context, client *kgo.Client, q Query) (*Summary, error) {
	return explain.Summarize(ctx, client, q)
}

// SummarizeEvents is like Summarize for brokers that cannot be reached, and uses only their events. partial says that those of some
// broker are missing. It returns unreachable if they show neither a problem nor a broker that is down.
func SummarizeEvents(events []event.Event, partial bool, q Query, unreachable error) (*Summary, error) {
	return explain.SummarizeEvents(events, partial, q, unreachable)
}

// ParseQuestion parses the name of a record, such as "orders:0@6", or "event:24", "request:23,24" or "group:billing".
func ParseQuestion(text string) (Question, error) { return explain.ParseQuestion(text) }

// Ask returns one answer for each question. events holds the brokers' events, oldest first, and may be empty.
func Ask(ctx context.Context, client *kgo.Client, events []event.Event, questions []Question) []Answer {
	return explain.Ask(ctx, client, events, questions)
}

// Groups returns the diagnosis of each of the groups about which there is more to say than that it is at the end, and a sentence
// for each that could not be checked. events may be empty. The lines can contain any characters.
func Groups(ctx context.Context, client *kgo.Client, events []event.Event, groups []string) []string {
	return explain.GroupLines(ctx, client, events, groups)
}

// AboutEvents returns the answers about all events and requests, by their questions. A request is named by its first event.
func AboutEvents(events []event.Event) map[string]Answer { return explain.AboutEvents(events) }

// Attach adds the explanations to the configuration of a page, whose Client and Events must already be set.
// If Wait is set too, the text for a failed test begins with what the test has waited for.
func Attach(config *console.Config) {
	config.Why = explain.Handler(config.Client, config.Events)
	named := new(account.Named)
	if config.Wait != nil {
		config.Wait = explain.NoteWaits(config.Wait, named)
	}
	config.Problems = explain.ProblemsHandler(config.Client, config.Events, named)
	config.History = explain.RecordHistories(config.Client, config.Events)
	config.Copies = explain.MarkCopies(config.Events)
}

// Transaction returns the history of q.TransactionalID on any broker. q.Events must return only the events of that id, and nil
// if no broker has sent any. expiration is the brokers' transactional.id.expiration.ms, or 0 if it is not known.
func Transaction(ctx context.Context, client *kgo.Client, q Query, expiration time.Duration) (*TransactionHistory, error) {
	known, err := explain.Gather(ctx, client, q.TransactionalID)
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
	return new(explain.Tell(known)), nil
}

// OpenTransactions returns the transactions that are open on the given partitions, or on all partitions if on is empty.
// If a leader or a coordinator is missing, it returns those that it could check, and an error.
func OpenTransactions(ctx context.Context, admin *kadm.Client, on kadm.TopicsSet) ([]OpenTransaction, error) {
	return explain.OpenTransactions(ctx, admin, on)
}

// WithoutMajority returns the partitions of an oncelog cluster that have no majority among the brokers that cluster lists.
func WithoutMajority(ctx context.Context, client *kgo.Client, cluster kadm.Metadata) []Stopped {
	return explain.WithoutMajority(ctx, client, cluster)
}
