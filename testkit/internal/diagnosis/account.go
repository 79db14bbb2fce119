package diagnosis

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/testkit/internal/account"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// Account returns the facts that scope selects. partial says that the events of some broker are missing. It does not fail: the
// account names what the brokers do not report in time as not known.
func (x *Examiner) Account(ctx context.Context, scope account.Scope, partial bool) account.Account {
	if x.history.IsEmpty() {
		return nil
	}
	sources := account.Sources{History: x.history, Partial: partial, Topics: x.listTopics(ctx, scope.Topics)}
	names := slices.Sorted(maps.Keys(sources.Topics))
	x.readFetches(ctx, names)
	for name, topic := range sources.Topics {
		if topic.Fetches = x.fetches[name]; topic.Fetches == nil {
			continue
		}
		topic.Readers = map[int32][]*readers.Reader{}
		for _, partition := range slices.Collect(maps.Keys(topic.Fetches.Partitions)) {
			topic.Readers[partition] = x.readersOf(progress.Place{Topic: name, Partition: partition})
		}
	}
	for _, name := range x.neverCompacted(ctx, names) {
		sources.Topics[name].HasNoGaps = true
	}
	if sources.Topics != nil {
		sources.Members = x.currentMembers(ctx, scope.Group)
	}
	x.addStarts(ctx, sources.Topics)
	return account.Of(sources, scope)
}

// addStarts sets the log start offsets of the topics, as far as their leaders report them in time.
func (x *Examiner) addStarts(ctx context.Context, topics map[string]*account.Topic) {
	if len(topics) == 0 {
		return
	}
	ctx, cancel := withExtraTime(ctx)
	defer cancel()
	starts, _ := x.admin.ListStartOffsets(ctx, slices.Collect(maps.Keys(topics))...) // without one, no record counts as deleted
	starts.Each(func(o kadm.ListedOffset) {
		if topic := topics[o.Topic]; topic != nil && o.Err == nil {
			topic.Starts[o.Partition] = o.Offset
		}
	})
}

// currentMembers returns the members of the groups, or only those of the group only if that is set. A group that cannot be described
// is left out.
func (x *Examiner) currentMembers(ctx context.Context, only string) map[string][]account.Member {
	ctx, cancel := withExtraTime(ctx)
	defer cancel()
	groups := x.history.GroupNames()
	if only != "" {
		groups = []string{only}
		delete(x.members, only) // a wait may have described it long ago
	}
	for _, group := range groups {
		_, isKnown := x.members[group]
		last := history.Newest(x.history.Group(group).Changes)
		if isEmpty := last != nil && (last.State == "Empty" || last.State == progress.Dead); isKnown || isEmpty {
			continue
		}
		if described, err := progress.Describe(ctx, x.client, group); err == nil && len(described.Members) > 0 {
			f := &facts{name: group, Group: described}
			f.sessions, _ = x.sessionsOf(ctx, f) // without them, the account names only the members that have fetched
			x.members[group] = f.accountMembers()
		}
	}
	return x.members
}

// accountMembers returns the members whose sessions are known.
func (f *facts) accountMembers() (members []account.Member) {
	for _, m := range f.Members {
		if s, isKnown := f.sessions[m.ID]; isKnown {
			waits := f.State != progress.Stable && !s.Closed && s.RebalanceLeft == 0
			members = append(members, account.Member{ID: m.ID, IsClosed: s.Closed, IsJoining: waits && len(m.Assigned) == 0})
		}
	}
	return members
}

// listTopics returns the existing topics among wanted, or all if that is empty. It returns nil if the brokers do not respond,
// or if a topic of the history is missing that permissions may hide.
func (x *Examiner) listTopics(ctx context.Context, wanted []string) map[string]*account.Topic {
	ctx, cancel := withExtraTime(ctx)
	defer cancel()
	listed, err := x.admin.ListTopics(ctx) // a request that names a missing topic would be reported as a client's error
	isMissing := func(id history.PartitionID) bool { return !listed.Has(id.Topic) && !strings.HasPrefix(id.Topic, "__") }
	if err != nil || slices.ContainsFunc(x.history.PartitionIDs(), isMissing) && x.isRestricted(ctx) {
		return nil
	}
	topics := map[string]*account.Topic{}
	for name, detail := range listed {
		if len(wanted) == 0 || slices.Contains(wanted, name) {
			topics[name] = &account.Topic{Partitions: detail.Partitions.Numbers(), Starts: map[int32]int64{}}
		}
	}
	return topics
}

// isRestricted reports whether a broker has confirmed that the client is no administrator: it may not alter the cluster.
func (x *Examiner) isRestricted(ctx context.Context) bool {
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	response, err := request.RequestWith(ctx, x.client)
	return err == nil && response.ErrorCode == 0 && response.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationAlter) == 0
}

// neverCompacted returns those of the topics that are known to have no compaction.
func (x *Examiner) neverCompacted(ctx context.Context, topics []string) (found []string) {
	if len(topics) == 0 {
		return nil
	}
	ctx, cancel := withExtraTime(ctx)
	defer cancel()
	request := kmsg.NewPtrDescribeConfigsRequest()
	for _, topic := range topics {
		request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"cleanup.policy"},
		})
	}
	response, err := request.RequestWith(ctx, x.client)
	if err != nil {
		return nil // the account then counts offsets instead of records
	}
	for _, r := range response.Resources {
		isKnown := r.ErrorCode == 0 && len(r.Configs) == 1 && slices.Contains(topics, r.ResourceName)
		if isKnown && !strings.Contains(protocol.ValueOr(r.Configs[0].Value, "compact"), "compact") {
			found = append(found, r.ResourceName)
		}
	}
	return found
}
