package check

import (
	"bytes"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestWorkloadsThatNeedNewerVersionsDoNotRun(t *testing.T) {
	t.Parallel()
	const (
		none            = "no workload can run"
		noTransactions  = "try --workload idem,churn"
		noGroups        = "try --workload bank,idem,fence,abort"
		noStableOffsets = "try --workload bank,idem,fence,abort,churn"
		all             = "try --workload append,bank,etl,idem,fence,abort,churn"
	)
	for _, c := range []struct {
		key              kmsg.Key
		newest           int16
		tv1              bool
		workload, advice string
	}{
		{kmsg.Produce, 2, true, "idem", none},
		{kmsg.ListOffsets, 0, true, "idem", none},
		{kmsg.ListOffsets, 1, true, "abort", noTransactions},
		{kmsg.Fetch, 3, true, "bank", noTransactions},
		{kmsg.OffsetFetch, 0, true, "churn", noGroups},
		{kmsg.OffsetCommit, 0, true, "churn", "try --workload append,bank,etl,idem,fence,abort"},
		{kmsg.OffsetFetch, 6, true, "append", noStableOffsets},
		{kmsg.OffsetFetch, 6, true, "etl", noStableOffsets},
		{kmsg.TxnOffsetCommit, 2, true, "etl", "try --workload append,bank,idem,fence,abort,churn"},
		{kmsg.ConsumerGroupHeartbeat, 0, false, "upgrade", all},
		{kmsg.ShareFetch, 0, false, "share", all},
		{kmsg.Produce, 11, false, "fence", noTransactions},
		{kmsg.EndTxn, 4, false, "bank", noTransactions},
		{kmsg.TxnOffsetCommit, 4, false, "append", noStableOffsets},
	} {
		t.Run(fmt.Sprintf("%s v%d, %s", c.key.Name(), c.newest, c.workload), func(t *testing.T) {
			says := fmt.Sprintf("need %s v%d, which the broker does not offer; %s\n", c.key.Name(), c.newest+1, c.advice)
			youngBroker{newest: upTo{c.key: c.newest}, tv1: c.tv1}.wantRun(t, "-w "+c.workload, cli.ExitIncomplete, says)
		})
	}
}

// The versions are those of Kafka 0.11. ListTransactions stays, because the run would otherwise wait for --settle.
func TestABrokerWithOldVersionsIsJudged(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a load in real time")
	}
	t.Parallel()
	old := youngBroker{tv1: true, newest: upTo{
		kmsg.Produce: 3, kmsg.Fetch: 5, kmsg.ListOffsets: 2, kmsg.Metadata: 4, kmsg.OffsetCommit: 3, kmsg.OffsetFetch: 3,
		kmsg.FindCoordinator: 1, kmsg.JoinGroup: 2, kmsg.Heartbeat: 1, kmsg.LeaveGroup: 1, kmsg.SyncGroup: 1, kmsg.CreateTopics: 2,
		kmsg.DeleteTopics: 1, kmsg.InitProducerID: 0, kmsg.AddPartitionsToTxn: 0, kmsg.EndTxn: 0,
	}, lacks: []kmsg.Key{kmsg.OffsetForLeaderEpoch, kmsg.DeleteGroups}}
	for flags, within := range map[string]time.Duration{"": 67 * time.Second, "--settle 30s": 32 * time.Second} {
		t.Run(flags, func(t *testing.T) {
			t.Parallel()
			file := old.wantRun(t, "-w bank,churn --zombies 0 --lifetime 0 --duration 3s "+flags, cli.ExitOK, "anomalies  0")
			history, err := os.ReadFile(file)
			for _, part := range []string{`"request":"ListOffsets before v5"`, fmt.Sprintf(`"within":%d`, within)} {
				if err != nil || !bytes.Contains(history, []byte(part)) {
					t.Errorf("the history lacks %s: %v", part, err)
				}
			}
		})
	}
}
