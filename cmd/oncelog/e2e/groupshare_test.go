package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/deadletters"
	"github.com/oncelog/oncelog/internal/sharegroup"
	"github.com/oncelog/oncelog/internal/sharegroup/sharetest"
)

// oncelog consume --share accepts exactly the records that it prints, and oncelog group describe, list, seek and delete
// show and change the share group's state.
func TestShareGroupOnTheTerminal(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--topic", "orders:1")
	run := func(input string, args ...string) string {
		t.Helper()
		code, out, errOut := execute(t, input, append(args, "-b", p.Bootstrap)...)
		if code != cli.ExitOK {
			t.Fatalf("%v: exit %d, %s", args, code, errOut)
		}
		return out
	}
	run("1\n2\n3\n", "produce", "orders")
	consume := []string{"consume", "orders", "--share", "packers", "--format", `%v\n`}
	if out := run("", append(consume, "--offset", "start", "-n", "2")...); out != "1\n2\n" {
		t.Errorf("the first worker printed %q, want the first two records", out)
	}
	describe := func() admin.LagRow {
		t.Helper()
		var rows []admin.LagRow
		out := run("", "group", "describe", "packers", "--console", p.Console, "-o", "json")
		if err := json.Unmarshal([]byte(out), &rows); err != nil || len(rows) != 1 {
			t.Fatalf("%v in %s", err, out)
		}
		return rows[0]
	}
	if row := describe(); row.Type != "share" || row.End != 3 || row.Lag != 1 {
		t.Errorf("one of three records must be left: %+v", row)
	}
	if out := run("", "group", "list"); !strings.Contains(out, "packers") || !strings.Contains(out, "share") {
		t.Errorf("the group or its type is missing:\n%s", out)
	}
	run("", "group", "seek", "packers", "orders", "--to", "1")
	if row := describe(); row.Committed != 1 || row.Lag != 2 {
		t.Errorf("two of three records must be left: %+v", row)
	}
	if out := run("", append(consume, "-n", "2")...); out != "2\n3\n" {
		t.Errorf("the second worker printed %q, want the last two records", out)
	}
	run("", "group", "delete", "packers")
	if out := run("", "group", "list"); strings.Contains(out, "packers") {
		t.Errorf("the group is still there:\n%s", out)
	}
}

// lockFour writes six records to the topic orders, and returns a consumer of the share group packers and the first four
// records, which it has acquired but not acknowledged.
func lockFour(t *testing.T, p *process) (*kgo.Client, []*kgo.Record) {
	t.Helper()
	if code, _, errOut := execute(t, "0\n1\n2\n3\n4\n5\n", "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatal(errOut)
	}
	ctx, cancel := context.WithTimeout(t.Context(), hangs)
	defer cancel()
	seeds := kgo.SeedBrokers(strings.Split(p.Bootstrap, ",")...)
	admin, err := kgo.NewClient(seeds)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	settings := map[string]string{sharegroup.OffsetReset: "earliest", "share.record.lock.duration.ms": "60000"}
	if err := sharegroup.Configure(ctx, admin, "packers", settings); err != nil {
		t.Fatal(err)
	}
	worker, err := kgo.NewClient(seeds, kgo.ClientID("worker-1"), kgo.ShareGroup("packers"), kgo.ConsumeTopics("orders"),
		kgo.MaxConcurrentFetches(0), kgo.ShareMaxRecords(4), kgo.ShareMaxRecordsStrict(), sharetest.NoPrefetch(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(worker.Close)
	got := worker.PollRecords(ctx, 4)
	if got.Err() != nil || got.NumRecords() != 4 {
		t.Fatalf("the worker got %d records, want 4: %v", got.NumRecords(), got.Err())
	}
	return worker, got.Records()
}

// describePackers runs oncelog group describe for the group packers, which must succeed. It returns standard output,
// with runs of spaces collapsed, and standard error.
func describePackers(t *testing.T, p *process, flags ...string) (out, errOut string) {
	t.Helper()
	code, out, errOut := execute(t, "", append([]string{"group", "describe", "packers", "-b", p.Bootstrap}, flags...)...)
	if code != cli.ExitOK {
		t.Fatalf("%v: exit %d, %s", flags, code, errOut)
	}
	t.Log("\n" + out + errOut)
	return regexp.MustCompile(" +").ReplaceAllString(out, " "), errOut
}

func mustMatch(t *testing.T, out string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("no %q in:\n%s", pattern, out)
		}
	}
}

