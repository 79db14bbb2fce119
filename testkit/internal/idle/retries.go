package idle

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// A FailedWrite is a Produce request that a rule has failed in a way that invites a retry. Places has no partition that was
// written successfully since, and is not empty outside of this file.
type FailedWrite struct {
	Stamp
	Client string
	Rule   traffic.Rule
	Places []progress.Place

	request event.RequestID // zero if it is not known
	isWhole bool            // it has failed in all its partitions, including those that its event does not name
}

// closingActs lists the faults that end the connection of a write with acks=0.
var closingActs = []string{"drop", "lose-response", "close", "error"}

// failedWriteOf returns the FailedWrite that e reports, or nil. With acks=0, a client repeats nothing. But a rule that ends its
// connection also swallows its next write, unseen, so its work can go on after a long silence.
func failedWriteOf(e *event.Event) *FailedWrite {
	if e.Kind != event.Fault || kmsg.Key(e.API) != kmsg.Produce {
		return nil
	}
	isLost := e.Delivered == event.Dropped || e.Action == event.NoResponse && slices.Contains(closingActs, e.State)
	isRetriable := e.Delivered == event.Replaced && kerr.IsRetriable(kerr.ErrorForCode(e.Code))
	if !isLost && !isRetriable {
		return nil
	}
	w := &FailedWrite{Stamp: stampOf(e), Client: e.Client, Rule: traffic.Rule{ID: e.Rule, Act: e.State}, isWhole: isLost}
	w.Places = []progress.Place{{Topic: e.Topic, Partition: e.Partition}}
	for name := range strings.FieldsSeq(e.Rejected) {
		topic, number, _ := strings.CutLast(name, "-")
		w.addNamed(topic, number)
	}
	for batch := range strings.FieldsSeq(e.Digests) {
		topic, rest, _ := strings.Cut(batch, ":")
		number, _, _ := strings.Cut(rest, ":")
		w.addNamed(topic, number)
	}
	id, isKnown := e.RequestID()
	if isKnown {
		w.request = id
	}
	return w
}

// addNamed adds a partition from a list in an event. The end of such a list can be cut off.
func (w *FailedWrite) addNamed(topic, number string) {
	index, err := strconv.ParseInt(number, 10, 32)
	if err == nil {
		w.add(progress.Place{Topic: topic, Partition: int32(index)})
	}
}

func (w *FailedWrite) add(p progress.Place) {
	if !slices.Contains(w.Places, p) {
		w.Places = append(w.Places, p)
	}
}

// unrepeated returns those of the failed writes that have a partition of the scope without a later successful write. A retry that the
// broker recognizes is successful, although it appends nothing. The test's own sends are no retries.
func unrepeated(failed []*FailedWrite, events iter.Seq[*event.Event], scope *Scope) []*FailedWrite {
	if len(failed) == 0 {
		return nil
	}
	ofRequest := map[event.RequestID][]*FailedWrite{}
	for _, w := range failed {
		ofRequest[w.request] = append(ofRequest[w.request], w)
	}
	written, deleted := map[progress.Place]Stamp{}, map[string]Stamp{}
	for e := range events {
		if e.Deletes(e.Topic) {
			deleted[e.Topic] = stampOf(e)
		}
		if e.Kind != event.Append && e.Kind != event.Duplicate || isSend(e) {
			continue
		}
		place, succeeded := progress.Place{Topic: e.Topic, Partition: e.Partition}, true
		id, _ := e.RequestID()
		for _, w := range ofRequest[id] { // the broker can store a batch after the hit of its request
			if w.isWhole {
				w.add(place)
			}
			succeeded = succeeded && !slices.Contains(w.Places, place)
		}
		if succeeded && stampOf(e).After(written[place]) {
			written[place] = stampOf(e)
		}
	}
	for _, w := range failed {
		w.Places = slices.DeleteFunc(w.Places, func(p progress.Place) bool {
			return !scope.HasTopic(p.Topic) || written[p].After(w.Stamp) || deleted[p.Topic].After(w.Stamp)
		})
	}
	return slices.DeleteFunc(failed, func(w *FailedWrite) bool { return len(w.Places) == 0 })
}

// noticed returns when the client of w has learned of its failure. After then=hang, that is the end of its connection.
func (w *FailedWrite) noticed(stalls []traffic.Stalled) time.Time {
	at := w.Time()
	for _, s := range stalls {
		if s.Rule.ID == w.Rule.ID && s.Client == w.Client && s.Ended.After(at) {
			at = s.Ended
		}
	}
	return at
}

// rewriting allows a client more time than retrying does, as long as its write has not succeeded.
func rewriting(f *Facts) (o *Obstacle) {
	const text = "rule %s (%s) failed a write of client %s to %s %s ago, and the client may still repeat it"
	latest := f.Now
	for _, w := range f.Past.FailedWrites {
		noticed := w.noticed(f.Stalls)
		until := noticed.Add(traffic.WriteRetryTime)
		if !until.After(latest) {
			continue
		}
		latest = until
		o = &Obstacle{
			Text:   fmt.Sprintf(text, w.Rule.ID, w.Rule.Act, cmp.Or(w.Client, withoutID), w.Places[0], f.since(noticed)),
			Advice: []string{"Allow a longer timeout, or end the fault first"},
			Until:  until,
		}
	}
	return o
}

// retrying allows for the backoff of a client that a rule has hit.
func retrying(f *Facts) *Obstacle {
	o := new(Obstacle)
	if hit := &f.Past.LastHit; !hit.IsZero() {
		o.Text, o.Until = hit.String(), hit.Time()
	}
	for _, s := range f.Stalls {
		if s.Ended.After(o.Until) && f.hasFault(s.Rule.ID, s.API, s.Groups, s.Topics) {
			o.Text, o.Until = fmt.Sprintf("a fault of rule %s (%s) ended", s.Rule.ID, s.Rule.Act), s.Ended
		}
	}
	o.Text += fmt.Sprintf(" %s ago, and a client may still repeat its request", f.since(o.Until))
	if o.Until = o.Until.Add(traffic.RetryTime); !f.Now.Before(o.Until) {
		return nil
	}
	return o
}
