package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// runWithFault adds a fault rule for the requests of oncelog's own client, runs the command args against p, and returns
// its standard output. It fails the test if the command fails.
func runWithFault(t *testing.T, p *process, rule string, args ...string) string {
	t.Helper()
	add := append([]string{"fault", "add", "--control", p.Control}, strings.Fields(rule+" client=oncelog")...)
	if code, _, errOut := execute(t, "", add...); code != cli.ExitOK {
		t.Fatal(errOut)
	}
	code, out, errOut := execute(t, "", append(args, "-b", p.Bootstrap, "--timeout", hangs.String())...)
	if code != cli.ExitOK {
		t.Fatalf("%v with %s: exit %d, %s", args, rule, code, errOut)
	}
	return out
}

func TestDescribeRetriesTransientErrors(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--faults", "--port", "0", "--console-port", "0", "--topic", "orders:1")
	lockFour(t, p)
	out := runWithFault(t, p, "error api=DescribeShareGroupOffsets at=answer code=NETWORK_EXCEPTION",
		"group", "describe", "packers", "--console", p.Console)
	mustMatch(t, out, `^GROUP .*\npackers +Stable +orders `)
}

func TestRetryEnds(t *testing.T) {
	for answer, want := range map[error]time.Duration{kerr.NotCoordinator: time.Minute, kerr.UnknownTopicOrPartition: 0, nil: 0} {
		synctest.Test(t, func(t *testing.T) {
			a := &cli.App{Client: cli.ClientFlags{Timeout: time.Minute}}
			began := time.Now()
			err := a.Retry(t.Context(), func() error { return answer })
			if took := time.Since(began); !errors.Is(err, answer) || took != want {
				t.Errorf("%v after %v, want %v after %v", err, took, answer, want)
			}
		})
	}
}

func TestRetryReportsTheCauseOfATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &cli.App{Client: cli.ClientFlags{Timeout: time.Minute}}
		ctx, cancel := context.WithTimeout(t.Context(), a.Client.Timeout)
		defer cancel()
		calls := 0
		err := a.Retry(ctx, func() error {
			if calls++; calls == 1 {
				return kerr.NotCoordinator
			}
			<-ctx.Done()
			return ctx.Err()
		})
		if !errors.Is(err, kerr.NotCoordinator) {
			t.Errorf("%v, want the error of the broker", err)
		}
	})
}
