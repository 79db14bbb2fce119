package e2e

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/testkit/logread"
)

func TestSaveRetriesAndWritesEachLineOnce(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--faults", "--port", "0", "--console-port", "0", "--topic", "orders:1", "--topic", "payments:1")
	if code, _, errOut := execute(t, strings.Repeat("order\n", 500), "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatal(errOut)
	}
	code, want, errOut := execute(t, "", "save", "-b", p.Bootstrap)
	if code != cli.ExitOK {
		t.Fatal(errOut)
	}
	if got := runWithFault(t, p, "error api=Fetch topic=payments code=LEADER_NOT_AVAILABLE", "save"); got != want {
		t.Errorf("saved %d lines, want the same %d as without the fault", strings.Count(got, "\n"), strings.Count(want, "\n"))
	}
}

func TestSaveTakesAMissingLeaderAsTransient(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless")
	client, err := kgo.NewClient(kgo.SeedBrokers(p.Bootstrap))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, leader := range []int32{-1, 7} {
		topic := kadm.TopicDetail{Topic: "orders", Partitions: kadm.PartitionDetails{0: {Topic: "orders", Leader: leader}}}
		if _, err := logread.Records(t.Context(), client, topic, 0, 0, nil); !cli.IsTransient(err) {
			t.Errorf("leader %d: %v, want an error that is retried", leader, err)
		}
	}
}
