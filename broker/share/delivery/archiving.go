package delivery

// DeadLetter is the action that archives records once their dead letters are written, or cannot be.
const DeadLetter Action = "dead-letter"

func (r *run) isArchiving() bool { return r.state == Archiving && !r.storing }

// Archiving returns the first records that are to be written to the dead-letter topic, at most limit of them. Their
// Action is "reject", or DeadLetter if they have reached the delivery limit. For records that an earlier leader gave
// up, only the delivery count is known.
func (p *Partition) Archiving(l Limits, limit int64) (due []Change) {
	for i := 0; i < len(p.runs) && limit > 0; i++ {
		r := &p.runs[i]
		if !r.isArchiving() {
			continue
		}
		c := Change{Batch: Batch{r.first, min(r.last, r.first+limit-1), Archiving, r.deliveries}, Action: DeadLetter}
		if r.rejected || r.deliveries < l.Deliveries {
			c.Action = actions[Reject]
		}
		due = append(due, c)
		limit -= c.Last - c.First + 1
	}
	return due
}

// Archive starts archiving the records from first to last that are waiting for their dead letters, and returns the
// changes to store.
func (p *Partition) Archive(first, last int64) []Change {
	return p.begin(nil, first, last, (*run).isArchiving, Archived, DeadLetter, Limits{})
}

// holdsBefore reports whether a record before offset needs a dead letter, or may need one later.
func (p *Partition) holdsBefore(offset int64) bool {
	for i := 0; i < len(p.runs) && p.runs[i].first < offset; i++ {
		if r := &p.runs[i]; r.state == Archiving || r.held {
			return true
		}
	}
	return false
}
