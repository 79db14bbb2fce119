//go:build unix

package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestClear(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{"--faults", "--brokers 3 --processes"} {
		t.Run(flags, func(t *testing.T) {
			t.Parallel()
			p := start(t, append(strings.Fields("dev --port 0 --console-port 0 --topic orders"), strings.Fields(flags)...)...)
			member, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(p.Bootstrap, ",")...),
				kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
			if err != nil {
				t.Fatal(err)
			}
			defer member.Close()
			for _, step := range []struct {
				args        string
				code        int
				out, errOut string
			}{
				{"wait group billing --members 1", cli.ExitOK, "", ""},
				{"produce orders", cli.ExitOK, "", ""},
				{"produce orders", cli.ExitOK, "", ""},
				{"clear orders", cli.ExitUsage, "", "orders"},
				{"clear", cli.ExitOK, "Deleted the records of all topics.\n", "note: group billing had not committed all records of orders-0"},
				{"produce orders", cli.ExitOK, "", ""},
				{"consume orders -e -f %o.", cli.ExitOK, "2.", ""},
				{"why orders:0@1", cli.ExitOK, "a clear deleted offsets 0-1 of orders-0", ""},
			} {
				code, out, errOut := execute(t, "a\n", append(strings.Fields(step.args), "-b", p.Bootstrap)...)
				if code != step.code || !strings.Contains(out, step.out) || !strings.Contains(errOut, step.errOut) {
					t.Errorf("%s: exit %d, %q, %q; want %d, %q, %q", step.args, code, out, errOut, step.code, step.out, step.errOut)
				}
			}

			response, err := http.Post(p.Console+"/api/clear?topic=orders", "", nil)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if _, out, _ := execute(t, "", "consume", "orders", "-e", "-f", "%o.", "-b", p.Bootstrap); response.StatusCode != 400 || out != "2." {
				t.Errorf("a clear with a parameter: %s, and the offsets %q are left", response.Status, out)
			}
			stopCleanly(t, p)
		})
	}
}
