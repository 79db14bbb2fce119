package broker_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestAClearNamesItsLimitOnlyIfItHasReachedIt(t *testing.T) {
	for timeout, reachesLimit := range map[time.Duration]bool{time.Hour: true, 10 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			c := brokertest.StartCluster(t, 3, brokertest.Options{})
			if err := errors.Join(c.Servers[0].EnsureTopic(t.Context(), "orders", 1), c.Kill(2), c.Kill(3)); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Minute) // The remaining broker gives up its leaderships.
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			_, err := c.Servers[0].Broker.Clear(ctx)
			if err == nil || strings.Contains(err.Error(), "limit of 30s") != reachesLimit {
				t.Errorf("with a timeout of %v: %v", timeout, err)
			}
		})
	}
}
