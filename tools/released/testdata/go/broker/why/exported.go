package why

import console "github.com/oncelog/oncelog/broker/console"
import context "context"
import event "github.com/oncelog/oncelog/protocol/event"
import explain "github.com/oncelog/oncelog/broker/internal/explain"
import kadm "github.com/twmb/franz-go/pkg/kadm"
import kgo "github.com/twmb/franz-go/pkg/kgo"
import time "time"

func AboutEvents(events []event.Event) map[string]Answer { panic(0) }

type Answer = explain.Answer

func Ask(ctx context.Context, client *kgo.Client, events []event.Event, questions []Question) []Answer {
	panic(0)
}
func Attach(config *console.Config)       { panic(0) }
func AttachStrict(config *console.Config) { panic(0) }
func Groups(ctx context.Context, client *kgo.Client, events []event.Event, groups []string) []string {
	panic(0)
}

type OpenTransaction = explain.OpenTransaction

func OpenTransactions(ctx context.Context, admin *kadm.Client, on kadm.TopicsSet) ([]OpenTransaction, error) {
	panic(0)
}
func ParseQuestion(text string) (Question, error) { panic(0) }

type Problem = explain.Explanation
type ProblemList = explain.ProblemList

func Problems(ctx context.Context, client *kgo.Client, q Query, limit int) (found []Problem, unknown []string, err error) {
	panic(0)
}

type Query = explain.Query
type Question = explain.Question
type RecordHistory = explain.RecordHistory
type Stopped = explain.Stopped

func Summarize(ctx context.Context, client *kgo.Client, q Query) (*Summary, error) { panic(0) }
func SummarizeEvents(events []event.Event, partial bool, q Query, unreachable error) (*Summary, error) {
	panic(0)
}

type Summary = explain.Summary

func Transaction(ctx context.Context, client *kgo.Client, q Query, expiration time.Duration) (*TransactionHistory, error) {
	panic(0)
}

type TransactionHistory = explain.History
type TransactionStep = explain.Step

func Warnings() func(e *event.Event) (cause string, do string) { panic(0) }
func WithoutMajority(ctx context.Context, client *kgo.Client, cluster kadm.Metadata) []Stopped {
	panic(0)
}
