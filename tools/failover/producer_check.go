package main

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The problems of a producer.
const (
	lostRecord       = "lost an acknowledged record"
	incomplete       = "committed a transaction that lacks a record"
	duplicate        = "stored a record twice"
	reordered        = "stored records out of order"
	notCommitted     = "left a visible record without a commit"
	outOfOrder       = "failed with OUT_OF_ORDER_SEQUENCE_NUMBER"
	otherError       = "failed with another error"
	incompleteReport = "did not report all results"
)

// The problems of all producers of a kind.
const (
	noProducer = "no producer ran"
	noneMet    = "the outage met no producer"
)

// An outage lasts from when the brokers are down until the command that starts them, or for a whole orderly change.
type outage struct{ began, ended time.Time }

// observations are all that a producerTrial has seen.
type observations struct {
	reports []report
	stored  []string // the values that a read_committed consumer got, in order
	outages []outage
	blocks  func(kind) bool // whether an outage must keep such a producer waiting until its end
	javaLog string
}

// A verdict is the result for one kind of producer.
type verdict struct {
	kind
	outages, producers, met, acknowledged, committed int

	excused  int                 // failed producers for which overtookItself holds
	problems map[string][]string // for each problem, the producers that have it, with details
}

// checkProducers returns a verdict for each of kinds, and an error if one has a problem or if a stored record has no producer.
func checkProducers(seen observations, kinds []kind) (verdicts []verdict, err error) {
	stored := map[string][]string{}
	for _, value := range seen.stored {
		name, _, _ := strings.Cut(value, "/")
		stored[name] = append(stored[name], value)
	}
	for _, k := range kinds {
		v := seen.verdictOf(k, stored)
		if len(v.problems) > 0 {
			err = errors.New("not all producers stored exactly their records")
		}
		verdicts = append(verdicts, v)
	}
	for _, r := range seen.reports {
		stored[r.name] = slices.DeleteFunc(stored[r.name], func(value string) bool { return slices.Contains(r.values(), value) })
	}
	if foreign := slices.Concat(slices.Collect(maps.Values(stored))...); len(foreign) > 0 {
		err = errors.Join(err, fmt.Errorf("no producer has sent %d of the stored records, such as %q", len(foreign), slices.Min(foreign)))
	}
	if len(kinds) == 0 {
		err = errors.Join(err, errors.New(noProducer))
	}
	return verdicts, err
}

// verdictOf judges the producers of one kind. stored has the values of each producer by its name.
func (seen observations) verdictOf(k kind, stored map[string][]string) verdict {
	v := verdict{kind: k, outages: len(seen.outages), problems: map[string][]string{}}
	for _, r := range seen.reports {
		if r.kind != k {
			continue
		}
		v.producers++
		v.acknowledged += len(r.acknowledged)
		if r.committed {
			v.committed++
		}
		if slices.ContainsFunc(seen.outages, func(o outage) bool { return o.met(r, seen.blocks(k)) }) {
			v.met++
		}
		v.checkStored(r, stored[r.name])
		v.checkOutcome(r, seen.javaLog)
	}
	if v.producers == 0 {
		v.problems[noProducer] = nil
	} else if v.met == 0 {
		v.problems[noneMet] = nil
	}
	return v
}

// met reports whether the first record of a producer was pending during the outage. If the outage blocks the producer, the record
// must have been pending at its end, which shows that the right brokers were down.
func (o outage) met(r report, blocks bool) bool {
	pendingUntil := o.began
	if blocks {
		pendingUntil = o.ended
	}
	return !r.sent.IsZero() && r.sent.Before(o.ended) && r.firstResult.After(pendingUntil)
}

// values returns what the producer was to send, in order.
func (r report) values() (values []string) {
	for n := range recordsEach {
		values = append(values, fmt.Sprintf("%s/%d", r.name, n))
	}
	return values
}

func (v *verdict) add(problem, example string) {
	v.problems[problem] = append(v.problems[problem], example)
}

