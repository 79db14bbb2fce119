package broker

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/replication/cluster"
)

// This file reports what the strict mode has done to a client. strict_held.go does that for the readers of late markers.
//
// An effect is reported where a client meets it, because a late topic that no client asks for
// explains no failure.

// An effect is one response that the mode has changed, or one wait that it has caused.
type effect struct {
	behavior                      string // such as event.LateMetadata
	topic, group, transactionalID string
	text                          string // follows the name of the client
}

// report emits the event for an effect on a client. api is -1 if its request is not known.
func (m *strictMode) report(client string, api int16, what effect) {
	e := event.Of(event.Strict)
	e.Client, e.API, e.State, e.Reason = client, api, what.behavior, what.text
	e.Topic, e.Group, e.TransactionalID = what.topic, what.group, what.transactionalID
	m.b.events.Add(&e)
}

// reportTo is like report for the client of a request.
func (m *strictMode) reportTo(r *protocol.Request, what effect) {
	m.report(r.ClientName(), r.Key, what)
}

// isReported reports whether the effects on a request get events. oncelog's own tools are written to cope with the mode.
func (m *strictMode) isReported(r *protocol.Request) bool { return m.b.events.On() && !isOwnRequest(r) }

func (m *strictMode) reportLateTopic(ctx context.Context, topic, format string, args ...any) {
	m.reportTo(protocol.RequestFrom(ctx), effect{behavior: event.LateMetadata, topic: topic, text: fmt.Sprintf(format, args...)})
}

// reportHidden reports a topic that a response lacks. named says that the request has asked for it.
func (m *strictMode) reportHidden(ctx context.Context, topic string, named bool) {
	if named {
		m.reportLateTopic(ctx, topic, "was told that the new topic %s is unknown", topic)
	} else {
		m.reportLateTopic(ctx, topic, "got a list of topics without the new topic %s", topic)
	}
}

// reportPartitions reports a response that has only shown of the actual partitions of a topic.
func (m *strictMode) reportPartitions(ctx context.Context, topic string, shown, actual int) {
	if shown < actual {
		m.reportLateTopic(ctx, topic, "got a response without %s of %s", phrase.Count(actual-shown, "new partition"), topic)
	}
}

// reportConfigs reports a response that describes the topic now by its earlier state, which is nil if it did not exist.
func (m *strictMode) reportConfigs(ctx context.Context, before, now *cluster.Topic) {
	if before == nil {
		m.reportHidden(ctx, now.Name, true)
	} else if !maps.Equal(before.Configs, now.Configs) {
		m.reportLateTopic(ctx, now.Name, "got the settings that %s had before their change", now.Name)
	}
}

// reportNoCoordinator reports the mode's error for a FindCoordinator request.
func (m *strictMode) reportNoCoordinator(ctx context.Context, req *kmsg.FindCoordinatorRequest) {
	key := req.CoordinatorKey
	if req.Version >= 4 {
		key = req.CoordinatorKeys[0]
	}
	what, noun := effect{behavior: event.UnreadyCoordinator, group: key}, "group "
	if req.CoordinatorType != 0 {
		what.group, what.transactionalID, noun = "", key, ""
	}
	what.text = "got COORDINATOR_NOT_AVAILABLE once for " + noun + phrase.Shorten(key, kafkaerr.MaxShownName)
	m.reportTo(protocol.RequestFrom(ctx), what)
}

// reportNoProducerID reports the mode's error for an InitProducerId request.
func (m *strictMode) reportNoProducerID(ctx context.Context, transactionalID string) {
	m.reportTo(protocol.RequestFrom(ctx), effect{
		behavior: event.UnreadyCoordinator, transactionalID: transactionalID,
		text: "got COORDINATOR_LOAD_IN_PROGRESS once when it asked for a producer id",
	})
}

// initialDelayReporter returns the function that reports a member which waits for the first rebalance of its group. It returns nil
// unless that delay is the mode's: a delay that the user has set would also apply without it.
func (b *core) initialDelayReporter() func(group, client string) {
	if _, isSet := b.cfg.Properties["group.initial.rebalance.delay.ms"]; isSet || b.strict == nil {
		return nil
	}
	return func(group, client string) {
		text := fmt.Sprintf("had to wait %[2]v for the first rebalance of group %[1]s", group, b.settings().GroupInitialRebalanceDelay)
		b.strict.report(client, kmsg.JoinGroup.Int16(), effect{behavior: event.FirstRebalance, group: group, text: text})
	}
}

