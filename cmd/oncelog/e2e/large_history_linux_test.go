package e2e

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// checkLostWrites runs verify check, with little memory, on a history of n events in which every
// acknowledged record is lost. The anomalies make it need more memory than a correct one.
func checkLostWrites(t *testing.T, n int) (code int, errOut string) {
	in, history := io.Pipe()
	defer in.Close()
	go func() {
		out := bufio.NewWriter(history)
		const event = `{"kind":%q,"process":"p/0","topic":"orders","offset":%d,"value":"p/0#%[2]d"}` + "\n"
		for i := range n {
			if _, err := fmt.Fprintf(out, event, []string{"send", "ack"}[i%2], i/2); err != nil {
				break
			}
		}
		history.CloseWithError(out.Flush())
	}()
	var printed strings.Builder
	cmd := withLittleMemory(t, "verify", "check", "/dev/stdin")
	cmd.Stdin, cmd.Stderr = in, &printed
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), printed.String()
}

func TestAHistoryIsJudgedOrRefusedWithLittleMemory(t *testing.T) {
	t.Parallel()
	code, errOut := checkLostWrites(t, math.MaxInt)
	refusal := regexp.MustCompile(`too large: its first (\d+) lines .* check it with more memory`).FindStringSubmatch(errOut)
	if code != cli.ExitIncomplete || refusal == nil {
		t.Fatalf("an endless history: exit %d, want %d and a refusal\n%.500s", code, cli.ExitIncomplete, errOut)
	}
	fit, err := strconv.Atoi(refusal[1])
	if err != nil || fit < 500_000 {
		t.Fatalf("%d events fit (%v), want at least 500000", fit, err)
	}
	t.Run("nearly as much as fits", func(t *testing.T) {
		long(t)
		if code, errOut := checkLostWrites(t, fit/100*97); code != cli.ExitFailed || !strings.Contains(errOut, "a guarantee was broken") {
			t.Errorf("exit %d, want the verdict failed\n%.500s", code, errOut)
		}
	})
}
