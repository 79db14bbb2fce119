package await

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/spelling"
)

// reason says why a group does not get on, as far as anybody can tell.
func (r *reading) reason(ctx context.Context) string {
	if len(r.stale) > 0 {
		p := slices.MinFunc(slices.Collect(maps.Keys(r.stale)), place.compare)
		return fmt.Sprintf("its offset %d was beyond the end of %s, so it stems from a deleted topic or was set by hand", r.stale[p], p)
	}
	group, err := r.describe(ctx, r.group)
	clients := group.clients()
	switch {
	case err != nil:
		return "" // what is missing is known all the same
	case group.state == dead:
		return r.noSuchGroup(ctx, r.group)
	case len(clients) == 0 && group.kind == shareGroup:
		return strings.TrimSuffix("it has no members; "+r.awaitsLetters(ctx), "; ")
	case len(clients) == 0:
		return "it has no members"
	case group.state != stable:
		return fmt.Sprintf("its partitions are still being assigned (state %s)", group.state)
	}
	for _, topic := range r.topics {
		if open := r.openTransactions(ctx, topic); len(open) > 0 {
			return openText(open)
		}
	}
	if reason := r.skipped(ctx, group.kind); reason != "" {
		return reason
	}
	if group.kind == shareGroup {
		if reason := r.awaitsLetters(ctx); reason != "" {
			return reason
		}
	}
	who := "its only member, " + clients[0] + ","
	if len(clients) > 1 {
		who = fmt.Sprintf("its %d members", len(clients))
	}
	fetched, committed := r.lastSeen(ctx, clients)
	switch now := time.Now(); {
	case !fetched.IsZero() && now.Sub(fetched) > time.Second:
		return fmt.Sprintf("%s last fetched records %s ago", who, spanText(now.Sub(fetched)))
	case !fetched.IsZero() && committed.IsZero():
		return who + " fetched records, but committed no offsets"
	case !committed.IsZero():
		return fmt.Sprintf("%s last committed offsets %s ago", who, spanText(now.Sub(committed)))
	}
	return fmt.Sprintf("%s has committed nothing new for %s", r.group, spanText(time.Since(r.moved)))
}

// skipped explains a partition with records in which the group has no offset, if the group may have begun at its end.
func (r *reading) skipped(ctx context.Context, kind groupType) string {
	for _, p := range slices.SortedFunc(maps.Keys(r.needs), place.compare) {
		switch _, started := r.at[p]; {
		case started || r.needs[p] == 0:
		case kind == shareGroup:
			return r.beginsAtTheEnd(ctx, p)
		case len(r.at) > 0: // it does commit
			return fmt.Sprintf("it has committed no offset for %s; with auto.offset.reset=latest, it skips the records from before it joined", p)
		}
	}
	return ""
}

// spanText is a time as people say it.
func spanText(d time.Duration) string {
	if d < 10*time.Second {
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}

// lastSeen is when the members got records last, and when the group committed; zero if no event tells.
func (r *reading) lastSeen(ctx context.Context, clients []string) (fetched, committed time.Time) {
	if r.Events == nil {
		return fetched, committed
	}
	for _, e := range r.Events(ctx) {
		fetch := e.API == kmsg.Fetch.Int16() || e.API == kmsg.ShareFetch.Int16()
		switch {
		case e.Kind == event.Request && fetch && slices.Contains(clients, e.Client):
			fetched = time.Unix(0, e.At)
		case e.Kind == event.Commit && e.Group == r.group:
			committed = time.Unix(0, e.At)
		}
	}
	return fetched, committed
}

// openTransactions are those that stop read_committed consumers of a topic.
func (c *Cluster) openTransactions(ctx context.Context, topic string) (ids []string) {
	admin := kadm.NewClient(c.Client)
	listed, err := admin.ListTransactions(ctx, nil, []string{"Ongoing"})
	if err != nil || len(listed) == 0 {
		return nil // kadm describes all there are for none
	}
	described, err := admin.DescribeTransactions(ctx, listed.TransactionalIDs()...)
	if err != nil {
		return nil
	}
	for _, t := range described.Sorted() {
		if _, writes := t.Topics[topic]; writes && t.State == "Ongoing" {
			ids = append(ids, t.TxnID)
		}
	}
	return ids
}

// noSuchTopic says that a topic does not exist, and which one was probably meant.
func (c *Cluster) noSuchTopic(ctx context.Context, name string) string {
	topics, err := kadm.NewClient(c.Client).ListTopics(ctx)
	if err != nil {
		topics = nil // the name alone says enough
	}
	return noSuch("topic", name, topics.Names())
}

func (c *Cluster) noSuchGroup(ctx context.Context, name string) string {
	groups, err := kadm.NewClient(c.Client).ListGroups(ctx)
	if err != nil {
		groups = nil
	}
	return noSuch("group", name, groups.Groups())
}

func noSuch(kind, name string, known []string) string {
	text := fmt.Sprintf("%s %s does not exist", kind, name)
	if meant := spelling.Nearest(name, slices.Values(known)); meant != "" && meant != name {
		text += "; did you mean " + meant + "?"
	}
	return text
}
