package main

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
)

// statements holds all that oncelog says about a cell.
type statements struct {
	text     string    // of plain why
	problems []problem // of why -o json
	answers  []answer  // about each record, from each source
}

type problem struct {
	Problem, Cause, Records, Error, Do string
	Batch                              struct {
		location
		Last int64 `json:"last_offset"`
	}
	Range offsetRange
}

type offsetRange struct {
	Topic, Group string
	Partition    int32
	First, Last  int64
	Text         string
}

// The sources of answers.
const (
	fromCommand = "why"
	fromWhy     = "/api/why"
	fromHistory = "/api/history"
)

// An answer is about one record. Transaction, Copies and Groups come from /api/history, and Text from the other sources.
type answer struct {
	source, topic string
	at            place

	Text, Error string
	Transaction struct{ State, Text string }
	Copies      copies
	Groups      []groupPosition
	Sent        *sent
}

func (a answer) readers() []reader {
	if a.Sent == nil {
		return nil
	}
	return a.Sent.Readers
}

type copies struct {
	Role, Cause, Text string
	Count             int
	Others            []place
}

type groupPosition struct{ Name, State string }

type sent struct {
	Complete bool
	Unknown  string
	Readers  []reader
}

type reader struct {
	Group, Client, State, Text string
	Isolation                  string
	Aborted                    bool
	Times                      int
}

// ask collects the statements. Plain why comes last, so that it would show it if the other questions counted as deliveries.
func (s *scene) ask(about []location) (said statements) {
	for _, at := range about {
		command := answer{source: fromCommand, topic: at.Topic, at: at.place}
		why, history := answer{source: fromWhy, topic: at.Topic, at: at.place}, answer{source: fromHistory, topic: at.Topic, at: at.place}
		s.why(&command, at.String())
		if strings.HasPrefix(command.Text, "The marker of") { // the checks require three answers for each record
			continue
		}
		s.api(&[1]*answer{&why}, fromWhy+"?about="+url.QueryEscape(at.String()))
		s.api(&history, fmt.Sprintf("%s?topic=%s&partition=%d&offset=%d", fromHistory, at.Topic, at.Partition, at.Offset))
		said.answers = append(said.answers, command, why, history)
	}
	s.why(&said.problems, "-n", "1000")
	text, notes := s.oncelog("why", "-n", "1000")
	said.text = string(text) + notes
	return said
}

func (s *scene) why(into any, args ...string) {
	out, _ := s.oncelog(append([]string{"why", "-o", "json"}, args...)...)
	must("decode the output of why", json.Unmarshal(out, into))
}

func (s *scene) api(into any, path string) {
	body := s.get(path)
	s.Note("GET %s\n%s", path, body)
	must("decode "+path, json.Unmarshal(body, into))
}
