package verify

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// upgraders is how many members the group has that changes its protocol.
const upgraders = 5

// upgradeStep is the time from one member's change of protocol to the next one's, at any pace.
const upgradeStep = 3 * time.Second

// usesNewProtocol says which protocol a member uses after so many steps. One after the other they
// change to the new protocol (KIP-848), and then back to the classic one.
func usesNewProtocol(member, steps int) bool { return (steps+upgraders-1-member)/upgraders%2 == 1 }

// upgrade consumes all topics as a member of a group whose members change their protocol one by one.
// Once the load is calm, each keeps the one that it has.
func (l *Load) upgrade(member int) func(ctx context.Context, process string) error {
	began := time.Now()
	return func(ctx context.Context, process string) error {
		now := func() bool { return usesNewProtocol(member, int(time.Since(began)/upgradeStep)) }
		modern := false
		return l.sessions(ctx, process, func(name string, one *life) error {
			if next := now(); next != modern && !l.calm.Load() {
				modern = next
				l.recorder.Add(Event{Kind: Mishap, Process: name, Value: ProtocolChange})
			}
			client, err := l.groupMember(one, name, modern)
			if err != nil {
				return err
			}
			one.adopt(client)
			for one.ctx.Err() == nil && (l.calm.Load() || now() == modern) {
				l.takeOnce(one.ctx, client, name)
			}
			return nil
		})
	}
}

// groupMember makes a client that tells which partitions it has.
func (l *Load) groupMember(one *life, session string, modern bool) (*kgo.Client, error) {
	tell := func(kind Kind) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, client *kgo.Client, moved map[string][]int32) {
			_, generation := client.GroupMetadata()
			for topic, partitions := range moved {
				for _, p := range partitions {
					l.recorder.Add(Event{Kind: kind, Process: session, Group: l.names.upgraded, Topic: topic, Partition: p, Generation: generation})
				}
			}
		}
	}
	options := append(l.member(one, l.names.upgraded, l.names.plain), kgo.ConsumeTopics(l.names.topics...), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(tell(Own)), kgo.OnPartitionsRevoked(tell(Disown)), kgo.OnPartitionsLost(tell(Disown)), kgo.Balancers(kgo.RangeBalancer()))
	if modern {
		options = append(options, kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()))
	}
	return kgo.NewClient(options...)
}

// takeOnce takes a few records, and commits that they are done. Until then, no rebalance takes
// their partitions away.
func (l *Load) takeOnce(ctx context.Context, client *kgo.Client, session string) {
	defer client.AllowRebalance()
	polling, cancel := context.WithTimeout(ctx, time.Second)
	fetches := client.PollRecords(polling, 200)
	cancel()
	if ctx.Err() != nil || fetches.NumRecords() == 0 {
		return
	}
	fetches.EachRecord(func(r *kgo.Record) {
		l.recorder.Add(Event{Kind: Take, Process: session, Group: l.names.upgraded, Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Value: string(r.Value)})
	})
	_ = l.commit(ctx, client, client.UncommittedOffsets()) // if it fails, the next member takes them again
}
