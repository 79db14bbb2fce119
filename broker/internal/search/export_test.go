package search

const (
	LookAhead    = lookAhead
	PollTime     = pollTime
	LargestMatch = matchOverhead + 3*briefText // with one header
)

func (r *Run) Pending() int { return r.pending }
