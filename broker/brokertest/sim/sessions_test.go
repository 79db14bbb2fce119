//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance/verify"
)

const (
	sessionTimeout = 6 * time.Second // of all groups of the new protocols, and of the classic members in this file
	// removalGrace covers the time until a coordinator notices its majority, and until it has stored the removal of a member.
	removalGrace = 1500 * time.Millisecond
)

// A heartbeat sends one heartbeat of a member to node, and returns its error.
type heartbeat func(ctx context.Context, node int32) error

// A groupKind lets a member join a new group at node. The member subscribes to nothing that exists.
type groupKind struct {
	name string
	join func(ctx context.Context, o *operator, node int32, group string) (heartbeat, error)
}

var groupKinds = []groupKind{{"classic", joinClassic}, {"consumer", joinConsumer}, {"share", joinShare}}

func joinClassic(ctx context.Context, o *operator, node int32, group string) (heartbeat, error) {
	joined, err := ask[*kmsg.JoinGroupResponse](ctx, o, node, &kmsg.JoinGroupRequest{
		Group: group, SessionTimeoutMillis: int32(sessionTimeout.Milliseconds()), RebalanceTimeoutMillis: 60_000,
		ProtocolType: "sim", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "sim"}},
	})
	if err != nil || joined.ErrorCode != 0 {
		return nil, errors.Join(err, errors.New("the member has not joined"))
	}
	synced, err := ask[*kmsg.SyncGroupResponse](ctx, o, node, &kmsg.SyncGroupRequest{
		Group: group, Generation: joined.Generation, MemberID: joined.MemberID, ProtocolType: new("sim"), Protocol: new("sim"),
	})
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, node int32) error {
		req := &kmsg.HeartbeatRequest{Group: group, Generation: joined.Generation, MemberID: joined.MemberID}
		resp, err := ask[*kmsg.HeartbeatResponse](ctx, o, node, req)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	}, kerr.ErrorForCode(synced.ErrorCode)
}

func joinConsumer(ctx context.Context, o *operator, node int32, group string) (heartbeat, error) {
	epoch := int32(0)
	beat := func(ctx context.Context, node int32) error {
		resp, err := ask[*kmsg.ConsumerGroupHeartbeatResponse](ctx, o, node, &kmsg.ConsumerGroupHeartbeatRequest{
			Group: group, MemberID: "member", MemberEpoch: epoch, RebalanceTimeoutMillis: 60_000,
			SubscribedTopicNames: []string{"absent"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		})
		if err != nil {
			return err
		}
		epoch = max(epoch, resp.MemberEpoch)
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	return beat, beat(ctx, node)
}

func joinShare(ctx context.Context, o *operator, node int32, group string) (heartbeat, error) {
	epoch := int32(0)
	beat := func(ctx context.Context, node int32) error {
		resp, err := ask[*kmsg.ShareGroupHeartbeatResponse](ctx, o, node, &kmsg.ShareGroupHeartbeatRequest{
			GroupID: group, MemberID: "member", MemberEpoch: epoch, SubscribedTopicNames: []string{"absent"},
		})
		if err != nil {
			return err
		}
		epoch = max(epoch, resp.MemberEpoch)
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	return beat, beat(ctx, node)
}

// outlastOutage cuts all links between the brokers for n.outage. Of each kind of group, a member that goes on sending heartbeats
// must stay, and a silent one must be removed one session after the coordinator serves again.
func (n *nemesis) outlastOutage(ctx context.Context) []verify.Anomaly {
	defer n.hold()()
	var pairs []*memberPair
	for _, kind := range groupKinds {
		o, err := newOperator(n.addresses, n.cluster.Network, 0) // a request that waits would delay the others on its connection
		if err != nil {
			return []verify.Anomaly{anomaly("broken", "create a client: %v", err)}
		}
		defer o.close()
		pair := &memberPair{kind: kind, node: 1, brokers: int32(n.brokers)}
		if err := pair.join(ctx, o); err != nil {
			return []verify.Anomaly{anomaly("stuck", "no member can join a %s group: %v", kind.name, err)}
		}
		pairs = append(pairs, pair)
	}
	n.logger.Info("all brokers are cut off", "for", n.outage)
	var heals []func()
	for _, node := range n.nodes() {
		heals = append(heals, n.inject(ctx, fault{kind: cutOff, node: node}, nil)...)
	}
	end, found := time.Now().Add(n.outage), make([][]verify.Anomaly, len(pairs))
	var all sync.WaitGroup
	for i, pair := range pairs {
		all.Go(func() { found[i] = pair.watch(ctx, end) })
	}
	time.Sleep(n.outage)
	for _, heal := range heals {
		heal()
	}
	all.Wait()
	n.counts[outlastedOutages]++
	return slices.Concat(found...)
}

// A memberPair is a live and a dead member. Each has its own group, so that neither causes a rebalance for the other.
type memberPair struct {
	kind       groupKind
	live, dead heartbeat
	node       int32 // the presumed coordinator of all groups
	brokers    int32
}

// tryNextNode presumes that the next broker is the coordinator.
func (p *memberPair) tryNextNode() {
	p.node = p.node%p.brokers + 1
	time.Sleep(50 * time.Millisecond)
}

func (p *memberPair) join(ctx context.Context, o *operator) (err error) {
	for attempt, began := 0, time.Now(); time.Since(began) < progressTime; attempt++ {
		group := fmt.Sprintf("sim-%s-%d", p.kind.name, attempt) // a failed attempt may leave a member behind
		if p.live, err = p.kind.join(ctx, o, p.node, group+"-live"); err == nil {
			p.dead, err = p.kind.join(ctx, o, p.node, group+"-dead")
		}
		if err == nil {
			break
		}
		p.tryNextNode()
	}
	return err
}

// watch sends the heartbeats of the live member until a coordinator has served them for a session after end, the end of the
// outage. It returns "member-removed" if that member is lost, and "member-kept" if the dead one is still there.
func (p *memberPair) watch(ctx context.Context, end time.Time) []verify.Anomaly {
	var err error
	for served := end; time.Since(end) < progressTime+2*sessionTimeout; {
		if err = p.live(ctx, p.node); err == kerr.UnknownMemberID {
			return []verify.Anomaly{anomaly("member-removed", "a live member of a %s group is unknown %v after the outage",
				p.kind.name, time.Since(end))}
		}
		if err == nil && time.Since(served) > sessionTimeout+removalGrace {
			switch err = p.dead(ctx, p.node); err {
			case kerr.UnknownMemberID:
				return nil
			case nil:
				return []verify.Anomaly{anomaly("member-kept", "a dead member of a %s group is known after %v of service",
					p.kind.name, time.Since(served))}
			}
		}
		if err == nil {
			time.Sleep(500 * time.Millisecond)
			continue
		}
		if p.tryNextNode(); time.Now().After(served) {
			served = time.Now()
		}
	}
	return []verify.Anomaly{anomaly("stuck", "no coordinator serves a %s group for a whole session after the outage: %v", p.kind.name, err)}
}