func TestDescribeShowsTheRecordsInFlight(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--topic", "orders:1")
	worker, got := lockFour(t, p)
	out, _ := describePackers(t, p, "--console", p.Console)
	mustMatch(t, out, `Stable orders 0 0 6 6 worker-1`, `packers orders 0 0-3 locked 1 [1-6]?\ds worker-1 \S+\n$`)
	out, _ = describePackers(t, p, "--console", p.Console, "-o", "json")
	mustMatch(t, out, `"committed_offset":-1,"end_offset":6,"lag":-1,`, `"in_flight":{"start_offset":0,"lag":6,"records":\[`+
		`{"first":0,"last":3,"state":"acquired","deliveries":1,"member":"[^"]+","until_ms":\d+,"client_id":"worker-1","lock_left_ms":\d+}]`)

	got[0].Ack(kgo.AckAccept)
	got[1].Ack(kgo.AckRelease)
	got[2].Ack(kgo.AckReject)
	if err := worker.FlushAcks(t.Context()); err != nil {
		t.Fatal(err)
	}
	var rows []struct {
		InFlight struct{ Lag int64 } `json:"in_flight"`
	}
	current := func() bool { return rows[0].InFlight.Lag == 4 } // the console caches its response briefly
	untilLed(t, p, &rows, current, "group", "describe", "packers", "--console", p.Console)
	out, _ = describePackers(t, p, "--console", p.Console)
	mustMatch(t, out, `Stable orders 0 1 6 4 worker-1`, `MEMBER\npackers orders 0 1 available again 1 - - -\npackers orders 0 3 locked 1 `)
}

// oncelog group describe shows a share group's records in flight also with dev --processes. The console that dev prints
// then runs in no broker's process, so the command must query the brokers' consoles.
func TestDescribeAsksTheConsolesOfProcesses(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--brokers", "3", "--processes", "--port", "0", "--console-port", "0", "--topic", "orders:1")
	worker, _ := lockFour(t, p)
	var polling sync.WaitGroup
	t.Cleanup(polling.Wait)
	polling.Go(func() { // on a busy machine, the leader can change
		for t.Context().Err() == nil {
			worker.PollFetches(t.Context())
		}
	})
	var rows []admin.LagRow
	shown := func() bool { return len(rows) == 1 && rows[0].InFlight != nil } // a busy console can respond too late
	untilLed(t, p, &rows, shown, "group", "describe", "packers", "--console", p.Console)
}

