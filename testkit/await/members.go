package await

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/internal/account"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

const (
	// fetchTimeout is how long the members of a stable group may take to fetch. A paused consumer never does.
	fetchTimeout = 5 * time.Second
	// pollTimeout replaces fetchTimeout while a member may be in a long poll, or waits for its next heartbeat.
	pollTimeout = 12 * time.Second
	// pollPause is longer than a consumer needs from the end of a long poll to its next fetch.
	pollPause = time.Second
	// maxNamed limits the members or partitions that a message names.
	maxNamed = 5
)

// Members waits until a group has exactly the given number of members, all partitions are assigned, and each member
// fetches its partitions. A record that is written next then reaches the group, even with auto.offset.reset=latest.
// With 0, it waits until the group exists and all members have left.
//
// If a member has not fetched 5 s after the assignment, Members succeeds and passes the member's name to Note. Only oncelog
// reports fetches: with another broker, Members succeeds once the partitions are assigned, and calls Note as well.
// It needs only the permission to describe the group. To see which members fetch, the broker ends
// their long polls early.
func (c *Cluster) Members(ctx context.Context, group string, members int) error {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	c.endHit()
	j := &joining{Cluster: c, group: group, want: members}
	if err := c.until(ctx, j.done, j.missing); err != nil {
		return c.withGroupAccount(ctx, err, nil, account.Scope{Group: group})
	}
	for _, d := range j.doubts {
		c.notef("%s", d.text)
	}
	return nil
}

// A joining is a wait for the members of a group.
type joining struct {
	*Cluster
	group string
	want  int

	now     progress.Group
	since   time.Time // when the group last changed
	polled  time.Time // when a verdict last depended on a long poll
	doubts  []doubt
	existed bool // at any time during the wait
}

func (j *joining) done(ctx context.Context) (bool, error) {
	if _, err := j.refresh(ctx); err != nil || len(j.now.Members) != j.want {
		return false, err
	}
	if j.want == 0 || j.now.State != progress.Stable {
		return j.want == 0 && j.existed, nil
	}
	unassigned, err := j.unassigned(ctx)
	if err != nil {
		return false, err
	}
	lagging, err := j.lagging(ctx)
	if err != nil {
		return false, err
	}
	j.doubts = append(unassigned, lagging...)
	if slices.ContainsFunc(j.doubts, func(d doubt) bool { return d.timeout < 0 || time.Since(j.since) < d.timeout }) {
		return false, nil
	}
	changed, err := j.refresh(ctx) // the broker's report must be about this assignment
	return !changed, err
}

// refresh describes the group again, stores the result in j.now, and reports whether it has changed.
func (j *joining) refresh(ctx context.Context) (changed bool, err error) {
	now, err := progress.Describe(ctx, j.Client, j.group)
	if err != nil || reflect.DeepEqual(now, j.now) {
		return false, err
	}
	j.now, j.since = now, time.Now()
	j.existed = j.existed || now.State != progress.Dead
	j.doubts = nil
	return true, nil
}

// unassigned returns a doubt (a reason why the next record may not reach the group) for each subscribed topic that does
// not exist or has partitions without a member. A group is stable without them until it learns of a new topic.
func (j *joining) unassigned(ctx context.Context) (doubts []doubt, err error) {
	var names []string
	var patterns []*regexp.Regexp
	for _, m := range j.now.Members {
		names = append(names, m.Topics...)
		if pattern, err := regexp.Compile("^(?:" + m.Pattern + ")$"); m.Pattern != "" && err == nil { // otherwise the broker has rejected it
			patterns = append(patterns, pattern)
		}
	}
	if len(names) == 0 && len(patterns) == 0 {
		return nil, nil
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	requested := names
	if len(patterns) > 0 {
		requested = nil // all topics
	}
	topics, err := kadm.NewClient(j.Client).ListTopicsWithInternal(ctx, requested...)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if len(topics[name].Partitions) == 0 {
			text := fmt.Sprintf("%s subscribes to topic %s, which does not exist; with latest, it misses the first records", j.group, name)
			doubts = append(doubts, doubt{text, fetchTimeout})
		}
	}
	for _, t := range topics.Sorted() {
		named := slices.Contains(names, t.Topic)
		if named || !t.IsInternal && slices.ContainsFunc(patterns, func(p *regexp.Regexp) bool { return p.MatchString(t.Topic) }) {
			doubts = append(doubts, j.unassignedOf(t, named)...)
		}
	}
	return doubts, nil
}

func (j *joining) unassignedOf(t kadm.TopicDetail, named bool) []doubt {
	var free []fetching.Partition
	for _, p := range t.Partitions.Sorted() {
		if !slices.ContainsFunc(j.now.Members, func(m progress.Member) bool { return m.Assigned.Lookup(t.Topic, p.Partition) }) {
			free = append(free, fetching.Partition{Topic: t.Topic, Index: p.Partition})
		}
	}
	if len(free) == 0 {
		return nil
	}
	d := doubt{fmt.Sprintf("no member of %s is assigned %s", j.group, partitionsText(free)), -1}
	switch {
	case j.now.Type == progress.Classic: // the assignor of a client may leave partitions out
		d.timeout = fetchTimeout
	case !named: // the member may not be allowed to see the topic
		d.timeout = pollTimeout
	}
	return []doubt{d}
}

