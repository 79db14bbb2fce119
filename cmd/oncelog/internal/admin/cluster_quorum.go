package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/transient"
)

// awaitQuorum returns the state of the metadata quorum from the first broker that reaches its leader.
// While most brokers respond, it waits up to election for a leader.
func (s *ClusterStatus) awaitQuorum(
	ctx context.Context, client *kgo.Client, election time.Duration,
) (state kmsg.DescribeQuorumResponseTopicPartition, err error) {
	responding := slices.DeleteFunc(slices.Clone(s.Brokers), func(b clusterBroker) bool { return slices.Contains(s.Silent, b.ID) })
	var asked []kmsg.Requestor
	for _, b := range responding {
		asked = append(asked, client.Broker(int(b.ID)))
	}
	if len(asked) == 0 { // no advertised address can be reached
		asked = append(asked, client)
	}
	end := time.Now().Add(election)
	mayElect := func(err error) bool {
		return isWithoutLeader(err) && 2*len(responding) > len(s.Brokers) && time.Now().Before(end)
	}
	err = transient.RetryIf(ctx, mayElect, func() (last error) {
		for _, broker := range asked {
			resp, err := describeQuorum(ctx, broker)
			if err == nil {
				state = resp.Topics[0].Partitions[0]
				return nil
			}
			last = err
		}
		return last
	})
	return state, err
}

// isWithoutLeader reports whether the error of DescribeQuorum means that the leader of the metadata
// was not reached. Other errors are those of a missing API or permission.
func isWithoutLeader(err error) bool {
	return cli.IsTransient(err) || errors.Is(err, context.DeadlineExceeded)
}

// checkVoters sets NoMajority if at least half of the voters are brokers that are fenced or do not
// respond. Their leader may not have noticed that yet.
func (s *ClusterStatus) checkVoters(state kmsg.DescribeQuorumResponseTopicPartition) {
	var down []int32
	for _, b := range s.Brokers {
		isVoter := b.Quorum == "voter" || b.Quorum == "leader"
		if isVoter && (b.Fenced || slices.Contains(s.Silent, b.ID)) {
			down = append(down, b.ID)
		}
	}
	if len(down) > 0 && 2*len(down) >= len(state.CurrentVoters) {
		s.NoMajority = fmt.Sprintf("of its %d voters, the brokers %v do not respond; start or reconnect them", len(state.CurrentVoters), down)
	}
}
