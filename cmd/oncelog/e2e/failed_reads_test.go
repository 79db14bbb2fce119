package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/scripts"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// withEachError runs a command line once for each of its requests of the type api, and lets that request fail with the code.
func (c changer) withEachError(line, api, code string, check func(rule string, exit int, out, errOut string)) {
	c.Helper()
	for nth := int64(1); ; nth++ {
		rule := fmt.Sprintf("error client=oncelog api=%s code=%s nth=%d times=1", api, code, nth)
		c.fault("add " + rule)
		exit, out, errOut := execute(c.T, "", append(strings.Fields(line), "-b", c.Bootstrap, "--timeout", hangs.String())...)
		state := c.newestRule()
		c.fault("remove " + state.ID)
		if state.Matched < nth {
			if nth == 1 {
				c.Errorf("%s sent no %s: exit %d, %s", line, api, exit, errOut)
			}
			return
		}
		check(rule, exit, out, errOut)
	}
}

// If any one request of a command that reads fails, the command prints its usual result, fails, or says what is not known.
func TestAFailedReadIsNoEmptyResult(t *testing.T) {
	t.Parallel()
	setup := changingCommand{line: "orders", dev: aclsWithoutLogin, before: []string{
		"produce orders", "group seek billing orders --to start", "produce orders --txn pay --hang", "user create bob",
		"acl add bob read topic:orders",
	}}
	for line, apis := range sweep.Map("cluster status", map[string]string{
		"topic list":            "Metadata",
		"topic config orders":   "DescribeConfigs",
		"topic describe orders": "ListOffsets",
		"group list":            "Metadata ListGroups",
		"txn list":              "Metadata ListTransactions",
		"txn describe pay":      "DescribeTransactions",
		"txn find-hanging":      "Metadata DescribeConfigs DescribeProducers ListTransactions",
		"user list":             "DescribeUserScramCredentials",
		"acl list":              "DescribeAcls",
		"cluster status":        "Metadata",
		"consume orders -e":     "Metadata ListOffsets",

		"consume orders -e -o 2020-01-01": "ListOffsets",
	}) {
		dev := setup.startFor(t) // for each line, because the open transaction times out after 40 s
		usualExit, usual, usualNotes := execute(t, "", append(strings.Fields(line), "-b", dev.Bootstrap)...)
		if usualExit != cli.ExitOK {
			t.Fatalf("%s: exit %d, %s", line, usualExit, usualNotes)
		}
		for api := range strings.FieldsSeq(apis) {
			codes := []string{"UNKNOWN_SERVER_ERROR"}
			if api == "Metadata" {
				codes = append(codes, "REBOOTSTRAP_REQUIRED")
			}
			for _, code := range codes {
				dev.withEachError(line, api, code, func(rule string, exit int, out, errOut string) {
					admitsIt := exit != cli.ExitOK || strings.Contains(errOut, code) || strings.Contains(out, "did not respond")
					if !admitsIt && out+errOut != usual+usualNotes {
						t.Errorf("%s with %s printed\n%s%s\nwant a failure, or\n%s%s", line, rule, out, errOut, usual, usualNotes)
					}
				})
			}
		}
	}
}

// A command whose response is lost does not take an existing topic for its own because an earlier read has failed.
func TestAFailedReadDoesNotHideAnExistingTopic(t *testing.T) {
	t.Parallel()
	dev := newChanger(t, "--faults", "--topic", "orders:2")
	for _, code := range []string{"REBOOTSTRAP_REQUIRED", "UNKNOWN_SERVER_ERROR"} {
		for _, nth := range sweep.Slice(1, []int{1, 2, 3}) {
			dev.fault("clear")
			dev.fault(fmt.Sprintf("add error client=oncelog api=Metadata code=%s nth=%d times=1", code, nth))
			dev.fault("add lose-response api=CreateTopics")
			if exit, out, errOut := execute(t, "", "topic", "create", "orders", "-p", "2", "-b", dev.Bootstrap); exit != cli.ExitFailed {
				t.Errorf("%s for request %d: exit %d, %s%s", code, nth, exit, out, errOut)
			}
		}
	}
}

func TestKafkaTopicsListsNoEmptyClusterAfterAFailedRead(t *testing.T) {
	t.Parallel()
	dev := newChanger(t, "--faults", "--topic", "orders:1")
	dev.fault("add error client=oncelog api=Metadata code=REBOOTSTRAP_REQUIRED nth=2 times=1")
	exit, out, errOut := execute(t, "", scripts.Command, "kafka-topics", "--list", "--bootstrap-server", dev.Bootstrap)
	if exit == cli.ExitOK && !strings.Contains(out, "orders") || dev.newestRule().Matched < 2 {
		t.Errorf("exit %d after %+v: %s%s", exit, dev.newestRule(), out, errOut)
	}
}

