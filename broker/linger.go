package broker

import (
	"context"
	"slices"
	"time"

	"github.com/oncelog/oncelog/internal/sleep"
)

// lingerTime is how long a stopping broker still responds after its handover. kafka-python learns of a
// new coordinator only from a request to the old one, and drops that request if it cannot connect
// (Sender._maybe_send_pending_request). So the time must cover the gap between two such requests of
// a busy producer: a short pause between transactions, or a Produce that follows its leader. Each
// attempt of that Produce, and each of its Metadata requests, can wait 100 ms (retry_backoff_ms).
// It must also cover the FindCoordinator that follows, because aiokafka's producer fails for good if
// that connection closes (Sender._find_coordinator). On a busy machine, all this can take a second.
const lingerTime = 1500 * time.Millisecond

// lingerPoll is the interval at which linger checks whether it can end early.
const lingerPoll = 5 * time.Millisecond

// linger keeps serving for lingerTime, so that busy clients get NOT_COORDINATOR or
// NOT_LEADER_OR_FOLLOWER instead of a refused connection. It returns earlier once no client is
// connected, the other brokers have no majority, or ctx is done.
func (b *core) linger(ctx context.Context) {
	end := time.Now().Add(lingerTime)
	for b.server.Connections() > 0 && b.othersHaveMajority() && sleep.For(ctx, lingerPoll) {
		if !time.Now().Before(end) {
			b.logger.Info("closing the remaining connections of clients", "connections", b.server.Connections(), "waited", lingerTime)
			return
		}
	}
}

// othersHaveMajority reports whether a majority of the metadata's voters remains without this
// broker, and without others that are stopping.
func (b *core) othersHaveMajority() bool {
	voters := b.metadata.Group().Voters()
	remaining := slices.DeleteFunc(slices.Clone(voters), func(node int32) bool {
		return node == b.nodeID() || !b.node.Hears(node) || b.node.IsStopping(node)
	})
	return len(remaining) > len(voters)/2
}

// isFencedOrStopping reports whether new partitions should avoid a broker. Metadata still lists a stopping broker, but a
// partition on it would soon be offline. Source: BrokerHeartbeatManager.UsableBrokerIterator.
func (b *core) isFencedOrStopping(node int32) bool {
	return b.member.Fenced(node) || b.node.IsStopping(node) || b.isClosing() && node == b.nodeID()
}
