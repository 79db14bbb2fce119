package memory

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
)

func TestOneWarningComesWithTheFirstPartitionThatDoesNotFit(t *testing.T) {
	for _, c := range []struct {
		budgets Budgets
		onTmpfs bool
		alone   bool
		fit     int
	}{
		{For(64*mib, 1, 1), false, false, 512},
		{For(64*mib, 1, 1), true, false, 236},
		{For(64*mib, 1, 1), false, true, 1024},
		{For(64*mib, 1, 1), true, true, 307},
		{For(64*mib, 1, 3), false, false, 512},
		{For(256*mib, 1, 1), false, false, 2560},
		{For(256*mib, 1, 1), true, false, 1181},
		{For(256*mib, 1, 1), false, true, 5120},
		{For(256*mib, 1, 1), true, true, 1536},
		{For(256*mib, 4, 1), false, false, 512},
		{For(16*mib, 1, 1), false, false, 64},
	} {
		var use partitionUse
		var lines strings.Builder
		logger := slog.New(slog.NewTextHandler(&lines, nil))
		for range 2 * c.fit {
			release := use.add(&c.budgets, !c.alone, c.onTmpfs, logger)
			release()
			use.add(&c.budgets, !c.alone, c.onTmpfs, logger)
		}
		got := lines.String()
		hasFacts := strings.Contains(got, c.budgets.Cause()) && strings.HasSuffix(got, fmt.Sprintf(" partitions=%d\n", c.fit+1))
		if !hasFacts || strings.Count(got, "\n") != 1 || strings.Contains(got, "tmpfs") != c.onTmpfs {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestPartitionsCauseNoWarningWithAmpleMemory(t *testing.T) {
	defer Use(defaults)
	for _, limit := range []int64{0, ample} {
		Use(For(limit, 1, 1))
		var lines strings.Builder
		logger := slog.New(slog.NewTextHandler(&lines, nil))
		for range 20_000 {
			CountPartition(".", true, logger)
		}
		if lines.Len() > 0 {
			t.Errorf("with a limit of %d: %s", limit, &lines)
		}
	}
}

// That check is in another module, so it cannot import the text.
func TestTheCheckOfContainersLooksForTheWarning(t *testing.T) {
	source, err := os.ReadFile("../../tools/containers/memory/container.go")
	if err != nil || !strings.Contains(string(source), PartitionsWarning) {
		t.Errorf("judgeLog must look for %q: %v", PartitionsWarning, err)
	}
}
