package explain_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/testkit/explain"
)

var consumerRounds = flag.Int("consumers", 4, "how many programs TestGeneratedConsumers draws for each way to commit and to fail")

// reportedPrograms always run, because users have met them.
var reportedPrograms = map[string]consumerProgram{
	"a new group begins at the end twice": {
		commits: afterRecord, reaction: restarts, latest: true, batch: 1, fetchesAhead: true, partitions: 3, hasLate: true,
	},
	"Spring's default error handler": {
		commits: afterPoll, reaction: givesUp, tries: 10, batch: 3, fetchesAhead: true, partitions: 1, bad: position{0, 1},
	},
	"Java cannot deserialize a record": {
		commits: afterPoll, reaction: stopsFetching, batch: 3, partitions: 1, trickles: true, bad: position{0, 1},
	},
}

// unseenLosses lists the programs that do not process their bad record, although no request shows that.
var unseenLosses = map[string]func(*consumerRun) bool{
	"it skips the record at once, like a program that processes it": func(r *consumerRun) bool { return r.reaction == skips },
	"it gives up at the second attempt, like a program that has discarded what it fetched ahead": func(r *consumerRun) bool {
		return r.reaction == givesUp && r.tries == 2
	},
	"it stops fetching, like a program that is slow": func(r *consumerRun) bool { return r.reaction == stopsFetching },
}

// An advice is a text that why can print for a consumerProgram, with the means to try it.
type advice struct {
	text     string
	apply    func(*consumerProgram)
	harm     func(*consumerRun) bool // which it is to end
	applies  func(*consumerRun) bool // the condition that the text names; nil if it has none
	ruledOut func(*consumerRun) bool // the requests show that it cannot apply; may be nil
}

var consumerAdvice = []advice{{
	text: "if the group needs the records, set auto.offset.reset=earliest. " +
		"Once it has committed, stop it and move it back with oncelog group seek",
	apply: beginEarliest, harm: (*consumerRun).hasMissedRecords, applies: always,
}, {
	text: "if the program had not processed the records, and the group needs them, set auto.offset.reset=earliest. " +
		"Once it has committed, stop it and move it back with oncelog group seek",
	apply: beginEarliest, harm: (*consumerRun).hasMissedRecords, applies: always,
}, {
	text: "if it needs them, set auto.offset.reset=earliest", apply: beginEarliest, harm: (*consumerRun).hasMissedRecords, applies: always,
}, {
	text: "if the program fails on this record or a later one of its batch, catch the error, limit the retries, and then " +
		"skip the record or write it to a dead-letter topic, and commit past it",
	apply: func(p *consumerProgram) { p.reaction, p.tries = givesUp, 3 },
	harm:  func(r *consumerRun) bool { return r.isBlocked }, applies: func(r *consumerRun) bool { return r.failures > 0 },
}, {
	text:  "if it does process the record, let it commit that offset plus 1 before it exits",
	apply: commitEach, harm: (*consumerRun).lags, applies: (*consumerRun).lagsOnlyByCommits,
}, {
	text:  "if the program has processed that record and commits by hand, it must commit the record's offset plus 1",
	apply: commitEach, harm: (*consumerRun).lags, applies: (*consumerRun).lagsOnlyByCommits, ruledOut: (*consumerRun).standsAtBadRecord,
}, {
	text:  "if the program has processed the records, check that it commits, and how often (auto.commit.interval.ms)",
	apply: commitEach, harm: (*consumerRun).lags, applies: (*consumerRun).lagsOnlyByCommits, ruledOut: (*consumerRun).standsAtBadRecord,
}, {
	text:  "if the program had processed that record, commit its offset + 1: a commit names the next record to read",
	apply: commitEach, harm: (*consumerRun).hasRepeatedWork, applies: func(r *consumerRun) bool { return r.commits == oneTooLow },
}, {
	text:  "if the program has processed records, commit their offsets: the next consumer has also left without a commit",
	apply: commitEach, harm: func(r *consumerRun) bool { return len(r.committed) == 0 },
	applies: func(r *consumerRun) bool { return len(r.processed) > 0 },
}, {
	text:  "make the work safe to repeat: store each event's id with its result, and skip a record that is already there",
	apply: makeIdempotent, harm: (*consumerRun).hasRepeatedWork,
}, {
	text:  "make work outside of Kafka safe to repeat: an abort undoes only the records and offsets of the transaction",
	apply: makeIdempotent, harm: (*consumerRun).hasRepeatedWork,
}}

func always(*consumerRun) bool          { return true }
func beginEarliest(p *consumerProgram)  { p.latest = false }
func commitEach(p *consumerProgram)     { p.commits = afterRecord }
func makeIdempotent(p *consumerProgram) { p.isIdempotent = true }

