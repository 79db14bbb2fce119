package readers

import "time"

// startTime is how soon a consumer normally sends its first fetch. A later one may be that of another program.
const startTime = int64(30 * time.Second)

// A fit is the strength of the evidence that a range belongs to an owner with the same client id.
type fit int

const (
	excluded fit = iota
	possible     // nothing shows it, and nothing rules it out
	seeking      // the owner is about to begin or to continue, though not at this offset, or not on this connection
	expected     // the owner is about to begin or to continue at this offset
)

// fit returns the best fit of r after any range that may be the newest of o.
func (o *owner) fit(r *Range) fit {
	isNear := max(r.Began.At-o.Began.At, o.Began.At-r.Last.At) < startTime
	if !o.ownsAt(&r.Entry) {
		if o.current == nil && isNear && r.Began.After(o.Began) { // its first fetch came late
			return possible
		}
		return excluded
	}
	best := possible
	if o.current != nil {
		best = o.fitAfter(o.current, r)
	} else if isNear {
		best = o.fitAtStart(nil, r)
	}
	for _, c := range o.doubtful {
		best = max(best, o.fitAfter(c, r))
	}
	return best
}

// fitAfter returns the fit of r if c is the newest range of o.
func (o *owner) fitAfter(c, r *Range) fit {
	continues := c.Position <= r.First && r.First <= c.End
	switch isBusy := c.Last.After(r.Began); { // a consumer fetches a partition on one connection at a time
	case c.SameConnection(r), isBusy && continues && c.Node != r.Node:
		return expected
	case isBusy && (!continues || c.Last.After(r.Last)):
		return excluded
	case isBusy:
		return possible
	}
	best := expected
	if c.staysOpenBeside(r) { // it needs no new connection
		best = seeking
	}
	reconnects := continues && o.Member != "" && r.Replaces(c) // a member that exits leaves its group
	switch isReassigned := o.isReassignedBetween(c, r); {
	case isReassigned && !continues:
		return min(best, o.fitAtStart(c, r))
	case isReassigned:
		return best
	case c.Node == r.Node && c.WasShutDown(), o.mayHaveEndedBetween(c, r) && !reconnects:
		return possible
	case continues:
		return best
	case r.Replaces(c):
		return seeking
	}
	return possible
}

// fitAtStart returns the fit of r if o has just been assigned the partition. previous is its newest range, or nil.
func (o *owner) fitAtStart(previous, r *Range) fit {
	switch offset, _, known := o.lookupBetween(previous, r); {
	case !known && previous != nil: // it has kept the partition and its position
		return seeking
	case !known && o.Member != "" && o.firstLookup() != nil: // it has yet to learn where to begin
		return seeking
	case !known || offset < r.LogStart || offset == r.First:
		return expected
	case o.Member == "":
		return possible
	}
	return seeking
}

// staysOpenBeside reports whether the connection of r was still open well after o began on the same broker.
func (r *Range) staysOpenBeside(o *Range) bool {
	return r.Node == o.Node && (r.Closed == 0 || time.Duration(r.Closed-o.Began.At) > reconnectTime)
}

// mayHaveEndedBetween reports whether o's program seems to have ended after its range c, and before r: the connection of c was
// closed long ago, or together with that to its coordinator.
func (o *owner) mayHaveEndedBetween(c, r *Range) bool {
	closed, coordinator := c.Closed, o.coordinatorClosed()
	together := coordinator != 0 && coordinator <= r.Began.At && time.Duration(coordinator-closed).Abs() < reconnectTime
	return closed != 0 && (together || r.Began.At-closed > startTime)
}
