package diagnosis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/testkit/internal/account"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// extraTime is the timeout of a request that only refines a diagnosis. A paused broker must leave time for the rest.
const extraTime = time.Second

// listAge is how long one list of the cluster's topics serves further groups.
const listAge = time.Second

// An Examiner diagnoses groups at one moment: it reads the history of each topic only once. It is not safe for concurrent use.
type Examiner struct {
	client  *kgo.Client
	admin   *kadm.Client
	history *history.History
	fetches map[string]*fetching.TopicHistory // by topic; nil if the brokers returned none
	readAt  map[string]time.Time              // when they were requested
	failed  map[string]error                  // by topic: why a broker has not returned the history that it may have
	readers map[progress.Place][]*readers.Reader
	members map[string][]account.Member // of the groups that were described, or listed as empty
	common  func() *commonPast          // computed on first use
	list    *topicList                  // the newest; nil before the first
}

// A topicList holds the topics of the cluster at one time.
type topicList struct {
	existing kadm.TopicDetails
	names    []string // sorted, without the brokers' own
	listedAt time.Time
	assigned map[string][]string // by group, the topics whose partitions it was ever assigned; nil before formerTopics
}

// NewExaminer returns an Examiner for the cluster of client. h may be empty.
func NewExaminer(client *kgo.Client, h *history.History) *Examiner {
	return &Examiner{
		client: client, admin: kadm.NewClient(client), history: h,
		fetches: map[string]*fetching.TopicHistory{}, readAt: map[string]time.Time{}, readers: map[progress.Place][]*readers.Reader{},
		members: map[string][]account.Member{}, failed: map[string]error{},
		common: sync.OnceValue(func() *commonPast { return commonPastOf(h) }),
	}
}

// facts holds all that the rules may use.
type facts struct {
	progress.Group
	progress.Backlog
	past
	transactions
	*topicList

	name     string
	now      time.Time
	only     string // the topic that the caller has selected, or ""
	timedOut bool   // a wait for the group's offsets has failed
	// unfetched is the error of a request for facts that the brokers may have. A rule must then draw no advice from what it lacks.
	unfetched error

	groups   []string                    // of the cluster; set only if this one does not exist
	topics   []string                    // the existing topics that are examined, sorted
	sessions map[string]fetching.Session // by member id; nil unless the broker is oncelog

	assignees []string // the groups that were assigned the topics of a wait; set only if this one does not exist

	ends, committed, stale map[progress.Place]int64
	advanced               int64 // when a committed offset last changed, in Unix nanoseconds; 0 if that is not known
	deliveries             map[progress.Place]deliveries
	assignments            []fetching.Entry // to its members, also to former ones
	loop                   *Loop

	// Only a share group has the fields below.
	offsetReset, deadLetterTopic string
	unchecked                    string // why it is not known what it has acknowledged
}

// isBehind reports whether the group has records left.
func (f *facts) isBehind() bool { return f.timedOut || len(f.Unread)+len(f.Blocked) > 0 }

// Group returns the diagnosis of a group. topic selects one of its topics, unless it is empty.
func (x *Examiner) Group(ctx context.Context, group, topic string) (*Diagnosis, error) {
	f, err := x.describe(ctx, group)
	if errors.Is(err, kerr.CoordinatorNotAvailable) {
		return nil, fmt.Errorf("group %s has no coordinator: %w", group, cmp.Or(leaders.Check(ctx, x.admin, leaders.Groups), err))
	}
	if err != nil {
		return nil, err
	}
	if f.only = topic; f.State == progress.Dead {
		return diagnose(f), nil
	}
	if f.topics, err = x.topicsOf(ctx, f); err != nil {
		return nil, err
	}
	if err := leaders.Missing(f.existing, f.topics...); err != nil {
		return nil, err
	}
	if len(f.topics) > 0 {
		r := progress.NewReading(x.client, group, f.topics)
		if _, err := r.Done(ctx); err != nil {
			return nil, err
		}
		if err := x.addOffsets(ctx, f, r); err != nil {
			return nil, err
		}
	}
	return diagnose(f), nil
}

