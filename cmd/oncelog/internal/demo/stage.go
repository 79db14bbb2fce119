package demo

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/library"
)

// A Stage is the environment in which one demo plays. Its clients reach the brokers through a proxy, so that the same
// faults can be injected with any broker.
type Stage struct {
	demo    *Demo
	options *Options
	brokers *rig.Rig     // the demo's own; nil with Options.Against
	address []string     // the brokers' addresses, without the proxy
	nodes   []int32      // their ids
	inside  proxy.Inside // injects faults into the brokers; nil if that is not possible
	proxy   *proxy.Proxy
	faults  *fault.Set
	plain   *kgo.Client // bypasses the proxy, to create, read back and delete topics
	run     string      // suffix that makes the names of this run unique

	listen func(network, address string) (net.Listener, error)
	dial   func(ctx context.Context, network, address string) (net.Conn, error)

	stepsMu sync.Mutex // guards steps and closed, and serializes the calls of Options.Steps
	steps   int
	closed  bool // no more steps are reported

	broken   error        // the error that ended the current scene
	clients  []*Client    // of this scene
	narrated sync.Map     // the *Client of each client id whose requests are reported as steps
	paused   <-chan error // the result of a call of Options.Pace for which the scene could not wait

	scenes []SceneResult
	failed []string
	topics []string // to delete at the end
	groups []string
}

// open returns the environment in which demo d runs: it connects to the brokers of options or starts its own, checks
// that they suit the demo, and starts the fault proxy in front of them.
func open(ctx context.Context, d *Demo, options *Options) (s *Stage, err error) {
	s = &Stage{demo: d, options: options, faults: new(fault.Set)}
	s.listen, s.dial = net.Listen, (&net.Dialer{Timeout: 5 * time.Second}).DialContext
	if n := options.Network; n != nil {
		s.listen, s.dial, options.Access.Dial = n.Listen, n.Dial, n.Dial
	}
	s.faults.Tell(options.Events)
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	if options.Against == "" {
		if s.brokers, s.address, err = s.startBrokers(ctx, d.Needs); err != nil {
			return s, err
		}
		if len(d.Needs.Users) > 0 {
			options.Access.Login = logIn(administrator)
		}
		s.inside = s.brokers
	} else {
		s.run = fmt.Sprintf("-%04x", rand.Uint32N(1<<16))
		s.address, s.inside = strings.Split(options.Against, ","), options.Inside
	}
	if s.plain, err = kgo.NewClient(options.Access.direct(s.address)...); err != nil {
		return s, err
	}
	if err := s.checkBrokers(ctx); err != nil {
		return s, err
	}
	s.proxy, err = proxy.Open(proxy.Config{
		Upstream: s.address, Listen: "127.0.0.1:0", Faults: s.faults, Observe: s.observe,
		Listener: s.listen, Dial: options.Access.Dial, Login: options.Access.Login,
	})
	return s, err
}

// ErrUnsuited reports that a demo cannot run on the given brokers.
var ErrUnsuited = errors.New("the demo cannot run on these brokers")

