package console

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// errNoBroker reports that a query was not sent, because no broker could respond.
var errNoBroker = errors.New("each broker is down or paused: start or resume one under Logs and faults, or with oncelog cluster")

// brokers returns the result of c.Brokers, or nil without it.
func (c *Config) brokers() []Node {
	if c.Brokers == nil {
		return nil
	}
	return c.Brokers()
}

// allSilent reports whether each broker is known to be down or paused.
func (c *Config) allSilent() bool {
	all := c.brokers()
	return len(all) > 0 && !slices.ContainsFunc(all, func(n Node) bool { return n.State != "down" && n.State != "paused" })
}

// hasOutage reports whether a broker is known not to be up.
func (c *Config) hasOutage() bool {
	return slices.ContainsFunc(c.brokers(), func(n Node) bool { return n.State != "up" })
}

// impatient returns the options with which a request gets past a silent broker within queryTimeout. The metadata can list one.
func impatient() []kgo.Opt {
	return []kgo.Opt{
		kgo.RequestTimeoutOverhead(time.Second),
		kgo.RetryBackoffFn(func(tries int) time.Duration { return time.Duration(tries) * 20 * time.Millisecond }),
	}
}

// staleState returns the State of a cluster that does not respond: the brokers as they are now, and
// the rest as it was last read. Its Event is that of the reading, so that the page applies all later
// events. The caller must hold viewMu.
func (s *Server) staleState() *State {
	state, last := s.cfg.emptyState(), s.lastRead
	state.Stale, state.Software, state.Nodes = true, s.cfg.Software, s.cfg.brokers()
	state.Event, state.LastEvent = 0, state.Event
	state.Warnings = append(state.Warnings, "no broker responds, so topics, records, transactions and groups may be missing")
	if last != nil {
		state.Event, state.ClusterID = last.Event, last.ClusterID
		state.Topics, state.Transactions, state.Groups = last.Topics, last.Transactions, last.Groups
	}
	return state
}
