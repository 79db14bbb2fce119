package idle

import (
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// killed finds a killed broker whose session has not ended, or whose producers may still be in their backoff. No broker sees their
// writes until then.
func killed(f *Facts) *Obstacle {
	for _, s := range slices.Backward(f.Stalls) {
		if s.Dead == nil {
			continue
		}
		o := &Obstacle{Advice: []string{"Allow a longer timeout, or lower broker.session.timeout.ms"}}
		if s.Ended.IsZero() {
			o.Text = fmt.Sprintf("rule %s (%s) has killed broker %d, whose session has not ended yet", s.Rule.ID, s.Rule.Act, s.Dead.Node)
			return o
		}
		o.Until = s.Ended.Add(traffic.WriteRetryTime)
		if f.Now.Before(o.Until) && f.mayOweWrite(s) {
			o.Text = fmt.Sprintf("the session of broker %d, which rule %s (%s) has killed, ended %s ago, and a client may still repeat a write",
				s.Dead.Node, s.Rule.ID, s.Rule.Act, f.since(s.Ended))
			return o
		}
	}
	return nil
}

// mayOweWrite reports whether a producer may still have a record for a partition that the dead broker of s has led. The first write
// to one of them shows that the producer is back. A session that its test has cut short does not concern the next test.
func (f *Facts) mayOweWrite(s traffic.Stalled) bool {
	if s.Ended.Before(s.Dead.Due) || s.Ended.Before(f.Past.Began.Time()) {
		return false
	}
	may := false
	for _, p := range s.Dead.Led {
		last := f.Past.LastWrites[progress.Place{Topic: p.Topic, Partition: p.Index}]
		if !last.IsZero() && !last.Time().Before(s.Ended) {
			return false
		}
		may = may || f.mayGetUnawaitedWrites(p.Topic)
	}
	return may
}

// mayGetUnawaitedWrites reports whether a topic can get a write that the offsets and transactions of the service do not show. That
// leaves out its input, and what it writes in transactions.
func (f *Facts) mayGetUnawaitedWrites(topic string) bool {
	isSent := slices.ContainsFunc(f.Inputs, func(in Input) bool { return in.Topic == topic })
	isRead := slices.ContainsFunc(f.Groups, func(g Group) bool { return slices.Contains(g.Topics, topic) })
	isInput := isSent && isRead
	hasPlain, hasTransactional := false, false
	for p, last := range f.Past.LastWrites {
		if p.Topic == topic {
			hasPlain = hasPlain || last.event.TransactionalID == ""
			hasTransactional = hasTransactional || last.event.TransactionalID != ""
		}
	}
	return f.HasTopic(topic) && (hasPlain || !hasTransactional && !isInput)
}

// addWrite records e, a write of a client other than send.
func (p *Past) addWrite(e *event.Event) {
	if p.LastWrites == nil {
		p.LastWrites = map[progress.Place]Activity{}
	}
	place := progress.Place{Topic: e.Topic, Partition: e.Partition}
	if stampOf(e).After(p.LastWrites[place].Stamp) {
		p.LastWrites[place] = Activity{stampOf(e), *e}
	}
}