// checkBrokers returns an error if the brokers lack something that the demo needs, or are on another machine without
// permission. It also sets s.nodes.
func (s *Stage) checkBrokers(ctx context.Context) error {
	if s.demo.Needs.Inside && s.inside == nil {
		return fmt.Errorf("%w: it breaks brokers, which it does only to its own; leave out --against", ErrUnsuited)
	}
	if len(s.demo.Needs.Users) > 0 && s.brokers == nil {
		return fmt.Errorf("%w: it needs users with different permissions, and starts a broker that has them; leave out --against", ErrUnsuited)
	}
	for _, address := range s.address {
		if s.options.Remote || s.brokers != nil {
			break
		}
		if err := conformance.Local(ctx, address); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	found, err := kadm.NewClient(s.plain).ListBrokers(ctx)
	if err != nil {
		return fmt.Errorf("reach %s: %w", strings.Join(s.address, ","), err)
	}
	s.nodes = found.NodeIDs()
	if len(found) < s.demo.Needs.Brokers {
		return fmt.Errorf("%w: it needs %d brokers, and %s has %d", ErrUnsuited, s.demo.Needs.Brokers, s.options.Against, len(found))
	}
	versions, err := kadm.NewClient(s.plain).ApiVersions(ctx)
	if err != nil {
		return err
	}
	key := int16(s.demo.Needs.API)
	for _, of := range versions {
		if _, ok := of.KeyMaxVersion(key); !ok && of.Err == nil {
			return fmt.Errorf("%w: broker %d does not support %s", ErrUnsuited, of.NodeID, kmsg.NameForKey(key))
		}
	}
	return nil
}

// fastOptions returns client options with short retry, linger and fetch delays, for clients that need not spare a busy cluster.
func fastOptions() []kgo.Opt {
	const rest = 20 * time.Millisecond
	return []kgo.Opt{
		kgo.MetadataMinAge(rest), kgo.RetryBackoffFn(func(int) time.Duration { return rest }),
		kgo.ProducerLinger(0), kgo.FetchMaxWait(200 * time.Millisecond), kgo.DisableClientMetrics(),
		kgo.SoftwareNameAndVersion(library.Own, "1"),
	}
}

// closeTime is the timeout for cleaning up after a demo.
const closeTime = 10 * time.Second

// close stops the proxy and the demo's own brokers. On external brokers, it deletes the demo's topics and groups,
// unless Options.Keep is set. No step is reported after it.
func (s *Stage) close() error {
	defer s.endSteps()
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	var errs []error
	if s.proxy != nil {
		errs = append(errs, s.proxy.Close())
	}
	if s.plain != nil {
		if s.brokers == nil && !s.options.Keep {
			errs = append(errs, remove(ctx, s.plain, s.topics, s.groups))
		}
		s.plain.Close()
	}
	if s.brokers != nil {
		errs = append(errs, s.brokers.Close(ctx))
	}
	return errors.Join(errs...)
}

// remove deletes the given topics and groups, and ignores those that do not exist.
func remove(ctx context.Context, client *kgo.Client, topics, groups []string) error {
	admin := kadm.NewClient(client)
	var errs []error
	if len(groups) > 0 {
		deleted, err := admin.DeleteGroups(ctx, groups...)
		errs = append(errs, err)
		for _, g := range deleted.Sorted() {
			if !errors.Is(g.Err, kerr.GroupIDNotFound) { // it never committed anything
				errs = append(errs, g.Err)
			}
		}
	}
	if len(topics) > 0 {
		deleted, err := admin.DeleteTopics(ctx, topics...)
		errs = append(errs, err)
		for _, t := range deleted.Sorted() {
			if !errors.Is(t.Err, kerr.UnknownTopicOrPartition) { // another client has deleted it
				errs = append(errs, t.Err)
			}
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("remove the topics and groups of the demo (%s): %w", strings.Join(slices.Concat(topics, groups), ", "), err)
	}
	return nil
}

// prefix is the prefix of topic and group names on brokers that are not the demo's own.
const prefix = "oncelog-demo-"

// name returns the name for a topic or a group: what itself on the demo's own brokers, and otherwise what with a prefix
// and a suffix that is unique to this run.
func (s *Stage) name(what string) string {
	if s.run == "" {
		return what
	}
	return prefix + what + s.run
}

// Check records a failed expectation of the demo with the formatted message if ok is false. The demo continues.
func (s *Stage) Check(ok bool, format string, args ...any) {
	if !ok {
		s.failed = append(s.failed, fmt.Sprintf(format, args...))
	}
}

// Play runs the demo scene of each plan in order, and records unexpected outcomes as failed expectations. It returns an
// error for the first scene that cannot run to its end.
func (s *Stage) Play(ctx context.Context, plans ...Plan) error {
	for i := range plans {
		if err := s.play(ctx, &plans[i]); err != nil {
			return fmt.Errorf("scene %q: %w", plans[i].Name, err)
		}
	}
	return nil
}

func (s *Stage) play(ctx context.Context, plan *Plan) error {
	sc := &Scene{stage: s, ctx: ctx, plan: plan, ledger: newLedger(), working: new(sync.WaitGroup), brokerFaults: map[int32]proxy.End{}}
	what := fmt.Sprintf("%s-%d", s.demo.Name, len(s.scenes)+1)
	sc.Topic, sc.Group = s.name(what), s.name(what)
	code, err := s.demo.sourceOf(plan)
	if err != nil {
		return err
	}
	about, failedBefore := (s.demo.About | plan.About).about(sc.Group), len(s.failed)
	s.emit(Step{Scene: plan.Name, Kind: Begins, What: plan.Name, Topic: sc.Topic, Record: plan.Follow, Code: code, About: about})
	played := make(chan struct{})
	go func() { // a separate goroutine, because a failed step exits it
		defer close(played)
		sc.createTopic(ctx, sc.Topic)
		sc.awaitCoordinator(ctx)
		plan.Play(ctx, sc)
	}()
	<-played
	if err := errors.Join(s.broken, sc.end(), s.awaitUser()); err != nil {
		return err
	}
	if err := sc.readBack(ctx); err != nil {
		return err
	}
	result := sc.ledger.result(plan)
	s.Check(plan.Lost.is(result.Lost), "%s: %d records are lost, want %v", plan.Name, result.Lost, plan.Lost)
	s.Check(plan.Doubled.is(result.Doubled), "%s: %d records are duplicated, want %v", plan.Name, result.Doubled, plan.Doubled)
	s.Check(plan.Dirty.is(result.Dirty), "%s: %d aborted records had an effect, want %v", plan.Name, result.Dirty, plan.Dirty)
	result.conclude(sc.conclusion, len(s.failed) == failedBefore)
	s.scenes = append(s.scenes, result)
	s.emit(Step{Scene: plan.Name, Kind: Counts, What: result.Verdict, Result: &result})
	if s.options.PaceResults {
		return s.options.Pace(ctx)
	}
	return nil
}