// anyRecord reports whether a record that the group was to read satisfies is.
func (r *consumerRun) anyRecord(is func(position) bool) bool {
	for partition, end := range r.ends {
		for offset := range end {
			if (offset >= r.old || !r.hasOffsets) && is(position{partition, offset}) {
				return true
			}
		}
	}
	return false
}

func (r *consumerRun) hasMissedRecords() bool {
	return r.anyRecord(func(at position) bool { return r.passed[at] || r.timesSent(at) == 0 && !r.isBlocked })
}

func (r *consumerRun) hasRepeatedWork() bool {
	return r.anyRecord(func(at position) bool { return r.processed[at] > 1 })
}

func (r *consumerRun) lags() bool {
	return r.anyRecord(func(at position) bool { return r.timesSent(at) > 0 && at.offset >= r.committed[at.partition] })
}

func (r *consumerRun) lagsOnlyByCommits() bool { return !r.isBlocked && len(r.passed) == 0 }

// standsAtBadRecord reports whether the consumer has stayed in its group, and has sent no fetch after it got the bad record.
func (r *consumerRun) standsAtBadRecord() bool {
	return r.reaction == stopsFetching && !r.fetchesAhead && r.partitions == 1 && r.committed[0] == r.bad.offset
}

// wantProofsNamed requires that text names each record that the requests show to be passed or retried. It reports whether there is one.
func (r *consumerRun) wantProofsNamed(t *testing.T, text string) (hasProof bool) {
	names := func(forms string, at position) bool {
		return regexp.MustCompile(fmt.Sprintf(forms, at.partition, at.offset)).MatchString(text)
	}
	for at, retries := range r.retried {
		const forms = `orders-%[1]d: group g is stuck at the record at offset %[2]d\b|offset %[2]d of orders-%[1]d \d+ times`
		if hasProof = hasProof || retries >= 2; retries >= 2 && !names(forms, at) {
			t.Errorf("%d attempts at %v are not named:\n%s", retries+1, at, text)
		}
	}
	for at := range r.passed {
		const forms = `orders-%[1]d: the records? at offsets? %[2]d\b.* without a commit|offset %[2]d of orders-%[1]d`
		isFirst := !r.passed[position{at.partition, at.offset - 1}]
		if hasProof = true; isFirst && !names(forms, at) {
			t.Errorf("the group has passed %v without a commit, which is not named:\n%s", at, text)
		}
	}
	return hasProof
}

// isTrue reports whether the problem x holds for the record at.
func (r *consumerRun) isTrue(x explain.Explanation, text string, at position) bool {
	switch sent := r.timesSent(at); x.Problem {
	case explain.Skipped:
		return map[bool]bool{true: sent == 0, false: r.passed[at]}[strings.Contains(text, "never sent")]
	case explain.InputPassed:
		return r.passed[at]
	case explain.Redelivered:
		return sent > 1
	case explain.Stuck:
		return sent > 2 && r.isBlocked && r.committed[at.partition] <= at.offset
	}
	return false
}

// deliveriesClaim matches the count for one record of a list.
var deliveriesClaim = regexp.MustCompile(`offset (\d+) of orders-(\d) (\d+) times`)

func (r *consumerRun) wantTrueCounts(t *testing.T, text string) {
	for line := range strings.Lines(text) {
		for _, m := range deliveriesClaim.FindAllStringSubmatch(line, -1) {
			offset, err := strconv.ParseInt(m[1], 10, 64)
			r.s.must(err)
			at := position{int32(m[2][0] - '0'), offset}
			committed, sent := r.committed[at.partition], r.timesSent(at)
			isCommitted := committed > offset && !r.passed[at]
			if m[3] != fmt.Sprint(sent) || isCommitted != strings.Contains(line, "then committed") {
				t.Errorf("%v was sent %d times, and the group's offset is %d, so this is false: %s", at, sent, committed, line)
			}
		}
	}
}

func (r *consumerRun) wantNothingFalse(t *testing.T, summary *explain.Summary) {
	for _, x := range slices.Concat(summary.Entries...) {
		if x.Range == nil {
			if leftOpen := r.commits == inTransaction && r.isBlocked || r.reaction == restarts; !leftOpen || x.Problem != explain.Fenced {
				t.Errorf("no request has failed:\n%s", textOf(t, x))
			}
			continue
		}
		for offset := x.Range.First; offset <= x.Range.Last; offset++ {
			if at := (position{x.Range.Partition, offset}); !r.isTrue(x, textOf(t, x), at) {
				t.Errorf("%v was sent %d times, so this is false:\n%s", at, r.timesSent(at), textOf(t, x))
			}
		}
	}
	r.wantTrueCounts(t, r.why+r.brief)
	if len(summary.Unknown) > 0 {
		t.Errorf("the history is complete, but: %q", summary.Unknown)
	}
}

