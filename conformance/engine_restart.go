package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sleep"
)

// ErrRestart indicates that Config.Restart failed, did not return in time, or left a broker running.
// The cases of a crash then count as not run, and the report has the results of all others.
var ErrRestart = errors.New("the restart failed")

const (
	disconnectTimeout = 10 * time.Second // for the brokers' connections to end after Config.Restart has returned
	probeInterval     = 50 * time.Millisecond
)

// kill calls Config.Restart, and returns the time by which a connection to each broker had ended. All brokers must go
// down, because any of them may hold the state of a case.
func (s *suite) kill(ctx context.Context) (last time.Time, err error) {
	addresses := s.cluster.Load().seeds()
	ended, err := s.watchRestart(ctx, addresses, len(addresses), " (--timeout)")
	if err != nil {
		return last, err
	}
	for i, at := range ended {
		if at.IsZero() {
			return last, fmt.Errorf("a connection to %s was still open %v later; it must kill every broker", addresses[i], disconnectTimeout)
		}
		if at.After(last) {
			last = at
		}
	}
	return last, nil
}

// watchRestart calls Config.Restart, and returns the time at which a connection to each address ended, or the zero time
// if it stayed open. After the call, it waits until want connections have ended, for at most disconnectTimeout.
// timeoutHint is appended to the error for a call that takes too long.
func (s *suite) watchRestart(ctx context.Context, addresses []string, want int, timeoutHint string) ([]time.Time, error) {
	var watchers sync.WaitGroup
	defer watchers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make([]time.Time, len(addresses))
	returned := make(chan struct{}, len(addresses))
	giveUp := time.AfterFunc(aliveTimeout, cancel)
	defer giveUp.Stop()
	for i, addr := range addresses {
		c, err := s.config.identity().dial(ctx, nil, addr)
		if err == nil {
			defer c.close()
			err = probe(c)
		}
		if err != nil {
			return nil, fmt.Errorf("the broker at %s did not respond before it: %w", addr, err)
		}
		watchers.Go(func() {
			ended[i] = awaitDisconnect(ctx, c)
			returned <- struct{}{}
		})
	}
	giveUp.Stop()
	err := s.callRestart(ctx, timeoutHint)
	if err == nil {
		giveUp.Reset(disconnectTimeout)
	} else {
		giveUp.Reset(time.Second) // the command may have killed a broker before it failed
	}
	for range want {
		<-returned
	}
	cancel()
	watchers.Wait()
	return ended, err
}

// awaitDisconnect returns the time at which c ends, or the zero time if ctx is done first. It keeps sending requests,
// so that the broker does not close the connection as idle.
func awaitDisconnect(ctx context.Context, c *conn) time.Time {
	for sleep.For(ctx, probeInterval) {
		if err := probe(c); err != nil && ctx.Err() == nil {
			return time.Now()
		}
	}
	return time.Time{}
}

// probe returns an error unless c serves ApiVersions twice. It must succeed before the restart, so that a broker that
// closes a connection for this request, or for its repetition, does not seem to have crashed.
func probe(c *conn) error {
	if _, err := apiVersions(c); err != nil {
		return err
	}
	_, err := apiVersions(c)
	return err
}

// callRestart calls Config.Restart with the time limit of a case. It abandons a function that ignores its context.
func (s *suite) callRestart(ctx context.Context, timeoutHint string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, s.config.Timeout, fmt.Errorf("it did not end within %v%s", s.config.Timeout, timeoutHint))
	defer cancel()
	returned := make(chan error, 1)
	go func() { returned <- s.config.Restart(ctx) }()
	var err error
	select {
	case err = <-returned:
		if ctx.Err() == nil {
			return err
		}
	case <-ctx.Done():
		select {
		case err = <-returned:
		case <-time.After(stopTimeout):
		}
	}
	if err != nil && ctx.Err() == context.DeadlineExceeded && err != ctx.Err() { // err has the output of a command
		return fmt.Errorf("%w; a broker must start in the background; %w", context.Cause(ctx), err)
	}
	return context.Cause(ctx)
}

// awaitReturn waits until all brokers respond again after a crash. If none responds, it first runs Config.Start, if
// that is set. After an error, the target counts as dead.
func (s *suite) awaitReturn(ctx context.Context) error {
	brokers := len(s.cluster.Load().brokers)
	advice := "; without --start, --restart must also start the broker"
	if s.config.Start != "" {
		advice = ""
		s.killSurvivors(ctx)
		if _, err := s.revive(ctx, s.target.generation()); err != nil {
			return fmt.Errorf("it did not return after the crash: %w", err)
		}
	}
	end := time.Now().Add(startTimeout) // as a deadline, it would replace the cause of the last failure
	for {
		err := s.reconnect(ctx, brokers)
		if err == nil {
			return nil
		}
		if time.Now().After(end) || !sleep.For(ctx, probeInterval) {
			s.target.markDead()
			return fmt.Errorf("it did not return within %v after the crash (%w)%s", startTimeout, err, advice)
		}
	}
}

