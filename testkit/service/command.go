package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/clientenv"
	"github.com/oncelog/oncelog/internal/procgroup"
)

const (
	// stopTime is how long a service may take to exit after SIGTERM, at the end of its test.
	stopTime = 5 * time.Second
	// drainTime limits the wait for the end of the output, which a process outside the group can keep open.
	drainTime = time.Second
	// reportPause is the time between two reports of new output.
	reportPause = 200 * time.Millisecond
)

// An Order tells the owner of a process what to do with it.
type Order string

// The orders. Kill does nothing if the process has exited, and Start nothing if it runs.
const (
	Kill  Order = "kill"
	Start Order = "start"
)

// A Status is what the owner of a process reports after each change.
type Status struct {
	Starts int    `json:"starts"`           // how often the command was started
	Exit   string `json:"exit,omitempty"`   // how its newest process has ended, such as "exit code 1"; empty while that runs
	Failed bool   `json:"failed,omitempty"` // that was not exit code 0
	Output string `json:"output,omitempty"` // the end of the output of all its processes
}

func (s Status) isRunning() bool { return s.Starts > 0 && s.Exit == "" }

// Addresses tells a service where its brokers and their schema registry are.
type Addresses struct {
	Bootstrap string `json:"bootstrap"`                 // comma-separated
	Registry  string `json:"schema_registry,omitempty"` // empty if there is none
}

// A Command is the command line of a service. In Args and Env, {brokers} stands for the brokers' addresses.
type Command struct {
	Args []string // the program and its arguments
	Env  []string // NAME=VALUE; these override the inherited variables, and those with the addresses
	Dir  string   // empty for the present directory
}

// check returns an error that names the first mistake in c.
func (c Command) check() error {
	if len(c.Args) == 0 || c.Args[0] == "" {
		return errors.New("the command is missing")
	}
	for _, variable := range c.Env {
		if strings.Index(variable, "=") < 1 {
			return fmt.Errorf("a variable must be NAME=VALUE, not %q", variable)
		}
	}
	if c.Dir == "" {
		return nil
	}
	_, err := os.ReadDir(c.Dir) // a start would blame the program for a missing directory
	return err
}

// cmd returns c for the given brokers, ready to start.
func (c Command) cmd(at Addresses) *exec.Cmd {
	filled := func(words []string) (all []string) {
		for _, word := range words {
			all = append(all, strings.ReplaceAll(word, clientenv.Placeholder, at.Bootstrap))
		}
		return all
	}
	args := filled(c.Args)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = c.Dir
	cmd.Env = append(cmd.Environ(), clientenv.Of(at.Bootstrap, at.Registry)...)
	cmd.Env = append(cmd.Env, filled(c.Env)...)
	return cmd
}

// An Owner runs the processes of one Command, one after the other. Only one goroutine may use it.
type Owner struct {
	command Command
	at      Addresses
	output  io.Writer // gets both streams of each process
	guard   *procgroup.Guard
	tail    tail

	status  Status             // without Output
	process *procgroup.Process // not nil exactly while status says that it runs
	pipe    *os.File           // from which its output is read
	drained chan struct{}      // closed at the end of that output
}

// Launch starts a command, and copies its output to the writer. After success, the caller must call Obey.
func Launch(command Command, at Addresses, output io.Writer) (*Owner, error) {
	if err := command.check(); err != nil {
		return nil, fmt.Errorf("cannot start the service: %w", err)
	}
	o := &Owner{command: command, at: at, output: output, guard: procgroup.StartGuard()}
	if err := o.start(); err != nil {
		o.guard.Close()
		return nil, fmt.Errorf("cannot start the service: %w%s", err, wordsAdvice(command.Args))
	}
	return o, nil
}

// wordsAdvice returns a sentence for a command line that was passed as one word, and otherwise "".
func wordsAdvice(args []string) string {
	if len(args) > 1 || !strings.Contains(args[0], " ") {
		return ""
	}
	return ". Pass the program and each of its arguments separately"
}

// Obey carries out the orders, and reports each change, until ctx ends, orders is closed, or a report fails. Then it ends the
// process and its children.
func (o *Owner) Obey(ctx context.Context, orders <-chan Order, report func(Status) error) (err error) {
	defer o.guard.Close()
	defer func() { err = errors.Join(err, o.stop()) }()
	ticker := time.NewTicker(reportPause)
	defer ticker.Stop()
	var reported Status
	for {
		status := o.status
		status.Output = o.tail.String()
		if status != reported {
			if err := report(status); err != nil {
				return err
			}
			reported = status
		}
		var exited <-chan struct{}
		if o.process != nil {
			exited = o.process.Done()
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		case <-exited:
			err = o.collect()
		case order, isOpen := <-orders:
			if !isOpen {
				return nil
			}
			err = o.carryOut(order)
		}
		if err != nil {
			return err
		}
	}
}

func (o *Owner) carryOut(order Order) error {
	switch {
	case order == Kill && o.process != nil:
		o.process.Kill()
		return o.collect()
	case order == Start && o.process == nil:
		fmt.Fprintln(io.MultiWriter(&o.tail, o.output), "[oncelog starts the service again]")
		if err := o.start(); err != nil {
			o.status = Status{Starts: o.status.Starts + 1, Exit: "an error at its start: " + err.Error()}
		}
	}
	return nil
}

func (o *Owner) start() error {
	pipe, theirs, err := os.Pipe()
	if err != nil {
		return err
	}
	defer theirs.Close()
	cmd := o.command.cmd(o.at)
	cmd.Stdout = theirs
	cmd.Stderr = theirs
	o.process, err = o.guard.Start(cmd)
	if err != nil {
		return errors.Join(err, pipe.Close())
	}
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		_, err := io.Copy(io.MultiWriter(&o.tail, o.output), pipe)
		if err != nil { // nobody reads the output any more, which must not block the service
			_, _ = io.Copy(&o.tail, pipe) // it fails only if collect has closed the pipe
		}
	}()
	o.status = Status{Starts: o.status.Starts + 1}
	o.pipe = pipe
	o.drained = drained
	return nil
}

// collect records the exit of the process. It waits for the end of the output, which also shows that the children have gone.
func (o *Owner) collect() error {
	select {
	case <-o.drained:
	case <-time.After(drainTime):
	}
	err := errors.Join(o.process.Err(), o.pipe.Close())
	<-o.drained
	o.status.Exit = o.process.Ended()
	o.status.Failed = o.process.Failed()
	o.process = nil
	return err
}

func (o *Owner) stop() error {
	if o.process == nil {
		return nil
	}
	o.process.Stop(stopTime)
	return o.collect()
}
