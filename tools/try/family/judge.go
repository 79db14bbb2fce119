package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/oncelog/oncelog/tools/internal/tryexit"
)

const (
	records = 24
	// tryTime bounds one try.
	tryTime = 30 * time.Minute
)

// A judge runs oncelog try on the consumer.
type judge struct {
	oncelog  string
	consumer string   // a program that runs consume
	flags    []string // for oncelog try, in addition to those that name the input and the results
}

// A verdict is the part of the output of oncelog try that is checked.
type verdict struct {
	Try           string
	Runs, Planned int
	Seconds       float64
	Effects       []effect
	Tried         []struct {
		Run        int
		Outcome    string
		Unfinished bool
		Revived    bool
		Failure    struct{ Act string }
		Causes     []struct{ Name string }
	}
}

// An effect is the verdict on one output.
type effect struct {
	Name           string
	Guarantee      string
	Conditions     []struct{ ID string }
	Stops, Differs int
	LostRun        int `json:"lost_run"`
	DoubledRun     int `json:"doubled_run"`
}

// try runs oncelog try in dir, which it empties first, on the consumer with the switches c.
func (j *judge) try(ctx context.Context, c combination, dir string) (v verdict, err error) {
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755), writeInput(c, filepath.Join(dir, "orders.jsonl"))); err != nil {
		return v, err
	}
	ctx, cancel := context.WithTimeout(ctx, tryTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, j.oncelog, j.arguments(c)...)
	if c.is("result", "database") {
		if err := os.WriteFile(filepath.Join(dir, "initial"), initialTable(c), 0o644); err != nil {
			return v, err
		}
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return v, err
		}
		defer l.Close()
		go (&database{file: filepath.Join(dir, "table"), update: updates[c["variant"]]}).serve(l)
		cmd.Env = append(os.Environ(), databaseVariable+"="+l.Addr().String())
	}
	var stderr bytes.Buffer
	cmd.Dir = dir
	cmd.Stderr = &stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it stops the consumer
	cmd.WaitDelay = time.Minute
	out, err := cmd.Output()
	if err := tryexit.Check(out, err); err != nil {
		return v, fmt.Errorf("no verdict: %w: %s", err, bytes.TrimSpace(stderr.Bytes()))
	}
	return v, json.Unmarshal(out, &v)
}

// arguments returns those of oncelog. They name the input and the results, and say nothing about the pace or the keys.
func (j *judge) arguments(c combination) []string {
	all := append([]string{"try", "-o", "json", "--input", inputTopic}, j.flags...)
	if !c.has(backlogVariants...) {
		all = append(all, "--data", "orders.jsonl", "--key-field", "order")
	}
	all = append(all, map[string][]string{
		"topic":    {"--output", resultTopic},
		"database": {"--uses", databaseVariable, "--before", "cp initial table", "--effects", "cat table"},
		"calls":    {"--calls", callsVariable},
	}[c["result"]]...)
	if c.has(auditVariants...) {
		all = append(all, "--output", auditTopic)
	}
	return append(all, "--topic", retryTopic, "--topic", deadTopic, "--", j.consumer, consumeCommand, c.String())
}

// orders returns the input of c.
func orders(c combination) (all []order) {
	for n := range records {
		o := order{Event: 1001 + n, Quantity: 1 + n%5}
		o.Key = map[string]any{"text": fmt.Sprint("order-", n+1), "numbers": n + 1, "repeated": fmt.Sprint("account-", 1+n%6)}[c["keys"]]
		all = append(all, o)
	}
	return all
}

func writeInput(c combination, file string) error {
	var lines bytes.Buffer
	for _, o := range orders(c) {
		if err := json.NewEncoder(&lines).Encode(o); err != nil {
			return err
		}
	}
	return os.WriteFile(file, lines.Bytes(), 0o644)
}

// check returns an error unless each output of c has its true verdict.
func (v *verdict) check(c combination) error {
	if len(v.Effects) != c.outputs() {
		return fmt.Errorf("no verdict: %d outputs were judged", len(v.Effects))
	}
	for _, e := range v.Effects {
		if err := e.check(c.at(e.Name)); err != nil {
			return fmt.Errorf("%w (%s)", err, e.Name)
		}
	}
	for _, run := range v.Tried {
		if run.Revived && c.has(intervalVariants...) && !c.loses() {
			return fmt.Errorf("false alarm: the consumer is said to need a restart in run %d", run.Run)
		}
	}
	return nil
}

// check returns an error unless the verdict is the true guarantee of c with its conditions, without a stop or a difference.
func (e *effect) check(c combination) error {
	lost := e.Guarantee == "none" || e.Guarantee == "at-most-once"
	duplicated := e.Guarantee == "none" || e.Guarantee == "at-least-once"
	var conditions []string
	for _, one := range e.Conditions {
		conditions = append(conditions, one.ID)
	}
	// A try that ends early may not have come to the error after which alone the consumer uses its producer.
	producerUnseen := e.Guarantee == "none" && c.is("setting", "acks-1") && !c.is("result", "topic")
	switch {
	case e.Stops+e.Differs > 0:
		return fmt.Errorf("false alarm: %d runs stop, and %d differ", e.Stops, e.Differs)
	case lost && !c.loses(), duplicated && !c.duplicates():
		return fmt.Errorf("false alarm: %s", e.Guarantee)
	case e.Guarantee != c.guarantee():
		return fmt.Errorf("too good: %s", e.Guarantee)
	case producerUnseen && len(conditions) == 0:
	case !slices.Equal(conditions, c.conditions()):
		return fmt.Errorf("wrong conditions: %v instead of %v", conditions, c.conditions())
	}
	return nil
}
