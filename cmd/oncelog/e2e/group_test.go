package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// beat sends a ConsumerGroupHeartbeat for a member of the group billing and returns the member's new epoch. With epoch
// 0 the member joins; otherwise it keeps its assignment.
func beat(t *testing.T, brokers, name string, epoch int32) int32 {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.ClientID(name))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	request.Group, request.MemberID, request.MemberEpoch = "billing", name, epoch
	if epoch == 0 {
		request.RebalanceTimeoutMillis, request.SubscribedTopicNames = 60000, []string{"orders"}
		request.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	answer, err := request.RequestWith(context.Background(), client)
	if err == nil {
		err = kerr.ErrorForCode(answer.ErrorCode)
	}
	if err != nil {
		t.Fatalf("heartbeat of %s: %v", name, err)
	}
	return answer.MemberEpoch
}

// The group commands show that a new member waits for partitions that another member still owns.
func TestGroupShowsWhoWaitsForWhom(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless", "--topic", "orders:2", "--set", "group.consumer.assignment.interval.ms=0")
	run := func(args ...string) string {
		t.Helper()
		code, out, errOut := execute(t, "", append(append([]string{"group"}, args...), "-b", p.Bootstrap)...)
		if code != cli.ExitOK {
			t.Fatalf("%v: exit %d, %s", args, code, errOut)
		}
		return out
	}
	epoch := beat(t, p.Bootstrap, "billing-1", 0)
	if code, _, errOut := execute(t, "2\n", "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatal(errOut)
	}
	if out := run("describe", "billing"); strings.Count(out, "billing-1") != 2 {
		t.Errorf("billing-1 is alone, and must have both partitions:\n%s", out)
	} else if strings.Contains(out, " -1 ") || strings.Count(out, " - ") != 4 {
		t.Errorf("the group has committed nothing, so each offset and lag must be a dash:\n%s", out)
	}
	beat(t, p.Bootstrap, "billing-2", 0)
	beat(t, p.Bootstrap, "billing-1", epoch)

	if out := run("list"); !strings.Contains(out, "consumer  consumer") || !strings.Contains(out, "Reconciling") {
		t.Errorf("the type and the state are missing:\n%s", out)
	}
	out := run("members", "billing", "-o", "json")
	var members []admin.MemberRow
	if err := json.Unmarshal([]byte(out), &members); err != nil || len(members) != 2 {
		t.Fatalf("%v in %s", err, out)
	}
	first, second := members[0], members[1]
	if len(first.Assigned) != 2 || len(first.GivesUp) != 1 || len(first.WaitsFor) != 0 || first.MemberAt != epoch {
		t.Errorf("billing-1 must give up one of two partitions in epoch %d: %+v", epoch, first)
	}
	if len(second.Assigned) != 0 || len(second.WaitsFor) != 1 || second.WaitsFor[0].Member != "billing-1" || second.MemberAt != second.Epoch || second.Epoch <= epoch {
		t.Errorf("billing-2 must wait for billing-1 in the newest epoch: %+v", second)
	}
	var moving []string
	for _, p := range first.GivesUp {
		moving = append(moving, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
	}
	if out := run("members", "billing"); !strings.Contains(out, strings.Join(moving, ",")+" of billing-1") {
		t.Errorf("it is not shown what billing-2 waits for:\n%s", out)
	}
	if out := run("lag", "billing", "-o", "json"); strings.Count(out, `"moves_to":"billing-2"`) != 1 || !strings.Contains(out, `"type":"consumer"`) {
		t.Errorf("one partition must move to billing-2:\n%s", out)
	}
}