// killSurvivors kills the remaining processes of Config.Start if no broker responds. Otherwise revive would stop them
// cleanly, and they could save what a crash loses.
func (s *suite) killSurvivors(ctx context.Context) {
	probeCtx, cancel := context.WithTimeout(ctx, aliveTimeout)
	defer cancel()
	if _, err := openCluster(probeCtx, s.config); err != nil && ctx.Err() == nil {
		s.target.kill()
	}
}

// reconnect replaces the snapshot of the cluster. It returns an error unless that many brokers are listed and respond.
func (s *suite) reconnect(ctx context.Context, brokers int) error {
	ctx, cancel := context.WithTimeout(ctx, aliveTimeout)
	defer cancel()
	c, err := openCluster(ctx, s.config)
	if err != nil {
		return err
	}
	if len(c.brokers) < brokers {
		return fmt.Errorf("the metadata lists %d of %d brokers", len(c.brokers), brokers)
	}
	for _, addr := range c.seeds() {
		if _, err := inspect(ctx, s.config.identity(), addr); err != nil {
			return fmt.Errorf("%s: %w", addr, err)
		}
	}
	s.cluster.Store(c)
	return nil
}

// A Restarter restarts the brokers under test as the cases of a crash do, for a caller that runs
// its own clients.
type Restarter struct{ suite *suite }

// OpenRestarter connects to config.Brokers, and runs config.Start if none responds. config.Timeout
// limits one call of config.Restart. The caller must call Stop.
func OpenRestarter(ctx context.Context, config Config) (*Restarter, error) {
	s, err := open(ctx, config)
	if err != nil {
		return nil, err
	}
	return &Restarter{s}, nil
}

// Restart calls Config.Restart. It returns the address of a broker that closed a connection, or ""
// if none did, also with an error. The connection carries only ApiVersions requests, so no fault of
// another client can end it.
func (r *Restarter) Restart(ctx context.Context) (closed string, err error) {
	addresses := r.suite.cluster.Load().seeds()
	ended, err := r.suite.watchRestart(ctx, addresses, 1, "")
	for i, at := range ended {
		if !at.IsZero() {
			return addresses[i], err
		}
	}
	return "", err
}

// AwaitReturn waits until all brokers respond. If none responds, it first runs Config.Start.
func (r *Restarter) AwaitReturn(ctx context.Context) error {
	if err := r.suite.awaitReturn(ctx); err != nil {
		return fmt.Errorf("a broker is down: %w", err)
	}
	return nil
}

// Respond reports whether all brokers respond now.
func (r *Restarter) Respond(ctx context.Context) bool {
	return r.suite.reconnect(ctx, len(r.suite.cluster.Load().brokers)) == nil
}

// AwaitTopics waits until each of the topics is listed by some broker, but not beyond end. It returns
// those that no broker lists at that time or later, and none unless all brokers then respond.
func (r *Restarter) AwaitTopics(ctx context.Context, topics []string, end time.Time) (lost []string) {
	for {
		isLast := !time.Now().Before(end)
		unlisted, allRespond := r.unlisted(ctx, topics)
		switch {
		case isLast && allRespond:
			return unlisted
		case isLast, len(unlisted) == 0, !sleep.For(ctx, time.Second):
			return nil
		}
	}
}

// unlisted returns those of the topics that no broker lists, and reports whether all have responded.
func (r *Restarter) unlisted(ctx context.Context, topics []string) (rest []string, allRespond bool) {
	rest, allRespond = slices.Clone(topics), true
	for _, addr := range r.suite.cluster.Load().seeds() {
		listed, err := r.topicsAt(ctx, addr)
		allRespond = allRespond && err == nil
		for _, one := range listed {
			rest = slices.DeleteFunc(rest, func(name string) bool { return name == text(one.Topic) })
		}
	}
	return rest, allRespond
}

// topicsAt returns all topics of one broker. It names none, because Metadata might create them.
func (r *Restarter) topicsAt(ctx context.Context, addr string) ([]kmsg.MetadataResponseTopic, error) {
	ctx, cancel := context.WithTimeout(ctx, aliveTimeout)
	defer cancel()
	c, err := r.suite.config.identity().dial(ctx, nil, addr)
	if err != nil {
		return nil, err
	}
	defer c.close()
	req := kmsg.NewPtrMetadataRequest()
	req.Version = r.suite.cluster.Load().newest(req, -1)
	resp, err := c.metadata(req)
	if err != nil {
		return nil, err
	}
	if resp.ErrorCode != codeNone || len(resp.Brokers) == 0 {
		return nil, fmt.Errorf("%s has no metadata yet", addr)
	}
	return resp.Topics, nil
}

// Stop ends the processes of Config.Start. It returns an error that wraps ErrStillRunning if a broker has outlived them.
func (r *Restarter) Stop(ctx context.Context) error { return r.suite.close(ctx) }
