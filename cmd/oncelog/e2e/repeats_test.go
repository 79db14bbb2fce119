package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// A changingCommand is a command line that changes something with requests of the type api.
type changingCommand struct {
	line, api string
	dev       string   // further flags of its broker
	before    []string // commands that prepare it
	prints    string   // a regular expression for its output
	again     string   // a part of the error of a second run; empty if that succeeds too
}

const aclsWithoutLogin = "--set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer " +
	"--set super.users=User:ANONYMOUS"

var changingCommands = []changingCommand{
	{line: "topic create a b -p 2 -c retention.ms=5000", api: "CreateTopics", prints: `(\n[ab] +2 +1 +\S{22}){2}`,
		again: "TOPIC_ALREADY_EXISTS"},
	{line: "topic delete orders", api: "DeleteTopics", prints: `DELETED\norders`, again: "topic orders does not exist"},
	{line: "topic add-partitions orders --to 3", api: "CreatePartitions", prints: `orders +3`, again: "INVALID_PARTITIONS"},
	{line: "topic config orders --set retention.ms=5000", api: "IncrementalAlterConfigs", prints: `\nretention.ms +5000 `},
	{line: "topic trim orders --before 1", api: "DeleteRecords", before: []string{"produce orders"}, prints: `orders +0 +1`},
	{line: "group seek billing orders --to end", api: "OffsetCommit", before: []string{"produce orders"}, prints: `orders`},
	{line: "group delete billing", api: "DeleteGroups", before: []string{"group seek billing orders --to start"}, prints: `DELETED\nbilling`,
		again: "GROUP_ID_NOT_FOUND"},
	{line: "acl add bob read topic:orders", api: "CreateAcls", dev: aclsWithoutLogin, prints: `bob +allow +read`},
	{line: "acl remove bob read,write topic:orders", api: "DeleteAcls", dev: aclsWithoutLogin,
		before: []string{"acl add bob read,write topic:orders"}, prints: `bob +allow +write`, again: "has no such permission"},
	{line: "user create bob", api: "AlterUserScramCredentials", prints: `CREATED\nbob`},
	{line: "user delete bob", api: "AlterUserScramCredentials", before: []string{"user create bob"}, prints: `DELETED\nbob`,
		again: "user bob does not exist"},
	{line: "txn abort pay", api: "InitProducerId", before: []string{"produce orders --txn pay --hang"}, prints: `pay +CompleteAbort`,
		again: "has no open transaction"},
	{line: "produce orders --txn pay", api: "EndTxn", prints: `transaction pay committed`},
	{line: "bench produce --records 10", api: "CreateTopics", prints: `records`},
	{line: "bench consume --records 10", api: "DeleteTopics", prints: `records`},
	{line: "cluster remove 3", api: "UnregisterBroker", dev: "--brokers 3 --set default.replication.factor=1", prints: `3 +0 +removed`,
		again: "BROKER_ID_NOT_REGISTERED"},
}

// startFor starts a broker with fault rules, and prepares it for the command.
func (c changingCommand) startFor(t *testing.T) changer {
	flags := strings.Fields(c.dev + " --faults --set offsets.topic.num.partitions=1 --set transaction.state.log.num.partitions=1")
	if strings.Contains(strings.Join(c.before, " ")+c.line, "orders") {
		flags = append(flags, "--topic", "orders:1")
	}
	dev := newChanger(t, flags...)
	for _, line := range c.before {
		dev.run("a line\n", strings.Fields(line)...)
	}
	return dev
}

// fault runs a subcommand of oncelog fault, and returns its JSON output.
func (c changer) fault(line string) []byte {
	c.Helper()
	code, out, errOut := execute(c.T, "", append(strings.Fields("fault "+line), "--control", c.Control, "-o", "json")...)
	if code != cli.ExitOK {
		c.Fatalf("fault %s: exit %d, %s", line, code, errOut)
	}
	return []byte(out)
}

// newestRule returns the state of the rule that was added last.
func (c changer) newestRule() fault.Standing {
	c.Helper()
	var list proxy.Rules
	if err := json.Unmarshal(c.fault("list"), &list); err != nil || len(list.Rules) == 0 {
		c.Fatalf("rules: %+v, %v", list, err)
	}
	return list.Rules[len(list.Rules)-1]
}

// A command succeeds although the response to its change is lost. If it runs again, and that is an error, then a second
// lost response does not hide the error.
func TestALostResponseDoesNotChangeTheExitCode(t *testing.T) {
	t.Parallel()
	for _, c := range changingCommands {
		t.Run(c.line, func(t *testing.T) {
			t.Parallel()
			dev := c.startFor(t)
			run := func() (int, string) {
				dev.fault("add lose-response api=" + c.api)
				code, out, errOut := execute(t, "a line\n", append(strings.Fields(c.line), "-b", dev.Bootstrap, "--timeout", hangs.String())...)
				return code, out + errOut
			}
			if code, out := run(); code != cli.ExitOK || !regexp.MustCompile(c.prints).MatchString(out) || dev.newestRule().Matched == 0 {
				t.Fatalf("exit %d with %+v: %s\nwant exit 0 after a lost response, and %s", code, dev.newestRule(), out, c.prints)
			}
			if c.again == "" {
				return
			}
			if code, out := run(); code != cli.ExitFailed || !strings.Contains(out, c.again) {
				t.Errorf("second run: exit %d, %s\nwant exit 1 and %s", code, out, c.again)
			}
		})
	}
}

