package story

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/protocol/event"
)

// sentences lists the texts with which the stories of earlier releases describe process events. The detail stands
// between before and after.
var sentences = []struct {
	before, after string
	change        Change
}{
	{"the program starts (", ")", Started},
	{"the program is killed (", ")", Killed},
	{"the program is asked to end (", ")", Interrupted},
	{"the program stands still (", "), and its session times out", Paused},
	{"the program goes on (", ")", Resumed},
	{"the program ends by itself: ", "", Exited},
	{"the program has ended: ", "", Exited},
}

// FromSentences upgrades a request log entry that an earlier release stored: it parses the texts in Fault and Text to
// set the structured fields that the entry lacks. Only this file knows those texts.
func (l *Line) FromSentences() error {
	if l.Fault != "" && l.Act == "" {
		rule, err := fault.Parse(l.Fault)
		if err != nil {
			return err
		}
		l.HitBy(&rule)
	}
	if l.Text == "" || l.Change != "" {
		return nil
	}
	for _, s := range sentences {
		rest, begins := strings.CutPrefix(l.Text, s.before)
		detail, ends := strings.CutSuffix(rest, s.after)
		if begins && ends {
			l.Change, l.Detail = s.change, detail
			return nil
		}
	}
	return fmt.Errorf("%q is not known to this oncelog", l.Text)
}

// StartsByTime maps client ports to program instance numbers for story, a request log of an earlier release, which has
// no ports. A connection is assigned to the instance that most often had a matching request in flight when the broker
// handled one on that connection.
func StartsByTime(story []Line, events []event.Event, began time.Time) map[int32]int {
	most, starts := map[int32]int{}, map[int32]int{}
	votes := map[int32]map[int]int{}
	for i := range events {
		e := &events[i]
		if e.Kind != event.Request || e.Client == OwnClient {
			continue
		}
		start := startWith(story, e, float64(e.At-began.UnixNano())/1e6)
		if start == 0 {
			continue
		}
		if votes[e.Port] == nil {
			votes[e.Port] = map[int]int{}
		}
		votes[e.Port][start]++
		if votes[e.Port][start] > most[e.Port] {
			most[e.Port], starts[e.Port] = votes[e.Port][start], start
		}
	}
	return starts
}

// startWith returns the number of the instance that sent the newest request with the API of e that was in flight at the
// time ms, or 0 if there is none.
func startWith(story []Line, e *event.Event, ms float64) (start int) {
	const late = 1 // ms between a response and its line
	for i := range story {
		l := &story[i]
		if l.API == kmsg.NameForKey(e.API) && l.Ms <= ms+late && (l.AnsweredMs == 0 || ms <= l.AnsweredMs+late) {
			start = l.Program
		}
	}
	return start
}
