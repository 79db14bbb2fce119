package fetching

import "time"

// abandonTime is how long a connection must leave a partition out of its fetches until it no longer counts as its reader.
const abandonTime = 10 * time.Second

// A Reading is a partition of a connection, and the state in which the last event showed it.
type Reading struct {
	Partition
	Client, State string
}

// SetState records state as the last reading state that the broker's events reported for partition p on the fetch's
// connection. If it differs from the old state, SetState changes it only if allow, called with the old one, returns
// true. It reports whether the state has changed.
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

// HasStates reports whether SetState has ever recorded a reading state, as reported in events, for a partition of the
// fetch's connection.
func (f *Fetch) HasStates() bool {
	f.connection.mu.Lock()
	defer f.connection.mu.Unlock()
	return f.connection.hasStates
}

// Abandoned returns the partitions that the connection has not fetched for abandonTime and for which events have
// reported a reading state. It clears those states.
func (f *Fetch) Abandoned() []Reading {
	c := f.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.takeReadingsLocked(func(s *stream) bool { return f.at.At-s.Until.At > int64(abandonTime) })
}

// takeReadingsLocked returns the connection's partitions for which events have reported a reading state and ended
// returns true, and clears their states.
func (c *Connection) takeReadingsLocked(ended func(*stream) bool) (readings []Reading) {
	for _, s := range c.streams {
		if s.state != "" && ended(s) {
			readings = append(readings, Reading{s.Partition, s.Client, s.state})
			s.state = ""
		}
	}
	return readings
}

// close marks the connection as closed, so that no further reading states are recorded. It returns the partitions for
// which events have reported one, and clears their states.
func (c *Connection) close() []Reading {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	return c.takeReadingsLocked(func(*stream) bool { return true })
}
