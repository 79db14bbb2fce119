package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

var producerSituations = []situation{
	{"no fault", func(s *scene) { s.produce(1) }, ""},
	{"lost response", func(s *scene) { s.lose("lose-response") }, "response was lost"},
	{"lost request", func(s *scene) { s.lose("drop") }, ""},
	{"rejected first batch", (*scene).rejectFirstBatch, ""},
	{"repeat by the application", func(s *scene) { s.produce(2) }, ""},
}

// streamPause is the time between the records of a stream, in milliseconds. New records then arrive while a retry waits.
const streamPause = 30

// produce has the application send the same records a number of times.
func (s *scene) produce(times int) {
	p := s.producer()
	for range times {
		s.send(p, streamPause, s.values(0))
	}
	p.Release()
}

// lose loses the request or the response of the only record, or of the second record of a stream.
func (s *scene) lose(fault string) {
	p, values := s.producer(), s.values(0)
	if len(values) > 1 {
		s.send(p, 0, values[:1])
		values = values[1:]
	}
	s.withFault(func() { s.send(p, streamPause, values) }, fault)
	p.Release()
}

// rejectFirstBatch sends records that fill a batch of the Java client each, so that the second can overtake the first.
func (s *scene) rejectFirstBatch() {
	p := s.producer()
	s.truth.rejected = true
	s.withFault(func() { s.send(p, 0, s.values(9000)) }, "error code=NOT_LEADER_OR_FOLLOWER")
	p.Release()
}

// withFault calls send with a rule for the next Produce request, and requires that the rule has hit.
func (s *scene) withFault(send func(), rule string) {
	s.truth.faulty = true
	id := s.AddFault(rule + " api=Produce topic=" + topic)
	send()
	s.AwaitHit(id)
}

func (s *scene) producer() *harness.Program {
	s.start(1, "--faults")
	p := s.take()
	p.Do("producer", s.Server.Bootstrap, s.mode.idempotent)
	return p
}

func (s *scene) values(padding int) (values []string) {
	for i := range s.mode.records {
		values = append(values, fmt.Sprint("v", i, strings.Repeat(".", padding)))
	}
	return values
}

func unpadded(value string) string { return strings.TrimRight(value, ".") }

// send sends values, and adds the producer's output to the truth.
func (s *scene) send(p *harness.Program, pause int, values []string) {
	out, err := p.Try("send", pause, strings.Join(values, " "))
	if results := len(out.Acked) + len(out.Failed); results != len(values) {
		must("send", fmt.Errorf("the client printed %d results for %d records (error: %v)", results, len(values), err))
	}
	for _, value := range slices.Concat(out.Acked, out.Failed) {
		s.truth.sends[unpadded(value)]++
	}
	for _, value := range out.Failed {
		s.truth.failed[unpadded(value)]++
	}
}
