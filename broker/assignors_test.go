package broker_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// group.consumer.assignors may name an assignor by its Kafka class: with RangeAssignor first, a group's partitions are
// assigned by range.
func TestAssignorIsNamedByItsClass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := client(t, brokertest.Start(t, brokertest.Options{Properties: map[string]string{
			"group.consumer.assignors": "org.apache.kafka.coordinator.group.assignor.RangeAssignor, uniform",
		}}))
		members := map[string]*scenarioMember{}
		run := func(name string, args map[string]string) string {
			return groupScenario{T: t, c: c, members: members, name: name, args: args}.run([]string{name})
		}
		run("coordinator", map[string]string{"0": "g"})
		run("beat", map[string]string{"0": "g", "1": "a", "epoch": "0", "topics": "orders"})
		if got := run("describe", map[string]string{"0": "g"}); !strings.Contains(got, "by range") {
			t.Errorf("the group's partitions are not assigned by range:\n%s", got)
		}
	})
}
