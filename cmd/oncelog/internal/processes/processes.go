// Package processes runs each broker of a cluster in its own process, so that it can be killed and paused by the operating system.
//
//	processes.go  all brokers, and the operations on them
//	process.go    one of them
//	ready.go      waits until they know each other, from both sides
//	faults.go     the effects of fault rules on them
//	relay.go      the events of all, for the console page
package processes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/conformance/nemesis"
	"github.com/oncelog/oncelog/internal/notes"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// Brokers manages the brokers of one cluster, each in its own process, and the proxies through which they reach each
// other. It never restarts a broker automatically.
type Brokers struct {
	Args   []string                 // arguments of oncelog serve, shared by all brokers; with --until-eof
	Logs   func(id int32) io.Writer // where each writes its log
	Access demo.Access              // how this process connects to them
	Token  string                   // of their pages; empty if they need none
	Events *event.Ring              // receives their events and state changes; may be nil
	Warn   func(error)              // receives errors that have no caller

	mesh    *nemesis.Mesh
	outages rig.Outages
	relay   relay

	mu      sync.Mutex // guards the fields below
	all     []*process
	changed func() error // called when a process starts, serves or exits; may be nil
}

var _ local.Brokers = (*Brokers)(nil)

// Join adds a broker to the set without starting its process. The links of a broker that joins after StartAll cannot be cut.
func (p *Brokers) Join(n *local.Node) {
	one := &process{Node: n, args: slices.Clone(p.Args), logs: p.Logs(n.ID)}
	if n.HTTP != "" {
		one.args = append(one.args, "--http", n.HTTP)
	}
	for _, name := range slices.Sorted(maps.Keys(n.Properties)) { // secrets go to a file, because any local user can read a command line
		if broker.IsSecret(name) {
			one.secrets = append(one.secrets, broker.FormatProperty(name, n.Properties[name])+"\n"...)
		} else {
			one.args = append(one.args, "--set="+name+"="+n.Properties[name])
		}
	}
	one.changed = p.notifyChange
	one.ended = func() {
		if err := p.mesh.Down(n.ID); err != nil {
			p.Warn(fmt.Errorf("proxies of broker %d: %w", n.ID, err))
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = append(p.all, one)
}

// Forget removes a broker that has left the cluster from the set. It does not stop its process.
func (p *Brokers) Forget(node int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = slices.DeleteFunc(p.all, func(one *process) bool { return one.ID == node })
}

// OnChange registers a callback that is called when a process starts, begins to serve or exits. Its errors go to Warn.
func (p *Brokers) OnChange(callback func() error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.changed = callback
}

func (p *Brokers) notifyChange() {
	p.mu.Lock()
	callback := p.changed
	p.mu.Unlock()
	if callback == nil {
		return
	}
	if err := callback(); err != nil {
		p.Warn(err)
	}
}

// list returns a copy of the current list of processes.
func (p *Brokers) list() []*process {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.all)
}

// StartAll creates the proxies between the given brokers, starts a process for each, and waits until all serve. If it
// fails, the caller must call Close, and may then call it again.
func (p *Brokers) StartAll(ctx context.Context, nodes []*local.Node) (err error) {
	targets := make(map[int32]string)
	for _, n := range nodes {
		p.Forget(n.ID) // its process of an earlier call
		targets[n.ID] = n.Controller
	}
	if p.mesh, err = nemesis.NewMesh(targets); err != nil {
		return err
	}
	local.Introduce(nodes, func(from, to *local.Node) string { return p.mesh.Address(from.ID, to.ID) })
	for _, n := range nodes {
		p.Join(n)
		if err := p.Start(n.ID); err != nil {
			return err
		}
	}
	starting, ctx := errgroup.WithContext(ctx)
	for _, one := range p.list() {
		starting.Go(func() error { return one.awaitServing(ctx) })
	}
	return starting.Wait()
}

// Close stops all brokers concurrently, closes the proxies, and removes the files with secrets.
func (p *Brokers) Close() error {
	p.relay.close()
	if p.mesh == nil {
		return nil
	}
	err := p.mesh.Heal()
	var closing errgroup.Group
	for _, one := range p.list() {
		if p.Ended(one.ID) { // a signal to the whole process group may have stopped it
			closing.Go(one.failure)
		} else {
			closing.Go(one.stop)
		}
	}
	err = errors.Join(err, closing.Wait(), p.mesh.Close())
	for _, one := range p.list() {
		err = errors.Join(err, one.removeSecrets())
	}
	return err
}

// on calls do with the process of a broker, or returns an error if there is no such broker. If state is not empty and
// the call changes the broker's State, it emits a broker event with that state.
func (p *Brokers) on(node int32, state string, do func(*process) error) error {
	all := p.list()
	i := slices.IndexFunc(all, func(one *process) bool { return one.ID == node })
	if i < 0 {
		return rig.NoBroker(node, p.Nodes())
	}
	if state == "" {
		return do(all[i])
	}
	before, began := p.State(node), time.Now()
	err := do(all[i])
	if err == nil && p.State(node) != before {
		e := event.Of(event.Broker)
		if e.State = state; state == "killed" {
			e.Took = time.Since(began)
		}
		p.Events.Sink(node).Add(&e)
	}
	return err
}

func (p *Brokers) Nodes() (all []int32) {
	for _, one := range p.list() {
		all = append(all, one.ID)
	}
	return all
}

func (p *Brokers) Bootstrap() (all []string) {
	for _, one := range p.list() {
		all = append(all, one.Address)
	}
	return all
}

func (p *Brokers) Start(node int32) error {
	return p.on(node, "", func(one *process) error {
		err := errors.Join(p.mesh.Up(node), one.start())
		p.notifyChange()
		return err
	})
}

func (p *Brokers) AwaitServing(ctx context.Context, node int32) error {
	return p.on(node, "", func(one *process) error { return one.awaitServing(ctx) })
}

func (p *Brokers) Kill(node int32) error      { return p.on(node, "killed", (*process).kill) }
func (p *Brokers) Terminate(node int32) error { return p.on(node, "", (*process).stop) }
func (p *Brokers) Pause(node int32) error     { return p.on(node, "paused", (*process).pause) }
func (p *Brokers) Resume(node int32) error    { return p.on(node, "resumed", (*process).resume) }

func (p *Brokers) Ended(node int32) bool {
	state, _ := p.Process(node)
	return state == local.Ended
}

// Process returns the state of a broker's process, such as local.Running, and its process id. The state is "" for an
// unknown broker.
func (p *Brokers) Process(node int32) (state string, pid int) {
	_ = p.on(node, "", func(one *process) error { // "" for a broker that does not exist
		state, pid = one.state()
		return nil
	})
	return state, pid
}

func (p *Brokers) Isolate(node int32) error {
	return p.on(node, "isolated", func(*process) error { return p.mesh.Isolate(node) })
}

func (p *Brokers) Rejoin(node int32) error {
	return p.on(node, "rejoined", func(*process) error { return p.mesh.Rejoin(node) })
}

func (p *Brokers) Cut(from, to int32) error { return p.mesh.Cut(from, to) }
func (p *Brokers) Heal() error              { return p.mesh.Heal() }
func (p *Brokers) Links() []string          { return p.mesh.Ways() }

func (p *Brokers) Slow(from, to int32, delay time.Duration) error {
	return p.mesh.Slow(from, to, delay)
}

// State returns the fault that affects a broker: "paused", "down", "isolated", or "" for none.
func (p *Brokers) State(node int32) string {
	switch state, _ := p.Process(node); state {
	case local.Paused:
		return "paused"
	case local.Ended:
		return "down"
	}
	if p.mesh.Isolated(node) {
		return "isolated"
	}
	return ""
}

// Outages returns the record of the outages that rules and commands have caused in these brokers.
func (p *Brokers) Outages() *rig.Outages { return &p.outages }

// Reset deletes all topics, groups and transactions, with a request to the HTTP API of a running broker.
// That broker has the base from its own flags.
func (p *Brokers) Reset(ctx context.Context, _ fixture.Base) error { return p.reset(ctx, "", nil) }

// ResetTo deletes all data of the cluster and loads the fixture s, with a request to the HTTP API of a running broker.
func (p *Brokers) ResetTo(ctx context.Context, s local.Start) error {
	return p.reset(ctx, "?keep_times="+strconv.FormatBool(s.KeepTimes), s.Text)
}

func (p *Brokers) reset(ctx context.Context, query string, body []byte) error {
	for _, one := range p.list() {
		if state, _ := one.state(); state != local.Running {
			continue
		}
		response, err := sendRequest(ctx, http.MethodPost, one.URL()+"/api/reset"+query, p.Token, body)
		if _, ok := errors.AsType[*url.Error](err); ok {
			return fmt.Errorf("broker %d did not respond, so the reset may be incomplete; run it again: %w", one.ID, err)
		}
		if err != nil {
			return fmt.Errorf("broker %d cannot reset the cluster: %w", one.ID, err)
		}
		return response.Body.Close()
	}
	return local.ErrNoneRuns
}

// Clear deletes the records of all topics, with a request to the HTTP API of a running broker.
func (p *Brokers) Clear(ctx context.Context) ([]string, error) {
	running := p.healthy()
	if running == nil {
		return nil, local.ErrNoneRuns
	}
	response, err := sendRequest(ctx, http.MethodPost, running.URL()+"/api/clear", p.Token, nil)
	if err != nil {
		return nil, fmt.Errorf("broker %d: %w", running.ID, err)
	}
	return response.Header.Values(notes.Header), response.Body.Close()
}

// healthy returns a running broker, preferably one that can reach the others, or nil if none runs.
func (p *Brokers) healthy() (running *process) {
	for _, one := range p.list() {
		if state, _ := one.state(); state == local.Running && (running == nil || p.State(running.ID) != "") {
			running = one
		}
	}
	return running
}

// MoveClock advances the cluster's clock, or only reads it if by is 0, and returns how far it is ahead. It sends the
// request to a running broker, preferably one that can reach the others.
func (p *Brokers) MoveClock(ctx context.Context, by time.Duration) (ahead time.Duration, err error) {
	running := p.healthy()
	if running == nil {
		return 0, local.ErrNoneRuns
	}
	method, body := http.MethodGet, []byte(nil)
	if by > 0 {
		method, body = http.MethodPost, fmt.Appendf(nil, `{"by":%q}`, by)
	}
	response, err := sendRequest(ctx, method, running.URL()+"/api/clock", p.Token, body)
	if err != nil {
		return 0, fmt.Errorf("broker %d: %w", running.ID, err)
	}
	defer response.Body.Close()
	var clock local.Clock
	if err := json.NewDecoder(response.Body).Decode(&clock); err != nil {
		return 0, fmt.Errorf("broker %d: the clock: %w", running.ID, err)
	}
	return time.ParseDuration(clock.Ahead)
}

// Replica always returns nil, because the replicas are in other processes.
func (p *Brokers) Replica(int32, string, int32) console.Copy { return nil }
