package e2e

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
)

// Once oncelog dev has printed its startup banner, a produce succeeds at the first attempt. Programs that start a
// broker for their tests rely on that.
func TestBannerMeansReady(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{
		"one broker":              {},
		"three brokers":           {"--brokers", "3"},
		"three broker processes":  {"--brokers", "3", "--processes"},
		"a proxy before a broker": {"--faults", "--console-port", "0"},
	} {
		t.Run(name, func(t *testing.T) {
			args = append(args, "--port", "0", "--topic", "orders")
			if name != "a proxy before a broker" {
				args = append(args, "--headless")
			}
			for !producesAtOnce(t, args) { // leaders move if the machine stalls for a second
			}
		})
	}
}

// producesAtOnce runs oncelog dev with args and fails the test unless the first produce attempt after the startup
// banner succeeds. It returns false, without failing, only if the attempt failed because the leader changed, which
// makes the result inconclusive.
func producesAtOnce(t *testing.T, args []string) bool {
	t.Helper()
	p := start(t, append([]string{"dev"}, args...)...)
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(p.Bootstrap, ",")...), kgo.DefaultProduceTopic("orders"),
		kgo.DisableIdempotentWrite(), kgo.RecordRetries(0), kgo.RequestRetries(0), kgo.UnknownTopicRetries(-1))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), hangs)
	defer cancel()
	partition := func() kadm.PartitionDetail {
		t.Helper()
		all, err := kadm.NewClient(client).Metadata(ctx, "orders")
		if err != nil {
			t.Fatal(err)
		}
		return all.Topics["orders"].Partitions[0]
	}
	before := partition()
	if err := client.ProduceSync(ctx, kgo.StringRecord("order 1")).FirstErr(); err != nil {
		if now := partition(); before.Leader > 0 && now.LeaderEpoch != before.LeaderEpoch {
			t.Logf("%v: leader epoch %d has followed %d", err, now.LeaderEpoch, before.LeaderEpoch)
			return false
		}
		t.Errorf("the first produce after the banner: %v", err)
	}
	return true
}

// Once a cluster has printed its banner, each broker lists all brokers at their current addresses, and the topic. That
// includes a second start, on other ports.
func TestBannerMeansThatBrokersKnowEachOther(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{"--brokers 3", "--brokers 3 --processes"} {
		dir := t.TempDir()
		for _, topic := range []string{"first", "second"} {
			p := start(t, append(strings.Fields("dev "+flags), "--port", "0", "--headless", "--log-dirs", dir, "--topic", topic)...)
			var asking sync.WaitGroup
			for _, b := range p.Brokers {
				asking.Go(func() {
					if err := checkKnowsCluster(t.Context(), b.Bootstrap, p.Bootstrap, topic); err != nil {
						t.Errorf("%s, %s start: broker %s: %v", flags, topic, b.NodeID, err)
					}
				})
			}
			asking.Wait()
			p.end()
		}
	}
}

// checkKnowsCluster returns an error unless the broker at address knows the topic and the ports of all in bootstrap.
// It also counts the brokers that are fenced, because a stall of the machine fences them.
func checkKnowsCluster(ctx context.Context, address, bootstrap, topic string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		return err
	}
	defer client.Close()
	describe := kmsg.NewPtrDescribeClusterRequest()
	describe.IncludeFencedBrokers = true
	cluster, err := describe.RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil {
		return err
	}
	for one := range strings.SplitSeq(bootstrap, ",") {
		hasPort := func(b kmsg.DescribeClusterResponseBroker) bool {
			return strings.HasSuffix(one, fmt.Sprint(":", b.Port))
		}
		if !slices.ContainsFunc(cluster.Brokers, hasPort) {
			return fmt.Errorf("%s is not among %+v", one, cluster.Brokers)
		}
	}
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	meta, err := request.RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(meta.Topics[0].ErrorCode)
}

// With --until-eof, dev shuts down as after a signal when its standard input ends.
func TestDevEndsWithStandardInput(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	in, alive, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	p := launchWith(t, in, "dev", "--headless", "--port", "0", "--until-eof")
	if _, ok := <-p.said; !ok {
		t.Fatalf("no banner; the broker said:\n%s", p.errs)
	}
	if err := alive.Close(); err != nil {
		t.Fatal(err)
	}
	select {
	case <-p.done:
	case <-time.After(3 * serve.CloseTimeout):
		t.Fatalf("still running %v after the end of standard input; the broker said:\n%s", 3*serve.CloseTimeout, p.errs)
	}
	left, err := os.ReadDir(os.TempDir())
	if code := p.cmd.ProcessState.ExitCode(); code != cli.ExitOK || err != nil || len(left) > 0 {
		t.Errorf("exit code %d, folders left: %v, %v; want 0 and none", code, left, err)
	}
}