// checkStored compares a producer's report with its stored values. Nothing excuses a problem that it finds.
func (v *verdict) checkStored(r report, stored []string) {
	promised, problem := r.acknowledged, lostRecord
	switch {
	case r.committed:
		promised, problem = r.values(), incomplete
	case r.transactional:
		promised = nil
		if len(stored) > 0 {
			v.add(notCommitted, stored[0])
		}
	}
	if i := slices.IndexFunc(promised, func(value string) bool { return !slices.Contains(stored, value) }); i >= 0 {
		v.add(problem, promised[i])
	}
	if distinct := slices.Compact(slices.Sorted(slices.Values(stored))); len(distinct) < len(stored) {
		v.add(duplicate, fmt.Sprint(stored))
	} else if !slices.IsSorted(stored) {
		v.add(reordered, fmt.Sprint(stored))
	}
}

// outOfOrderError matches the names that librdkafka and Java have for OUT_OF_ORDER_SEQUENCE_NUMBER.
var outOfOrderError = regexp.MustCompile(`(?i)out.?of.?order.?sequence`)

// checkOutcome requires that a producer has succeeded, because its timeouts are much longer than an outage.
func (v *verdict) checkOutcome(r report, javaLog string) {
	i := slices.IndexFunc(r.failures, outOfOrderError.MatchString)
	switch {
	case !r.done:
		v.add(incompleteReport, r.name)
	case len(r.failures) == 0:
		if !slices.Equal(slices.Sorted(slices.Values(r.acknowledged)), r.values()) || r.committed != r.transactional {
			v.add(incompleteReport, r.name)
		}
	case r.client == "java" && overtookItself(javaLog, r.name):
		v.excused++
	case i >= 0:
		v.add(outOfOrder, r.name+": "+r.failures[i])
	default:
		v.add(otherError, r.name+": "+r.failures[0])
	}
}

// These match lines of Java's NetworkClient, and capture a node id.
var (
	produceSent  = regexp.MustCompile(`Sending PRODUCE request .* to node (\d+):`)
	produceEnded = regexp.MustCompile(`(?:Received PRODUCE response from|Cancelled in-flight PRODUCE request .* due to) node (\d+) `)
)

// overtookItself reports whether the log shows a failure of a Java producer that no broker can prevent. Before any batch had
// succeeded, the producer sent one to a broker while another broker had not responded to an earlier one. Later it got
// OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka waits for the first broker instead.
func overtookItself(log, name string) bool {
	inFlight, total, overtook := map[string]int{}, 0, false
	for line := range strings.Lines(log) {
		if !strings.Contains(line, "clientId="+name+",") && !strings.Contains(line, "clientId="+name+"]") {
			continue
		}
		if sent := produceSent.FindStringSubmatch(line); sent != nil {
			overtook = overtook || total > inFlight[sent[1]]
			inFlight[sent[1]]++
			total++
		} else if ended := produceEnded.FindStringSubmatch(line); ended != nil {
			switch {
			case !overtook && strings.Contains(line, "errorCode=0,"):
				return false
			case overtook && strings.Contains(line, fmt.Sprintf("errorCode=%d,", kerr.OutOfOrderSequenceNumber.Code)):
				return true
			}
			inFlight[ended[1]]--
			total--
		}
	}
	return false
}

// String returns a line with the counts, and one for each problem.
func (v verdict) String() string {
	text := fmt.Sprintf("%v: outages %d, producers %d, met by an outage %d, acknowledged records %d",
		v.kind, v.outages, v.producers, v.met, v.acknowledged)
	if v.transactional {
		text += fmt.Sprintf(", commits %d", v.committed)
	}
	if v.excused > 0 {
		text += fmt.Sprintf("\n     %d failed after sending their first batches to two brokers concurrently", v.excused)
	}
	for _, problem := range slices.Sorted(maps.Keys(v.problems)) {
		if examples := v.problems[problem]; len(examples) > 0 {
			problem = fmt.Sprintf("%d %s, such as %s", len(examples), problem, examples[0])
		}
		text += "\n     " + problem
	}
	return text
}
