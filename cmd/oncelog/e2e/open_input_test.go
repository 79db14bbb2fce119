//go:build unix

package e2e

import (
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// An openProducer is a produce command whose input stays open, as behind tail -f.
type openProducer struct {
	*testing.T
	in      *io.PipeWriter
	output  lines
	printed chan struct{} // signaled after each write to output
	ended   chan int
}

func (c changer) openProducer(args ...string) *openProducer {
	in, typed := io.Pipe()
	p := &openProducer{T: c.T, in: typed, printed: make(chan struct{}, 1), ended: make(chan int, 1)}
	var running sync.WaitGroup
	running.Go(func() { p.ended <- run(c.Context(), append([]string{"produce", "-b", c.Bootstrap}, args...), in, p, p) })
	c.Cleanup(running.Wait)
	return p
}

func (p *openProducer) Write(b []byte) (int, error) {
	n, err := p.output.Write(b)
	select {
	case p.printed <- struct{}{}:
	default:
	}
	return n, err
}

// send writes to the input, and waits until the output contains want.
func (p *openProducer) send(text, want string) {
	p.Helper()
	if _, err := io.WriteString(p.in, text); err != nil {
		p.Fatal(err)
	}
	for timeout := time.After(time.Minute); !strings.Contains(p.output.String(), want); {
		select {
		case <-p.printed:
		case <-timeout:
			p.Fatalf("no %q in\n%s", want, &p.output)
		}
	}
}

func TestProduceReportsAFailureWhileItsInputIsOpen(t *testing.T) {
	t.Parallel()
	dev := newChanger(t, "--topic", "logs:1")
	dev.run("", "topic", "create", "small", "-c", "max.message.bytes=200")
	p := dev.openProducer("small")
	p.send("first\n", "small 0 0\n")
	p.send(strings.Repeat("x", 300)+"\n", "line 2: MESSAGE_TOO_LARGE")
	p.send("third\n", "small 0 1\n")
	if err := p.in.Close(); err != nil || <-p.ended != cli.ExitFailed {
		t.Errorf("the command did not fail: %v\n%s", err, &p.output)
	}

	p = dev.openProducer("logs", "--txn", "pay")
	p.send("first\n", "logs 0 0\n")
	dev.run("", "txn", "abort", "pay")
	p.send("second\n", "oncelog: line 2: ")
	if code := <-p.ended; code != cli.ExitFailed {
		t.Errorf("a fenced transaction: exit %d\n%s", code, &p.output)
	}
}

func TestProduceNamesTheTimeoutOfItsTransaction(t *testing.T) {
	t.Parallel()
	dev := newChanger(t, "--faults", "--topic", "logs:1")
	p := dev.openProducer("logs", "--txn", "pay")
	p.send("first\n", "logs 0 0\n")
	dev.run("", "txn", "expire", "pay")
	if err := p.in.Close(); err != nil || <-p.ended != cli.ExitFailed || !strings.Contains(p.output.String(), "timeout of 40s") {
		t.Errorf("the command did not name the timeout: %v\n%s", err, &p.output)
	}
}
