package e2e

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

func TestProduceWritesWhatTheTopicAccepts(t *testing.T) {
	t.Parallel()
	line := func(size int) string { return strings.Repeat("x", size) + "\n" }
	large, noise := line(2_000_000), ""
	for range 200 {
		noise += rand.Text()
	}
	for name, c := range sweep.Map("a new topic", map[string]struct {
		limit     int // of the topic; 0 lets the command create it with the broker's limit of 3 MB
		in, flags string
		refusal   string // if not empty, only the records around c.in are stored
	}{
		"a new topic":              {0, large, "", ""},
		"above the broker's limit": {5_000_000, line(4_000_000), "", ""},
		"a transaction":            {0, large + large, "--txn t", ""},
		"the last byte":            {2_000_074, large, "", ""},
		"one byte more":            {2_000_073, large, "", "line 2: MESSAGE_TOO_LARGE"},
		"many small records":       {1000, strings.Repeat(line(50), 500), "-H a=b -k c", ""},
		"many usual records":       {1_048_588, strings.Repeat(line(1000), 3000), "", ""},
		"fits if compressed":       {100_000, large, "-z zstd", ""},
		"too large if compressed":  {1000, noise + "\n", "-z gzip", "line 2: MESSAGE_TOO_LARGE"},
		"too large":                {1_500_000, large, "", "max.message.bytes, which is 1500000"},
		"too large for a new one":  {0, line(4_000_000), "", "max.message.bytes, which is 3000000"},
	}) {
		t.Run(name, func(t *testing.T) {
			address := inProcess(t, map[string]string{"message.max.bytes": "3000000"})
			w := withSchemas{t, &process{}}
			w.p.Bootstrap = address
			if c.limit > 0 {
				w.run("", fmt.Sprintf("topic create t --config max.message.bytes=%d", c.limit))
			}
			want, wantCode := "a\n"+c.in+"b\n", cli.ExitOK
			code, _, errOut := execute(t, want, append(strings.Fields(c.flags), "produce", "t", "-b", address)...)
			if c.refusal != "" {
				want, wantCode = "a\nb\n", cli.ExitFailed
			}
			if code != wantCode || !strings.Contains(errOut, c.refusal) {
				t.Errorf("exit %d, %s", code, errOut)
			}
			if got, _ := w.run("", `consume t --exit-at-end --format %v\n`); got != want {
				t.Errorf("the topic has %d bytes, want %d", len(got), len(want))
			}
		})
	}
}