// A new subcommand needs a row in changingCommands, unless its client cannot repeat a change.
func TestEachChangingCommandLosesAResponse(t *testing.T) {
	t.Parallel()
	reads := strings.Fields("list describe members producers explain find-hanging status processes")
	overHTTP := strings.Fields("expire kill restart pause resume isolate rejoin cut slow heal") // net/http does not repeat a POST
	for _, group := range []string{"topic", "group", "txn", "acl", "user", "cluster"} {
		_, help, _ := execute(t, "", group, "--help")
		_, list, found := strings.Cut(help, "Available Commands:\n")
		if !found {
			t.Fatalf("%s has no subcommands: %s", group, help)
		}
		list, _, _ = strings.Cut(list, "\n\n")
		for _, match := range regexp.MustCompile(`(?m)^  (\S+)`).FindAllStringSubmatch(list, -1) {
			name := group + " " + match[1]
			isTested := slices.ContainsFunc(changingCommands, func(c changingCommand) bool { return strings.HasPrefix(c.line, name+" ") })
			if !isTested && name != "cluster add" && !slices.Contains(slices.Concat(reads, overHTTP), match[1]) {
				t.Errorf("changingCommands lacks oncelog %s", name)
			}
		}
	}
}

// whileHeld runs a command line, and calls meanwhile when a rule holds its nth request of the type api.
func (c changer) whileHeld(line, api string, nth int64, meanwhile func()) (code int, errOut string) {
	c.Helper()
	c.fault(fmt.Sprintf("add hold client=oncelog api=%s nth=%d times=1", api, nth))
	done := make(chan struct{})
	go func() {
		defer close(done)
		code, _, errOut = execute(c.T, "", append(strings.Fields(line), "-b", c.Bootstrap, "--timeout", hangs.String())...)
	}()
	for c.newestRule().Matched < nth {
		select {
		case <-done:
			c.Fatalf("%s sent no %s: exit %d, %s", line, api, code, errOut)
		default:
		}
	}
	meanwhile()
	c.fault("remove " + c.newestRule().ID)
	<-done
	return code, errOut
}

// If another client makes the change first, a command fails, although the change was still to be made when it began.
func TestAnotherClientsChangeIsNoSuccess(t *testing.T) {
	t.Parallel()
	for _, c := range changingCommands {
		if c.again == "" {
			continue
		}
		t.Run(c.line, func(t *testing.T) {
			t.Parallel()
			dev := c.startFor(t)
			if code, errOut := dev.whileHeld(c.line, c.api, 1, func() { dev.run("", strings.Fields(c.line)...) }); code != cli.ExitFailed {
				t.Errorf("exit %d, %s; want 1", code, errOut)
			}
		})
	}
}

// A repeated CreateTopics is no success if the topic that it finds is not the requested one.
func TestARepeatFindsAnotherClientsTopic(t *testing.T) {
	t.Parallel()
	for _, other := range []string{"topic create a -p 3 -c retention.ms=5000", "topic create a -p 2"} {
		dev := newChanger(t, "--faults")
		dev.fault("add drop api=CreateTopics")
		code, errOut := dev.whileHeld("topic create a -p 2 -c retention.ms=5000", "CreateTopics", 2, func() {
			dev.run("", strings.Fields(other)...)
		})
		if code != cli.ExitFailed || !strings.Contains(errOut, "TOPIC_ALREADY_EXISTS") {
			t.Errorf("after %s: exit %d, %s", other, code, errOut)
		}
	}
}

// txn abort fails if the producer commits the transaction first, whether or not its markers are written by then, and also if
// the command's first request was lost.
func TestAbortOfATransactionThatIsCommittedMeanwhile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ isComplete, isLost bool }{{true, false}, {false, false}, {true, true}} {
		dev := changingCommand{line: "orders"}.startFor(t)
		client, err := kgo.NewClient(kgo.SeedBrokers(dev.Bootstrap), kgo.TransactionalID("pay"), kgo.DefaultProduceTopic("orders"))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(t.Context(), hangs)
		defer cancel()
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := client.ProduceSync(ctx, kgo.StringRecord("a")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if !c.isComplete {
			dev.fault("add hold-markers txid=pay")
		}
		held, nth := "InitProducerId", int64(1)
		if c.isLost {
			dev.fault("add drop client=oncelog api=InitProducerId")
			held, nth = "DescribeTransactions", 2
		}
		code, errOut := dev.whileHeld("txn abort pay", held, nth, func() {
			if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
				t.Error(err)
			} else if c.isComplete {
				awaitMarkers(t, dev.process, "pay")
			}
		})
		if code != cli.ExitFailed || !strings.Contains(errOut, "before this command could abort it") {
			t.Errorf("%+v: exit %d, %s", c, code, errOut)
		}
	}
}

func TestTheConsoleDeletesATopicDespiteALostResponse(t *testing.T) {
	t.Parallel()
	dev := newChanger(t, "--faults", "--topic", "orders:1")
	dev.fault("add lose-response api=DeleteTopics")
	dev.call("DELETE /api/topic?name=orders", "", 204, "")
	if dev.newestRule().Matched == 0 {
		t.Error("no response was lost")
	}
}
