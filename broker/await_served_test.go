package broker

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/replication/cluster"
)

// The deletion of a topic ends the wait for its partitions. A node that does not know the topic yet keeps waiting.
func TestNoWaitForADeletedTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := open(t, nil)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		made, err := b.addTopic(ctx, cluster.TopicSpec{Name: "t", Partitions: 1, ReplicationFactor: 1}, nil)
		if err != nil {
			t.Fatal(err)
		}
		waited := make(chan error)
		go func() { waited <- b.awaitServed(ctx, made.ID, 2) }()
		synctest.Wait()
		if err := errors.Join(b.metadata.DeleteTopic(ctx, made.ID), <-waited); err != nil {
			t.Error(err)
		}
		future := awaitServedRequest{cluster.UUID{1}, 1, b.image().Offset + 1000}
		if err := b.topics.waitReady(ctx, future); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("an unknown topic at a future offset: %v, want a timeout", err)
		}
	})
}
