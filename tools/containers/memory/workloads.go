package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A workload starts its brokers and runs its clients. It returns what they have checked.
type workload struct {
	name string
	do   func(context.Context, *trial) (string, error)
}

var workloads = []workload{
	{"consumers", func(ctx context.Context, t *trial) (string, error) { return manyConsumers(ctx, t, t.consumers()) }},
	{"hundred", func(ctx context.Context, t *trial) (string, error) { return manyConsumers(ctx, t, 100) }},
	{"share", shareConsumers},
	{"unread", unreadResponses},
	{"faults", throughFaultProxy},
	{"requests", largeRequests},
	{"compaction", compaction},
	{"restart", restartInCompaction},
	{"problems", problems},
	{"java", javaClients},
	{"cluster", threeContainers},
	{"dev-cluster", threeInOneContainer},
}

// consumers returns a number of consumers whose responses would exceed the limit, if each took 8 MB.
func (t *trial) consumers() int {
	if t.limit < 256 {
		return 30
	}
	return 60
}

// throughFaultProxy lets consumers catch up while the proxy of oncelog dev holds each of their responses for a moment.
func throughFaultProxy(ctx context.Context, t *trial) (string, error) {
	c, err := t.dev(ctx, "--faults")
	if err != nil {
		return "", err
	}
	const rule = `{"rule": "delay api=Fetch topic=` + topic + ` at=response for=100ms times=all"}`
	if _, err := call(ctx, "POST", c.http, "/api/faults", rule); err != nil {
		return "", err
	}
	if err := t.fill(ctx, backlog, smallRequests); err != nil {
		return "", err
	}
	result, err := t.catchUp(ctx, backlog, t.consumers())
	if err != nil {
		return "", err
	}
	body, err := call(ctx, "GET", c.http, "/api/faults/1/hits", "")
	if err != nil {
		return "", err
	}
	var list struct{ Hits []json.RawMessage }
	if err := json.Unmarshal(body, &list); err != nil {
		return "", fmt.Errorf("the hits of the rule: %w", err)
	}
	if len(list.Hits) < t.consumers() {
		return "", fmt.Errorf("the rule delayed only %d responses", len(list.Hits))
	}
	return result + ", with delayed responses", nil
}

// largestProduce is a hook that records the size of a client's largest Produce request.
type largestProduce struct{ atomic.Int64 }

func (l *largestProduce) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, written int, _, _ time.Duration, _ error) {
	if key == kmsg.Produce.Int16() {
		l.Store(max(l.Load(), int64(written)))
	}
}

// largeRequests writes 60 MB with franz-go's default sizes, so that a request has a batch of 1 MB for each of 12 partitions.
func largeRequests(ctx context.Context, t *trial) (string, error) {
	if _, err := t.serve(ctx); err != nil {
		return "", err
	}
	var largest largestProduce
	if err := t.fill(ctx, megabytes(5), kgo.WithHooks(&largest)); err != nil {
		return "", err
	}
	if largest.Load() < 11_900_000 {
		return "", fmt.Errorf("the largest request had only %d bytes", largest.Load())
	}
	result, err := t.catchUp(ctx, megabytes(5), 1)
	return fmt.Sprintf("requests of %.1f MB; %s", float64(largest.Load())/1e6, result), err
}

// javaClients runs CatchUp.java, which prints the number of records that each of its consumers has checked.
func javaClients(ctx context.Context, t *trial) (string, error) {
	if flag.NArg() == 0 {
		return "", errors.New("the arguments must be the command that runs CatchUp.java")
	}
	if _, err := t.serve(ctx); err != nil {
		return "", err
	}
	records := strconv.Itoa(backlog.records())
	command := slices.Concat(flag.Args(), []string{t.brokers[0], records, strconv.Itoa(t.consumers())})
	counts, err := output(exec.CommandContext(ctx, command[0], command[1:]...))
	if err != nil {
		return "", err
	}
	if !slices.Equal(strings.Fields(counts), slices.Repeat([]string{records}, t.consumers())) {
		return "", fmt.Errorf("each of %d consumers must read %s records, but they read %q", t.consumers(), records, counts)
	}
	return fmt.Sprintf("%d groups read %s records each", t.consumers(), records), nil
}

func threeContainers(ctx context.Context, t *trial) (string, error) {
	if err := t.serveThree(ctx); err != nil {
		return "", err
	}
	return replicateAndCatchUp(ctx, t)
}

func threeInOneContainer(ctx context.Context, t *trial) (string, error) {
	if _, err := t.dev(ctx, "--brokers", "3"); err != nil {
		return "", err
	}
	return replicateAndCatchUp(ctx, t)
}

// replicateAndCatchUp writes to three replicas with franz-go's default sizes, and lets consumers catch up.
func replicateAndCatchUp(ctx context.Context, t *trial) (string, error) {
	if err := t.fill(ctx, backlog); err != nil {
		return "", err
	}
	return t.catchUp(ctx, backlog, t.consumers())
}
