package e2e

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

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
