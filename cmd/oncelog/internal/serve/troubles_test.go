package serve

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
)

// logTroubles follows the events of clients whose batches are too large.
func logTroubles(to slog.Handler, clients ...string) *troubleLog {
	ring, troubles := event.NewRing(0), newTroubleLog(slog.New(to))
	defer troubles.follow(ring)()
	for i, client := range clients {
		e := event.Of(event.Refused)
		e.Client, e.Code, e.Reason = client, kerr.MessageTooLarge.Code, fmt.Sprint("attempt ", i)
		ring.Sink(int32(i % 3)).Add(&e)
	}
	return troubles
}

func TestATroubleIsOneEscapedLineForEachClient(t *testing.T) {
	var log strings.Builder
	logTroubles(slog.NewTextHandler(&log, nil), "shop", "shop", "a\x1b[2J\nb\u009b", "shop")
	if got := log.String(); strings.Count(got, "\n") != 2 || strings.ContainsAny(got, "\x1b\u009b") {
		t.Errorf("the log is %q, want two lines without control characters", got)
	}
}

func TestTroublesAreBounded(t *testing.T) {
	var log strings.Builder
	var clients []string
	for i := range 2 * maxTroubles {
		clients = append(clients, fmt.Sprint("shop-", i))
	}
	troubles := logTroubles(slog.NewTextHandler(&log, nil), clients...)
	if lines := strings.Count(log.String(), "\n"); lines != maxTroubles+1 || len(troubles.seen) != maxTroubles {
		t.Errorf("%d lines and %d keys, want %d and a last line", lines, len(troubles.seen), maxTroubles)
	}
}

func TestATroubleOfSeveralProcessesIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	troubles := newTroubleLog(slog.New(slog.NewTextHandler(&log, nil)))
	for range 3 {
		child := slog.NewJSONHandler(&prefixed{mu: new(sync.Mutex), out: &log, troubles: troubles}, nil)
		logTroubles(child, "shop")
		slog.New(child).Warn("another line")
	}
	if got := log.String(); strings.Count(got, "max.message.bytes") != 1 || strings.Count(got, "another line") != 3 {
		t.Errorf("want the trouble once, and each other line:\n%s", got)
	}
}
