// Package demo shows what delivery guarantees do. Its small programs lose, duplicate and keep records on purpose, on
// real brokers and with real clients, and count the outcome of each record.
//
// A Demo is data: a list of scenes, which are played on a Stage. The Stage has the brokers and, in front of them, the
// proxy that injects faults. The expected outcome of a scene is part of its Plan, so every demo is also a test. As in a
// test, a step that fails ends the scene.
//
//   - demo.go has the list of demos and runs one; scenarios_test.go lists the scenarios that they must show.
//   - stage.go finds the brokers and plays the scenes; brokers.go starts brokers for them, and
//     access.go logs in to others.
//   - scene.go has the steps of all scenes, txn.go those with transactions, inside.go those that break brokers,
//     client.go the clients; step.go reports the steps, and requests.go those that it reads from requests.
//   - ledger.go counts the outcome of each record, and outcome.go states that of the scene.
//   - source.go prints the client code of a demo.
package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// A Demo is a sequence of scenes that answers one question about delivery guarantees.
type Demo struct {
	Name       string   `json:"name"`
	Title      string   `json:"title"`
	Question   string   `json:"question"`
	Scenarios  []int    `json:"scenarios"` // a number for each fact that it shows; several demos can show one fact
	Summary    string   `json:"summary"`   // what the scenes show, in one sentence
	Moral      []string `json:"moral"`     // its details and limits, in three lines
	Correction string   `json:"correction,omitempty"`
	Needs      Needs    `json:"needs"`
	Code       []string `json:"-"` // the functions and variables that Source prints
	About      Subjects `json:"-"` // of all scenes
	Scenes     []Plan   `json:"-"` // played in order
}

// Needs holds a demo's requirements for its brokers.
type Needs struct {
	Brokers int  `json:"brokers"` // the minimum number
	Faults  bool `json:"faults"`  // faults between clients and brokers, which the proxy injects for any broker
	Inside  bool `json:"inside"`  // faults between or inside brokers, which need the demo's own brokers
	// Users lists users with their own permissions, which need the demo's own broker. A client with the name of a user
	// logs in as that user; all other clients may do everything.
	Users []string `json:"users,omitempty"`
	API   kmsg.Key `json:"-"` // a required API that not all brokers support
}

// Anywhere reports whether the demo can run on any Kafka-compatible cluster with enough brokers.
func (d *Demo) Anywhere() bool { return !d.Needs.Inside && len(d.Needs.Users) == 0 }

// All returns all demos, in the recommended order for learning.
func All() []Demo {
	return slices.Concat([]Demo{
		oneMessage, payments, billing, lostAnswer, idempotence, window, acks, ordering, minInSync, uncleanElection, defaults, cost,
		isolation, zombie, hanging, pipeline, rebalance, groupProtocol, autoCommit, missed, unsent, permission, quota,
	}, withDatabase, []Demo{sideEffects, poison, shareGroup, chain})
}

// ErrUnknown reports that there is no demo with the given name.
var ErrUnknown = errors.New("no such demo")

// Find returns the demo with the given name, or an error that wraps ErrUnknown.
func Find(name string) (Demo, error) {
	all := All()
	at := slices.IndexFunc(all, func(d Demo) bool { return d.Name == name })
	if at >= 0 {
		return all[at], nil
	}
	var names []string
	for _, d := range all {
		names = append(names, d.Name)
	}
	return Demo{}, fmt.Errorf("%w: %q; the demos are %s", ErrUnknown, name, strings.Join(names, ", "))
}

// Options configures a run. The zero value runs a demo as fast as possible, on its own brokers.
type Options struct {
	Against string // running brokers, host:port with commas; if empty, the demo starts its own
	Remote  bool   // Against may name another machine
	Access  Access // to the brokers of Against
	// Inside injects faults into the brokers of Against, for demos that break brokers. If it is nil, such demos need their
	// own brokers.
	Inside proxy.Inside
	Keep   bool // leave topics and groups on the brokers of Against, for inspection

	// Network, if not nil, replaces TCP for the demo's own brokers, its proxy and its clients, so that it can run in
	// virtual time.
	Network *memnet.Network

	// Events receives the events of injected faults, in addition to those of the brokers of Against.
	Events *event.Ring
	// Steps is called for each step of the demo, never concurrently, and never after Run has returned.
	Steps func(Step)
	// Pace is called to pause after each explanation. If it is nil, the demo does not pause.
	Pace func(context.Context) error
	// PaceResults makes the demo also call Pace, which must then be set, after the result of each scene.
	PaceResults bool
}

// runTime is the timeout of a demo that runs without Pace. On Kafka, share-group alone takes about one minute.
const runTime = 2 * time.Minute

// A Result is the outcome of a demo.
type Result struct {
	Demo    string        `json:"demo"`
	Against string        `json:"against,omitempty"`
	Scenes  []SceneResult `json:"scenes"`
	Failed  []string      `json:"failed"` // the expectations that were not met
	Took    time.Duration `json:"took_ns"`
}

// Run plays the named demo and returns its result. An error means that it could not be played to its end; unmet
// expectations are listed in Result.Failed.
func Run(ctx context.Context, name string, options Options) (result Result, err error) {
	d, err := Find(name)
	if err != nil {
		return Result{}, err
	}
	result = Result{Demo: name, Against: options.Against, Scenes: []SceneResult{}, Failed: []string{}}
	began := time.Now()
	if options.Pace == nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, runTime)
		defer cancel()
	}
	s, err := open(ctx, &d, &options)
	if err != nil {
		return result, fmt.Errorf("demo %s: %w", name, err)
	}
	err = errors.Join(s.Play(ctx, d.Scenes...), s.close())
	result.Scenes = append(result.Scenes, s.scenes...)
	result.Failed = append(result.Failed, s.failed...)
	result.Took = time.Since(began)
	if err != nil {
		return result, fmt.Errorf("demo %s: %w", name, err)
	}
	return result, nil
}
