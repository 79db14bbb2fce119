package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A reader is a client that reads partition 0 of a topic from offset 0, with read_committed. It fails if it would have to
// reset its offset. Its timeouts are the defaults.
type reader struct {
	name   string // also its client id
	cancel context.CancelFunc
	done   chan struct{}

	mu      sync.Mutex // guards the fields below
	records []record
	last    time.Time     // when the last record came
	longest time.Duration // between two records
	err     error
}

// startReader starts the client library called name in the background, to consume topic with client.rack set to rack.
// For java-share, rack is the share group instead.
func startReader(ctx context.Context, c *cluster, name, topic, rack string) *reader {
	r := &reader{name: name, done: make(chan struct{})}
	ctx, r.cancel = context.WithCancel(ctx)
	read := r.readProcess
	if name == "franz-go" {
		read = r.readFranz
	}
	go func() {
		defer close(r.done)
		err := read(ctx, c, topic, rack)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.err = fmt.Errorf("%s has stopped: %w", name, err)
	}()
	return r
}

func (r *reader) stop() {
	r.cancel()
	<-r.done
}

func (r *reader) add(one record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.last.IsZero() {
		r.longest = max(r.longest, time.Since(r.last))
	}
	r.records, r.last = append(r.records, one), time.Now()
}

// result returns the records so far, the longest time between two of them, and the error that has stopped the client.
func (r *reader) result() ([]record, time.Duration, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.records, r.longest, r.err
}

// readProcess runs Readers.java or readers.py with the arguments NAME BOOTSTRAP TOPIC RACK, and adds a record to r for
// each line "OFFSET VALUE" that it prints. It always returns an error, which says why the reading ended.
func (r *reader) readProcess(ctx context.Context, c *cluster, topic, rack string) error {
	args := []string{*python, "-B", "readers.py"}
	if strings.HasPrefix(r.name, "java") {
		args = javaCommand("Readers")
	}
	process := exec.CommandContext(ctx, args[0], append(args[1:], r.name, c.Bootstrap, topic, rack)...)
	process.Stderr = c.log
	output, err := process.StdoutPipe()
	if err == nil {
		err = process.Start()
	}
	if err != nil {
		return err
	}
	lines := bufio.NewScanner(output)
	for lines.Scan() {
		var one record
		if _, err := fmt.Sscan(lines.Text(), &one.offset, &one.value); err != nil {
			return errors.Join(fmt.Errorf("it printed %q: %w", lines.Text(), err), process.Process.Kill(), process.Wait())
		}
		r.add(one)
	}
	return errors.Join(errors.New("its output has ended"), lines.Err(), process.Wait())
}

// javaCommand returns the command that starts a small JVM with the clients. args are further options and the main class.
func javaCommand(args ...string) []string {
	return append([]string{"java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", *classpath}, args...)
}

// readFranz consumes partition 0 of topic with franz-go, in this process and as a client of rack, and adds the
// committed records to r until an error occurs.
func (r *reader) readFranz(ctx context.Context, c *cluster, topic, rack string) error {
	client, err := c.client(kgo.ClientID(r.name), kgo.Rack(rack), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(0)}}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.WithLogger(kgo.BasicLogger(c.log, kgo.LogLevelInfo, nil)))
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		fetches.EachRecord(func(one *kgo.Record) { r.add(record{one.Offset, string(one.Value)}) })
		if err := fetches.Err(); err != nil {
			return err
		}
	}
}
