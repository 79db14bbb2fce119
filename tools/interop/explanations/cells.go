package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A client is a line of clients.txt.
type client struct {
	language, name, version string
	command                 []string
	newGroups               bool // the line is for group.protocol=consumer
}

func readClients(dir string) (clients []client, err error) {
	text, err := os.ReadFile(filepath.Join(dir, "clients.txt"))
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		if len(words) < 5 {
			return nil, fmt.Errorf("clients.txt: the line %q has no command", line)
		}
		c := client{language: filepath.Dir(words[3]), version: words[1], command: words[4:]}
		c.name, c.newGroups = strings.CutSuffix(words[0], "-848")
		if c.name == "java" {
			c.language = "java"
		}
		clients = append(clients, c)
	}
	return clients, nil
}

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
	client    client
	mode      mode
	situation situation

	summary string
	wrong   []string
}

func cellsOf(clients []client) (cells []*cell) {
	for _, m := range modes {
		situations := consumerSituations
		if m.records > 0 {
			situations = producerSituations
		}
		for _, c := range clients {
			for _, s := range situations {
				if c.newGroups == (m.name == newGroups) {
					cells = append(cells, &cell{client: c, mode: m, situation: s})
				}
			}
		}
	}
	// The cells of one client follow each other, so that they reuse its processes.
	slices.SortStableFunc(cells, func(a, b *cell) int { return strings.Compare(a.client.title(), b.client.title()) })
	return cells
}

func (c client) title() string { return c.name + " " + c.version }

func (c *cell) name() string {
	return strings.ReplaceAll(strings.Join([]string{c.client.language, c.client.title(), c.mode.name, c.situation.name}, "/"), " ", "-")
}

// unsupported returns why the cell cannot run, or "" if it can.
func (c *cell) unsupported() string {
	library := c.client.name
	mode, situation := c.mode.name, c.situation.name
	shares := library == "franz-go" || library == "confluent-kafka" || library == "java" && c.client.version >= "4"
	switch seeks := strings.HasPrefix(situation, "seek"); {
	case mode == share && !shares:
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
	ctx context.Context
	*cell
	broker    broker
	programs  *pool
	processes []*process
	truth     truth
}

// A failure is the panic value that ends a cell; run recovers it.
type failure struct{ error }

// must ends the cell as failed if err is not nil.
func must(step string, err error) {
	if err != nil {
		panic(failure{fmt.Errorf("%s: %w", step, err)})
	}
}

// run sets the result of c, and returns the details to print.
func (c *cell) run(ctx context.Context, programs *pool) (details []string) {
	ctx, cancel := context.WithTimeout(ctx, cellTimeout)
	defer cancel()
	s := &scene{ctx: ctx, cell: c, programs: programs, truth: newTruth(c.situation.causes)}
	defer s.broker.stop()
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case failure:
			c.summary, c.wrong = "did not finish", []string{reason.Error()}
			for _, p := range s.processes {
				p.kill()
				details = append(details, p.lastWarnings())
			}
		default:
			panic(reason)
		}
		if *verbose || len(c.wrong) > 0 {
			details = append(details, s.truth.String())
		}
	}()
	c.situation.play(s)
	said := s.ask()
	s.readLog() // last, because this is a delivery too
	c.summary, c.wrong = summarize(s.truth, said), check(s.truth, said)
	if *verbose {
		details = s.broker.transcript
	}
	return details
}