// Members returns the part of a group's diagnosis that needs no offsets. Only its Reasons are meaningful.
func (x *Examiner) Members(ctx context.Context, group string) (*Diagnosis, error) {
	x.list = nil // a wait needs the newest
	f, err := x.describe(ctx, group)
	if err != nil {
		return nil, err
	}
	return diagnose(f), nil
}

// Timeout returns the reasons why the group of r was not done in time, which say so if they are incomplete, and
// whether it is a share group. It does not change r. It has only the last moments of a wait, so it blames no broker for a timeout.
func (x *Examiner) Timeout(ctx context.Context, r *progress.Reading) (reasons string, isShare bool) {
	x.list = nil // a wait needs the newest
	f, err := x.describe(ctx, r.Group)
	if err != nil {
		return fmt.Sprintf("the cause is not known: %v", progress.PlainInHaste(err)), false
	}
	f.topics, f.timedOut = r.Topics, true
	if f.State != progress.Dead {
		err = x.addOffsets(ctx, f, r)
	} else {
		f.assignees = x.assigneesOf(ctx, f)
	}
	f.unfetched = cmp.Or(err, f.unfetched)
	d := diagnose(f)
	if err != nil || f.unfetched != nil && !d.IsHindered() {
		text := fmt.Sprintf("not all causes could be checked: %v", progress.PlainInHaste(f.unfetched))
		d.findings = append(d.findings, finding{text: text})
	}
	return d.Reasons(), f.Type == progress.Share
}

// describe returns the facts about a group's members.
func (x *Examiner) describe(ctx context.Context, group string) (f *facts, err error) {
	f = &facts{name: group, past: pastOf(x.common(), group), now: time.Now()}
	if f.Group, err = progress.Describe(ctx, x.client, group); err != nil {
		return nil, err
	}
	var named []string
	for _, m := range f.Members {
		named = slices.Concat(named, m.Topics, m.Assigned.Topics())
	}
	if f.topicList, err = x.listWith(ctx, named); err != nil {
		return nil, err
	}
	ctx, cancel := withExtraTime(ctx)
	defer cancel()
	if f.State == progress.Dead {
		listed, _ := x.admin.ListGroups(ctx) // they only suggest a name
		f.groups = listed.Groups()
	} else if len(f.Members) > 0 {
		f.sessions, f.unfetched = x.sessionsOf(ctx, f)
	}
	x.members[group] = f.accountMembers()
	return f, nil
}

// listWith returns the topics of the cluster. It uses a recent list again unless that lacks one of names, which may be newer.
func (x *Examiner) listWith(ctx context.Context, names []string) (*topicList, error) {
	isMissing := func(name string) bool { return !x.list.existing.Has(name) }
	if x.list != nil && time.Since(x.list.listedAt) < listAge && !slices.ContainsFunc(names, isMissing) {
		return x.list, nil
	}
	existing, err := x.admin.ListTopicsWithInternal(ctx) // a request that names a missing topic would be reported as a client's error
	if err != nil {
		return nil, err
	}
	x.list = &topicList{existing: existing, listedAt: time.Now()}
	x.list.names = slices.DeleteFunc(existing.Names(), func(name string) bool { return existing[name].IsInternal })
	return x.list, nil
}

// ListGroups returns the groups of the cluster, with an error if some may be missing. Account then sends no request for an empty one.
func (x *Examiner) ListGroups(ctx context.Context) (kadm.ListedGroups, error) {
	listed, err := x.admin.ListGroups(ctx)
	for name, g := range listed {
		if g.State == "Empty" {
			x.members[name] = nil
		}
	}
	return listed, err
}

// withExtraTime limits ctx to extraTime, but to between a third and half of the time that it has left.
func withExtraTime(ctx context.Context) (context.Context, context.CancelFunc) {
	limit := extraTime
	if deadline, bounded := ctx.Deadline(); bounded {
		left := time.Until(deadline)
		limit = min(max(limit, left/3), left/2)
	}
	return context.WithTimeout(ctx, limit)
}