// lagging asks the group's coordinator which members are not fetching their partitions yet, and returns doubts (reasons
// why the next record may not reach the group) for them, or one doubt if the broker cannot report that.
func (j *joining) lagging(ctx context.Context) (doubts []doubt, err error) {
	if !slices.ContainsFunc(j.now.Members, func(m progress.Member) bool { return len(m.Assigned) > 0 }) {
		return nil, nil
	}
	request := kmsg.NewPtrDescribeGroupsRequest()
	fetching.Ask(&request.UnknownTags)
	report, ok, err := j.reportOn(ctx, j.group, j.now, request)
	if err != nil && ctx.Err() != nil {
		return nil, err
	}
	const unchecked = "could not check that the members of %s fetch: %v; a consumer that uses latest may miss the next records"
	if err != nil { // the next description finds another coordinator
		return []doubt{{fmt.Sprintf(unchecked, j.group, progress.Plain(err)), -1}}, nil
	}
	switch {
	case !ok:
		return []doubt{{fmt.Sprintf(unchecked, j.group, "this broker does not report fetches"), 0}}, nil
	case report.Error != "":
		return []doubt{{fmt.Sprintf(unchecked, j.group, report.Error), fetchTimeout}}, nil
	}
	if slices.ContainsFunc(report.Members, func(m fetching.Lagging) bool { return m.Verdict == fetching.Polling }) {
		j.polled = time.Now()
	}
	for i, m := range report.Members {
		d := doubt{j.laggingText(m), fetchTimeout}
		if time.Since(j.polled) < pollPause {
			d.timeout = pollTimeout
		}
		if i < maxNamed {
			doubts = append(doubts, d)
			continue
		}
		more := fmt.Sprintf("the same holds for %s of %s", phrase.Count(i+1-maxNamed, "more member"), j.group)
		doubts = append(doubts[:maxNamed], doubt{more, d.timeout})
	}
	return doubts, nil
}

// reportOn sends a request with oncelog's tagged field to the coordinator of a group. ok is false if the response has no report.
func (c *Cluster) reportOn(
	ctx context.Context, name string, group progress.Group, request *kmsg.DescribeGroupsRequest,
) (report fetching.Report, ok bool, err error) {
	request.Groups = []string{name}
	response, err := request.RequestWith(ctx, c.Client.Broker(int(group.Coordinator)))
	if err == nil {
		report, ok = fetching.Response[fetching.Report](&response.UnknownTags)
	}
	return report, ok, err
}

func (j *joining) laggingText(m fetching.Lagging) string {
	who := fmt.Sprintf("member %s of %s (client id %s)", m.Member, j.group, m.Client)
	what, waited := partitionsText(m.Partitions), diagnosis.Seconds(time.Since(j.since))
	if m.Verdict == fetching.Unclear {
		const unclear = "could not check in %s that %s fetches %s: the fetches may be those of another consumer with this client id, " +
			"or have begun before this member joined"
		return fmt.Sprintf(unclear, waited, who, what)
	}
	return fmt.Sprintf("%s has not fetched %s in %s; it may be paused", who, what, waited)
}

func partitionsText(partitions []fetching.Partition) string {
	var names []string
	for _, p := range partitions[:min(len(partitions), maxNamed)] {
		names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Index))
	}
	if len(names) == 0 {
		return "its partitions"
	}
	return phrase.AndMore(strings.Join(names, ", "), len(partitions)-len(names))
}

// missing returns the timeout message.
func (j *joining) missing(ctx context.Context) string {
	has := fmt.Sprintf("%s has %s", j.group, phrase.Count(len(j.now.Members), "member"))
	var texts, clients []string
	for _, d := range j.doubts {
		texts = append(texts, d.text)
	}
	if len(texts) > 0 {
		return has + ", but " + strings.Join(texts, "; ")
	}
	reasons := ""
	if d, err := j.examiner(ctx).Members(ctx, j.group); err == nil { // the message is useful without them
		reasons = d.Reasons()
	}
	switch {
	case j.now.State == progress.Dead:
		return cmp.Or(reasons, phrase.NoSuch("group", j.group, nil))
	case len(j.now.Members) == j.want:
		return has + ", but " + cmp.Or(reasons, "they were not ready in time")
	}
	for _, m := range j.now.Members {
		clients = append(clients, m.Client)
	}
	text := strings.TrimSuffix(fmt.Sprintf("%s instead of %d: %s", has, j.want, strings.Join(clients, ", ")), ": ")
	return strings.TrimSuffix(text+"; "+reasons, "; ")
}
