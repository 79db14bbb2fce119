// Package driven executes the commands that ../../internal/driver describes, with a Go library.
package driven

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// The settings that all libraries use.
const (
	PollTime  = 100 * time.Millisecond
	Heartbeat = 500 * time.Millisecond
)

// Settings holds the argument of the command "settings".
type Settings struct {
	Topic, Input, TransactionalID, Commits, Acks string
	Partitions, TransactionMillis, FetchBytes    int32
	CommitMillis, SessionMillis, InputPartition  int32
	Safest, OneByOne, OwnOffsets                 bool
	Contents, DefaultVersion, FailFast           bool
	Defaults, Committed                          bool
	Options                                      Options
}

// TransactionTimeout returns TransactionMillis as a duration.
func (s Settings) TransactionTimeout() time.Duration {
	return time.Duration(s.TransactionMillis) * time.Millisecond
}

// SessionTimeout returns SessionMillis as a duration.
func (s Settings) SessionTimeout() time.Duration {
	return time.Duration(s.SessionMillis) * time.Millisecond
}

// A Library opens producers and consumers with its default client id.
type Library struct {
	Producer func(bootstrap string, idempotent bool, s Settings) (Producer, error)
	Consumer func(Subscription) (Consumer, error)
	Admin    func(bootstrap string) (Admin, error)
}

// A Producer writes to Settings.Topic.
type Producer interface {
	// Send returns without waiting for the broker. It calls done with the result.
	Send(r Record, done func(error))
	Close() error
}

// A Transactor is a Producer of a library that has transactions.
type Transactor interface {
	Begin() error
	// CommitTransaction commits, with these offsets of the input's partitions for the consumer's group.
	CommitTransaction(consumer Consumer, next map[int32]int64) error
	Abort() error
}

// A Pipeline is a Consumer whose transactions must be written by its own producer, which replaces the open one.
type Pipeline interface{ Producer() Producer }

// A Subscription holds the arguments of the command "consumer".
type Subscription struct {
	Settings
	Bootstrap, Kind, Group string
	Latest                 bool
	Offset                 int64 // to seek to before the first fetch, or -1
}

// A Consumer reads Settings.Input.
type Consumer interface {
	// Poll calls Got for the records that arrive within PollTime.
	Poll() error
	Commit() error
	SeekTo(offsets map[int32]int64) error
	Close() error
}

// A Pauser is a Consumer that can pause its partitions.
type Pauser interface {
	Pause()
	Resume()
}

// A Member is a Consumer in a consumer group.
type Member interface {
	// Assigned returns the number of its partitions.
	Assigned() int
}

// A Worker is a Consumer in a share group.
type Worker interface {
	// Acknowledge takes ACCEPT, RELEASE or REJECT for each record of the last poll.
	Acknowledge(types []string)
}

// Main executes the commands on standard input.
func Main(library Library) {
	if err := (&session{library: library}).run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

type session struct {
	library  Library
	settings Settings
	producer Producer
	pending  *atomic.Int64 // the writes of producer that have no result yet
	consumer Consumer
	admin    Admin
}

func (s *session) run() error {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		command, args, _ := strings.Cut(lines.Text(), " ")
		if err := s.execute(command, strings.Fields(args)); err != nil {
			fmt.Printf("error %q\n", err)
		}
		fmt.Println("done")
	}
	return lines.Err()
}

func (s *session) execute(command string, args []string) (err error) {
	switch command {
	case "settings":
		s.settings = Settings{}
		return json.Unmarshal([]byte(args[0]), &s.settings)
	case "begin":
		return s.producer.(Transactor).Begin()
	case "commit-transaction":
		return s.producer.(Transactor).CommitTransaction(s.consumer, offsets(args))
	case "abort":
		return s.producer.(Transactor).Abort()
	case "producer":
		s.pending = new(atomic.Int64)
		s.producer, err = s.library.Producer(args[0], args[1] == "true", s.settings)
		return err
	case "send":
		return s.send(time.Duration(number(args[0]))*time.Millisecond, args[1:], s.settings.parseValue)
	case "send-records":
		return s.send(0, args, parseRecord)
	case "write":
		s.write(args[0])
		return nil
	case "pending":
		return printResult(s.pending.Load(), nil)
	case "close-producer":
		return s.producer.Close()
	case "consumer":
		s.consumer, err = s.library.Consumer(Subscription{s.settings, args[0], args[1], args[2], args[3] == "latest", number(args[4])})
		if pipeline, ok := s.consumer.(Pipeline); ok && err == nil {
			err = s.producer.Close()
			s.producer = pipeline.Producer()
		}
		return err
	case "poll":
		return s.consumer.Poll()
	case "assigned":
		return printResult(s.consumer.(Member).Assigned(), nil)
	case "acknowledge":
		s.consumer.(Worker).Acknowledge(args)
		return nil
	case "commit":
		return s.consumer.Commit()
	case "seek":
		return s.consumer.SeekTo(offsets(args))
	case "pause":
		s.consumer.(Pauser).Pause()
		return nil
	case "resume":
		s.consumer.(Pauser).Resume()
		return nil
	case "close-consumer":
		return s.consumer.Close()
	}
	return s.administer(command, args)
}

// number parses an argument. It panics on a bad one, which must not look like an error of the library.
func number(arg string) int64 {
	n, err := strconv.ParseInt(arg, 10, 64)
	if err != nil {
		panic(err)
	}
	return n
}

// offsets returns the arguments that are not -1, by partition.
func offsets(args []string) map[int32]int64 {
	all := map[int32]int64{}
	for partition, arg := range args {
		if arg != "-1" {
			all[int32(partition)] = number(arg)
		}
	}
	return all
}

func (s *session) write(value string) {
	pending := s.pending
	pending.Add(1)
	s.producer.Send(s.settings.parseValue(value), func(err error) {
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		pending.Add(-1)
	})
}

func (s *session) send(pause time.Duration, values []string, parse func(string) Record) error {
	type result struct {
		value string
		err   error
	}
	results := make(chan result, len(values))
	for _, value := range values {
		s.producer.Send(parse(value), func(err error) { results <- result{value, err} })
		time.Sleep(pause)
	}
	for range values {
		r := <-results
		if r.err == nil {
			fmt.Println("acked", r.value)
			continue
		}
		fmt.Fprintln(os.Stderr, r.err)
		fmt.Println("failed", r.value)
		if s.settings.FailFast {
			break
		}
	}
	return nil
}
