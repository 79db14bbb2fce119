//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/sleep"
)

const (
	plainTopic     = "sim-plain" // package verify creates it
	changedSetting = "max.message.bytes"
	staticGroup    = "sim-static"
	staticInstance = "instance"
)

// An administrator does what tests do between their cases: it changes a setting of a topic, commits offsets and deletes
// their groups, and restarts a static member. It sends each request once, so it knows which ones may still take effect.
type administrator struct {
	client  *kgo.Client
	options []kgo.Opt
	seed    uint64
	counts  counts

	settings []string        // the last value that was acknowledged, and all whose result is unknown
	changes  int             // that were acknowledged
	groups   map[string]bool // those with a known result; true if the group must have its offset, false if it was deleted
	members  []string        // the ids with which the static member has completed a rebalance, in order
	unfenced []string        // earlier ids whose commit was accepted afterwards
}

func newAdministrator(seed uint64, options []kgo.Opt, counted counts) (*administrator, error) {
	options = append(slices.Clip(options), kgo.MaxVersions(kversion.V3_7_0()), kgo.ClientID("administrator"))
	client, err := kgo.NewClient(append(slices.Clip(options), kgo.RequestRetries(0))...)
	return &administrator{client: client, options: options, seed: seed, counts: counted, groups: map[string]bool{}}, err
}

func (a *administrator) run(ctx context.Context) error {
	defer a.client.Close()
	var all errgroup.Group
	for i, step := range []func(context.Context, int){a.changeSetting, a.useGroup, a.restartMember} {
		random := rand.New(rand.NewPCG(a.seed, uint64(30+i)))
		all.Go(func() error {
			for round := 0; sleep.For(ctx, between(random, 300, 3000)); round++ {
				step(ctx, round)
			}
			return nil
		})
	}
	return all.Wait()
}

func (a *administrator) changeSetting(ctx context.Context, round int) {
	value := strconv.Itoa(2_000_000 + round)
	results, err := kadm.NewClient(a.client).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: changedSetting, Value: &value}}, plainTopic)
	if err != nil || len(results) != 1 || results[0].Err != nil {
		a.settings = append(a.settings, value)
		return
	}
	if a.changes++; a.changes > 1 {
		a.settings = a.settings[1:]
	}
	a.settings = slices.Insert(a.settings, 0, value)
}

// useGroup commits an offset for a new group, and deletes two groups in three.
func (a *administrator) useGroup(ctx context.Context, round int) {
	group, admin := fmt.Sprint("sim-temporary-", round), kadm.NewClient(a.client)
	var offsets kadm.Offsets
	offsets.AddOffset(plainTopic, 0, 1, -1)
	if admin.CommitAllOffsets(ctx, group, offsets) != nil {
		return
	}
	if round%3 == 2 {
		a.groups[group] = true
	} else if result, err := admin.DeleteGroup(ctx, group); err == nil && result.Err == nil {
		a.groups[group] = false
	}
}

// restartMember joins as a new process of the static member, and checks that this fences the previous one.
func (a *administrator) restartMember(ctx context.Context, _ int) {
	id, generation, err := joinStatic(ctx, a.client)
	if err != nil {
		return
	}
	if len(a.members) > 0 {
		old := a.members[len(a.members)-1]
		commit := kmsg.OffsetCommitRequest{
			Group: staticGroup, Generation: generation, MemberID: old, InstanceID: new(staticInstance),
			Topics: []kmsg.OffsetCommitRequestTopic{{Topic: plainTopic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}}},
		}
		if resp, err := commit.RequestWith(ctx, a.client); err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0 {
			a.unfenced = append(a.unfenced, old)
		}
	}
	a.members = append(a.members, id)
}

