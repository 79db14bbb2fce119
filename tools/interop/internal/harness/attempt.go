// Package harness runs client programs, brokers and faults for the checks of tools/interop. It judges nothing, and uses oncelog
// only as a program.
//
// A step that fails ends the attempt with a panic, which Catch returns as an error.
package harness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/oncelog/oncelog/tools/internal/server"
	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

// An Attempt is one run of a scenario.
type Attempt struct {
	Ctx    context.Context // bounds all steps
	Pool   *driver.Pool
	Server *server.Server // injects the faults; End stops it

	mu         sync.Mutex // guards the following fields
	programs   []*Program
	transcript []string
}

// End ends the programs and the server. With reuse, the programs that are healthy return to the pool.
func (a *Attempt) End(reuse bool) {
	for _, p := range a.programs {
		healthy := p.process != nil && !p.Failed
		if !reuse || !healthy || Catch(p.Release) != nil {
			p.Kill()
		}
	}
	if warnings := Stop(a.Server); warnings != "" {
		a.Note("the warnings of oncelog: %s", warnings)
	}
}

// Note adds a line to the transcript.
func (a *Attempt) Note(format string, args ...any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.transcript = append(a.transcript, fmt.Sprintf(format, args...))
}

// Transcript returns the commands, their output and the notes, in order.
func (a *Attempt) Transcript() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.transcript)
}

// Retry calls step until it succeeds.
func (a *Attempt) Retry(name string, step func() error) {
	for err := step(); err != nil; err = step() {
		select {
		case <-a.Ctx.Done():
			Must(name, err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// A failure is the panic value that ends an attempt.
type failure struct{ error }

// Must ends the attempt if err is not nil.
func Must(step string, err error) {
	if err != nil {
		panic(failure{fmt.Errorf("%s: %w", step, err)})
	}
}

// Catch calls steps, and returns the error of a failed Must in it.
func Catch(steps func()) (err error) {
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case failure:
			err = reason.error
		default:
			panic(reason)
		}
	}()
	steps()
	return nil
}

// Concurrently calls both functions, and waits for them.
func Concurrently(first, second func()) {
	done := make(chan error)
	go func() { done <- Catch(first) }()
	err := Catch(second)
	Must("concurrent steps", errors.Join(err, <-done))
}
