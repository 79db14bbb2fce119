package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// The problems of a service, beside those of its stored records.
const (
	skipped = "skipped records"
	stalled = "did not go on in time"
	gotErr  = "got an error"
	removed = "lost a membership"
	missed  = "the outages missed a role"
)

// A checkpoint is a time from which a majority serves, so that services must go on.
type checkpoint struct {
	when     string
	served   time.Time
	limit    time.Duration
	services []string // their names
}

// A serviceRun is all that a serviceTrial has seen.
type serviceRun struct {
	disruption  string
	services    []service
	exchanges   []exchange
	outages     []outage // those that last long enough to start a consumer
	checkpoints []checkpoint
	stored      []string // the values that a read_committed consumer got from payments
}

// A serviceVerdict is the result for one library.
type serviceVerdict struct {
	library               string
	met                   map[role]int // the services that an outage met
	records, transactions int
	slowest               time.Duration // the longest time that a service took to go on

	problems, known findings
}

// findings has, for each problem or known fault, the services that have it, with details.
type findings map[string][]string

// add notes that a service has a problem, unless that is known.
func (f findings) add(problem string, s service, detail string) {
	prefix := s.name + ": "
	if !slices.ContainsFunc(f[problem], func(example string) bool { return strings.HasPrefix(example, prefix) }) {
		f[problem] = append(f[problem], prefix+detail)
	}
}

// checkServices returns a verdict for each library, and an error if one has a problem or if a stored record has no transactor.
func checkServices(seen serviceRun, libraries []string) (verdicts []serviceVerdict, err error) {
	stored := map[string]int{}
	for _, value := range seen.stored {
		stored[value]++
	}
	for _, library := range libraries {
		v := serviceVerdict{library: library, met: map[role]int{}, problems: findings{}, known: findings{}}
		for _, s := range seen.services {
			if s.library == library {
				v.checkOffsets(seen, s)
				v.checkTransactions(s, stored)
				v.checkErrors(seen, s)
				v.checkMembership(s)
				v.checkProgress(seen, s)
			}
		}
		for _, r := range rolesOf(library, seen.disruption) {
			if v.met[r] == 0 {
				v.problems[missed] = append(v.problems[missed], string(r))
			}
		}
		if len(v.problems) > 0 {
			err = errors.New("not all services got through the outages")
		}
		verdicts = append(verdicts, v)
	}
	if len(stored) > 0 {
		err = errors.Join(err, fmt.Errorf("no transactor has sent %d of the stored records, such as %q",
			len(stored), slices.Min(slices.Collect(maps.Keys(stored)))))
	}
	if len(libraries) == 0 {
		err = errors.Join(err, errors.New("no library ran"))
	}
	return verdicts, err
}

// checkOffsets requires that a consumer gets each partition from firstOffset on, without a gap. It may get records again.
func (v *serviceVerdict) checkOffsets(seen serviceRun, s service) {
	next := slices.Repeat([]int64{firstOffset}, partitions)
	var previous [partitions]time.Time // when the consumer got its last record
	for _, e := range s.events {
		if e.what != "record" {
			continue
		}
		v.records++
		if e.offset > next[e.partition] {
			detail := fmt.Sprintf("offset %d of partition %d came instead of %d", e.offset, e.partition, next[e.partition])
			if s.library == "aiokafka" && seen.wasRefusedLate(s, previous[e.partition], e.at) {
				v.known.add(skipsAfterRefusal, s, detail)
			} else {
				v.problems.add(skipped, s, detail)
			}
		}
		next[e.partition], previous[e.partition] = max(next[e.partition], e.offset+1), e.at
	}
}

// checkTransactions compares a transactor's results with how often each value is stored, and deletes its values from stored.
// Nothing excuses a problem that it finds.
func (v *serviceVerdict) checkTransactions(s service, stored map[string]int) {
	if s.role != transactor {
		return
	}
	results := map[string]string{} // by value: began, committed or aborted
	for _, e := range s.events {
		if e.what == "began" || e.what == "committed" || e.what == "aborted" {
			results[e.detail] = e.what
		}
	}
	for _, value := range slices.Sorted(maps.Keys(results)) {
		switch count, result := stored[value], results[value]; {
		case count > 1:
			v.problems.add(duplicate, s, value)
		case count == 1 && result == "aborted":
			v.problems.add(notCommitted, s, value)
		case count == 0 && result == "committed":
			v.problems.add(incomplete, s, value)
		case result == "committed":
			v.transactions++
		}
		delete(stored, value)
	}
}

