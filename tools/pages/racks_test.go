package pages

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The console page shows that a consumer reads from the follower in its rack, from the leader while that follower is
// isolated, and from the follower again once it is reconnected.
func TestThePageShowsFromWhichBrokerAConsumerReads(t *testing.T) {
	t.Parallel()
	tb, b := watch(t, "--faults", "--brokers", "3", "--racks", "a,b,c")
	send(tb.ctx, t, producer(t, b, "shop"), "tea")
	follower := tb.leader(t)%3 + 1
	rack := string(rune('a' + follower - 1))
	consumer := producer(t, b, "billing", kgo.ConsumeTopics(topic), kgo.Rack(rack), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	const shown = `[...document.querySelectorAll('[data-partition="orders-0"] [data-reader]')].map(e => e.innerText).join()`
	inRack := fmt.Sprintf(`%s.startsWith('billing (rack %s) reads from broker %d, ')`, shown, rack, follower)
	tb.until(t, patience, "the consumer in its rack", inRack)
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "racks.png"))
	tb.on(t, follower, "Isolate")
	tb.until(t, patience, "the consumer at the leader", fmt.Sprintf(`/^billing [^,]* broker [^%d], the leader$/.test(%s)`, follower, shown))
	tb.on(t, follower, "Reconnect")
	tb.until(t, patience, "the consumer in its rack again", inRack)
	consumer.Close()
	tb.until(t, patience, "no consumer", shown+` === ''`)
	tb.quiet(t)
}
