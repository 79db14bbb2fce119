package memory

import (
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
)

func TestNoDefaultShrinksWithAmpleMemory(t *testing.T) {
	for _, limit := range []int64{0, 1 << 30, 64 << 30} {
		for _, sharers := range [][2]int{{1, 1}, {1, 5}, {6, 1}} {
			got, want := For(limit, sharers[0], sharers[1]), defaults
			want.Limit, want.Heap = limit, limit/4*3
			if got != want || len(got.Settings()) != 0 {
				t.Errorf("%d bytes for %v: %+v", limit, sharers, got)
			}
		}
	}
}

// The budgets that ordinary clients fill at the same time fit into the heap, for all brokers together.
func TestBudgetsFitTogether(t *testing.T) {
	for limit := int64(64 * mib); limit < ample; limit += mib {
		for _, brokers := range []int64{1, 3} {
			b := For(limit, 1, int(brokers))
			if sum := brokers * (b.Requests + b.Responses*9/4 + b.Compaction + b.FetchHistory); sum > b.Heap {
				t.Fatalf("%d brokers in %d MiB have budgets of %d bytes, and a heap of %d", brokers, limit/mib, sum, b.Heap)
			}
		}
	}
}

func TestATinyLimitLeavesEnoughForDefaultClients(t *testing.T) {
	b := For(6*mib, 6, 5)
	for _, budget := range []int64{b.Requests, b.LargestRequest, b.Responses, b.Decompression, b.Compaction, b.Proxy} {
		if budget < 2*mib || b.Events < 1 || b.Connections < 1 {
			t.Fatalf("%+v", b)
		}
	}
}

func TestTheManualHasTheTable(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	var table strings.Builder
	table.WriteString("| budget | 64 MiB | 256 MiB | 256 MiB, three brokers | from 1 GiB on |\n|---|---|---|---|---|\n")
	columns := []Budgets{For(64*mib, 1, 1), For(256*mib, 1, 1), For(256*mib, 1, 3), For(ample, 1, 1)}
	row := func(name string, format func(int64) string, of func(Budgets) int64) {
		table.WriteString("| " + name + " |")
		for _, b := range columns {
			table.WriteString(" " + format(of(b)) + " |")
		}
		table.WriteString("\n")
	}
	count := func(n int64) string { return fmt.Sprintf("%d,%03d", n/1000, n%1000) }
	size := func(n int64) string {
		if n == defaults.LargestRequest {
			return "`socket.request.max.bytes`"
		}
		return fmt.Sprintf("%g MiB", math.Round(float64(n)/mib*10)/10)
	}
	row("`max.connections`", count, func(b Budgets) int64 { return b.Connections })
	row("`queued.max.request.bytes`", size, func(b Budgets) int64 { return b.Requests })
	row("one request", size, func(b Budgets) int64 { return b.LargestRequest })
	row("decoded requests", size, func(b Budgets) int64 { return b.Decoded })
	row("`oncelog.response.max.bytes`", size, func(b Budgets) int64 { return b.Responses })
	row("records that are decompressed to check them", size, func(b Budgets) int64 { return b.Decompression })
	row("`log.cleaner.dedupe.buffer.size`", size, func(b Budgets) int64 { return b.Compaction })
	row("the history of fetches", size, func(b Budgets) int64 { return b.FetchHistory })
	row("fetch sessions", size, func(b Budgets) int64 { return b.FetchSessions })
	row("`oncelog.events` of `dev` and the image, for the process", count, func(b Budgets) int64 { return b.Events })
	row("the fault proxy's requests, and separately its responses", size, func(b Budgets) int64 { return b.Proxy })
	if !strings.Contains(strings.ReplaceAll(string(page), "\r\n", "\n"), "\n"+table.String()+"\n") {
		t.Errorf("limits.md must have this table:\n%s", &table)
	}
}

func TestNoLimitRefusesTheLargestRecordOfAFixture(t *testing.T) {
	for _, b := range []Budgets{For(64*mib, 1, 3), For(6*mib, 6, 5)} {
		if got := b.MaxRequest(b.Requests); got <= 16*mib {
			t.Errorf("one request may have %d bytes: %+v", got, b)
		}
	}
}
