package idle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// A Tail is a topic that connected consumers without a group fetch.
type Tail struct {
	Topic  string
	Client string    // the one that has found its position last
	Since  time.Time // when it did

	// IsAtEnd is true if they have no work: one of them has begun behind the records of each partition, and no client was sent these.
	IsAtEnd bool
}

// TailOf returns the Tail of a topic with these partitions, or nil if it is none.
func TailOf(topic string, partitions []*Partition, scope *Scope) *Tail {
	tail := &Tail{Topic: topic, IsAtEnd: true}
	for _, p := range partitions {
		beganAtEnd, wasSent := false, false
		for _, r := range p.allRanges() {
			wasSent = wasSent || r.End > max(r.First, p.Start)
			if r.Closed != 0 || r.Member != "" || r.Share || len(r.Candidates) > 0 || scope.Ignores(r.Group) {
				continue
			}
			beganAtEnd = beganAtEnd || r.First >= p.End
			began := time.Unix(0, r.Origin().Began.At)
			if began.After(tail.Since) {
				tail.Client = cmp.Or(r.Client, withoutID)
				tail.Since = began
			}
		}
		if p.Start < p.End {
			tail.IsAtEnd = tail.IsAtEnd && beganAtEnd && !wasSent
		}
	}
	if tail.Client == "" {
		return nil
	}
	return tail
}

func (p *Partition) allRanges() (all []*readers.Range) {
	for _, r := range p.Readers {
		all = append(all, r.Ranges...)
	}
	return all
}

// withoutID follows the word "client" if that has no id.
const withoutID = "without an id"

// ReadersWithoutGroup returns the IDs of the clients without a group that have fetched p to its end.
func (p *Partition) ReadersWithoutGroup() (clients []string) {
	hasAll := func(one *readers.Range) bool {
		return one.First < p.End && one.End >= p.End && len(one.Candidates) == 0
	}
	for _, r := range p.Readers {
		if r.Group == "" && slices.ContainsFunc(r.Ranges, hasAll) {
			clients = append(clients, cmp.Or(r.Client, withoutID))
		}
	}
	return clients
}

// IsOfService reports whether a client id is named after a service that has a group: it begins with the name of the group, or with
// the client id from which Kafka Streams has derived those of its members.
func (f *Facts) IsOfService(client string) bool {
	isNamedAfter := func(name string) bool { return name != "" && strings.HasPrefix(client+"-", name+"-") }
	hasSameOrigin := func(member string) bool { return isNamedAfter(library.StreamsClientID(member)) }
	return slices.ContainsFunc(f.Groups, func(g Group) bool { return isNamedAfter(g.Name) || slices.ContainsFunc(g.Clients, hasSameOrigin) })
}

// readerAdvice returns the advice for a topic whose records no consumer has got. One that has begun behind them does not count,
// because it can be the test's own, beside a service that has yet to start.
func (f *Facts) readerAdvice(topic string) string {
	i := slices.IndexFunc(f.Tails, func(t Tail) bool { return t.Topic == topic && t.IsAtEnd })
	if i < 0 {
		return startAdvice
	}
	return fmt.Sprintf("%s. Client %s has no group, and began behind these records: if it needs them, wait until idle before you write",
		startAdvice, f.Tails[i].Client)
}

// untraceable returns the obstacle for a consumer without a group that has records to work on.
func (f *Facts) untraceable(client, topic string) *Obstacle {
	o := &Obstacle{Text: fmt.Sprintf("client %s has fetched %s, but has committed no offset, so nothing shows when it is done", client, topic)}
	o.Advice = []string{countAdvice}
	if len(f.Groups) > 0 {
		o.Advice = append(o.Advice, "If it only fills a table for a service with a group, begin its client id with the name of that group")
	}
	o.Advice = append(o.Advice, f.IgnoreAdvice(topic)...)
	return o
}

// unsettledTails returns an obstacle unless the consumers of f.Tails can stand in for a group: there is no work for them or for
// a service that has yet to start, and none has found a position during the quiet period.
func unsettledTails(f *Facts) *Obstacle {
	for _, t := range f.Tails {
		if !t.IsAtEnd {
			return f.untraceable(t.Client, t.Topic)
		}
	}
	if written := slices.SortedFunc(maps.Keys(f.Past.Written), progress.Place.Compare); len(written) > 0 {
		text := fmt.Sprintf("no group has read %s, which a client has written", written[0].Topic)
		return &Obstacle{Text: text, Advice: append([]string{f.readerAdvice(written[0].Topic)}, f.IgnoreAdvice(written[0].Topic)...)}
	}
	last := slices.MaxFunc(f.Tails, func(a, b Tail) int { return a.Since.Compare(b.Since) })
	until := last.Since.Add(f.Quiet)
	if !f.Now.Before(until) {
		return nil
	}
	text := fmt.Sprintf("%s: client %s found its position in %s %s ago", f.quietText(), last.Client, last.Topic, f.since(last.Since))
	return &Obstacle{Text: text, Advice: []string{"Allow a longer timeout"}, Until: until}
}
