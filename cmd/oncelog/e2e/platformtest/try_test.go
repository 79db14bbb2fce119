package platformtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/procgroup"
)

const (
	// sampleArgument, as the first argument, turns the test binary into the program under test and its commands.
	sampleArgument = "sample"
	// ledger is the file in which the sample has a line for each order that it has charged.
	ledger = "ledger.txt"

	deleteQuery = "delete from ledger"
	selectQuery = "select * from ledger"
)

func TestMain(m *testing.M) {
	if len(os.Args) < 2 || os.Args[1] != sampleArgument {
		os.Exit(m.Run())
	}
	if err := sample(os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// sample charges orders or, like a database client, runs the query that is its only argument.
func sample(args []string) error {
	switch {
	case len(args) == 0:
		return charge(context.Background())
	case slices.Equal(args, []string{deleteQuery}):
		return os.WriteFile(ledger, nil, 0o600)
	case slices.Equal(args, []string{selectQuery}):
		lines, err := os.ReadFile(ledger)
		fmt.Printf("%s", lines)
		return err
	}
	return fmt.Errorf("the arguments are %q, want one query", args)
}

// charge adds each order to the ledger and commits afterwards, so it is at least once.
func charge(ctx context.Context) (err error) {
	file, err := os.OpenFile(ledger, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Getenv("KAFKA_BOOTSTRAP_SERVERS")),
		kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"), kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		orders := client.PollFetches(ctx).Records()
		for _, order := range orders {
			if _, err := fmt.Fprintf(file, "%s\n", order.Key); err != nil {
				return err
			}
		}
		if err := client.CommitRecords(ctx, orders...); err != nil {
			return err
		}
	}
}

// try checks that quoted commands reach the shell unchanged, that the duplicates of the sample are found, and that the
// verdict names the failures that the system cannot cause.
func try(u *user) {
	self, err := os.Executable()
	if err != nil {
		u.Fatal(err)
	}
	query := func(text string) string { return fmt.Sprintf(`"%s" %s "%s"`, self, sampleArgument, text) }
	const incomplete = 4 // because of --runs
	out := u.runWithCode(incomplete, "", "try", "--input", "orders", "--records", "4", "--runs", "3", "--own-folder", "-o", "json",
		"--before", query(deleteQuery), "--effects", query(selectQuery), "--", self, sampleArgument)
	var result struct {
		Effects   []struct{ Lost, Doubled int }
		Unchecked []string
	}
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		u.Fatalf("%v: %s", err, out)
	}
	if len(result.Effects) != 1 || result.Effects[0].Doubled == 0 || result.Effects[0].Lost > 0 {
		u.Errorf("want duplicates and no loss: %s", out)
	}
	// Three runs leave both failures untried on any system, but only one without signals is named as the reason.
	for _, reason := range []string{"has no SIGTERM", "cannot pause a process"} {
		if named := strings.Contains(strings.Join(result.Unchecked, " "), reason); named == procgroup.HasSignals {
			u.Errorf("%q is named as a reason: %v; the list is %q", reason, named, result.Unchecked)
		}
	}
}
