//go:build unix

package e2e

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/sleep"
)

// A runningCommand is a command line that runs in the test's process.
type runningCommand struct {
	*testing.T
	line      string
	in        *os.File
	out, errs lines
	interrupt context.CancelFunc
	done      chan struct{}
	code      int // set when done is closed
}

// begin starts a command line, which is interrupted when the test ends.
func begin(t *testing.T, line string) *runningCommand {
	t.Helper()
	stdin, in, err := os.Pipe() // unlike io.Pipe, it does not block if the command has ended
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	c := &runningCommand{T: t, line: line, in: in, interrupt: cancel, done: make(chan struct{})}
	go func() {
		defer close(c.done)
		c.code = run(ctx, strings.Fields(line), stdin, &c.out, &c.errs)
	}()
	t.Cleanup(func() {
		cancel()
		<-c.done
		in.Close()
		stdin.Close()
	})
	return c
}

func (c *runningCommand) String() string {
	return fmt.Sprintf("%s printed:\n%s%s", c.line, &c.out, &c.errs)
}

func (c *runningCommand) hasEnded() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// prints waits until one of the command's streams contains the text. It reports false if the command ends first.
func (c *runningCommand) prints(text string) bool {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), hangs)
	defer cancel()
	for {
		hasEnded := c.hasEnded()
		if strings.Contains(c.out.String()+c.errs.String(), text) {
			return true
		}
		if hasEnded {
			c.Errorf("exit %d without %q; %s", c.code, text, c)
			return false
		}
		if !sleep.For(ctx, 5*time.Millisecond) {
			c.Fatalf("no %q; %s", text, c)
		}
	}
}

// exits waits until the command has ended, and checks its exit code.
func (c *runningCommand) exits(want int) {
	c.Helper()
	select {
	case <-c.done:
	case <-time.After(time.Minute):
		c.Errorf("it does not end; %s", c)
		return
	}
	if c.code != want {
		c.Errorf("exit %d, want %d; %s", c.code, want, c)
	}
}

func (c *runningCommand) write(line string) {
	c.Helper()
	if _, err := io.WriteString(c.in, line+"\n"); err != nil {
		c.Fatal(err)
	}
}

// restartable returns a function that starts a broker with the topic orders, each time with the same addresses and data.
func restartable(t *testing.T, flags ...string) func() changer {
	var ports freeport.Reservation
	t.Cleanup(ports.Release)
	for _, flag := range []string{"--port", "--console-port"} {
		port, err := ports.Port()
		if err != nil {
			t.Fatal(err)
		}
		flags = append(flags, flag, fmt.Sprint(port))
	}
	flags = append(flags, "--log-dirs", t.TempDir(), "--topic", "orders:1")
	for _, setting := range []string{
		serve.RebalanceDelaySetting + "=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"share.coordinator.state.topic.num.partitions=1",
	} {
		flags = append(flags, "--set", setting)
	}
	return func() changer { return changer{t, start(t, append([]string{"dev"}, flags...)...)} }
}

// lasting holds the commands that keep running and have --timeout, each of which has had a response of its broker.
type lasting struct {
	consumers, producers, waits []*runningCommand
	member                      *runningCommand // the one of consumers with --group
}

func beginLasting(dev changer, timeout time.Duration) (l lasting) {
	all := func(lines ...string) (commands []*runningCommand) {
		for _, line := range lines {
			commands = append(commands, begin(dev.T, fmt.Sprintf("%s -b %s --timeout %v", line, dev.Bootstrap, timeout)))
		}
		return commands
	}
	dev.run("before\n", "produce", "orders")
	l.consumers = all("consume orders --group billing", "consume orders", "consume orders --share packers --offset start")
	l.producers = all("produce plain", "produce paid --txn pay")
	l.member = l.consumers[0]
	for _, c := range l.consumers {
		c.prints("before")
	}
	for _, c := range l.producers {
		c.write("before")
		c.prints(" 0 0\n")
	}
	dev.run("", "wait", "group", "billing", "--topic", "orders", "--timeout", hangs.String())
	for i, line := range []string{"wait records orders --count 2", "wait transaction pay", "wait group late --members 1"} {
		api := []string{"ListOffsets", "DescribeTransactions", "DescribeGroups"}[i]
		dev.fault("add delay for=1ms client=oncelog-wait api=" + api)
		l.waits = append(l.waits, all(line)...)
		for dev.newestRule().Matched == 0 {
			if l.waits[i].hasEnded() {
				dev.Fatal(l.waits[i])
			}
		}
	}
	return l
}

