package scripts

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/manual"
)

// advertisedDelay is the time after which a call reports advertised addresses that do not respond. It is shorter than
// the usual timeouts of health checks, after which Docker kills the call before it can print its error.
const advertisedDelay = time.Second

// An advertisedWatch prints a hint if a bootstrap server responds to a call, but the advertised addresses do not.
type advertisedWatch struct {
	call    *call
	due     time.Time // when to print the hint; zero unless the last attempt has failed at the advertised addresses
	printed sync.Once
}

// reset restarts the delay. The caller must call it when no bootstrap server responds, so that a broker that restarts
// causes no hint.
func (w *advertisedWatch) reset() { w.due = time.Time{} }

// connect calls dial, which connects to the advertised addresses, and returns its result. It prints the hint once they
// have not responded for advertisedDelay, over one or several attempts.
func (w *advertisedWatch) connect(bootstrap, advertised []string, dial func() (connection, error)) (connection, error) {
	if len(bootstrap) == 1 && slices.Contains(advertised, bootstrap[0]) {
		return dial() // the address has just responded, so it is right
	}
	if w.due.IsZero() {
		w.due = time.Now().Add(advertisedDelay)
	}
	report := func() { w.printed.Do(func() { w.call.showHint(advertisedHint(w.call.tool, bootstrap, advertised)) }) }
	timer := time.AfterFunc(time.Until(w.due), report)
	conn, err := dial()
	if !timer.Stop() || err != nil && time.Now().After(w.due) {
		report() // also waits for the timer's call
	}
	if err == nil {
		w.reset()
	}
	return conn, err
}

func advertisedHint(tool string, bootstrap, advertised []string) string {
	return fmt.Sprintf("%s has reached %s, but the broker sends clients to %s, which does not respond from this container. "+
		"In KAFKA_ADVERTISED_LISTENERS, give containers a listener with an address that they can reach, and pass that address to %[1]s."+
		"\n\nMore: "+manual.URL+"guides/containers.md#networks",
		tool, strings.Join(bootstrap, ","), strings.Join(slices.Sorted(slices.Values(advertised)), ","))
}
