package diagnosis_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestARunningConsumerThatIsRemovedAgainAndAgain(t *testing.T) {
	for finding, c := range map[string]struct {
		remove  func(*member)
		advice  string
		hinders bool
	}{
		"timed out 2 times":             {func(*member) { time.Sleep(time.Minute) }, "heartbeat.interval.ms", true},
		"worker left the group 2 times": {func(m *member) { m.leave("consumer poll timeout has expired") }, "!nless the program", false},
		"left the group 2 times":        {func(m *member) { m.leave("") }, "Unless the program unsubscribes", false},
	} {
		withEvents(t, finding, func(s stage) {
			done := s.join("classic", "first")
			s.process(done, 9)
			done.Close()
			m := member{stage: s, client: s.client("worker", kgo.ConnIdleTimeout(10*time.Minute))}
			for range 2 {
				s.wantHealthy("!times")
				m.enter("orders")
				time.Sleep(5 * time.Second)
				c.remove(&m)
				time.Sleep(5 * time.Second)
			}
			if got := s.want(finding, c.advice).IsHindered(); got != c.hinders {
				s.Errorf("IsHindered is %t", got)
			}
			m.client.kill()
			time.Sleep(time.Second)
			s.wantHealthy("!times")
		})
	}
	for _, protocol := range protocols {
		withEvents(t, protocol+" restarts", func(s stage) {
			for range 3 {
				c := s.join(protocol, "worker")
				s.process(c, 3)
				c.kill()
				time.Sleep(50 * time.Second)
			}
			s.join(protocol, "worker")
			s.wantHealthy("!timed out")
		})
	}
}
