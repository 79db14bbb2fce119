package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

// The ways in which a consumer gets its partitions.
const (
	classic   = "classic"
	newGroups = "consumer"
	share     = "share"
	assign    = "assign"
)

// A mode is a way to use a client. Each client has a row of a table for each.
type mode struct {
	name, title string
	records     int // that a producer sends; 0 for a consumer
	idempotent  bool
}

var modes = []mode{
	{name: classic, title: "classic group"},
	{name: newGroups, title: "KIP-848 group"},
	{name: share, title: "share group"},
	{name: assign, title: "`assign()`"},
	{"one", "one record", 1, false},
	{"stream", "stream", 8, false},
	{"idempotent-one", "one record, idempotent", 1, true},
	{"idempotent-stream", "stream, idempotent", 8, true},
}

// A situation is a column of a table.
type situation struct {
	name   string
	play   func(*scene)
	causes string // a regular expression for the true causes of duplicates, redeliveries and skips
}

// A cell is one client in one mode and situation, with its result.
type cell struct {
	client    driver.Client
	mode      mode
	situation situation
	hazard    *hazard // nil in the tables of producers and consumers
	healthy   bool    // its situation is one of healthySituations

	misconfiguration *misconfiguration // nil except in adviceMode

	summary string
	wrong   []string
}

func cellsOf(clients []driver.Client) (cells []*cell) {
	clients = slices.DeleteFunc(slices.Clone(clients), func(c driver.Client) bool { return c.Has("no-explanations") })
	for _, m := range modes {
		situations := consumerSituations
		if m.records > 0 {
			situations = producerSituations
		}
		for _, c := range clients {
			for _, s := range situations {
				if c.NewGroups == (m.name == newGroups) {
					cells = append(cells, &cell{client: c, mode: m, situation: s})
				}
			}
		}
	}
	cells = slices.Concat(cells, healthyCells(clients), hazardCells(clients), adviceCells(clients))
	// The cells of one client follow each other, so that they reuse its processes.
	slices.SortStableFunc(cells, func(a, b *cell) int { return strings.Compare(a.client.Title(), b.client.Title()) })
	return cells
}

func (c *cell) name() string {
	return strings.ReplaceAll(strings.Join([]string{c.client.Language, c.client.Title(), c.mode.name, c.situation.name}, "/"), " ", "-")
}

// unsupported returns why the cell cannot run, or "" if it can.
func (c *cell) unsupported() string {
	library := c.client.Name
	mode, situation := c.mode.name, c.situation.name
	switch seeks := strings.HasPrefix(situation, "seek"); {
	case c.mode == adviceMode && !c.misconfiguration.runsWith(library):
		return "A client with a dash has no program for this misconfiguration."
	case mode == share && !c.client.Has("share-groups"):
		return "Only Java 4, confluent-kafka and franz-go run in share groups."
	case mode == share && seeks:
		return "A member of a share group cannot seek."
	case mode == assign && library == "kafkajs":
		return "KafkaJS reads only in groups."
	case mode == assign && (situation == "rebalance" || situation == "two groups"):
		return "A consumer with `assign()` is not a member of a group."
	case c.mode.idempotent && library == "kafka-go":
		return "kafka-go has no idempotent producer."
	case mode == classic && library == "kafka-go" && seeks:
		return "The reader of kafka-go cannot seek in a group."
	case mode == classic && library == "sarama" && situation == "seek back":
		return "In a group, Sarama can seek only before it begins to read."
	}
	return ""
}

// A scene holds the broker, the processes and the truth of a running cell. Its methods end the cell if a step fails.
type scene struct {
	harness.Attempt
	*cell
	partitions int32 // of the topic
	truth      truth
	history    history // the truth of a hazard
}

func (c *cell) newScene(ctx context.Context, programs *driver.Pool) *scene {
	s := &scene{cell: c, truth: newTruth(c.situation.causes), history: history{got: map[location]int{}}}
	s.Ctx, s.Pool = ctx, programs
	return s
}

var must, catch, concurrently = harness.Must, harness.Catch, harness.Concurrently

// take starts a program of the cell's client.
func (s *scene) take() *harness.Program {
	return s.Start(s.client, driver.Settings{Topic: topic, Input: topic, Partitions: 1})
}

var errUnplanned = errors.New("this has not happened")

// planned ends the attempt if a step that depends on timing has gone another way.
func planned(what string, happened bool) {
	if !happened {
		must(what, errUnplanned)
	}
}

// maxAttempts limits how often a cell starts if its situation does not come about. A cell is never repeated for what oncelog says.
const maxAttempts = 4

// run sets the result of c, and returns the details to print.
func (c *cell) run(ctx context.Context, programs *driver.Pool) (details []string) {
	for attempt := 1; ; attempt++ {
		last, err := c.attempt(ctx, programs)
		if !errors.Is(err, errUnplanned) || attempt == maxAttempts {
			return append(details, last...)
		}
		details = append(details, "started again: "+err.Error())
	}
}

func (c *cell) attempt(ctx context.Context, programs *driver.Pool) (details []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, cellTimeout)
	defer cancel()
	s := c.newScene(ctx, programs)
	play, happened := s.playSituation, fmt.Stringer(&s.truth)
	if c.hazard != nil {
		play, happened = s.playHazard, &s.history
	} else if c.healthy {
		play = s.playHealthy
	} else if c.mode == adviceMode {
		play, happened = s.playAdvice, &s.history
	}
	if err = catch(play); err != nil {
		c.summary, c.wrong = "did not finish", []string{err.Error()}
	}
	s.End(false)
	if *verbose || len(c.wrong) > 0 {
		details = append(s.Transcript(), happened.String())
	}
	return details, err
}

func (s *scene) playSituation() {
	s.situation.play(s)
	var all []location
	for _, at := range s.places() {
		all = append(all, location{topic, at})
	}
	said := s.ask(all)
	s.readLog() // last, because this is a delivery too
	s.summary, s.wrong = summarize(s.truth, said), check(s.truth, said)
}
