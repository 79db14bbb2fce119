//go:build unix

package service_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/service"
)

// These variables turn the test program into a service, or into a test that ends in the given way.
const (
	serviceVariable = "SERVICE_TEST_BROKERS"
	endVariable     = "SERVICE_TEST_END"
)

func TestMain(m *testing.M) {
	if brokers := os.Getenv(serviceVariable); brokers != "" {
		fmt.Println(copyOrders(brokers))
		os.Exit(1)
	}
	m.Run()
}

// copyOrders is a service that delivers at least once, and ends at each error.
func copyOrders(brokers string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit(), kgo.MetadataMinAge(50*time.Millisecond))
	ctx := context.Background()
	for err == nil {
		for order := range client.PollFetches(ctx).RecordsAll() {
			if err := client.ProduceSync(ctx, &kgo.Record{Topic: "receipts", Value: order.Value}).FirstErr(); err != nil {
				return err
			}
			if err := client.CommitRecords(ctx, order); err != nil {
				return err
			}
		}
	}
	return err
}

func startBroker(t *testing.T) *brokertest.Server {
	return brokertest.Start(t, brokertest.Options{
		TCP: true, Topics: []broker.NewTopic{{Name: "orders", Partitions: 1}, {Name: "receipts", Partitions: 1}},
		Properties: map[string]string{"oncelog.idle.quiet.ms": "100"},
	})
}

func TestARealProcessPassesEachFault(t *testing.T) {
	t.Parallel()
	kafka := startBroker(t)
	starts := filepath.Join(t.TempDir(), "starts")
	kafka.RunCommand(t, brokertest.Command{
		Args: []string{"sh", "-c", `echo >>"$1"; "$0"; exit`, os.Args[0], starts}, // a launcher, whose child a kill must reach
		Env:  map[string]string{serviceVariable: "{brokers}"},
	})
	rounds, stored := 0, 0
	send := func(n int) error {
		rounds++
		return kafka.Send(t.Context(), "orders", fmt.Sprint(n))
	}
	kafka.EachFault(t, send, func(n int) error {
		receipts, err := kafka.Records(t.Context(), "receipts", 0)
		distinct := map[string]bool{}
		for _, r := range receipts {
			distinct[string(r.Value)] = true
		}
		if err == nil && len(distinct) != n+1 {
			err = fmt.Errorf("receipts for %v", distinct)
		}
		stored = len(receipts)
		return err
	})
	lines, err := os.ReadFile(starts)
	if err != nil {
		t.Fatal(err)
	}
	// It starts once, after four crashes, and after two errors. The redelivery and two of the crashes repeat a receipt.
	if rounds != 16 || len(lines) != 7 || stored != rounds+3 {
		t.Errorf("%d rounds, %d starts and %d receipts, want 16, 7 and 19", rounds, len(lines), stored)
	}
}

func TestAWaitFailsAtOnceWithTheExitCodeAndTheOutput(t *testing.T) {
	t.Parallel()
	kafka := startBroker(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "own-file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	kafka.RunCommand(t, brokertest.Command{
		Args: []string{"sh", "-c", `seq 100; echo "$KAFKA_BROKERS $0 $KAFKA_BROKER"; ls; printf '\033[31mno\r\n' >&2; exit 3`, "at={brokers}"},
		Env:  map[string]string{"KAFKA_BROKER": "own"},
		Dir:  dir,
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, errRecords := kafka.Records(ctx, "receipts", 1)
	waits := []error{errRecords, kafka.WaitUntilIdle(ctx), kafka.WaitFor(ctx, "billing", "orders"), kafka.WaitForHit(ctx, "drop")}
	start := "the service has ended with exit code 3\nThe last output of the service:\n  84\n"
	end := fmt.Sprintf("  100\n  %s at=%[1]s own\n  own-file\n  \\x1b[31mno", kafka.Address())
	for i, err := range waits {
		if err == nil || !strings.HasPrefix(err.Error(), start) || !strings.HasSuffix(err.Error(), end) {
			t.Errorf("wait %d returned %q, want %q ... %q", i, err, start, end)
		}
	}
}

func TestLaunchNamesItsMistake(t *testing.T) {
	for want, command := range map[string]service.Command{
		"the command is missing":                   {},
		`must be NAME=VALUE, not "DEBUG"`:          {Args: []string{"true"}, Env: []string{"DEBUG"}},
		"nowhere: no such file or directory":       {Args: []string{"true"}, Dir: "nowhere"},
		`"pyhton": executable file not found`:      {Args: []string{"pyhton", "service.py"}},
		"Pass the program and each of its argumen": {Args: []string{"python service.py"}},
	} {
		if _, err := service.Launch(command, service.Addresses{}, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %s", command, err, want)
		}
	}
}

// TestEndingTest is the test whose end TestNoProcessOutlivesItsTest watches. Its service ignores SIGTERM only if the test passes,
// because that costs time.
func TestEndingTest(t *testing.T) {
	end, fifo, isChild := strings.Cut(os.Getenv(endVariable), ":")
	if !isChild {
		t.Skip("TestNoProcessOutlivesItsTest runs it")
	}
	script := `exec 3>"$0"; sleep 600 & echo up >&3; wait`
	if end == "passes" {
		script = "trap '' TERM; " + script
	}
	startBroker(t).Run(t, "sh", "-c", script, fifo)
	if _, err := io.ReadAll(os.Stdin); err != nil {
		t.Fatal(err)
	}
	switch end {
	case "fails":
		t.FailNow()
	case "panics": // in another goroutine, as at the timeout of go test, so that no cleanup runs
		go panic("timed out")
		select {}
	}
}

func TestNoProcessOutlivesItsTest(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"passes", "fails", "panics", "is killed"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			fifo := filepath.Join(t.TempDir(), "alive")
			if err := syscall.Mkfifo(fifo, 0o600); err != nil {
				t.Fatal(err)
			}
			test := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestEndingTest$")
			test.Env = append(os.Environ(), endVariable+"="+end+":"+fifo)
			stdin, err := test.StdinPipe()
			if err := errors.Join(err, test.Start()); err != nil {
				t.Fatal(err)
			}
			alive, err := os.Open(fifo) // the service and its child hold the other end
			if err != nil {
				t.Fatal(err)
			}
			defer alive.Close()
			limit := time.AfterFunc(time.Minute, func() { _ = alive.Close() }) // which fails the read
			defer limit.Stop()
			lines := bufio.NewReader(alive)
			if _, err := lines.ReadString('\n'); err != nil {
				t.Fatal(err)
			}
			if end == "is killed" {
				err = test.Process.Kill()
			}
			if err := errors.Join(err, stdin.Close()); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadAll(lines); err != nil {
				t.Errorf("a process of the service is left: %v", err)
			}
			if err := test.Wait(); (err == nil) != (end == "passes") {
				t.Errorf("the test has ended with %v", err)
			}
		})
	}
}
