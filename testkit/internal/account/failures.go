package account

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// failures counts the requests of one topic or group that had no effect, by their outcome.
type failures struct {
	span
	kinds  []failure
	counts map[failure]int64
}

type failure struct{ client, outcome string }

// add counts the request e. outcome follows "was", as in "rejected with INVALID_RECORD".
func (f *failures) add(e *history.Event, outcome string) {
	f.include(e.At)
	kind := failure{clientName(e.Client), outcome}
	if f.counts == nil {
		f.counts = map[failure]int64{}
	}
	if f.counts[kind]++; f.counts[kind] == 1 {
		f.kinds = append(f.kinds, kind)
	}
}

// phrases returns a clause for each kind of failure. noun names a request, such as "write".
func (f *failures) phrases(noun string, exact bool) (all []string) {
	for _, kind := range f.kinds {
		n := f.counts[kind]
		all = append(all, fmt.Sprintf("%s of %s %s %s", counted(n, noun, exact), kind.client, wasOrWere(n), kind.outcome))
	}
	if len(all) > maxNames {
		all = append(all[:maxNames], fmt.Sprintf("other %ss failed too", noun))
	}
	return all
}

const dropped = "dropped before reaching the broker"

// errorOutcome says "rejected" only if the request had no effect.
func errorOutcome(r *history.Rejection) string {
	if r.Injected && r.Forwarded != event.Dropped || r.API == kmsg.Produce.Int16() && r.Offset >= 0 {
		return "handled by the broker, but got the error " + r.CodeName()
	}
	if r.StoredLate() != nil {
		return "stored late, after the client had got the error " + r.CodeName()
	}
	if r.IsCommit() && !r.Injected && r.Err() == kerr.RequestTimedOut {
		return "not confirmed in time, got the error " + r.CodeName() + ", and may still take effect"
	}
	return "rejected with " + r.CodeName()
}
