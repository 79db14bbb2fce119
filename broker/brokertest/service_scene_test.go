package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/service"
)

// This file runs programs in virtual time as if they were processes. service_programs_test.go has those programs.

// A program is the main function of a process. An error is exit code 1.
type program func(*process) error

// A process is one run of a program. Once it has ended, it has no connection, and cannot change the database.
type process struct {
	*serviceScene
	ctx    context.Context // ends with the process
	cancel context.CancelFunc
	number int // from 1

	threads sync.WaitGroup
	print   func(line string)

	mu      sync.Mutex // guards the fields below
	conns   []net.Conn
	clients []*kgo.Client
}

func (p *process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := p.server.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return nil, errors.Join(p.ctx.Err(), conn.Close())
	}
	p.conns = append(p.conns, conn)
	return conn, nil
}

func (p *process) options(more ...kgo.Opt) []kgo.Opt {
	own := []kgo.Opt{kgo.SeedBrokers(p.server.Address()), kgo.Dialer(p.dial), kgo.WithContext(p.ctx), kgo.ClientID("service")}
	return append(own, more...)
}

func (p *process) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(p.options(options...)...)
	if err != nil {
		panic(err)
	}
	p.own(client)
	return client
}

func (p *process) own(client *kgo.Client) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.clients = append(p.clients, client)
}

// pause reports whether the process still runs after the given time.
func (p *process) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-p.ctx.Done():
	}
	return p.ctx.Err() == nil
}

// insert adds a row to the database, and returns the value of that key. The first value stays.
func (p *process) insert(key, value string) string {
	p.database.mu.Lock()
	defer p.database.mu.Unlock()
	if p.database.rows[key] == "" && p.ctx.Err() == nil {
		p.database.rows[key] = value
	}
	return p.database.rows[key]
}

// kill ends the process without a further request.
func (p *process) kill() {
	p.mu.Lock()
	p.cancel()
	for _, conn := range p.conns {
		_ = conn.Close() // its client may have closed it
	}
	p.mu.Unlock()
	p.threads.Wait()
	for _, client := range p.clients {
		client.Close()
	}
}

// A database outlasts the processes.
type database struct {
	mu   sync.Mutex
	rows map[string]string
}

func (d *database) all() map[string]string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.rows)
}

// A verdictTest is an explainedTest that records its errors.
type verdictTest struct {
	explainedTest
	errors []string
}

func (v *verdictTest) Log(args ...any) { v.explainedTest.Log(fmt.Sprintln(args...)) }

func (v *verdictTest) Error(args ...any) { v.errors = append(v.errors, fmt.Sprint(args...)) }

func (v *verdictTest) Fatalf(format string, args ...any) { v.Fatal(fmt.Sprintf(format, args...)) }

func (v *verdictTest) Fatal(args ...any) {
	v.Error(args...)
	runtime.Goexit()
}

func (v *verdictTest) Failed() bool { return len(v.errors) > 0 }

// A serviceScene is a user's test of a service that reads orders.
type serviceScene struct {
	test     *verdictTest
	server   *brokertest.Server
	database database

	mu     sync.Mutex // guards starts
	starts int
}

// A setting describes the brokers of a serviceScene.
type setting struct {
	brokers    int // 0 for one that is not in a cluster
	properties map[string]string
	noOrders   bool // the topic orders does not exist before the first send
}

// A verdict is what the user sees of a test.
type verdict struct {
	failure string
	log     string
	notes   []string
}

// verdictOf runs a user's test in virtual time.
func verdictOf(t *testing.T, with setting, test func(*serviceScene)) (v verdict) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		v = runTest(t, "owner", func(user *verdictTest) { test(with.start(user)) })
	})
	return v
}

// runTest runs a user's test, and then its cleanups.
func runTest(t *testing.T, name string, test func(*verdictTest)) verdict {
	user := &verdictTest{explainedTest: explainedTest{TB: t, name: name}}
	var running sync.WaitGroup
	running.Go(func() { test(user) })
	running.Wait()
	v := verdict{log: user.end(user.Failed()), failure: strings.Join(user.errors, "\n")}
	for line := range strings.Lines(v.log) {
		if note, isNote := strings.CutPrefix(line, "note: "); isNote {
			v.notes = append(v.notes, strings.TrimSpace(note))
		}
	}
	return v
}

func (with setting) start(user *verdictTest) *serviceScene {
	options := brokertest.Options{Properties: with.properties}
	for _, name := range []string{"orders", "receipts", "dead-letters", "audit", "heartbeats", "orders-retry"} {
		if name != "orders" || !with.noOrders {
			options.Topics = append(options.Topics, broker.NewTopic{Name: name, Partitions: 1})
		}
	}
	if with.brokers > 0 {
		return newServiceScene(user, brokertest.StartCluster(user, with.brokers, options).Servers[0])
	}
	return newServiceScene(user, brokertest.Start(user, options))
}

func newServiceScene(user *verdictTest, s *brokertest.Server) *serviceScene {
	return &serviceScene{test: user, server: s, database: database{rows: map[string]string{}}}
}