// wantNoEntryForEndedRetries requires that seeks which a commit has ended are no problem, and have no advice.
func (r *consumerRun) wantNoEntryForEndedRetries(t *testing.T, summary *explain.Summary) {
	isSeek := func(x explain.Explanation) bool { return x.Cause == explain.Repositioned || x.Problem == explain.Stuck }
	hasEnded := r.reaction == givesUp && r.tries > 2 && r.commits != oneTooLow
	if hasEnded && slices.ContainsFunc(slices.Concat(summary.Entries...), isSeek) {
		t.Errorf("the last attempt may have succeeded, but:\n%s", r.why)
	}
}

var (
	adviceOfGroup = regexp.MustCompile(`(?m)^Group g .*?\. (.*)$`)
	connectors    = regexp.MustCompile(`^([ .,\n]|also)*$`)
)

// adviceIn returns the advice of a summary. It fails the test if consumerAdvice lacks some of it.
func adviceIn(t *testing.T, summary *explain.Summary) (given []advice) {
	var text string
	for _, x := range slices.Concat(summary.Entries...) {
		if x.Problem != explain.Fenced { // that advice is for the producer
			text += x.Do + "\n"
		}
	}
	for _, m := range adviceOfGroup.FindAllStringSubmatch(strings.Join(summary.Present, "\n"), -1) {
		text += m[1] + "\n"
	}
	text = strings.ToLower(text)
	for _, a := range consumerAdvice {
		if rest := strings.ReplaceAll(text, strings.ToLower(a.text), ""); rest != text {
			given, text = append(given, a), rest
		}
	}
	if !connectors.MatchString(text) {
		t.Errorf("this advice is not tried: %s", strings.TrimSpace(text))
	}
	return given
}

// A consumerTrial checks programs, and runs each only once.
type consumerTrial struct {
	runs map[consumerProgram]*consumerRun
	seen map[string]int
}

// check runs p, and compares what oncelog says with what it has done. It returns the run, and the advice if the run is new.
func (c *consumerTrial) check(t *testing.T, p consumerProgram) (r *consumerRun, given []advice) {
	if r = c.runs[p]; r != nil {
		return r, nil
	}
	t.Logf("%+v", p)
	synctest.Test(t, func(t *testing.T) {
		r = runConsumer(t, p)
		var summary *explain.Summary
		summary, r.why = r.s.summary(r.s.ring.Kept(), 5)
		r.brief = explain.Brief(summary, false)
		t.Log(r.why)
		r.wantNothingFalse(t, summary)
		r.wantNoEntryForEndedRetries(t, summary)
		r.wantProofsNamed(t, r.brief)
		if r.standsAtBadRecord() {
			wantPhrases(t, r.brief, fmt.Sprintf("offset %d of orders-0", r.bad.offset))
		}
		if r.wantProofsNamed(t, r.why) {
			c.seen["with a proof"]++
		} else {
			c.countUnseen(t, r)
		}
		given = adviceIn(t, summary)
	})
	c.runs[p] = r
	c.seen["runs"]++
	return r, given
}

// countUnseen requires that unseenLosses has the program of r.
func (c *consumerTrial) countUnseen(t *testing.T, r *consumerRun) {
	for name, fits := range unseenLosses {
		if fits(r) && r.failures > 0 {
			c.seen[name]++
			return
		}
	}
	t.Errorf("the program has failed %d times, but no proof is known:\n%s", r.failures, r.why)
}

// try checks p, and the program that results from each advice that p gets.
func (c *consumerTrial) try(t *testing.T, p consumerProgram) {
	r, given := c.check(t, p)
	for _, a := range given {
		repaired := p
		a.apply(&repaired)
		after, _ := c.check(t, repaired)
		switch c.seen["advice"]++; {
		case !a.harm(after):
			c.seen["advice that works"]++
		case a.ruledOut != nil && a.ruledOut(r):
			t.Errorf("the requests show that this cannot apply: %s\n%s", a.text, r.why)
		case a.applies == nil || a.applies(r):
			t.Errorf("the harm stays after this: %s\n%s", a.text, r.why)
		}
	}
}

// For consumers that meet a record which they cannot process, why and the report of a failed test name what the requests prove, say
// nothing false, and give advice that works. After a change of the rules, run it with -consumers 40.
func TestGeneratedConsumers(t *testing.T) {
	seed := testseed.Get(t)
	trial := &consumerTrial{runs: map[consumerProgram]*consumerRun{}, seen: map[string]int{}}
	for name, p := range reportedPrograms {
		t.Run(name, func(t *testing.T) { trial.try(t, p) })
	}
	for _, round := range sweep.Range(0, *consumerRounds) {
		random := rand.New(rand.NewPCG(seed, uint64(round)))
		for _, commits := range commitStyles {
			for _, reaction := range reactions {
				p := drawProgram(random, commits, reaction)
				t.Run(fmt.Sprintf("%d/%s/%s", round, commits, reaction), func(t *testing.T) { trial.try(t, p) })
			}
		}
	}
	t.Log(trial.seen)
}