func TestDescribeSaysWhenRecordsInFlightAreUnknown(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless", "--topic", "orders:1")
	lockFour(t, p)
	for replicas, why := range map[string]string{
		`{"node":1,"role":"leader"}`:   "no member has fetched from the current leader",
		`{"node":2,"role":"follower"}`: "add the leader's console to --console",
	} {
		mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"at":"1970-01-01T00:00:01Z","cluster_id":%q,"groups":[{"id":"packers","offsets":[{"topic":"orders"}]}],
				"topics":[{"name":"orders","partitions":[{"leader":1,"raft":[%s]}]}]}`, p.ClusterID, replicas)
		}))
		t.Cleanup(mock.Close)
		_, errOut := describePackers(t, p, "--console", mock.URL)
		for strings.Contains(errOut, "deadline exceeded") { // the machine is busy
			_, errOut = describePackers(t, p, "--console", mock.URL)
		}
		mustMatch(t, errOut, `^orders-0 in group packers: records in flight are unknown: .*`+why)
	}
}

func TestDescribeNeedsNoConsole(t *testing.T) {
	t.Parallel()
	answers := http.NewServeMux()
	mock := httptest.NewServer(answers)
	defer mock.Close()
	p := start(t, "dev", "--port", "0", "--headless", "--topic", "orders:1")
	lockFour(t, p)
	const plain = `^GROUP .*\npackers Stable orders 0 - 6 - worker-1 .*\n$`
	out, errOut := describePackers(t, p)
	mustMatch(t, out, plain)
	mustMatch(t, errOut, `^Group packers has records left[^\n]*\n$`)
	if out, _ := describePackers(t, p, "-o", "json"); strings.Contains(out, "in_flight") {
		t.Errorf("nothing is known of the records: %s", out)
	}
	out, errOut = describePackers(t, p, "--console", mock.URL)
	mustMatch(t, out, plain)
	mustMatch(t, errOut, `records in flight may be missing: .* 404`)

	for path, cluster := range map[string]string{"/api/state": p.ClusterID, "/other/api/state": "other"} {
		state := fmt.Appendf(nil, `{"at":"1970-01-01T00:00:01Z","cluster_id":%q,"groups":[{"id":"packers","offsets":[{"topic":"orders",
			"lag":6,"more":7,"records":[{"last":3,"state":"acquired","deliveries":2,"member":"gone","until_ms":12000}]}]}]}`, cluster)
		answers.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			if _, err := w.Write(state); err != nil {
				t.Error(err)
			}
		})
	}
	out, errOut = describePackers(t, p, "--console", mock.URL)
	mustMatch(t, out, `0-3 locked 2 11s - gone\n$`) // by the broker's clock
	mustMatch(t, errOut, `orders-0 in group packers: later ranges of records are not shown \(7\)`)
	out, errOut = describePackers(t, p, "--console", mock.URL+"/other")
	mustMatch(t, out, plain)
	mustMatch(t, errOut, `shows another cluster`)
}

// oncelog consume --share rejects --group, --exit-at-end, --read-uncommitted and a numeric --offset with a usage error,
// because a share group itself decides where it starts and which records it delivers.
func TestConsumeRefusesWhatAShareGroupDecides(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]string{
		"--group=billing":    "--group cannot be used with --share",
		"--exit-at-end":      "--exit-at-end cannot be used with --share",
		"--read-uncommitted": "--read-uncommitted cannot be used with --share",
		"--offset=7":         "--offset must be start or end with --share",
	} {
		code, _, errOut := execute(t, "", "consume", "orders", "--share", "packers", flag)
		if code != cli.ExitUsage || !strings.Contains(errOut, want) {
			t.Errorf("%s: exit %d, %s; want %q", flag, code, errOut, want)
		}
	}
}

func TestDescribeNamesTheDeadLetterTopic(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless", "--topic", "orders:1")
	worker, _ := lockFour(t, p)
	if err := sharegroup.Configure(t.Context(), worker, "packers", map[string]string{deadletters.TopicName: "dlq.orders"}); err != nil {
		t.Fatal(err)
	}
	out, _ := describePackers(t, p)
	mustMatch(t, out, `\nThe dead-letter topic of packers is dlq.orders, but it does not exist.\n$`)
	code, _, errOut := execute(t, "", "topic", "create", "dlq.orders", "--config", deadletters.Enable+"=true", "-b", p.Bootstrap)
	if code != cli.ExitOK {
		t.Fatal(errOut)
	}
	out, _ = describePackers(t, p)
	mustMatch(t, out, `\nThe dead-letter topic of packers is dlq.orders.\n$`)
	out, _ = describePackers(t, p, "-o", "json")
	mustMatch(t, out, `"dead_letter_topic":"dlq.orders"}`)
	for topic, want := range map[string]string{"failed": `does not begin with "dlq."`, "dlq.compacted": deadletters.CopyRecord + "=true"} {
		code, _, errOut := execute(t, "", "topic", "create", topic, "--config", deadletters.Enable+"=true",
			"--config", "cleanup.policy=compact", "-b", p.Bootstrap)
		err := sharegroup.Configure(t.Context(), worker, "packers", map[string]string{deadletters.TopicName: topic})
		if code != cli.ExitOK || err != nil {
			t.Fatal(errOut, err)
		}
		out, _ = describePackers(t, p)
		mustMatch(t, out, want+`.\n$`)
	}
}
