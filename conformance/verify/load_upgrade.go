package verify

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// upgraders is the number of members in the group that changes its protocol.
const upgraders = 5

// upgradeStep is the time from one member's change of protocol to the next one's, at any pace.
const upgradeStep = 3 * time.Second

// usesNewProtocol reports whether the group member with the given index uses the new group protocol (KIP-848) after
// that many steps of a rolling upgrade. The members switch to it one per step, then back to the classic protocol, and
// so on.
func usesNewProtocol(member, steps int) bool { return (steps+upgraders-1-member)/upgraders%2 == 1 }

// upgrade returns a function that consumes all topics as the given member of a group whose members switch between the
// classic and the KIP-848 protocol one by one. After Calm has ended fault injection, each member keeps its current
// protocol.
func (l *Load) upgrade(member int) func(ctx context.Context, process string) error {
	began := time.Now()
	return func(ctx context.Context, process string) error {
		now := func() bool { return usesNewProtocol(member, int(time.Since(began)/upgradeStep)) }
		modern := false
		return l.sessions(ctx, process, func(name string, sess *clientSession) error {
			if next := now(); next != modern && !l.calm.Load() {
				modern = next
				l.recorder.Add(Event{Kind: Mishap, Process: name, Value: ProtocolChange})
			}
			client, err := l.groupMember(sess, name, modern)
			if err != nil {
				return err
			}
			sess.setClient(client)
			for sess.ctx.Err() == nil && (l.calm.Load() || now() == modern) {
				l.takeOnce(sess.ctx, client, name)
			}
			return nil
		})
	}
}

// groupMember creates a member of the consumer group that tests protocol changes, using KIP-848 if modern is set and
// otherwise the classic protocol. The client records Own and Disown events when it gains and loses partitions.
func (l *Load) groupMember(sess *clientSession, session string, modern bool) (*kgo.Client, error) {
	record := func(kind Kind) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, client *kgo.Client, moved map[string][]int32) {
			_, generation := client.GroupMetadata()
			for topic, partitions := range moved {
				for _, p := range partitions {
					l.recorder.Add(Event{Kind: kind, Process: session, Group: l.names.upgraded, Topic: topic, Partition: p, Generation: generation})
				}
			}
		}
	}
	options := append(l.member(sess, l.names.upgraded, l.names.plain), kgo.ConsumeTopics(l.names.topics...), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(record(Own)), kgo.OnPartitionsRevoked(record(Disown)), kgo.OnPartitionsLost(record(Disown)), kgo.Balancers(kgo.RangeBalancer()))
	if modern {
		options = append(options, kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()))
	}
	return kgo.NewClient(options...)
}

// takeOnce polls up to 200 records, adds each delivery to the history as a Take event, and commits their offsets.
// Rebalances are blocked until it returns.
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
	_ = l.commit(ctx, client, client.UncommittedOffsets()) // if it fails, the next member receives them again
}
