package serve

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

const (
	// troublesFlag makes a broker of dev --processes log the troubles of its clients.
	troublesFlag = "log-troubles"
	// maxTroubles limits the troubles that are logged, and with that the memory for recognizing repeats.
	maxTroubles = 1000
	// troublePause is the time between two reads of the events, so that not every request causes a wake-up.
	troublePause = 100 * time.Millisecond
)

// A troubleKey identifies a cause and a client. Many programs keep their library's client id, so their other ids count too.
type troubleKey struct {
	Cause           string `json:"msg"`
	Client          string `json:"client"`
	Group           string `json:"group"`
	TransactionalID string `json:"transactional_id"`
}

// A trouble is one line of the log of dev about a client. Its JSON names are the attributes of that line.
type trouble struct {
	troubleKey
	Topic string `json:"topic"`
	Error string `json:"error"`
	Do    string `json:"do"`
}

// A troubleLog logs each trouble once. It is safe for concurrent use.
type troubleLog struct {
	logger  *slog.Logger
	warning func(*event.Event) (cause, do string) // only the goroutine of follow calls it

	mu   sync.Mutex // guards seen
	seen map[troubleKey]bool
}

func newTroubleLog(logger *slog.Logger) *troubleLog {
	return &troubleLog{logger: logger, warning: explain.Warnings(), seen: map[troubleKey]bool{}}
}

// follow logs the troubles in the events of ring, in a goroutine. stop logs those that are left, and waits for it.
func (l *troubleLog) follow(ring *event.Ring) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		buffer, after := make([]event.Event, 64), uint64(0)
		for more := true; more; {
			more = ring.Wait(ctx, after) == nil && sleep.For(ctx, troublePause)
			for last := ring.Last(); after < last; {
				n, _ := ring.Read(after, buffer) // events that were evicted cannot be logged
				for i := range buffer[:n] {
					l.addEvent(&buffer[i])
				}
				after = buffer[n-1].N
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (l *troubleLog) addEvent(e *event.Event) {
	if cause, do := l.warning(e); cause != "" {
		l.add(trouble{troubleKey{cause, e.Client, e.Group, e.TransactionalID}, e.Topic, e.Reason, do})
	}
}

// addLine reports whether line, from the log of a broker's process, is a trouble, and if so adds it.
func (l *troubleLog) addLine(line []byte) bool {
	var t trouble
	if json.Unmarshal(line, &t) != nil || t.Do == "" {
		return false
	}
	l.add(t)
	return true
}

// add logs t, unless its cause and client were logged before. The logger escapes the names.
func (l *troubleLog) add(t trouble) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen[t.troubleKey] || len(l.seen) == maxTroubles {
		return
	}
	l.seen[t.troubleKey] = true
	var attributes []any
	for _, a := range [][2]string{
		{"client", t.Client}, {"group", t.Group}, {"transactional_id", t.TransactionalID},
		{"topic", t.Topic}, {"error", t.Error}, {"do", t.Do},
	} {
		if a[1] != "" {
			attributes = append(attributes, a[0], a[1])
		}
	}
	l.logger.Warn(t.Cause, attributes...)
	if len(l.seen) == maxTroubles {
		l.logger.Warn("further troubles of clients are not logged; use oncelog why")
	}
}

// provokedBySuite lists the messages of a broker for which the conformance suite has cases.
var provokedBySuite = []string{
	"dead letters of a share group were written without their keys and values",
	"records of a share group were given up without dead letters",
	"a client aborts a hanging transaction",
	"permission missing",
	"more permissions missing",
}

// isOfSuite reports whether an attribute of a log line names a group, a topic or a user that the conformance suite has created.
func isOfSuite(a slog.Attr) bool {
	switch a.Key {
	case "group", "topic":
		return checkers.OfName(a.Value.String()) == checkers.Suite
	case "principal":
		return checkers.IsSuiteUser(a.Value.String())
	}
	return false
}

// withoutFailedLogins is a handler that omits the line that a broker logs for each failed attempt to log in to a Kafka listener,
// because a troubleLog has one line for all attempts. It also omits the lines that the conformance suite causes on purpose.
type withoutFailedLogins struct{ slog.Handler }

func (h withoutFailedLogins) Handle(ctx context.Context, r slog.Record) error {
	for attribute := range r.Attrs {
		// The schema registry's line has no mechanism, and no event.
		if attribute.Key == "mechanism" && strings.HasPrefix(r.Message, "login failed") {
			return nil
		}
		if slices.Contains(provokedBySuite, r.Message) && isOfSuite(attribute) {
			return nil
		}
	}
	return h.Handler.Handle(ctx, r)
}

func (h withoutFailedLogins) WithAttrs(attributes []slog.Attr) slog.Handler {
	return withoutFailedLogins{h.Handler.WithAttrs(attributes)}
}