// reportLateAssignment reports a member of a share group whose heartbeat lacks the partitions that are new to the group.
func (m *strictMode) reportLateAssignment(ctx context.Context, group string) {
	const format = "had to wait for a later heartbeat to get its partitions in share group %s"
	m.reportTo(protocol.RequestFrom(ctx), effect{behavior: event.FirstRebalance, group: group, text: fmt.Sprintf(format, group)})
}

// A namedList is a list in a response whose order the mode may change.
type namedList struct {
	noun         string // of its elements
	topic, group string // to which the list belongs
	names        []string
}

func listOf[T any](l namedList, elements []T, name func(T) string) namedList {
	for _, one := range elements {
		l.names = append(l.names, name(one))
	}
	return l
}

func partitionsIn[T any](topic, group string, partitions []T, number func(T) int32) namedList {
	return listOf(namedList{noun: "partitions", topic: topic, group: group}, partitions, func(p T) string { return strconv.Itoa(int(number(p))) })
}

// listsOf returns the lists of a response whose order the mode may change. The list of topics precedes those of their partitions.
func listsOf(response any) (lists []namedList) {
	topics := namedList{noun: "topics"}
	switch resp := response.(type) {
	case *kmsg.MetadataResponse:
		lists = append(lists, listOf(topics, resp.Topics, func(t kmsg.MetadataResponseTopic) string { return protocol.ValueOr(t.Topic, "?") }))
	case *kmsg.DeleteTopicsResponse:
		lists = append(lists, listOf(topics, resp.Topics, func(t kmsg.DeleteTopicsResponseTopic) string { return protocol.ValueOr(t.Topic, "?") }))
	case *kmsg.DescribeGroupsResponse:
		lists = append(lists, listOf(namedList{noun: "groups"}, resp.Groups, func(g kmsg.DescribeGroupsResponseGroup) string { return g.Group }))
	case *kmsg.ListOffsetsResponse:
		lists = append(lists, listOf(topics, resp.Topics, func(t kmsg.ListOffsetsResponseTopic) string { return t.Topic }))
		for _, t := range resp.Topics {
			lists = append(lists, partitionsIn(t.Topic, "", t.Partitions, func(p kmsg.ListOffsetsResponseTopicPartition) int32 { return p.Partition }))
		}
	case *kmsg.OffsetFetchResponse:
		return listsOfOffsets(resp)
	}
	return lists
}

func listsOfOffsets(resp *kmsg.OffsetFetchResponse) (lists []namedList) {
	lists = append(lists, listOf(namedList{noun: "topics"}, resp.Topics, func(t kmsg.OffsetFetchResponseTopic) string { return t.Topic }))
	for _, t := range resp.Topics {
		lists = append(lists, partitionsIn(t.Topic, "", t.Partitions, func(p kmsg.OffsetFetchResponseTopicPartition) int32 { return p.Partition }))
	}
	for _, g := range resp.Groups {
		topics := namedList{noun: "topics", group: g.Group}
		lists = append(lists, listOf(topics, g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) string { return t.Topic }))
		for _, t := range g.Topics {
			number := func(p kmsg.OffsetFetchResponseGroupTopicPartition) int32 { return p.Partition }
			lists = append(lists, partitionsIn(t.Topic, g.Group, t.Partitions, number))
		}
	}
	return lists
}

// reportOrder reports the first list of a response that differs before and after the mode has reordered it.
func (m *strictMode) reportOrder(r *protocol.Request, before, after []namedList) {
	const maxNames = 4
	for i, l := range after {
		if slices.Equal(l.names, before[i].names) {
			continue
		}
		order := strings.Join(l.names[:min(len(l.names), maxNames)], ", ")
		if more := len(l.names) - maxNames; more > 0 {
			order += fmt.Sprintf(" and %d more", more)
		}
		if l.topic != "" {
			l.noun += " of " + l.topic
		}
		if l.group != "" {
			l.noun += " for group " + l.group
		}
		text := fmt.Sprintf("got %s with the %s in the order %s", kmsg.NameForKey(r.Key), l.noun, order)
		m.reportTo(r, effect{behavior: event.OtherOrder, topic: l.topic, group: l.group, text: text})
		return
	}
}
