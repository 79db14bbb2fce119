package main

import (
	"slices"
	"strings"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

// A program is an instance of the library under test, with what it has printed.
type program struct {
	*harness.Program
	scene     *scene
	settings  driver.Settings
	acked     map[string]bool
	got       []int64 // the offsets of the records that it has received
	processed int     // how many of got have been part of a transaction
}

// start starts a program with the scene's settings.
func (s *scene) start() *program {
	p := &program{Program: s.Start(s.library.Client, s.settings), scene: s, settings: s.settings, acked: map[string]bool{}}
	s.programs = append(s.programs, p)
	return p
}

// execute executes a command, and returns the error that the library has reported.
func (p *program) execute(words ...any) error {
	out, err := p.Try(words...)
	p.add(out)
	return err
}

func (p *program) add(out harness.Output) {
	for _, value := range out.Acked {
		p.acked[value] = true
	}
	for _, at := range out.Got {
		p.got = append(p.got, at.Offset)
	}
}

// try executes a command, and reports whether it has succeeded.
func (p *program) try(words ...any) bool { return p.execute(words...) == nil }

// do executes a command that must succeed.
func (p *program) do(words ...any) { p.add(p.Do(words...)) }

func (p *program) openProducer() error {
	return p.execute("producer", p.scene.Server.Bootstrap, true)
}

func (p *program) openConsumer(kind string, offset int64) {
	p.do("consumer", p.scene.Server.Bootstrap, kind, p.scene.id, "earliest", offset)
}

// send sends values this many milliseconds apart, and reports whether all were acknowledged.
func (p *program) send(millis int, values []string) bool {
	concurrent, ok := len(values), true
	if p.scene.workaround == oneSend {
		concurrent = 1
	}
	for some := range slices.Chunk(values, concurrent) {
		ok = p.try("send", millis, strings.Join(some, " ")) && ok
	}
	return ok
}

// pollTo polls until the program has received this offset or a later one.
func (p *program) pollTo(offset int64) {
	for len(p.got) == 0 || slices.Max(p.got) < offset {
		p.do("poll")
	}
}

// pollMore gives records that must not arrive the time to do so.
func (p *program) pollMore() {
	for range 10 {
		p.do("poll")
	}
}

func (p *program) close() { p.add(p.Close()) }
