// Package sharegroup provides the share group (KIP-932) operations that franz-go lacks, such as configuring a group and
// removing a dead member.
package sharegroup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The group settings for a new group's start offset, the isolation level, the record lock duration and the delivery limit.
const (
	OffsetReset   = "share.auto.offset.reset"
	Isolation     = "share.isolation.level"
	LockDuration  = "share.record.lock.duration.ms"
	DeliveryLimit = "share.delivery.count.limit"
)

// Configure sets the given settings of a group, which need not exist yet.
func Configure(ctx context.Context, client *kgo.Client, group string, settings map[string]string) error {
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeGroupConfig, group
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		config.Name, config.Value = name, new(settings[name])
		resource.Configs = append(resource.Configs, config)
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
	resp, err := request.RequestWith(ctx, client)
	if err != nil {
		return fmt.Errorf("configure group %s: %w", group, err)
	}
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil && r.ErrorMessage != nil {
			return fmt.Errorf("configure group %s: %w (%s)", group, err, *r.ErrorMessage)
		} else if err != nil {
			return fmt.Errorf("configure group %s: %w", group, err)
		}
	}
	return nil
}

// Bury removes a dead member from its share group, which would otherwise keep partitions assigned to it until its
// session times out. The member is identified by its client id, because franz-go does not expose the member id.
func Bury(ctx context.Context, client *kgo.Client, group, clientID string) error {
	groups, err := kadm.NewClient(client).DescribeShareGroups(ctx, group)
	if err == nil {
		err = groups.Error()
	}
	if err != nil {
		return fmt.Errorf("describe group %s: %w", group, err)
	}
	for _, member := range groups[group].Members {
		if member.ClientID != clientID {
			continue
		}
		if err := Leave(ctx, client, group, member.MemberID); err != nil && !errors.Is(err, kerr.UnknownMemberID) {
			return fmt.Errorf("remove %s from group %s: %w", clientID, group, err)
		}
	}
	return nil
}

// Leave removes the member with the given id from a share group, by sending the leave heartbeat on its behalf.
func Leave(ctx context.Context, client *kgo.Client, group, member string) error {
	request := kmsg.NewPtrShareGroupHeartbeatRequest()
	request.GroupID, request.MemberID = group, member
	request.MemberEpoch = -1 // the epoch that means "leave"
	resp, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// Done reports whether the share group has acknowledged or given up all records of the given partitions, so that its lag is zero.
func Done(ctx context.Context, client *kgo.Client, group string, of kadm.TopicsSet) (bool, error) {
	groups, err := kadm.NewClient(client).DescribeShareGroupOffsets(ctx, group)
	if err == nil {
		err = errors.Join(groups.Error(), groups[group].Offsets.Error())
	}
	if err != nil {
		return false, fmt.Errorf("ask for the offsets of group %s: %w", group, err)
	}
	done := true
	of.Each(func(topic string, partition int32) {
		offset, known := groups[group].Offsets.Lookup(topic, partition)
		done = done && known && offset.Lag == 0 // the lag is -1 before the first delivery
	})
	return done, nil
}
