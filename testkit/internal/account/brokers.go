package account

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// beginAtLastDeletion moves the start of the period to the last reset or clear. It returns a line if that leaves out records.
//
// A reset deletes the history of fetches, and topics get the same names again.
func (p *period) beginAtLastDeletion() []Line {
	batches := inPeriod(p, p.History.Batches)
	var before []*history.Batch
	var deletion string
	if reset := p.History.LastReset(); reset != nil && reset.At >= p.from {
		p.from, deletion, before = reset.At, "reset", history.Before(batches, reset)
	}
	if cleared := p.History.SinceClear(time.Unix(0, p.from)).UnixNano(); cleared > p.from {
		p.from, deletion, before = cleared, "cleared", history.During(batches, 0, cleared)
	}
	if len(before) == 0 {
		return nil
	}
	text := "was " + deletion + "; the other lines cover only the time since then"
	return []Line{{AboutBroker, "cluster", text, span{first: p.from, last: math.MaxInt64}}}
}

// faultLines returns a line for each fault rule that has fired.
func (p *period) faultLines() (lines []Line) {
	var rules []string
	hits := map[string][]*history.Hit{}
	for _, hit := range inPeriod(p, p.History.Hits()) {
		if hits[hit.Rule] = append(hits[hit.Rule], hit); len(hits[hit.Rule]) == 1 {
			rules = append(rules, hit.Rule)
		}
	}
	for _, rule := range rules {
		own := hits[rule]
		lines = append(lines, Line{AboutFault, "rule " + rule, p.hitsText(own), span{first: own[0].Began(), last: history.Newest(own).At}})
	}
	return lines
}

// hitsText names the requests that one rule has hit, and its last effect.
func (p *period) hitsText(hits []*history.Hit) string {
	var apis, clients tally
	for _, hit := range hits {
		apis.add(kmsg.NameForKey(hit.API), 1)
		clients.add(clientName(hit.Client), 1)
	}
	last, noun := history.Newest(hits), "request"
	if len(apis.names) == 1 {
		noun = apis.names[0] + " request"
	}
	action, count := hits[0].State, int64(len(hits)) // the requests behind a lost response count as dropped
	text := fmt.Sprintf("%s hit %s of %s", action, counted(count, noun, p.hasChanges), someOf(clients.names))
	if last.API < 0 {
		text = fmt.Sprintf("%s fired %s", action, counted(count, "time", p.hasChanges))
	}
	outcome := last.Event.Event.Outcome
	if last.End != nil {
		outcome += "; then " + last.End.Event.Outcome
	}
	if count > 1 {
		return text + "; the last time: " + outcome
	}
	return text + ": " + outcome
}

// outageLines returns a line for each broker that was down.
func (p *period) outageLines() (lines []Line) {
	var nodes []int32
	outages := map[int32][]*history.Outage{}
	for _, o := range p.History.Outages() {
		if o.End == nil || o.End.At >= p.from {
			nodes, outages[o.Node] = append(nodes, o.Node), append(outages[o.Node], o)
		}
	}
	for _, node := range slices.Compact(slices.Sorted(slices.Values(nodes))) {
		own := outages[node]
		last := history.Newest(own)
		line := Line{AboutDown, fmt.Sprint("broker ", node), stillDownText(last), span{first: own[0].At, last: math.MaxInt64}}
		if last.End != nil {
			line.Kind, line.last = AboutBroker, last.End.At
			line.Text = fmt.Sprintf("was %s, and came back after %.1f s", last.State, time.Duration(last.End.At-last.At).Seconds())
		}
		if len(own) > 1 {
			line.Text += fmt.Sprintf("; it was down %s before", phrase.Count(len(own)-1, "time"))
		}
		lines = append(lines, line)
	}
	return lines
}

func stillDownText(o *history.Outage) string {
	text := cmp.Or(map[string]string{"isolated": "is still cut off from the other brokers"}[o.State], "is still down")
	if o.Cause == nil {
		return text + ": it was " + o.State
	}
	text += fmt.Sprintf(": rule %s (%s)", o.Cause.Rule, o.Cause.State)
	switch {
	case o.Cause.End != nil:
		return text + " has ended, but the broker is not back"
	case o.Cause.ForMillis > 0:
		return fmt.Sprintf("%s has for=%v", text, time.Duration(o.Cause.ForMillis)*time.Millisecond)
	}
	return text + " has no for="
}
