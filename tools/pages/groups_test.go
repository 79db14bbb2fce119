package pages

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// beat sends a ConsumerGroupHeartbeat for the member name of the group billing, and returns the member's new epoch. The
// member joins if epoch is 0, and otherwise keeps its assignment.
func beat(t *testing.T, tb *tab, b broker, name string, epoch int32) int32 {
	t.Helper()
	request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	request.Group, request.MemberID, request.MemberEpoch = "billing", name, epoch
	if epoch == 0 {
		request.RebalanceTimeoutMillis, request.SubscribedTopicNames = 60000, []string{topic}
		request.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	answer, err := request.RequestWith(tb.ctx, producer(t, b, name))
	if err == nil {
		err = kerr.ErrorForCode(answer.ErrorCode)
	}
	if err != nil {
		t.Fatalf("heartbeat of %s: %v", name, err)
	}
	return answer.MemberEpoch
}

// When a second member joins a consumer group whose first member owns all partitions, the console page says for which
// partition it waits and who must give it up.
func TestAGroupShowsWhoWaitsForWhom(t *testing.T) {
	t.Parallel()
	b := dev(t, "--topic", topic+":2", "--set", "group.consumer.assignment.interval.ms=0")
	tb := open(t, browse(t), b.HTTP+"#view=logs", looks[2])
	epoch := beat(t, tb, b, "billing-1", 0)
	tb.until(t, patience, "epoch", `document.querySelector('[data-group="billing"]')?.innerText.includes('Stable, epoch 2')`)
	beat(t, tb, b, "billing-2", 0)
	beat(t, tb, b, "billing-1", epoch)
	tb.until(t, patience, "the sentence", `/^billing-2 waits for orders-\d, which billing-1 still has to give up$/.test(document.querySelector('.waits')?.innerText)`)
	tb.judge(t)
	tb.quiet(t)
}
