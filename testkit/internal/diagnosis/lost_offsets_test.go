package diagnosis_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestDeliveriesAreNotComparedWithOffsetsThatWereLost(t *testing.T) {
	for name, lose := range map[string]func(stage){
		"deleted": func(s stage) {
			_, err := kadm.NewClient(s.tool).DeleteGroup(s.Context(), "billing")
			s.must(err)
		},
		"expired": func(s stage) {
			forever := []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}
			_, err := kadm.NewClient(s.tool).AlterTopicConfigs(s.Context(), forever, "orders")
			s.must(err)
			s.must(s.server.Clock(s.Context(), 8*24*time.Hour))
		},
	} {
		readAndLose := func(s stage) {
			c := s.join("classic", "worker")
			s.process(c, 9)
			c.Close()
			lose(s)
			time.Sleep(time.Second)
		}
		withEvents(t, name+", latest", func(s stage) {
			readAndLose(s)
			s.join("classic", "worker", kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
			s.want("it had no committed offset for orders-0, and began at offset 9", "!has not committed past", "!check that it commits")
		})
		withEvents(t, name+" after each run", func(s stage) {
			for range 4 {
				readAndLose(s)
			}
			s.join("classic", "worker")
			s.wantHealthy("worker was sent offset 0 of orders-0", "!times")
		})
		withEvents(t, name+", and then stuck", func(s stage) {
			readAndLose(s)
			for range 3 {
				s.join("classic", "worker").Close()
			}
			s.want("stuck at offset 0 of orders-0, which it was sent 3 times")
		})
		withEvents(t, name+", and then stuck without a lookup", func(s stage) {
			readAndLose(s)
			m := member{stage: s, client: s.client("worker")}
			m.enter("orders")
			m.fetch(1)
			for range 2 { // the lookup of a diagnosis does not change the next one
				time.Sleep(time.Second)
				s.wantTimeout("orders", "worker was sent offset 0 of orders-0", "!was not sent")
			}
			for range 8 {
				m.fetch(1)
				time.Sleep(time.Second)
			}
			for range 2 {
				s.want("stuck at offset 0 of orders-0, which it was sent 9 times")
			}
		})
	}
}
