package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
	"github.com/oncelog/oncelog/protocol/acl"
)

// The client repeats a request whose response is lost. If the first request has succeeded, the repeat of a change that
// is not idempotent fails, for example because the topic exists now. Such an error counts as a success only if:
//
//   - the request was sent more than once,
//   - a read before the first request has shown that the change was still to be made, and
//   - the error or a later read shows the state that the user has asked for.
//
// If one of these reads fails, the error stays. They never fail a command themselves, because the user may be allowed
// to make a change but not to read its subject.

// createTopics is like kadm's CreateTopics, but returns no error for a topic that its own first request has created.
func createTopics(
	ctx context.Context, a *cli.App, client *kgo.Client, partitions int32, replicas int16, configs map[string]*string, names []string,
) (kadm.CreateTopicResponses, error) {
	before := currentTopics(ctx, client, nil) // all, because the console would show a request for a missing topic as an error
	sent := a.Requests.Watch(kmsg.CreateTopics)
	results, err := a.AdminOf(client).CreateTopics(ctx, partitions, replicas, configs, names...)
	if err != nil || sent() < 2 || before == nil {
		return results, err
	}
	for name, result := range results {
		if _, existed := before[name]; existed || !errors.Is(result.Err, kerr.TopicAlreadyExists) {
			continue
		}
		now, exists := currentTopics(ctx, client, []string{name})[name]
		hasSize := (partitions < 0 || now.NumPartitions == partitions) && (replicas < 0 || now.ReplicationFactor == replicas)
		if exists && now.Err == nil && hasSize && hasConfigs(ctx, a.AdminOf(client), name, configs) {
			results[name] = now
		}
	}
	return results, nil
}

// hasConfigs reports whether the topic is known to have the given values.
func hasConfigs(ctx context.Context, admin *kadm.Client, topic string, configs map[string]*string) bool {
	if len(configs) == 0 {
		return true
	}
	described, err := admin.DescribeTopicConfigs(ctx, topic)
	if err != nil || len(described) != 1 {
		return false
	}
	for name, value := range configs {
		if !slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key == name && isSameValue(c.MaybeValue(), *value) }) {
			return false
		}
	}
	return true
}

// isSameValue reports whether two texts are the same value of a config. Kafka reports numbers, booleans and lists in its own form.
func isSameValue(a, b string) bool {
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	return errX == nil && errY == nil && x == y || strings.EqualFold(strings.ReplaceAll(a, " ", ""), strings.ReplaceAll(b, " ", ""))
}

// deleteTopics is like kadm's DeleteTopics, but returns no error for a topic that its own first request has deleted.
func deleteTopics(ctx context.Context, a *cli.App, client *kgo.Client, names []string) (kadm.DeleteTopicResponses, error) {
	before := currentTopics(ctx, client, names)
	sent := a.Requests.Watch(kmsg.DeleteTopics)
	results, err := a.AdminOf(client).DeleteTopics(ctx, names...)
	for name, result := range results {
		if was, existed := before[name]; existed && was.Err == nil && sent() > 1 && errors.Is(result.Err, kerr.UnknownTopicOrPartition) {
			results[name] = kadm.DeleteTopicResponse{Topic: name}
		}
	}
	return results, err
}

// addPartitions raises the number of a topic's partitions to count.
func addPartitions(ctx context.Context, a *cli.App, client *kgo.Client, name string, count int) error {
	partitions := func() int { return int(currentTopics(ctx, client, []string{name})[name].NumPartitions) } // 0 if unknown
	before := partitions()
	sent := a.Requests.Watch(kmsg.CreatePartitions)
	results, err := a.AdminOf(client).UpdatePartitions(ctx, count, name)
	if err != nil {
		return err
	}
	result, ok := results[name]
	if !ok {
		result.Err = errNoResult
	}
	hadFewer := 0 < before && before < count
	if errors.Is(result.Err, kerr.InvalidPartitions) && sent() > 1 && hadFewer && partitions() == count {
		return nil
	}
	return cli.TopicError("add partitions to", name, result.Err, result.ErrMessage)
}

// errNoResult is the error for an item of a request that its response lacks.
var errNoResult = errors.New("the broker's response does not include it")

