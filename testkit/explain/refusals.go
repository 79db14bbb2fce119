package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

func explainRefusals(h *history.History, all []*history.Rejection, limit int) []Explanation {
	found := []Explanation{}
	for _, r := range all[:min(max(limit, 0), len(all))] {
		found = append(found, explainRefusal(h, r))
	}
	return found
}

// rejections returns the rejections that satisfy wanted and are not routine, newest first.
func rejections(h *history.History, wanted func(*event.Event) bool) (found []*history.Rejection) {
	for _, r := range slices.Backward(h.Rejections) {
		if !routine(r) && wantsWith(wanted, r.Event, r.Aborted) {
			found = append(found, r)
		}
	}
	return found
}

// probeTopic is the missing topic that a search asks for, to learn whether permissions hide topics.
const probeTopic = "any-topic.oncelog-find"

// commandClientID is the client id of oncelog's commands, such as consume.
const commandClientID = "oncelog"

// isCommandLookup reports whether r is the broker's error for a Metadata request of oncelog's commands, which tell their user
// themselves. If a rule has hit the request, the error may be an effect of the rule, unless the topic is unknown.
func isCommandLookup(r *history.Rejection) bool {
	isHit := r.Request != nil && len(r.Request.Faults) > 0
	return r.Client == commandClientID && r.API == kmsg.Metadata.Int16() && (!isHit || r.Err() == kerr.UnknownTopicOrPartition)
}

// precedesCreation reports whether a stream processor has looked up a topic in r that it creates itself. Each first start does that.
// Kafka Streams looks up its changelogs with its admin client.
func precedesCreation(r *history.Rejection) bool {
	isLookup := r.API == kmsg.Metadata.Int16() || r.API == kmsg.DescribeTopicPartitions.Int16()
	isOwn := protocol.IsRepartition(r.Topic) || protocol.IsChangelog(r.Topic) && strings.HasSuffix(r.Client, "-admin")
	return isLookup && isOwn && r.Err() == kerr.UnknownTopicOrPartition && !r.TopicDeleted && r.Reset == nil
}

// routine reports whether an error is part of normal operation, such as NOT_COORDINATOR, so that clients simply retry.
func routine(r *history.Rejection) bool {
	if r.Detailed {
		return false
	}
	if r.Topic == probeTopic || r.Client == await.ClientID || r.EndedByDeletion || precedesCreation(r) {
		return true
	}
	if isCommandLookup(r) {
		return true
	}
	switch r.Err() {
	case kerr.MemberIDRequired, kerr.RebalanceInProgress, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress,
		kerr.NotCoordinator, kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch:
		return true
	case kerr.UnknownMemberID: // a member that the group has already removed loses nothing
		return r.API == kmsg.LeaveGroup.Int16()
	case kerr.GroupIDNotFound, kerr.UnsupportedVersion:
		return describesGroup(r.API)
	}
	return r.TopicCreated != nil && r.TopicCreated.Before(r.Event) // the request itself has created the topic
}

// describesGroup reports whether an API key describes one kind of group. Tools try one kind after the other, also those that are off.
func describesGroup(api int16) bool {
	describes := []kmsg.Key{kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe, kmsg.DescribeShareGroupOffsets}
	return slices.Contains(describes, kmsg.Key(api))
}

// retried reports whether clients retry after r automatically and successfully: after CONCURRENT_TRANSACTIONS, or for an unknown
// topic that has since been created.
func retried(r *history.Rejection) bool {
	return r.Err() == kerr.ConcurrentTransactions || r.TopicCreated != nil
}

// explainRefusal returns the cause, the advice and the related events for a rejection.
//
// If a batch gets the error of an earlier one, the cause may no longer apply.
func explainRefusal(h *history.History, r *history.Rejection) Explanation {
	p := past{h: h, e: r}
	x := Explanation{Problem: Refused, Refused: new(*r.Event.Event), Error: r.CodeName(), rejection: r}
	cause, do := p.findCause()
	x.Cause, x.Do = cause, cmp.Or(do, cause.Do())
	if x.byRule = cause.isOfRule(); !x.byRule {
		if fault, do := p.findFault(cause); fault != nil {
			x.byRule, x.Do = true, do
			p.show(fault)
		}
	}
	if r.Request != nil {
		p.show(r.Request.Faults...)
	}
	x.Because = factsOf(p.shown...)
	return x
}
