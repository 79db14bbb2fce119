package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
	"github.com/twmb/franz-go/pkg/kadm"
)

// attemptTimeout is above the timeouts after which the libraries repeat a request.
const attemptTimeout = 75 * time.Second

// A scene is one attempt of a cell. Its methods end the attempt without a verdict if a step fails.
type scene struct {
	harness.Attempt
	cell
	seed     int
	id       string // the name of the group, and the prefix of all other names
	cluster  *cluster
	admin    *kadm.Client    // not shared, because a broker executes the requests of a connection one by one
	settings driver.Settings // for the next program
	programs []*program
	topics   []string
	history  history
}

var must, concurrently = harness.Must, harness.Concurrently

// attempt plays a cell once. It returns an error if the attempt allows no verdict.
func attempt(ctx context.Context, cluster *cluster, pool *driver.Pool, c cell, seed int) (v verdict, err error) {
	if ctx.Err() != nil {
		return v, ctx.Err()
	}
	client, err := cluster.connect()
	if err != nil {
		return v, err
	}
	defer client.Close()
	limited, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	s := &scene{cell: c, seed: seed, id: fmt.Sprintf("interop-%x", rand.Uint64()), cluster: cluster}
	s.Ctx, s.Pool, s.admin = limited, pool, kadm.NewClient(client)
	s.settings = driver.Settings{Topic: s.id + "-out", Input: s.id + "-in", Partitions: partitions, Safest: true, TransactionMillis: 60000}
	err = harness.Catch(func() {
		s.Server, err = harness.StartProxy(*oncelog, cluster.bootstrap)
		must("start the proxy", err)
		v, err = c.situation.play(s)
		must("judge", err)
	})
	s.End(err == nil)
	if _, err := s.admin.DeleteTopics(ctx, s.topics...); err != nil {
		fmt.Fprintln(os.Stderr, "delete the topics:", err)
	}
	if err != nil {
		fmt.Printf("%s, seed %d: no verdict: %v\n", c.name(), seed, err)
	}
	if *verbose && (err != nil || v.harm != "") {
		fmt.Printf("%s, seed %d: %s\n    %s\n", c.name(), seed, v.harm, strings.Join(s.Transcript(), "\n    "))
	}
	return v, err
}
