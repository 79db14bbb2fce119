package conformance

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"
)

// Record runs every selected case rounds times against a broker and returns its normalized responses under the given
// name. The oracle consists of such recordings of Apache Kafka. Anything that differs between the rounds is left out or
// marked as varying.
//
// Cases run one at a time, so that none observes the effects of another.
func Record(ctx context.Context, config Config, name string, rounds int) (_ Recording, err error) {
	config.Parallel = 1
	config.Destructive = true
	config.Expect = nil
	config.Seed = 0
	config.Timeout = cmp.Or(config.Timeout, 5*time.Minute) // txn/overflow can take minutes
	s, err := open(ctx, config)
	if err != nil {
		return Recording{}, err
	}
	defer func() { err = errors.Join(err, s.close(ctx)) }()
	s.recording = true
	target := s.cluster.Load().target(config.Brokers)
	recording := Recording{Name: name, Suite: Version, Speaks: target.Speaks, Features: target.Features}
	out := &progress{w: config.Progress, status: config.Status, total: len(s.cases) * max(1, rounds)}
	for round := range max(1, rounds) {
		for i, r := range s.round(ctx, uint64(round), out) {
			rule := RecordedRule{ID: r.ID, Verdict: r.Verdict, Reason: r.Reason, Looks: r.looks, Exchanges: r.exchanges}
			if round == 0 {
				recording.Rules = append(recording.Rules, rule)
			} else {
				recording.Rules[i].merge(rule)
			}
		}
	}
	return recording, errors.Join(ctx.Err(), s.restartErr, out.err)
}

// Differ returns the ids of the cases that neither passed nor were skipped. For the newest Apache Kafka there must be
// none: if it fails a case, the case is wrong.
func (r Recording) Differ() []string {
	var ids []string
	for _, one := range r.Rules {
		if one.Verdict != Pass && one.Verdict != Skip {
			ids = append(ids, one.ID)
		}
	}
	return ids
}

// With returns r updated with a newer recording of the same broker, with the rules in the order of Cases. If the newer
// recording skipped a rule, for example because it needs more brokers, r's result is kept. Rules that are no longer
// cases are dropped.
func (r Recording) With(newer Recording) Recording {
	rules := map[string]RecordedRule{}
	for _, one := range r.Rules {
		rules[one.ID] = one
	}
	for _, one := range newer.Rules {
		if _, known := rules[one.ID]; !known || one.Verdict != Skip {
			rules[one.ID] = one
		}
	}
	newer.Rules = nil
	for _, c := range Cases() {
		if one, ok := rules[c.ID]; ok {
			newer.Rules = append(newer.Rules, one)
		}
	}
	return newer
}

// merge combines r with next, the result of another run of the same case. It keeps the worse verdict and only the
// exchanges and checks that occur in both, and marks checks with different values as varying.
func (r *RecordedRule) merge(next RecordedRule) {
	if next.Verdict.severity() > r.Verdict.severity() {
		r.Verdict, r.Reason = next.Verdict, next.Reason
	}
	r.Exchanges = slices.DeleteFunc(r.Exchanges, func(line string) bool { return !slices.Contains(next.Exchanges, line) })
	kept := r.Looks[:0]
	for _, l := range r.Looks {
		i := slices.IndexFunc(next.Looks, func(n RecordedLook) bool { return n.What == l.What })
		if i < 0 {
			continue
		}
		if next.Looks[i].Answer != l.Answer {
			l.Answer = varies
		}
		kept = append(kept, l)
		next.Looks = slices.Delete(slices.Clone(next.Looks), i, i+1)
	}
	r.Looks = kept
}

// looks returns the normalized names and values of a case's checks for a recording, without the checks of retried attempts.
func (n *normalizer) looks(checks []Check) []RecordedLook {
	var all []RecordedLook
	for _, c := range checks {
		if !c.Retried {
			all = append(all, RecordedLook{n.text(c.What), n.checkValue(c.What, c.Got)})
		}
	}
	return all
}