// checkErrors requires that a service gets no error that its library does not get on Kafka.
func (v *serviceVerdict) checkErrors(seen serviceRun, s service) {
	for _, e := range s.events {
		if e.what != "failed" {
			continue
		}
		if fault := seen.knownError(s, e); fault != "" {
			v.known.add(fault, s, e.detail)
		} else {
			v.problems.add(gotErr, s, e.detail)
		}
	}
}

// checkMembership requires that a member stays in its group.
func (v *serviceVerdict) checkMembership(s service) {
	if e, wasRemoved := s.first("removed"); wasRemoved {
		v.problems.add(removed, s, e.detail)
	}
}

// checkProgress requires that a service has gone on at each of its checkpoints, and counts it if an outage met it.
func (v *serviceVerdict) checkProgress(seen serviceRun, s service) {
	checked := false
	for _, c := range seen.checkpoints {
		if !slices.Contains(c.services, s.name) {
			continue
		}
		checked = true
		switch took, ok := s.wentOn(c); {
		case ok:
			v.slowest = max(v.slowest, took)
		case seen.isKnownStall(s, c):
			v.known.add(stallsAfterRefusal, s, c.when)
		default:
			v.problems.add(stalled, s, fmt.Sprintf("%v %s", c.limit, c.when))
		}
	}
	if checked && slices.ContainsFunc(seen.outages, s.wasMetBy) {
		v.met[s.role]++
	}
}

// wasMetBy reports whether the service was in the state of its role during an outage. That the victim was its coordinator, and that
// a joiner was waiting in JoinGroup, are conditions for the outage to begin.
func (s service) wasMetBy(o outage) bool {
	started, hasStarted := s.first("started")
	committed, hasCommitted := s.first("committed")
	switch s.role {
	case member, transactor:
		return hasCommitted && committed.at.Before(o.began)
	case joiner:
		return hasStarted && started.at.Before(o.began) && (!hasCommitted || committed.at.After(o.began))
	}
	return hasStarted && started.at.After(o.began) && started.at.Before(o.ended)
}

// wentOn reports whether the service has gone on within the limit of a checkpoint, and how long it took. A transactor must commit a
// transaction that began after the checkpoint. A member must commit after it has got, from each partition, a record that was written
// after the checkpoint. An assigner must get any record of each partition.
func (s service) wentOn(c checkpoint) (took time.Duration, ok bool) {
	fresh, began := map[int]bool{}, false
	for _, e := range s.events {
		switch e.what {
		case "record":
			if s.role == assigner || e.written.After(c.served) {
				fresh[e.partition] = true
			}
			ok = s.role == assigner && len(fresh) == partitions
		case "began":
			began = e.at.After(c.served)
		case "committed":
			ok = began || len(fresh) == partitions
		}
		if ok {
			took = max(e.at.Sub(c.served), 0)
			return took, took <= c.limit
		}
	}
	return 0, false
}

// isAwaited reports whether a service has yet to go on at a checkpoint.
func (seen serviceRun) isAwaited(s service, c checkpoint) bool {
	_, ok := s.wentOn(c)
	return !ok && slices.Contains(c.services, s.name) && !seen.isKnownStall(s, c)
}

// String returns a line with the counts, and one for each known fault and each problem.
func (v serviceVerdict) String() string {
	text := fmt.Sprintf("%s: members %d, joiners %d, newcomers %d, assigners %d, transactors %d; records %d, transactions %d; "+
		"went on within %.1f s", v.library, v.met[member], v.met[joiner], v.met[newcomer], v.met[assigner], v.met[transactor],
		v.records, v.transactions, v.slowest.Seconds())
	for _, fault := range slices.Sorted(maps.Keys(v.known)) {
		text += fmt.Sprintf("\n     as on Kafka, %d %s, such as %s", len(v.known[fault]), fault, v.known[fault][0])
	}
	for _, problem := range slices.Sorted(maps.Keys(v.problems)) {
		if examples := v.problems[problem]; problem == missed {
			text += fmt.Sprintf("\n     %s: %s", problem, strings.Join(examples, ", "))
		} else {
			text += fmt.Sprintf("\n     %d %s, such as %s", len(examples), problem, examples[0])
		}
	}
	return text
}