// Each command that keeps running goes on with its work after its only broker was killed and has started again.
func TestCommandsSurviveARestartOfTheirBroker(t *testing.T) {
	t.Parallel()
	startBroker := restartable(t, "--faults")
	dev := startBroker()
	l := beginLasting(dev, hangs)
	monitor := begin(t, "monitor --api CreateTopics -b "+dev.Bootstrap)
	monitor.prints("watching")

	dev.kill()
	for _, c := range l.producers {
		c.write("meanwhile")
	}
	dev = startBroker()

	dev.run("after\n", "produce", "orders")
	for _, c := range l.consumers {
		c.prints("after")
	}
	for _, c := range l.producers {
		c.in.Close()
		c.exits(cli.ExitOK)
	}
	begin(t, "consume orders --group late -b "+dev.Bootstrap)
	for _, c := range l.waits {
		c.exits(cli.ExitOK)
	}
	for _, topic := range []string{"plain", "paid"} {
		if got := dev.run("", "consume", topic, "-e", "-f", `%v\n`); got != "before\nmeanwhile\n" {
			t.Errorf("%s has %q", topic, got)
		}
	}
	if monitor.prints(" again; requests in between") {
		dev.run("", "topic", "create", "watched")
		monitor.prints("watched")
	}
	for _, c := range append(l.consumers, monitor) {
		c.interrupt()
		c.exits(cli.ExitOK)
	}
	if got := l.member.out.String(); got != "orders-0 0  before\norders-0 1  after\n" {
		t.Errorf("the member of a group printed %q", got)
	}
}

// A member that has found its coordinator unreachable joins its group again. franz-go first repeats the heartbeat for a time
// that varies, so no command with a short limit, such as monitor, can share this outage.
func TestAMemberJoinsAgainAfterAFailedHeartbeat(t *testing.T) {
	t.Parallel()
	startBroker := restartable(t)
	dev := startBroker()
	dev.run("before\n", "produce", "orders")
	c := begin(t, fmt.Sprintf("consume orders --group billing -n 2 -b %s --timeout %v", dev.Bootstrap, hangs))
	c.prints("before")
	dev.run("", "wait", "group", "billing", "--topic", "orders", "--timeout", hangs.String())
	dev.kill()
	c.prints("trying again") // certain, because the broker stays down until franz-go has used up its retries
	startBroker().run("after\n", "produce", "orders")
	c.prints("after")
	if c.exits(cli.ExitOK); c.out.String() != "orders-0 0  before\norders-0 1  after\n" {
		t.Error(c)
	}
}

// If their broker does not come back, the commands give up, and do not advise to start a broker as if none had responded.
func TestCommandsGiveUpOnABrokerThatStaysDown(t *testing.T) {
	long(t)
	t.Parallel()
	dev := restartable(t, "--faults")()
	l := beginLasting(dev, 8*time.Second)
	dev.kill()
	for _, c := range l.producers {
		c.write("meanwhile")
		c.in.Close()
	}
	for _, commands := range [][]*runningCommand{l.consumers, l.producers, l.waits} {
		for _, c := range commands {
			if c.exits(cli.ExitUnreachable); strings.Contains(c.errs.String(), "Start one") {
				t.Error(c)
			}
		}
	}
}

// A commit is repeated until its broker is back, both the last one and those before it.
func TestACommitSurvivesARestartOfItsBroker(t *testing.T) {
	t.Parallel()
	for _, count := range []string{"1", "0"} {
		t.Run("count "+count, func(t *testing.T) {
			t.Parallel()
			dev := restartable(t, "--faults", "--set", "broker.session.timeout.ms=0")()
			dev.run("a\n", "produce", "orders")
			dev.fault("add kill api=OffsetCommit group=billing idle=no for=1s")
			c := begin(t, fmt.Sprintf("consume orders --group billing -n %s -b %s --timeout %v", count, dev.Bootstrap, hangs))
			if !c.prints("orders-0 0") { // its commit kills the broker; a note is not certain, because franz-go retries some errors itself
				return
			}
			var rows []admin.LagRow
			untilLed(t, dev.process, &rows, func() bool { return len(rows) == 1 && rows[0].Committed == 1 }, "group", "describe", "billing")
			if count == "0" {
				c.interrupt()
			}
			if c.exits(cli.ExitOK); c.out.String() != "orders-0 0  a\n" {
				t.Error(c)
			}
		})
	}
}

func TestARejectedCommitEndsConsume(t *testing.T) {
	t.Parallel()
	dev := restartable(t, "--faults")()
	dev.run("a\n", "produce", "orders")
	for i, code := range []string{"GROUP_AUTHORIZATION_FAILED", "UNKNOWN_MEMBER_ID", "ILLEGAL_GENERATION"} {
		for count := range 2 {
			group := fmt.Sprintf("g%d-%d", i, count)
			dev.fault("add error api=OffsetCommit group=" + group + " code=" + code)
			c := begin(t, fmt.Sprintf("consume orders --group %s -n %d -b %s --timeout %v", group, count, dev.Bootstrap, hangs))
			if c.exits(cli.ExitFailed); !strings.Contains(c.errs.String(), code) {
				t.Error(c)
			}
		}
	}
}

// A member gives up if its group stays unreachable, although the broker responds to other requests.
func TestConsumeGivesUpOnAGroupThatStaysUnreachable(t *testing.T) {
	long(t)
	t.Parallel()
	dev := restartable(t, "--faults")()
	for _, api := range []string{"JoinGroup", "OffsetFetch"} {
		dev.fault("add drop times=all api=" + api + " group=" + api)
		c := begin(t, "consume orders --timeout 2s --group "+api+" -b "+dev.Bootstrap)
		defer c.exits(cli.ExitUnreachable)
	}
}