// joinStatic joins staticGroup without a member id, and returns the new id and the generation once it has its assignment.
func joinStatic(ctx context.Context, client *kgo.Client) (id string, generation int32, err error) {
	join := kmsg.JoinGroupRequest{
		Group: staticGroup, InstanceID: new(staticInstance), SessionTimeoutMillis: 10000, RebalanceTimeoutMillis: 3000,
		ProtocolType: "sim", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "sim"}},
	}
	joined, err := join.RequestWith(ctx, client)
	if err != nil || joined.ErrorCode != 0 {
		return "", 0, errors.Join(err, errors.New("the member has not joined"))
	}
	sync := kmsg.SyncGroupRequest{
		Group: staticGroup, Generation: joined.Generation, MemberID: joined.MemberID, InstanceID: join.InstanceID,
		ProtocolType: new("sim"), Protocol: new("sim"), GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID}},
	}
	synced, err := sync.RequestWith(ctx, client)
	if err != nil {
		return "", 0, err
	}
	return joined.MemberID, joined.Generation, kerr.ErrorForCode(synced.ErrorCode)
}

// judge reads the setting and the offsets in the recovered cluster, and requires that the static member can join.
func (a *administrator) judge(ctx context.Context) ([]verify.Anomaly, error) {
	client, err := kgo.NewClient(a.options...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, progressTime)
	defer cancel()
	for _, _, err := joinStatic(ctx, client); err != nil; _, _, err = joinStatic(ctx, client) {
		if !sleep.For(ctx, 500*time.Millisecond) {
			return []verify.Anomaly{anomaly("stuck", "the static member cannot join: %v", err)}, nil
		}
	}
	admin, setting, hasOffset := kadm.NewClient(client), "", map[string]bool{}
	configs, err := admin.DescribeTopicConfigs(ctx, plainTopic)
	if err != nil {
		return nil, err
	}
	for _, c := range configs[0].Configs {
		if c.Key == changedSetting {
			setting = c.MaybeValue()
		}
	}
	for group := range a.groups {
		offsets, err := admin.FetchOffsets(ctx, group)
		if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return nil, err
		}
		_, hasOffset[group] = offsets.Lookup(plainTopic, 0)
	}
	a.counts[changedSettings] += a.changes
	a.counts[restartedMembers] += max(0, len(a.members)-1)
	return a.check(setting, hasOffset), nil
}

// check compares the final value of the setting, and which groups have an offset, with the responses.
func (a *administrator) check(setting string, hasOffset map[string]bool) (found []verify.Anomaly) {
	if a.changes > 0 && !slices.Contains(a.settings, setting) {
		found = append(found, anomaly("setting-lost", "%s is %q, but must be one of %v", changedSetting, setting, a.settings))
	}
	for group, kept := range a.groups {
		switch {
		case kept && !hasOffset[group]:
			found = append(found, anomaly("offset-lost", "group %s has lost its committed offset", group))
		case !kept && hasOffset[group]:
			found = append(found, anomaly("group-returned", "group %s was deleted, but has an offset", group))
		case !kept:
			a.counts[deletedGroups]++
		}
	}
	for _, id := range a.unfenced {
		found = append(found, anomaly("member-unfenced", "the static member %s was replaced, but has committed an offset", id))
	}
	return found
}

func TestAdministratorFindsWhatWasLostOrReturned(t *testing.T) {
	for _, c := range []struct {
		setting       string
		kept, deleted bool
		unfenced      []string
		want          string
	}{
		{"2", true, false, nil, ""},
		{"3", true, false, nil, ""},
		{"1", true, false, nil, "setting-lost"},
		{"2", false, false, nil, "offset-lost"},
		{"2", true, true, nil, "group-returned"},
		{"2", true, false, []string{"old"}, "member-unfenced"},
	} {
		a := &administrator{
			counts: counts{}, changes: 2, settings: []string{"2", "3"},
			groups: map[string]bool{"kept": true, "deleted": false}, unfenced: c.unfenced,
		}
		if found := a.check(c.setting, map[string]bool{"kept": c.kept, "deleted": c.deleted}); namesOf(found) != c.want {
			t.Errorf("%+v: found %v", c, found)
		}
	}
}
