package brokertest_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/sleep"
)

// A lineCounter counts the log lines that contain text.
type lineCounter struct {
	text  string
	count atomic.Int32
}

func (c *lineCounter) Write(line []byte) (int, error) {
	if strings.Contains(string(line), c.text) {
		c.count.Add(1)
	}
	return len(line), nil
}

// A broker that is asked to unregister itself does not warn, whether it leads the metadata, votes on it or observes it.
// The observer also responds at once. A voter that misses its own removal cannot know that it need not wait.
func TestABrokerUnregistersItself(t *testing.T) {
	for node := int32(1); node <= 4; node++ {
		synctest.Test(t, func(t *testing.T) {
			warnings := &lineCounter{text: "do not stop it"}
			c := brokertest.StartCluster(t, 3, brokertest.Options{Logger: slog.New(slog.NewTextHandler(warnings, nil))})
			c.Add(t)
			time.Sleep(5 * time.Second) // until the fourth is an observer
			began := time.Now()
			err := c.Servers[node-1].Broker.Unregister(t.Context(), node)
			if took := time.Since(began); err != nil || node == 4 && took > time.Second || warnings.count.Load() > 0 {
				t.Errorf("broker %d: %v after %v, with %d warnings", node, err, took, warnings.count.Load())
			}
		})
	}
}

// A broker repeats a change while the metadata has no leader. That does not turn an unknown id into a success.
func TestAnUnknownBrokerIsNotUnregisteredDuringAnElection(t *testing.T) {
	for survivor := int32(1); survivor <= 3; survivor++ {
		synctest.Test(t, func(t *testing.T) {
			c := brokertest.StartCluster(t, 3, brokertest.Options{})
			if err := errors.Join(c.Kill(survivor%3+1), c.Kill((survivor+1)%3+1)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second) // until it knows of no leader
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			b, started := c.Servers[survivor-1].Broker, make(chan error)
			go func() { started <- c.Start(ctx, survivor%3+1) }()
			err := b.Unregister(ctx, 99)
			for kerr.IsRetriable(err) && sleep.For(ctx, time.Millisecond) {
				err = b.Unregister(ctx, 99)
			}
			if err := <-started; err != nil {
				t.Fatal(err)
			}
			if !errors.Is(err, kerr.BrokerIDNotRegistered) {
				t.Errorf("broker %d: got %v, want BROKER_ID_NOT_REGISTERED", survivor, err)
			}
		})
	}
}
