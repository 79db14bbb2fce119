//go:build unix

package e2e

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

func TestCommandsNameAnAdvertisedAddressThatDoesNotRespond(t *testing.T) {
	t.Parallel()
	var ports freeport.Reservation
	t.Cleanup(func() { ports.Release() })
	silent, err := ports.Address()
	if err != nil {
		t.Fatal(err)
	}
	p := start(t, "dev", "--console-port", "0", "--topic", "orders",
		"--set", "listeners=PLAINTEXT://localhost:0", "--set", "advertised.listeners=PLAINTEXT://"+silent)
	for _, command := range sweep.Slice(0, []string{
		"why", "consume orders --exit-at-end", "produce orders", "why orders:0@0", "find a", "wait records orders",
	}) {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			code, _, errOut := execute(t, "a\n", strings.Fields(command+" --timeout 2s -b "+p.Bootstrap)...)
			if code == cli.ExitOK || strings.Count(errOut, "to "+silent+", where no broker responds. Set advertised.listeners") != 1 {
				t.Errorf("exit %d: %s", code, errOut)
			}
			if strings.Contains(errOut, "is a broker running") || strings.Contains(errOut, "oncelog.events") {
				t.Errorf("advice that cannot help: %s", errOut)
			}
		})
	}
}

func TestAnAdvertisedAddressThatRespondsIsNotBlamed(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless")
	_, _, errOut := execute(t, "", "why", "-b", p.Bootstrap)
	if strings.Contains(errOut, "advertised") || !strings.Contains(errOut, "oncelog.events") {
		t.Error(errOut)
	}
}

func TestCommandsNameTheMissingBrokersBeforeTheSetting(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--brokers", "3", "--processes")
	first, _, _ := strings.Cut(p.Bootstrap, ",")
	for _, node := range []string{"2", "3"} {
		if code, _, errOut := execute(t, "", "cluster", "kill", node, "-b", first); code != cli.ExitOK {
			t.Fatalf("cluster kill: exit %d, %s", code, errOut)
		}
	}
	for _, command := range []string{"group list", "txn list"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			code, _, errOut := execute(t, "", strings.Fields(command+" --timeout 2s -b "+first)...)
			beforeSetting, _, _ := strings.Cut(errOut, "advertised.listeners")
			if code == cli.ExitOK || !strings.Contains(beforeSetting, "no response from broker 2 and broker 3") {
				t.Errorf("exit %d: %s", code, errOut)
			}
		})
	}
}
