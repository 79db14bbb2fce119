package local

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/internal/textfile"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// sendHandler returns the handler for POST /api/send. It serializes the requests, so that only one body is in memory.
func (c *Cluster) sendHandler() http.HandlerFunc {
	running := iomutex.New()
	return func(w http.ResponseWriter, r *http.Request) {
		err := c.sendAlone(running, w, r)
		if err == nil {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		discardBody(w, r)
		status := http.StatusServiceUnavailable
		if errors.As(err, new(*textfile.LineError)) || errors.Is(err, fixture.ErrTooLarge) {
			status = http.StatusBadRequest
		}
		http.Error(w, err.Error(), status)
	}
}

// sendAlone acquires the mutex running, and writes the records in the body of r directly to the brokers, so that
// fault rules do not apply to them.
func (c *Cluster) sendAlone(running iomutex.Mutex, w http.ResponseWriter, r *http.Request) error {
	if r.ContentLength > fixture.MaxSize {
		return fixture.ErrTooLarge
	}
	rules, err := broker.TopicRulesOf(c.Nodes[0].Properties)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), ResetTime)
	defer cancel()
	if err := running.LockContext(ctx); err != nil {
		return fmt.Errorf("no record was sent, because an earlier send has not ended: %w", err)
	}
	defer running.Unlock()
	limitReading(w)
	report := fixture.PlainReport{Events: c.Events.Sink(-1), HasRegistry: c.registry != nil}
	topics, err := fixture.Send(ctx, r.Body, rules, report, c.clientOptions()...)
	c.steps.Sent(c.Events, topics)
	return err
}
