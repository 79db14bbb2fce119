package fetching

import "time"

// abandonTime is how long a connection must leave a partition out of its fetches until it no longer counts as its reader.
const abandonTime = 10 * time.Second

// A Reading is a partition of a connection, and the state in which the last event showed it.
type Reading struct {
	Partition
	Client, State string
}

// SetState records the state in which events show a partition of this connection. If the state is new, it passes the old one to
// allow, and keeps the old one unless allow returns true. It reports whether the state has changed.
func (f *Fetch) SetState(p Partition, state string, allow func(old string) bool) bool {
	c := f.connection
	c.mu.Lock()
	s, old := c.streams[streamKey{p, f.Group}], state
	if s != nil {
		old = s.state
	}
	c.mu.Unlock()
	if old == state || !allow(old) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}
	s.state, c.hasStates = state, true
	return true
}

// HasStates reports whether SetState has ever changed a state of this connection.
func (f *Fetch) HasStates() bool {
	f.connection.mu.Lock()
	defer f.connection.mu.Unlock()
	return f.connection.hasStates
}

// Abandoned returns the partitions with a state that the connection no longer fetches, and clears their states.
func (f *Fetch) Abandoned() []Reading {
	c := f.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.takeReadingsLocked(func(s *stream) bool { return f.at.At-s.Until.At > int64(abandonTime) })
}

// takeReadingsLocked returns the streams with a state for which ended returns true, and clears their states.
func (c *Connection) takeReadingsLocked(ended func(*stream) bool) (readings []Reading) {
	for _, s := range c.streams {
		if s.state != "" && ended(s) {
			readings = append(readings, Reading{s.Partition, s.Client, s.state})
			s.state = ""
		}
	}
	return readings
}

// close returns all streams with a state. No stream gets a state afterwards.
func (c *Connection) close() []Reading {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	return c.takeReadingsLocked(func(*stream) bool { return true })
}
