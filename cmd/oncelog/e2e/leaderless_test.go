package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/sharegroup"
	"github.com/oncelog/oncelog/replication/shard"
	"github.com/oncelog/oncelog/testkit/console"
)

// An illCluster has three brokers. Broker 1 has the only replica of a partition of orders, and of each coordinator's topic.
type illCluster struct {
	*testing.T
	*process
	// names replaces placeholders. BAD and GOOD are partitions of orders on broker 1 and on another broker. The groups
	// LOSTGROUP and KEPTGROUP, and the ids LOSTID and KEPTID, have their coordinators there. WORKERS is a share group.
	names *strings.Replacer
}

func startIllCluster(t *testing.T) *illCluster {
	args := []string{"dev", "--brokers", "3", "--faults", "--port", "0", "--console-port", "0"}
	for setting := range strings.FieldsSeq(`offsets.topic.replication.factor=1 offsets.topic.num.partitions=3
		transaction.state.log.replication.factor=1 transaction.state.log.num.partitions=3 transaction.state.log.min.isr=1
		share.coordinator.state.topic.num.partitions=1 group.share.assignment.interval.ms=0`) {
		args = append(args, "--set", setting)
	}
	c := &illCluster{T: t, process: start(t, args...), names: strings.NewReplacer()}
	c.must("", "topic create orders --partitions 3 --replicas 1")
	for p := range 3 {
		c.must("a\n", fmt.Sprintf("produce orders -p %d --txn first", p))
	}
	c.must("", "consume orders --group first --exit-at-end")
	bad, good := c.ledBy1("orders")
	lostGroup, keptGroup := c.keys("g", "__consumer_offsets")
	lostID, keptID := c.keys("t", "__transaction_state")
	_, workers := c.keys("s", "__consumer_offsets")
	c.names = strings.NewReplacer("BAD", fmt.Sprint(bad), "GOOD", fmt.Sprint(good), "WORKERS", workers,
		"LOSTGROUP", lostGroup, "KEPTGROUP", keptGroup, "LOSTID", lostID, "KEPTID", keptID)
	c.must("", "consume orders --group LOSTGROUP --exit-at-end")
	c.must("", "consume orders --group KEPTGROUP --exit-at-end")
	if err := sharegroup.Configure(t.Context(), c.client(), workers, map[string]string{sharegroup.OffsetReset: "earliest"}); err != nil {
		t.Fatal(err)
	}
	c.must("", "consume orders --share WORKERS --count 3")
	for _, id := range []string{lostID, keptID} {
		producer := c.client(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: good}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func (c *illCluster) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(c.Bootstrap, ",")[1:]...))...)
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(client.Close)
	return client
}

// run returns the exit code of a command, and its standard output followed by its standard error.
func (c *illCluster) run(stdin, command string) (code int, output string) {
	code, out, errOut := execute(c.T, stdin, append(strings.Fields(c.names.Replace(command)), "-b", c.Bootstrap)...)
	return code, out + errOut
}

func (c *illCluster) must(stdin, command string) {
	c.Helper()
	if code, output := c.run(stdin, command); code != cli.ExitOK {
		c.Fatalf("%s: exit %d, %s", command, code, output)
	}
}

// ledBy1 returns a partition whose replica is on broker 1, and one whose replica is not.
func (c *illCluster) ledBy1(topic string) (on, other int32) {
	var rows []admin.PartitionRow
	untilLed(c.T, c.process, &rows, func() bool { return len(rows) == 3 }, "topic", "describe", topic)
	on = int32(slices.IndexFunc(rows, func(p admin.PartitionRow) bool { return p.Replicas[0] == 1 }))
	if on < 0 {
		c.Fatalf("broker 1 has no partition of %s: %+v", topic, rows)
	}
	return on, (on + 1) % 3
}

// keys returns a name whose coordinator is broker 1, and one whose coordinator is another broker.
func (c *illCluster) keys(prefix, topic string) (lost, kept string) {
	on, other := c.ledBy1(topic)
	names := map[int32]string{}
	for i := 0; len(names) < 3; i++ {
		name := fmt.Sprint(prefix, i)
		names[shard.PartitionFor(name, 3)] = name
	}
	return names[on], names[other]
}

// awaitNoLeader waits until both other brokers have left broker 1 out of their metadata.
func (c *illCluster) awaitNoLeader() {
	for _, other := range strings.Split(c.Bootstrap, ",")[1:] {
		var status admin.ClusterStatus
		one := &process{Bootstrap: other}
		untilExit(c.T, one, cli.ExitFailed, &status, func() bool {
			return len(status.Leaderless) == 3 && len(status.Brokers) == 3 && status.Brokers[0].Fenced
		}, "cluster", "status")
	}
}