// sessionsOf returns nil if the coordinator does not report sessions.
func (x *Examiner) sessionsOf(ctx context.Context, f *facts) (map[string]fetching.Session, error) {
	request := kmsg.NewPtrDescribeGroupsRequest()
	request.Groups = []string{f.name}
	fetching.AskSessions(request)
	response, err := request.RequestWith(ctx, x.client.Broker(int(f.Coordinator)))
	if err != nil {
		return nil, err
	}
	report, _ := fetching.Response[fetching.Report](&response.UnknownTags)
	return report.Sessions, nil
}

// topicsOf returns the existing topics in which the group has subscriptions, partitions or offsets, within f.only.
func (x *Examiner) topicsOf(ctx context.Context, f *facts) (names []string, err error) {
	names = f.subscribed()
	for _, m := range f.Members {
		names = append(names, m.Assigned.Topics()...)
	}
	if len(names) == 0 {
		names = slices.Clone(x.formerTopics(ctx, f))
	}
	// An engine commits nothing for its changelogs. A group that does have offsets there reads them like any other topic.
	names = slices.DeleteFunc(names, protocol.IsChangelog)
	if f.Type == progress.Share {
		described, err := x.admin.DescribeShareGroupOffsets(ctx, f.name)
		if err = cmp.Or(err, described[f.name].Err); err != nil {
			return nil, err
		}
		names = slices.AppendSeq(names, maps.Keys(described[f.name].Offsets))
	} else {
		offsets, err := x.admin.FetchOffsets(ctx, f.name)
		if err != nil {
			return nil, err
		}
		names = slices.AppendSeq(names, maps.Keys(offsets))
	}
	if f.topicList, err = x.listWith(ctx, names); err != nil {
		return nil, err
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return !f.existing.Has(name) || f.existing[name].IsInternal || f.only != "" && name != f.only
	}), nil
}

// formerTopics returns the topics whose partitions were ever assigned to the group. Nothing else shows what a consumer reads
// that is between two attempts, and has never committed.
func (x *Examiner) formerTopics(ctx context.Context, f *facts) []string {
	if f.assigned != nil {
		return f.assigned[f.name]
	}
	x.readFetches(ctx, f.names)
	f.assigned = map[string][]string{}
	for _, topic := range f.names {
		if x.fetches[topic] == nil {
			continue
		}
		for _, p := range x.fetches[topic].Partitions {
			for _, a := range p.Assignments {
				f.assigned[a.Group] = append(f.assigned[a.Group], topic)
			}
		}
	}
	return f.assigned[f.name]
}

// topicNames returns the sorted names of the cluster's topics, without the brokers' own. The caller may change the result.
func (f *facts) topicNames() []string { return slices.Clone(f.names) }

// addOffsets adds the facts about the logs, as r has last seen them.
func (x *Examiner) addOffsets(ctx context.Context, f *facts, r *progress.Reading) (err error) {
	f.ends, f.committed, f.stale = r.Ends, r.At, r.Stale
	if !r.Moved.IsZero() {
		f.advanced = r.Moved.UnixNano()
	}
	for p := range r.At { // the events can also have commits in a deleted topic
		f.advanced = max(f.advanced, f.advances[p])
	}
	if f.Backlog, err = r.Backlog(ctx); err != nil {
		return err
	}
	if len(f.Deleted) > 0 {
		f.Deleted = slices.DeleteFunc(f.Deleted, func(p progress.Place) bool {
			return x.history.Partition(history.PartitionID(p)).HasCleared(r.At[p], f.Starts[p.Topic][p.Partition].Offset)
		})
		f.Lags = f.Lags && len(f.Deleted)+len(f.Unread)+len(f.Blocked)+len(f.stale) > 0 // a lag of cleared records is none of markers
	}
	if f.Type == progress.Share && len(f.Unread) > 0 {
		f.offsetReset = r.GroupSetting(ctx, "share.auto.offset.reset")
		f.deadLetterTopic = r.GroupSetting(ctx, "errors.deadletterqueue.topic.name")
		f.unchecked = r.UncheckedText(f.Unread[0].Topic)
	}
	if err := x.addTransactions(ctx, f, r); err != nil {
		return err
	}
	return x.addDeliveries(ctx, f, r)
}
