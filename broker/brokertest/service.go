package brokertest

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/service"
)

// A Command is a service for [Server.RunCommand]. In Args and in the values of Env, {brokers} stands for the brokers' addresses.
type Command struct {
	Args []string          // the program and its arguments
	Env  map[string]string // more variables, which override the inherited ones
	Dir  string            // empty for the directory of the test
}

// Run starts a service from a program and its arguments, as [Server.RunCommand] does.
func (s *Server) Run(t testing.TB, args ...string) {
	t.Helper()
	s.RunCommand(t, Command{Args: args})
}

// RunCommand starts the service under test, and ends it and its children with the test t, even if that is killed. It needs
// Options.TCP. The service gets the brokers' addresses in KAFKA_BOOTSTRAP_SERVERS, and in the other variables in which oncelog try
// passes them. Its output goes to that of t.
//
// The default timeout of each wait begins when the service has started, which may take 300 s. A wait fails at once if the service
// has ended. A rule with then=crash, such as "lose-response api=Produce topic=receipts then=crash", kills the service, and starts it again.
func (s *Server) RunCommand(t testing.TB, c Command) {
	t.Helper()
	if s.Network != nil {
		t.Fatal("a service in another process cannot reach a broker in memory: start the broker with Options{TCP: true}")
	}
	command := service.Command{Args: c.Args, Dir: c.Dir}
	for _, name := range slices.Sorted(maps.Keys(c.Env)) {
		command.Env = append(command.Env, name+"="+c.Env[name])
	}
	at := service.Addresses{Bootstrap: s.Address()}
	if s.inCluster {
		at.Bootstrap = strings.Join(s.faults.founders, ",")
	}
	s.attach(t, shell.Quote(c.Args...), func() (obeyFunc, error) {
		owner, err := service.Launch(command, at, t.Output())
		if err != nil {
			return nil, err
		}
		return owner.Obey, nil
	})
}

// An obeyFunc has the signature of service.Owner.Obey.
type obeyFunc = func(ctx context.Context, orders <-chan service.Order, report func(service.Status) error) error

// attach makes the program that launch starts a part of the service, until the test t ends.
func (s *Server) attach(t testing.TB, name string, launch func() (obeyFunc, error)) {
	t.Helper()
	s.Explain(t)
	program, err := s.harness(t).Attach(name)
	if err != nil {
		t.Fatal(err)
	}
	obey, err := launch()
	if err != nil {
		t.Fatal(errors.Join(err, program.Detach(t.Context())))
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() {
		ended <- obey(ctx, program.Orders(), func(status service.Status) error {
			program.Report(status)
			return nil
		})
	}()
	t.Cleanup(func() {
		s.faults.failures.explainFailed() // while the service is still in its groups
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if err := program.Detach(context.Background()); err != nil {
			notesTo(t)("the service's members may stay in their groups: " + err.Error())
		}
	})
}

// EachFault takes the service through each fault that its own requests allow: lost responses, rejected writes, redeliveries and, if
// Run has started it, a crash on each side of each write and commit. It fails the test t with a report at the first fault that
// the service does not survive.
//
// Each round calls send with its number, which begins at 0, waits until idle, and calls check. send must use the broker's Send.
// check returns an error unless the results of all rounds so far are right. It is then repeated for up to 40 s, so it must not
// fail t itself. skip has the names of faults to leave out, and the variable ONCELOG_FAULT selects a single one.
func (s *Server) EachFault(t testing.TB, send, check func(n int) error, skip ...string) {
	t.Helper()
	s.Explain(t)
	ctx := t.Context()
	if err := s.faults.prepare(ctx, s); err != nil {
		t.Fatal(err)
	}
	rounds, err := s.harness(t).Begin(ctx, service.Options{Skip: skip, Only: os.Getenv(service.OnlyVariable)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := rounds.End(ctx); err != nil {
			t.Error(err)
		}
	}()
	for problem := error(nil); ; {
		next, err := rounds.Next(ctx, problem)
		if err != nil {
			t.Fatal(err)
		}
		for _, note := range next.Notes {
			notesTo(t)(note)
		}
		if next.Progress != "" {
			t.Log(next.Progress)
		}
		switch next.Do {
		case service.Send:
			problem = send(next.Round)
		case service.Check:
			problem = check(next.Round)
		case service.Poll:
		case service.Pass:
			return
		default:
			t.Fatal(next.Report)
		}
	}
}

// harness returns the Harness of the broker or its cluster, which it creates at the first call.
func (s *Server) harness(t testing.TB) *service.Harness {
	t.Helper()
	tests, err := s.tests()
	if err != nil {
		t.Fatal(err)
	}
	s.faults.harness.CompareAndSwap(nil, service.New(service.Config{Reach: s.reach, Faults: &s.faults.rules, Tests: tests}))
	return s.faults.harness.Load()
}

// watch runs a wait whose timeout, unless ctx has a deadline, begins when the service of Run has started.
func (f *faults) watch(ctx context.Context, w await.Watched) error {
	h := f.harness.Load()
	if h == nil {
		return w.Wait(ctx)
	}
	if deadline, isBounded := ctx.Deadline(); isBounded {
		w.Timeout = time.Until(deadline)
	}
	return h.Watch(ctx, w)
}

// Run starts a service, as [Server.Run] does. At least one broker must run.
func (c *Cluster) Run(t testing.TB, args ...string) {
	t.Helper()
	c.serverFor(t).Run(t, args...)
}

// RunCommand starts a service, as [Server.RunCommand] does. At least one broker must run.
func (c *Cluster) RunCommand(t testing.TB, command Command) {
	t.Helper()
	c.serverFor(t).RunCommand(t, command)
}

// EachFault takes the service through each fault, as [Server.EachFault] does. It breaks no broker.
func (c *Cluster) EachFault(t testing.TB, send, check func(n int) error, skip ...string) {
	t.Helper()
	c.serverFor(t).EachFault(t, send, check, skip...)
}

func (c *Cluster) serverFor(t testing.TB) *Server {
	t.Helper()
	s := c.anyServer()
	if s == nil {
		t.Fatal(errNoneRuns)
	}
	return s
}
