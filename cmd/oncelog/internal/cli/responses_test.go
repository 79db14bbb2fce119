package cli

import (
	"context"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The advice after a timeout or a network error follows from what the command has seen of its broker.
func TestAdviceAfterAResponse(t *testing.T) {
	const timeout = 8 * time.Second
	broker := kgo.BrokerMetadata{NodeID: 1, Host: "kafka", Port: 9092}
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	// send reports a request that ends with err after the given time.
	send := func(a *App, key kmsg.Key, takes time.Duration, err error) {
		a.responses.OnBrokerWrite(broker, key.Int16(), 1, 0, 0, nil)
		time.Sleep(takes)
		a.responses.OnBrokerRead(broker, key.Int16(), 0, 0, 0, err)
	}
	for _, c := range []struct {
		then func(a *App)
		err  error
		want string
	}{
		{func(a *App) { send(a, kmsg.CreateTopics, timeout, context.DeadlineExceeded) }, context.DeadlineExceeded,
			"the broker at kafka:9092 did not respond to CreateTopics; the change may have been made"},
		{func(a *App) { send(a, kmsg.ListGroups, timeout, context.DeadlineExceeded) }, context.DeadlineExceeded,
			"the broker at kafka:9092 did not respond to ListGroups; see: oncelog cluster status"},
		{func(a *App) { send(a, kmsg.ListGroups, 0, io.EOF) }, context.DeadlineExceeded,
			"the broker at kafka:9092 did not respond to ListGroups; see: oncelog cluster status"},
		{func(a *App) { a.responses.OnBrokerConnect(broker, 0, nil, refused) }, refused,
			"the broker at kafka:9092 cannot be reached any more; see: oncelog cluster status"},
		{func(a *App) {
			send(a, kmsg.CreateTopics, 0, io.EOF)
			send(a, kmsg.CreateTopics, 0, nil)
			for range 7 {
				send(a, kmsg.ListGroups, time.Second, nil)
			}
			send(a, kmsg.ListGroups, time.Second, context.DeadlineExceeded)
		}, context.DeadlineExceeded, "the command has used up its time, and needs a longer --timeout"},
		{func(a *App) { send(a, kmsg.DeleteGroups, time.Second, context.DeadlineExceeded) }, context.DeadlineExceeded,
			"the command has used up its time, and needs a longer --timeout; the change may have been made"},
		{func(*App) {}, refused, "a broker has responded before this error; see: oncelog cluster status"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var printed strings.Builder
			a := &App{Err: &printed, Client: ClientFlags{Timeout: timeout}}
			a.UseBrokers(nil)
			send(a, kmsg.Metadata, 0, nil)
			c.then(a)
			if code := a.Report(t.Context(), c.err); code != ExitUnreachable || !strings.HasSuffix(printed.String(), "\n  "+c.want+"\n") {
				t.Errorf("exit %d and %q, want %d and %q", code, &printed, ExitUnreachable, c.want)
			}
		})
	}
}

func TestOnlyASeriesOfFailedFetchesEndsAConsumer(t *testing.T) {
	const timeout = 6 * time.Second
	type fetch struct {
		after, takes time.Duration
		err          error
	}
	hangs, closes := fetch{0, 2 * time.Second, os.ErrDeadlineExceeded}, fetch{3 * time.Second, 0, io.EOF}
	for name, c := range map[string]struct {
		fetches []fetch
		fails   bool
	}{
		"no response":         {[]fetch{hangs, hangs, hangs}, true},
		"closed connections":  {[]fetch{closes, closes, closes}, true},
		"not yet":             {[]fetch{hangs, hangs}, false},
		"a response between":  {[]fetch{hangs, hangs, {}, hangs, hangs}, false},
		"a leader returns":    {[]fetch{hangs, hangs, {time.Minute, 0, io.EOF}}, false},
		"a suspended command": {[]fetch{{0, time.Hour, os.ErrDeadlineExceeded}}, false},
		"rebalances":          {[]fetch{hangs, {0, timeout, context.Canceled}}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w responseWatcher
			for _, f := range c.fetches {
				time.Sleep(f.after + f.takes)
				w.OnBrokerRead(kgo.BrokerMetadata{}, kmsg.Fetch.Int16(), 0, 0, f.takes, f.err)
			}
			if err := w.unansweredFetches(timeout); (err != nil) != c.fails {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}
