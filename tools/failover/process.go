package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// A clientProcess runs many clients of one library. It reads commands and prints events, one on each line, and prints its stacks
// on SIGQUIT.
type clientProcess struct {
	client  string
	log     *os.File
	process *exec.Cmd
	input   io.Writer
	ended   chan struct{} // closed when the output has ended
	err     error         // why it has ended; set before that
}

// javaLogLevel is the option that sets the log level of Kafka's classes.
const javaLogLevel = "-Dorg.slf4j.simpleLogger.log.org.apache.kafka"

// loggingJavaCommand is like javaCommand, but the JVM prints its stacks to the log, and each line of the log has its time.
func loggingJavaCommand(args ...string) []string {
	return javaCommand(append([]string{"-XX:+DisplayVMOutputToStderr", "-Dorg.slf4j.simpleLogger.showDateTime=true"}, args...)...)
}

// startClientProcess runs the command args, and calls note for each line of its output until that returns an error.
func startClientProcess(
	ctx context.Context, c *cluster, client string, args []string, note func(line string, now time.Time) error,
) (*clientProcess, error) {
	p := &clientProcess{client: client, ended: make(chan struct{})}
	var err error
	if p.log, err = os.Create(c.dir + "-" + client + ".log"); err != nil {
		return nil, err
	}
	p.process = exec.CommandContext(ctx, args[0], args[1:]...)
	p.process.Stderr = p.log
	input, inputErr := p.process.StdinPipe()
	output, outputErr := p.process.StdoutPipe()
	if err = errors.Join(inputErr, outputErr); err == nil {
		err = p.process.Start()
	}
	if err != nil {
		return nil, errors.Join(err, p.log.Close())
	}
	p.input = input
	go p.read(output, note)
	return p, nil
}

func (p *clientProcess) read(output io.Reader, note func(string, time.Time) error) {
	defer close(p.ended)
	var err error
	lines := bufio.NewScanner(output)
	for err == nil && lines.Scan() {
		err = note(lines.Text(), time.Now())
	}
	p.err = errors.Join(fmt.Errorf("the process of %s has stopped", p.client), err, lines.Err())
}

// stopped returns the error that has stopped the process, or nil while it runs.
func (p *clientProcess) stopped() error {
	select {
	case <-p.ended:
		return p.err
	default:
		return nil
	}
}

func (p *clientProcess) command(words ...any) error {
	if _, err := fmt.Fprintln(p.input, words...); err != nil {
		return fmt.Errorf("send a command to %s: %w", p.client, err)
	}
	return nil
}

// kill ends the process. With withStacks, it first adds the stacks of its threads to the log.
func (p *clientProcess) kill(withStacks bool) error {
	var err error
	if withStacks && p.stopped() == nil {
		err = p.logStacks()
	}
	_ = p.process.Process.Kill() // it fails if the process has ended, which read has reported
	<-p.ended
	_ = p.process.Wait() // its error is the kill
	return errors.Join(err, p.log.Close())
}

// logStacks has the process print the stacks of its threads. Python cannot show those of librdkafka, so GDB does if it is installed.
func (p *clientProcess) logStacks() error {
	if err := p.process.Process.Signal(syscall.SIGQUIT); err != nil {
		return fmt.Errorf("take the stacks of %s: %w", p.client, err)
	}
	time.Sleep(2 * time.Second) // nothing signals the end of the dump
	if _, err := exec.LookPath("gdb"); err != nil || p.client != "librdkafka" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), *stepTimeout)
	defer cancel()
	gdb := exec.CommandContext(ctx, "gdb", "-nx", "-batch", "-iex", "set debuginfod enabled off",
		"-p", fmt.Sprint(p.process.Process.Pid), "-ex", "thread apply all backtrace")
	gdb.Stdout, gdb.Stderr = p.log, p.log
	if err := gdb.Run(); err != nil {
		return fmt.Errorf("take the stacks of %s with gdb: %w", p.client, err)
	}
	return nil
}
