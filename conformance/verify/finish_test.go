package verify

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// collect reads a log to its end as long as records keep arriving, even if that takes longer than its timeout waitTime.
// A partition that stalls is left as unfinished.
func TestLogsAreReadWhileRecordsCome(t *testing.T) {
	for name, c := range map[string]struct{ stored, left int }{"all come": {10, 0}, "the last is missing": {9, 1}} {
		synctest.Test(t, func(t *testing.T) {
			next := int64(0)
			poll := func(ctx context.Context) kgo.Fetches {
				select {
				case <-time.After(waitTime - time.Second):
				case <-ctx.Done():
					return nil
				}
				if next == int64(c.stored) {
					return nil
				}
				next++
				return kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: "t", Partitions: []kgo.FetchPartition{{Records: []*kgo.Record{{Topic: "t", Offset: next - 1}}}}}}}}
			}
			ends := map[partition]int64{{"t", 0}: 10}
			if all := collect(t.Context(), poll, ends); len(all) != c.stored || len(ends) != c.left {
				t.Errorf("%s: %d records and %d partitions left, want %d and %d", name, len(all), len(ends), c.stored, c.left)
			}
		})
	}
}

// If no broker can be reached, Load.readTo returns ErrLogsNotRead, so that the records do not count as lost.
func TestLogsOfADeadBrokerAreNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Load{options: Options{Brokers: []string{"127.0.0.1:9092"}, Pace: 1, Dial: func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.New("nobody is there")
		}}}
		if all, err := l.readTo(t.Context(), kgo.ReadUncommitted(), "t"); !errors.Is(err, ErrLogsNotRead) || len(all) != 0 {
			t.Errorf("%d records, %v; want %v", len(all), err, ErrLogsNotRead)
		}
	})
}

// Load.awaitNoLag waits as long as a share group's lag falls, even though no consumer gets a record, as when a broker
// delivers only transaction markers; otherwise a record after the markers would count as lost. It still returns for a
// stalled group, so that Judge names its records.
func TestAShareGroupIsAwaitedWhileItsLagFalls(t *testing.T) {
	for name, stopsAt := range map[string]int64{"all are delivered": 0, "one never is": 1} {
		synctest.Test(t, func(t *testing.T) {
			l := &Load{options: Options{Pace: 80, Lock: 2 * time.Second}, recorder: NewRecorder()}
			began := time.Now()
			var lag int64
			l.awaitNoLag(t.Context(), func(context.Context) (int64, error) {
				lag = max(stopsAt, 10-int64(time.Since(began)/(10*time.Second)))
				return lag, nil
			})
			if took := time.Since(began); lag != stopsAt || took > 3*time.Minute {
				t.Errorf("%s: the wait ended after %v at lag %d, want %d", name, took, lag, stopsAt)
			}
		})
	}
}

func TestAClientThatCannotLeaveIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Load{recorder: NewRecorder(), options: Options{Brokers: []string{"127.0.0.1:9092"}, Pace: 80}}
		l.options.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no broker") }
		ctx, leave := context.WithCancel(t.Context())
		began := time.Now()
		err := l.sessions(ctx, "p", func(_ string, sess *clientSession) error {
			client, err := l.clientOf(sess)
			if err != nil {
				return err
			}
			leave()
			<-client.Context().Done()
			return nil
		})
		if took := time.Since(began); err != nil || took < leaveTime || took > 2*leaveTime {
			t.Errorf("the session ended after %v with %v, want %v", took, err, leaveTime)
		}
	})
}
