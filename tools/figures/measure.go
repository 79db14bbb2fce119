package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"
)

const recordSize = 1024

// A report contains the fields of the output of oncelog bench that the tables need.
type report struct {
	Interrupted  bool
	Errors       int
	Records      int
	MBPerSecond  float64 `json:"mb_per_second"`
	Transactions struct {
		CommitsPerSecond float64 `json:"commits_per_second"`
	}
	Check struct {
		OK      bool
		Written int
	}
	cpu float64 // seconds that the broker used during the command
}

// parseReport decodes the output of oncelog bench. It returns an error unless the run was complete and its data correct.
func parseReport(text string) (r report, err error) {
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return report{}, fmt.Errorf("read the output of oncelog bench: %w", err)
	}
	if !r.Check.OK || r.Errors > 0 || r.Interrupted || r.Records == 0 {
		return report{}, fmt.Errorf("oncelog bench has no valid result: %s", text)
	}
	return r, nil
}

// bench runs oncelog bench against the broker, with the formatted arguments.
func (b *broker) bench(ctx context.Context, format string, values ...any) (report, error) {
	before, err := cpuSeconds(b.pid)
	if err != nil {
		return report{}, err
	}
	line := fmt.Sprintf("%s bench %s --size %d -b %s --timeout 2m -o json", program, fmt.Sprintf(format, values...), recordSize, b.addr)
	text, err := output(ctx, nil, strings.Fields(line)...)
	if err != nil {
		return report{}, err
	}
	after, err := cpuSeconds(b.pid)
	if err != nil {
		return report{}, err
	}
	r, err := parseReport(text)
	r.cpu = after - before
	return r, err
}

// measureNew starts a broker, and measures its start and its memory after some work.
func (s *session) measureNew(ctx context.Context, t target) error {
	b, err := s.start(ctx, t, "")
	if err != nil {
		return err
	}
	defer b.stop()
	s.measured.add(t, startTime, 1000*b.startTime.Seconds())
	for _, step := range []struct {
		figure     figure
		partitions int
	}{{memoryFew, 6}, {memoryMany, 1000}} {
		if _, err := b.bench(ctx, "consume --records %d --partitions %d --topic work-%[2]d", s.workRecords, step.partitions); err != nil {
			return err
		}
		rss, err := procBytes(fmt.Sprintf("/proc/%d/status", b.pid), "VmRSS")
		if err != nil {
			return err
		}
		s.measured.add(t, step.figure, rss/1e6)
	}
	b.stop()
	if err := os.RemoveAll(b.dir); err != nil {
		return err
	}
	_, err = output(ctx, nil, "sync", "-f", s.scratch) // the next broker's first fsync must not wait for this one's files
	return err
}

// measureWarm starts the brokers, warms them up, and measures their rates.
func (s *session) measureWarm(ctx context.Context) error {
	standard, tuned := map[target]*broker{}, map[target]*broker{}
	for _, t := range targets {
		b, err := s.start(ctx, t, "")
		if err != nil {
			return err
		}
		defer b.stop()
		standard[t], tuned[t] = b, b
	}
	// Only Kafka has this back-off, and it reads the setting only at its start.
	second, err := s.start(ctx, kafka, "add.partitions.to.txn.retry.backoff.ms=1")
	if err != nil {
		return err
	}
	defer second.stop()
	tuned[kafka] = second

	round := func(t target, into results) error { return s.measureRates(ctx, t, standard[t], tuned[t], into) }
	for range s.warmUps {
		if err := round(kafka, s.warmUp); err != nil {
			return err
		}
		for _, b := range []*broker{standard[kafka], second} {
			// With many producers, the JVM sees enough commits to compile their code, in spite of the back-off.
			const load = "txn --topic commits --partitions 1 --transaction-size 1 --producers 32 --warmup 0 --duration %v"
			if _, err := b.bench(ctx, load, s.warmUpLoad); err != nil {
				return err
			}
		}
	}
	for _, t := range []target{oncelog, kfake} {
		if err := round(t, s.warmUp); err != nil {
			return err
		}
	}
	return alternate(s.rounds, func(t target) error { return round(t, s.measured) })
}

// measureRates measures each rate of a target once. The tuned broker is the one with a back-off of 1 ms.
func (s *session) measureRates(ctx context.Context, t target, standard, tuned *broker, into results) error {
	const commits = "txn --topic commits --partitions 1 --transaction-size 1 --warmup 300ms --duration %v"
	r, err := standard.bench(ctx, commits, s.commitTime)
	if err != nil {
		return err
	}
	into.add(t, commitRate, r.Transactions.CommitsPerSecond)
	if r, err = tuned.bench(ctx, commits+" --backoff 1ms", s.commitTime); err != nil {
		return err
	}
	into.add(t, tunedCommitRate, r.Transactions.CommitsPerSecond)
	into.add(t, commitCPU, 1000*r.cpu/float64(r.Check.Written))
	return s.measureThroughput(ctx, t, standard, into)
}

// measureThroughput writes a topic, reads it and deletes it.
func (s *session) measureThroughput(ctx context.Context, t target, b *broker, into results) error {
	size := s.rateRecords * recordSize
	if err := touchMemory(ctx, s.scratch, size*5/4); err != nil {
		return err
	}
	before, err := directorySize(b.dir)
	if err != nil {
		return err
	}
	written, err := b.bench(ctx, "produce --topic rates --partitions 6 --warmup 0 --records %d", s.rateRecords)
	if err != nil {
		return err
	}
	read, err := b.bench(ctx, "consume --topic rates --records 0")
	if err != nil {
		return err
	}
	if err := into.addThroughput(t, written, read); err != nil {
		return err
	}
	if _, err := output(ctx, nil, program, "topic", "delete", "rates", "-b", b.addr); err != nil {
		return err
	}
	// Waiting bounds the disk space, and keeps the deletion out of the next measurement.
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return retry(ctx, 100*time.Millisecond, func() error {
		now, err := directorySize(b.dir)
		if err == nil && now-before > size/10 {
			return fmt.Errorf("%s still has %d bytes of a deleted topic", t, now-before)
		}
		return err
	})
}

// addThroughput adds the figures for a topic that one run has written and another has read.
func (r results) addThroughput(t target, written, read report) error {
	if read.Records != written.Check.Written {
		return fmt.Errorf("%d records were written, but %d were read", written.Check.Written, read.Records)
	}
	gigabytes := float64(read.Records) * recordSize / 1e9
	r.add(t, produceRate, written.MBPerSecond)
	r.add(t, produceCPU, written.cpu/gigabytes)
	r.add(t, consumeRate, read.MBPerSecond)
	r.add(t, consumeCPU, read.cpu/gigabytes)
	return nil
}
