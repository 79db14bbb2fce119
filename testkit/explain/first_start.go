package explain

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// This file has the lines about clients that give up at the error of the Metadata request that creates their topic.

const (
	// exitTime is how long a program can take to exit after that error.
	exitTime = 300 * time.Millisecond
	// maxMissingRetries limits the lines. The last one counts those that are left out.
	maxMissingRetries = 3
)

// checkSettled is like Check. If a client has only just created a topic, it waits until the broker can know whether it is gone.
func checkSettled(ctx context.Context, client *kgo.Client, q Query) (*Audit, error) {
	a, err := Check(ctx, client, q)
	if err != nil {
		return nil, err
	}
	if r := a.history.PendingRetry(); r != nil {
		if left := event.ReconnectTime + exitTime - time.Duration(a.until-r.At); left > 0 && sleep.For(ctx, left) {
			return Check(ctx, client, q)
		}
	}
	return a, nil
}

// missingRetryLines returns a printable line for each such client and topic that q selects, the newest first.
func missingRetryLines(h *history.History, q Query) (lines []string) {
	found := slices.DeleteFunc(slices.Clone(h.MissingRetries()), func(e *history.Event) bool { return !q.selects(e.Event) })
	for _, e := range slices.Backward(found) {
		if len(lines) == maxMissingRetries {
			lines[len(lines)-1] += fmt.Sprintf(" The same happened to %s.", phrase.Count(len(found)-len(lines), "other topic"))
			break
		}
		lines = append(lines, phrase.Printable(e.String()+". "+capital(diagnosis.CreateFirst(e.Topic))+"."))
	}
	return lines
}