// leaderlessCases lists what commands print in an illCluster whose broker 1 is gone. The patterns apply to single lines.
var leaderlessCases = []struct {
	command string
	code    int
	want    []string
	never   string
}{
	{"topic describe orders", 4, []string{`^orders BAD - - \[1\] \[\] - - -$`, `^orders GOOD [23] .* 0 2 4$`, `orders-BAD has no leader`}, ""},
	{"topic describe orders -o json", 4, []string{`"partition":BAD,"leader":-1,[^}]*"high_watermark":-1`, `"high_watermark":4`}, ""},
	{"topic list", 0, []string{`^orders 3 1 `}, ""},
	{"cluster status", 1, []string{`^without leader: 3 `, `^oncelog: .*; start or reconnect `}, ""},
	{"group describe KEPTGROUP", 4, []string{` orders BAD [12] - - `, ` orders GOOD [12] 4 [23] `, `not known: orders-BAD has no leader`}, ""},
	{"group describe KEPTGROUP -o json", 4, []string{`"partition":BAD,[^}]*"end_offset":-1,"lag":-1`, `orders-BAD has no leader`}, ""},
	{"group describe LOSTGROUP", 4, []string{`describe LOSTGROUP: `, `__consumer_offsets-\d has no leader`}, "^GROUP"},
	{"group describe KEPTGROUP LOSTGROUP", 4, []string{`^KEPTGROUP Empty orders GOOD `, `describe LOSTGROUP: `}, ""},
	{"group describe WORKERS", 4, []string{` orders BAD \S+ - `, ` orders GOOD \S+ 4 `, `orders-BAD has no leader`}, ""},
	{"group members KEPTGROUP LOSTGROUP", 4, []string{`^GROUP TYPE`, `describe LOSTGROUP: `}, ""},
	{"group list --lag", 4, []string{
		`^KEPTGROUP .* \?$`, `: some groups may be missing: __consumer_offsets-\d has no leader`, `the lag of .*KEPTGROUP.* is not known`,
	}, "lag is not"},
	{"group list", 4, []string{`^KEPTGROUP `, `: some groups may be missing: `}, "^LOSTGROUP"},
	{"txn list", 4, []string{`^KEPTID Ongoing `, `: some transactional ids may be missing: __transaction_state-\d has no leader`}, ""},
	{"txn describe KEPTID LOSTID", 4, []string{`^KEPTID Ongoing `, `describe LOSTID: `, `__transaction_state-\d has no leader`}, ""},
	{"txn find-hanging", 4, []string{`^0 of 1 open`, `not all transactions were checked: .* no leader`}, ""},
	{"txn find-hanging orders:GOOD", 4, []string{`^0 of 1 open`, `__transaction_state-\d has no leader`}, "no coordinator has it"},
	{"txn abort orders:GOOD --start-offset 2", 1, []string{`__transaction_state-\d has no leader`}, "aborted"},
	{"why", 4, []string{
		`orders-BAD takes no records`, `some groups is not known: __consumer_offsets-\d has no leader`,
		`group KEPTGROUP is not known: orders-BAD has no leader`, `oldest open transaction that is known is that of KEPTID`,
	}, "shard errors|no coordinator knows"},
	{"why --group LOSTGROUP", 4, []string{`group LOSTGROUP has no coordinator`}, "does not exist"},
}

func TestToolsShowTheRestWithoutALeader(t *testing.T) {
	if testing.Short() {
		t.Skip("the commands wait for an election")
	}
	t.Parallel()
	for _, act := range []string{"kill", "pause", "isolate"} {
		t.Run(act, func(t *testing.T) {
			t.Parallel()
			c := startIllCluster(t)
			c.must("", "cluster "+act+" 1 --dir "+c.LogDirs)
			c.awaitNoLeader()
			var commands sync.WaitGroup
			for _, test := range leaderlessCases {
				commands.Go(func() { c.expect(test.command, test.code, test.want, test.never) })
			}
			commands.Wait()
			c.expectWarnings()
		})
	}
}

func (c *illCluster) expect(command string, wantCode int, want []string, never string) {
	const timeout = 30 * time.Second
	began := time.Now()
	code, output := c.run("", fmt.Sprint(command, " --timeout ", timeout))
	if took := time.Since(began); code != wantCode || took >= timeout {
		c.Errorf("%s: exit %d after %v, want %d before the timeout\n%s", command, code, took, wantCode, output)
	}
	output = regexp.MustCompile(" +").ReplaceAllString(output, " ")
	matches := func(pattern string) bool {
		return regexp.MustCompile("(?m)" + c.names.Replace(pattern)).MatchString(output)
	}
	for _, pattern := range want {
		if !matches(pattern) {
			c.Errorf("%s: want %q in\n%s", command, c.names.Replace(pattern), output)
		}
	}
	if never != "" && matches(never) {
		c.Errorf("%s: want no %q in\n%s", command, never, output)
	}
}

func (c *illCluster) expectWarnings() {
	response, err := http.Get(c.Console + "/api/state")
	if err != nil {
		c.Fatal(err)
	}
	defer response.Body.Close()
	var state console.State
	if err := json.NewDecoder(response.Body).Decode(&state); err != nil {
		c.Fatal(err)
	}
	for _, want := range []string{"some groups may be missing: ", "some transactional ids may be missing: "} {
		if !strings.Contains(strings.Join(state.Warnings, "\n"), want) {
			c.Errorf("the console warns %q, want %q", state.Warnings, want)
		}
	}
}