// cluster remove does not take a broker for empty because a read has failed, and a drain outlasts a lost controller.
func TestClusterRemoveAfterAFailedRead(t *testing.T) {
	t.Parallel()
	dev := newChanger(t, "--faults", "--brokers", "3", "--set", "default.replication.factor=1", "--topic", "orders:3")
	dev.withEachError("cluster remove 3", "Metadata", "REBOOTSTRAP_REQUIRED", func(rule string, exit int, _, errOut string) {
		if exit != cli.ExitFailed || !strings.Contains(errOut, "REBOOTSTRAP_REQUIRED") && !strings.Contains(errOut, "--drain") {
			t.Errorf("%s: exit %d, %s", rule, exit, errOut)
		}
	})
	dev.fault("add error client=oncelog api=ListPartitionReassignments code=NETWORK_EXCEPTION nth=2 times=1")
	if out := dev.run("", "cluster", "remove", "3", "--drain", "--timeout", hangs.String()); dev.newestRule().Matched < 2 {
		t.Errorf("no request has failed: %s", out)
	}
}

// If the response to a change never comes, the command says so, and does not advise to start a broker.
func TestAChangeWithoutAResponseMayHaveBeenMade(t *testing.T) {
	long(t)
	t.Parallel()
	for _, c := range changingCommands[:3] {
		t.Run(c.line, func(t *testing.T) {
			t.Parallel()
			dev := c.startFor(t)
			dev.fault("add lose-response then=hang times=all api=" + c.api)
			code, _, errOut := execute(t, "", append(strings.Fields(c.line), "-b", dev.Bootstrap, "--timeout", "5s")...)
			want := "did not respond to " + c.api + "; the change may have been made"
			if code != cli.ExitUnreachable || !strings.Contains(errOut, want) || strings.Contains(errOut, "oncelog dev") {
				t.Errorf("exit %d, %s\nwant exit 3 and %q", code, errOut, want)
			}
		})
	}
}

// A command names the missing response also if it exits with 1, and takes no closed connection for a missing login.
func TestACommandNamesTheMissingResponse(t *testing.T) {
	long(t)
	t.Parallel()
	const changed, users = "; the change may have been made", "AlterUserSCRAMCredentials"
	for _, c := range []struct {
		line, rule, want string
		exit             int
	}{
		{"topic create new", "api=CreateTopics", "CreateTopics" + changed, cli.ExitUnreachable},
		{"group delete billing", "api=DeleteGroups", "DeleteGroups" + changed, cli.ExitUnreachable},
		{"user create alice", "api=AlterUserScramCredentials then=hang", users + changed, cli.ExitFailed},
		{"user delete bob", "api=AlterUserScramCredentials then=hang", users + changed, cli.ExitFailed},
		{"group members billing", "api=DescribeGroups then=hang", "DescribeGroups; see", cli.ExitFailed},
	} {
		t.Run(c.line, func(t *testing.T) {
			t.Parallel()
			dev := changingCommand{before: []string{"group seek billing orders --to start", "user create bob"}}.startFor(t)
			dev.fault("add lose-response times=all " + c.rule)
			exit, _, errOut := execute(t, "secret\n", append(strings.Fields(c.line), "-b", dev.Bootstrap, "--timeout", "5s")...)
			if want := "did not respond to " + c.want; exit != c.exit || !strings.Contains(errOut, want) || strings.Contains(errOut, "SASL") {
				t.Errorf("exit %d, %s\nwant exit %d and %q, and no word of SASL", exit, errOut, c.exit, want)
			}
		})
	}
}

func TestConsumeGivesUpIfOnlyItsFetchesGetNoResponse(t *testing.T) {
	long(t)
	t.Parallel()
	for _, line := range []string{"consume logs -n 3", "consume logs -n 3 --group billing"} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			dev := newChanger(t, "--faults", "--topic", "logs:1")
			dev.fault("add lose-response api=Fetch topic=logs then=hang times=all")
			dev.run("a\nb\nc\n", "produce", "logs")
			exit, _, errOut := execute(t, "", append(strings.Fields(line), "-b", dev.Bootstrap, "--timeout", "4s")...)
			if exit != cli.ExitUnreachable || !strings.Contains(errOut, "the fetches get no response") {
				t.Errorf("exit %d, %s", exit, errOut)
			}
		})
	}
}
