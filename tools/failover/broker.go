package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/tools/internal/server"
)

// racks lists the racks of brokers 1, 2 and 3.
var racks = []string{"a", "b", "c"}

// A cluster is the brokers of one oncelog dev.
type cluster struct {
	*server.Server
	dir string
	log *os.File // of the brokers and the clients
}

// startCluster runs oncelog dev with flags, and keeps its data and its log in the directory parent.
func startCluster(ctx context.Context, parent, name string, flags []string) (*cluster, error) {
	c := &cluster{dir: filepath.Join(parent, name)}
	var err error
	if c.log, err = os.Create(c.dir + ".log"); err != nil {
		return nil, err
	}
	cmd := server.Dev(ctx, *program, append([]string{"--log-dirs", c.dir, "-v", "--set", "auto.leader.rebalance.enable=false"}, flags...)...)
	cmd.Stderr = c.log
	if c.Server, err = server.Start(cmd); err != nil {
		return nil, errors.Join(err, c.log.Close())
	}
	return c, nil
}

func (c *cluster) stop() error { return errors.Join(c.Server.Stop(), c.log.Close()) }

func (c *cluster) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(c.Bootstrap, ",")...))...)
}

// command runs the oncelog binary with the given arguments, and returns its standard output.
func (c *cluster) command(ctx context.Context, args ...string) ([]byte, error) {
	var problem strings.Builder
	command := exec.CommandContext(ctx, *program, args...)
	command.Stderr = &problem
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("oncelog %s: %w: %s", strings.Join(args, " "), err, problem.String())
	}
	return output, nil
}

// act runs a subcommand of oncelog cluster, such as kill, on one broker.
func (c *cluster) act(ctx context.Context, action string, node int32) error {
	_, err := c.command(ctx, "cluster", action, fmt.Sprint(node), "--dir", c.dir)
	return err
}

// A readerEvent reports from which broker a client reads.
type readerEvent struct {
	Client string `json:"client"`
	Node   int32  `json:"node"`
	State  string `json:"state"`
}

// readerEvents fetches from the console the events that tell from which broker each consumer of topic reads, oldest first.
func (c *cluster) readerEvents(ctx context.Context, topic string) (events []readerEvent, err error) {
	body, err := c.get(ctx, "/api/events?follow=false&kind=reader&topic="+topic)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	if err := json.NewDecoder(body).Decode(&events); err != nil {
		return nil, fmt.Errorf("read the events: %w", err)
	}
	return events, nil
}

// get sends a GET request to the console, and returns the body of a successful response. The caller must close it.
func (c *cluster) get(ctx context.Context, path string) (io.ReadCloser, error) {
	address := strings.TrimSuffix(c.Console, "/") + path
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("GET %s: %s", address, response.Status), response.Body.Close())
	}
	return response.Body, nil
}