// launch starts a process. Its channel gets the result of main.
func (s *serviceScene) launch(main program, number int, print func(string)) (*process, <-chan error) {
	p := &process{serviceScene: s, number: number, print: print}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	s.mu.Lock()
	s.starts++
	s.mu.Unlock()
	exited := make(chan error, 1)
	p.threads.Go(func() { exited <- main(p) })
	return p, exited
}

func (s *serviceScene) started() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.starts
}

// embed starts a program of which the broker knows nothing, as that of a Spring context.
func (s *serviceScene) embed(main program) {
	p, _ := s.launch(main, 1, func(string) {})
	s.test.Cleanup(p.kill)
}

// run starts a program as Server.Run does.
func (s *serviceScene) run(main program) {
	s.server.Attach(s.test, "program", func(ctx context.Context, orders <-chan service.Order, report func(service.Status) error) error {
		var status service.Status
		var p *process
		var exited <-chan error
		lines := make(chan string, 100)
		start := func() {
			status = service.Status{Starts: status.Starts + 1, Output: status.Output}
			p, exited = s.launch(main, status.Starts, func(line string) { lines <- line })
		}
		end := func(how string) {
			p.kill()
			exited = nil
			status.Exit = how
			status.Failed = how != "exit code 0"
		}
		start()
		defer func() { p.kill() }()
		for {
			for len(lines) > 0 {
				status.Output += <-lines + "\n"
			}
			if err := report(status); err != nil {
				return err
			}
			select {
			case <-ctx.Done():
				return nil
			case line := <-lines:
				status.Output += line + "\n"
			case err := <-exited:
				if err == nil {
					end("exit code 0")
					continue
				}
				lines <- err.Error()
				end("exit code 1")
			case order := <-orders:
				if order == service.Kill && status.Exit == "" {
					end("signal: killed")
				} else if order == service.Start && status.Exit != "" {
					start()
				}
			}
		}
	})
}

func (s *serviceScene) must(err error) {
	if err != nil {
		s.test.Fatal(err)
	}
}

func (s *serviceScene) send(n int) error {
	key := []byte(strconv.Itoa(n))
	return s.server.SendRecords(s.test.Context(), "orders", brokertest.Record{Key: key, Value: key})
}

// A check is that of EachFault.
type check func(s *serviceScene, n int) error

func (s *serviceScene) eachFault(c check, skip ...string) {
	s.server.EachFault(s.test, s.send, func(n int) error { return c(s, n) }, skip...)
}

// results returns the values of the topics by their keys.
func (s *serviceScene) results(topics ...string) (map[string][]string, error) {
	values := map[string][]string{}
	for _, topic := range topics {
		records, err := s.server.Records(s.test.Context(), topic, 0)
		if err != nil {
			return nil, err
		}
		for _, r := range records {
			values[string(r.Key)] = append(values[string(r.Key)], string(r.Value))
		}
	}
	return values, nil
}

// oneResultIn returns a check that each order has one result in the topics, which may be repeated.
func oneResultIn(topics ...string) check {
	return func(s *serviceScene, n int) error {
		results, err := s.results(topics...)
		if err != nil {
			return err
		}
		for order := range n + 1 {
			switch values := slices.Compact(results[strconv.Itoa(order)]); {
			case len(values) == 0:
				return fmt.Errorf("order %d is lost", order)
			case len(values) > 1:
				return fmt.Errorf("order %d has a duplicate", order)
			}
		}
		return nil
	}
}

var oneReceipt = oneResultIn("receipts")

func oneRow(s *serviceScene, n int) error {
	for order := range n + 1 {
		if s.database.all()[strconv.Itoa(order)] == "" {
			return fmt.Errorf("order %d is lost", order)
		}
	}
	return nil
}

// An outcome is the right verdict of a test.
type outcome struct {
	fault   string   // the name of the one at which EachFault fails
	failure []string // parts of the error; nil if the test passes
	log     []string // parts of the log
	notes   []string // a part of each note
}

func passes(faults int, notes ...string) outcome {
	return outcome{log: []string{fmt.Sprintf("has passed %d fault", faults), fmt.Sprintf(" in %d rounds", 2+2*faults)}, notes: notes}
}

func failsAt(fault string, parts ...string) outcome { return outcome{fault: fault, failure: parts} }

func fails(parts ...string) outcome { return outcome{failure: parts} }

func (v verdict) want(t *testing.T, o outcome) {
	t.Helper()
	if o.fault != "" {
		o.failure = append(slices.Clone(o.failure), "ONCELOG_FAULT='"+o.fault+"'.")
	}
	if o.failure == nil && v.failure != "" {
		t.Error("the test has failed")
	}
	for _, part := range o.failure {
		if !strings.Contains(v.failure, part) {
			t.Errorf("the error lacks %q", part)
		}
	}
	for _, part := range o.log {
		if !strings.Contains(v.log, part) {
			t.Errorf("the log lacks %q", part)
		}
	}
	if !slices.EqualFunc(v.notes, o.notes, strings.Contains) {
		t.Errorf("the notes are %q, want %q", v.notes, o.notes)
	}
	if t.Failed() || testing.Verbose() {
		t.Logf("the log:\n%s\nthe error:\n%s", v.log, v.failure)
	}
}
