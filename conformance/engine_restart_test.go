package conformance

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var errRefused = errors.New("connection refused")

// refuse is the Dial of a network in which nothing listens. Like a real one, it takes some time.
func refuse(ctx context.Context, _, _ string) (net.Conn, error) {
	select {
	case <-ctx.Done():
		return nil, errors.New("i/o timeout")
	case <-time.After(time.Second):
		return nil, errRefused
	}
}

func TestBrokerThatStaysDownIsReportedWithTheCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &suite{config: Config{Brokers: []string{"127.0.0.1:1"}, Dial: refuse}, target: newTarget("")}
		s.cluster.Store(&cluster{})
		ended := make(chan struct{})
		close(ended)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		_, notStarted := awaitTarget(ctx, s.config, ended)
		for _, err := range []error{notStarted, s.awaitReturn(t.Context())} {
			if !errors.Is(err, errRefused) || strings.Contains(err.Error(), "\n") {
				t.Errorf("want one line with the refusal, got %v", err)
			}
		}
	})
}