// currentTopics returns the ids and sizes of those named topics that exist, or of all topics if names is nil. It asks the
// controller, because other brokers may lack the newest changes. It returns nil if that fails. A topic that may
// exist, but could not be read, has an Err.
func currentTopics(ctx context.Context, client *kgo.Client, names []string) kadm.CreateTopicResponses {
	cluster, err := kadm.NewClient(client).BrokerMetadata(ctx)
	if err != nil || cluster.Controller < 0 {
		return nil
	}
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := clients.Metadata(ctx, client.Broker(int(cluster.Controller)), req)
	if err != nil {
		return nil
	}
	topics := kadm.CreateTopicResponses{}
	for _, t := range resp.Topics {
		switch err := kerr.ErrorForCode(t.ErrorCode); {
		case t.Topic == nil, errors.Is(err, kerr.UnknownTopicOrPartition):
		case len(t.Partitions) == 0:
			topics[*t.Topic] = kadm.CreateTopicResponse{Topic: *t.Topic, Err: cmp.Or(err, errNoResult)}
		default:
			topics[*t.Topic] = kadm.CreateTopicResponse{
				Topic: *t.Topic, ID: t.TopicID, NumPartitions: int32(len(t.Partitions)), ReplicationFactor: int16(len(t.Partitions[0].Replicas)),
			}
		}
	}
	return topics
}

// deleteGroups is like kadm's DeleteGroups, but returns no error for a group that its own first request has deleted.
func deleteGroups(ctx context.Context, a *cli.App, client *kgo.Client, names []string) (kadm.DeleteGroupResponses, error) {
	admin := a.AdminOf(client)
	coordinators := map[int32]bool{}
	for _, c := range admin.FindGroupCoordinators(ctx, names...) {
		if c.Err == nil {
			coordinators[c.NodeID] = true
		}
	}
	before := currentGroups(ctx, client, slices.Collect(maps.Keys(coordinators)))
	sent := a.Requests.Watch(kmsg.DeleteGroups)
	results, err := admin.DeleteGroups(ctx, names...)
	isRepeated := sent() > len(coordinators) // each coordinator gets a request
	for name, result := range results {
		if before[name] && isRepeated && errors.Is(result.Err, kerr.GroupIDNotFound) {
			results[name] = kadm.DeleteGroupResponse{Group: name}
		}
	}
	return results, err
}

// currentGroups returns the groups of any type that the coordinators list. It asks no other broker, which may be down.
func currentGroups(ctx context.Context, client *kgo.Client, coordinators []int32) map[string]bool {
	groups := map[string]bool{}
	for _, id := range coordinators {
		if resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, client.Broker(int(id))); err == nil {
			for _, g := range resp.Groups {
				groups[g.Group] = true
			}
		}
	}
	return groups
}

// deleteACLs deletes the rules, and returns an error if one of them did not exist.
func deleteACLs(ctx context.Context, a *cli.App, client *kgo.Client, rules []acl.Rule) error {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, r := range rules {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: kmsg.ACLResourceType(r.Resource), ResourceName: &r.Name, ResourcePatternType: kmsg.ACLResourcePatternType(r.Pattern),
			Principal: &r.Principal, Host: &r.Host, Operation: kmsg.ACLOperation(r.Operation), PermissionType: kmsg.ACLPermissionType(r.Permission),
		})
	}
	before, errBefore := listACLs(ctx, client)
	sent := a.Requests.Watch(kmsg.DeleteACLs)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if len(resp.Results) != len(rules) {
		return cli.Failed(cli.ExitFailed, "remove a permission: %w", errNoResult)
	}
	for i, one := range resp.Results {
		if err := aclError("remove a permission", one.ErrorCode, one.ErrorMessage); err != nil {
			return err
		}
		r := rules[i]
		isDeletedAlready := sent() > 1 && errBefore == nil && slices.Contains(before, r)
		if len(one.MatchingACLs) == 0 && !isDeletedAlready {
			return cli.Failed(cli.ExitFailed, "%s has no such permission: %s on %s %s; see oncelog acl list",
				r.Principal, r.Operation, r.Resource, r.Name)
		}
	}
	return nil
}

// deleteCredential deletes a SCRAM credential that the caller has just read.
func deleteCredential(ctx context.Context, a *cli.App, admin *kadm.Client, credential kadm.DeleteSCRAM) error {
	sent := a.Requests.Watch(kmsg.AlterUserSCRAMCredentials)
	err := alterUser(ctx, admin, []kadm.DeleteSCRAM{credential}, nil)
	if sent() > 1 && errors.Is(err, kerr.ResourceNotFound) {
		return nil
	}
	return err
}
