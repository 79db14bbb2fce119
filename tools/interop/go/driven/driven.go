// Package driven executes the commands of ../../explanations with a Go library. process.go there describes the commands.
package driven

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The settings that all libraries use.
const (
	Topic          = "orders"
	Key            = "k"
	PollTime       = 100 * time.Millisecond
	Heartbeat      = 500 * time.Millisecond
	SessionTimeout = 6 * time.Second
)

// A Library opens producers and consumers with its default client id.
type Library struct {
	Producer func(bootstrap string, idempotent bool) (Producer, error)
	Consumer func(Subscription) (Consumer, error)
}

// A Producer writes to Topic.
type Producer interface {
	// Send returns without waiting for the broker. It calls done with the result.
	Send(value []byte, done func(error))
	Close() error
}

// A Subscription holds the arguments of the command "consumer".
type Subscription struct {
	Bootstrap, Kind, Group string
	Latest                 bool
	Offset                 int64 // to seek to before the first fetch, or -1
}

// A Consumer reads Topic.
type Consumer interface {
	// Poll calls Got for the records that arrive within PollTime.
	Poll() error
	Commit() error
	SeekTo(offset int64) error
	Close() error
}

// Got prints that the application has received a record.
func Got(partition int32, offset int64) { fmt.Println("got", partition, offset) }

// Main executes the commands on standard input and exits, if the program's argument is --driven. Otherwise it returns.
func Main(library Library) {
	if len(os.Args) != 2 || os.Args[1] != "--driven" {
		return
	}
	if err := (&session{library: library}).run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

type session struct {
	library  Library
	producer Producer
	consumer Consumer
}

func (s *session) run() error {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		command, args, _ := strings.Cut(lines.Text(), " ")
		if err := s.execute(command, strings.Fields(args)); err != nil {
			return fmt.Errorf("%s: %w", command, err)
		}
		fmt.Println("done")
	}
	return lines.Err()
}

func (s *session) execute(command string, args []string) (err error) {
	switch command {
	case "producer":
		s.producer, err = s.library.Producer(args[0], args[1] == "true")
		return err
	case "send":
		return s.send(args[0], args[1:])
	case "close-producer":
		return s.producer.Close()
	case "consumer":
		offset, err := strconv.ParseInt(args[4], 10, 64)
		if err != nil {
			return err
		}
		s.consumer, err = s.library.Consumer(Subscription{args[0], args[1], args[2], args[3] == "latest", offset})
		return err
	case "poll":
		return s.consumer.Poll()
	case "commit":
		return s.consumer.Commit()
	case "seek":
		offset, err := strconv.ParseInt(args[0], 10, 64)
		if err != nil {
			return err
		}
		return s.consumer.SeekTo(offset)
	case "close-consumer":
		return s.consumer.Close()
	}
	return errors.New("unknown command")
}

func (s *session) send(millis string, values []string) error {
	pause, err := time.ParseDuration(millis + "ms")
	if err != nil {
		return err
	}
	var pending sync.WaitGroup
	for _, value := range values {
		pending.Add(1)
		s.producer.Send([]byte(value), func(err error) {
			defer pending.Done()
			if err != nil {
				fmt.Fprintln(os.Stderr, err)
				fmt.Println("failed", value)
			} else {
				fmt.Println("acked", value)
			}
		})
		time.Sleep(pause)
	}
	pending.Wait()
	return nil
}
