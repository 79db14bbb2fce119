package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

// A Program is a running instance of a client.
type Program struct {
	Failed   bool          // the library has reported an error
	Warnings string        // the end of its standard error, after Kill
	Limit    time.Duration // unless it is 0, a command that takes longer ends the process

	attempt *Attempt
	number  int
	process *driver.Process // nil after Kill or Release
	closers []string        // the commands that close what is open
}

// A Record is a record that a program has received.
type Record struct {
	Partition  int32
	Offset     int64
	Deliveries int    // with Settings.Contents, in a share group
	Contents   string // with Settings.Contents
}

// Output holds what a command has printed.
type Output struct {
	Acked, Failed []string // values
	Got           []Record
	Results       []string
}

// Start starts a program of a client.
func (a *Attempt) Start(c driver.Client, settings driver.Settings) *Program {
	process, err := a.Pool.Take(c.Command)
	Must("start the program", err)
	a.mu.Lock()
	p := &Program{attempt: a, number: len(a.programs) + 1, process: process}
	a.programs = append(a.programs, p)
	a.mu.Unlock()
	p.Do("settings", settings)
	return p
}

// Try executes a command. It returns the error that the library has reported, also for a single record.
func (p *Program) Try(words ...any) (out Output, err error) {
	command := fmt.Sprint(words[0])
	p.closers = slices.DeleteFunc(p.closers, func(closer string) bool { return closer == command })
	if command == "producer" || command == "consumer" || command == "admin" {
		p.closers = append(p.closers, "close-"+command)
	}
	ctx, cancel := context.WithTimeout(p.attempt.Ctx, cmp.Or(p.Limit, math.MaxInt64))
	defer cancel()
	lines, err := p.process.Do(ctx, words...)
	if len(lines) > 0 || err != nil || command != "poll" {
		sent := strings.TrimSpace(fmt.Sprintln(words...))
		p.attempt.Note("program %d: %.500s: %.1000s (error: %v)", p.number, sent, strings.Join(lines, ", "), err)
	}
	for _, line := range lines {
		Must("read the line "+line, out.add(line))
	}
	p.Failed = p.Failed || len(out.Failed) > 0
	if !errors.Is(err, driver.ErrReported) {
		Must("the command "+command, err)
	}
	if err == nil && len(out.Failed) > 0 {
		err = fmt.Errorf("%w that %.20s was not sent", driver.ErrReported, out.Failed[0])
	}
	p.Failed = p.Failed || err != nil
	return out, err
}

func (out *Output) add(line string) (err error) {
	switch word, rest, _ := strings.Cut(line, " "); word {
	case "acked":
		out.Acked = append(out.Acked, rest)
	case "failed":
		out.Failed = append(out.Failed, rest)
	case "result":
		out.Results = strings.Fields(rest)
	default:
		var r Record
		if strings.Count(rest, " ") == 1 {
			_, err = fmt.Sscanf(line, "got %d %d", &r.Partition, &r.Offset)
		} else {
			_, err = fmt.Sscanf(line, "got %d %d %d %s", &r.Partition, &r.Offset, &r.Deliveries, &r.Contents)
		}
		out.Got = append(out.Got, r)
	}
	return err
}

// Do executes a command that must succeed.
func (p *Program) Do(words ...any) Output {
	out, err := p.Try(words...)
	Must(fmt.Sprint("the command ", words[0]), err)
	return out
}

// Signal sends a signal, such as STOP.
func (p *Program) Signal(name string) {
	p.attempt.Note("program %d: SIG%s", p.number, name)
	Must("send a signal", p.process.Signal(name))
}

// Close closes the producer and the consumer, and returns the records that the program has received meanwhile.
func (p *Program) Close() (out Output) {
	for len(p.closers) > 0 {
		out.Got = append(out.Got, p.Do(p.closers[len(p.closers)-1]).Got...)
	}
	return out
}

// Release calls Close, and leaves the process to other attempts.
func (p *Program) Release() {
	p.Close()
	p.attempt.Pool.Put(p.process)
	p.process = nil
}

// Kill ends the process with SIGKILL, unless it is released or killed already.
func (p *Program) Kill() {
	if p.process != nil {
		p.process.Kill()
		p.Warnings = p.process.LastWarnings()
		p.attempt.Note("program %d is killed; its last warnings: %s", p.number, p.Warnings)
		p.process = nil
	}
}
