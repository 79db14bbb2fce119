//go:build unix

package e2e

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
)

func TestACommandSaysWhatItWaitsForAfterAnInterrupt(t *testing.T) {
	long(t)
	t.Parallel()
	for line, rule := range map[string]string{
		"consume orders --group billing":      "api=OffsetCommit",
		"bench produce --rate 50 --warmup 0s": "api=Produce nth=3",
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			dev := newChanger(t, "--faults", "--topic", "orders:1")
			dev.run("a\n", "produce", "orders")
			dev.fault("add lose-response then=hang times=all " + rule)
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			// The end of the broker lets the command end.
			errOut := &watchedLines{text: "a second Ctrl-C ends the command", found: sync.OnceFunc(dev.kill)}
			var running sync.WaitGroup
			running.Go(func() {
				run(ctx, append(strings.Fields(line), "-b", dev.Bootstrap, "--timeout", "5s"), nil, io.Discard, errOut)
			})
			dev.fault("hits 1 --wait 1")
			interrupt()
			if running.Wait(); !strings.Contains(errOut.String(), "waiting for the broker, to ") {
				t.Errorf("it printed %q", errOut)
			}
		})
	}
}
