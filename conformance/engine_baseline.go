package conformance

import (
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

// compareWithBaseline revises r by the result of the same case in an earlier report, which may be nil.
func (r *Result) compareWithBaseline(baseline *Report) {
	if baseline == nil || r.targetDied() {
		return
	}
	var earlier Result
	if i := slices.IndexFunc(baseline.Results, func(e Result) bool { return e.ID == r.ID }); i >= 0 {
		earlier = baseline.Results[i]
	}
	r.compareWith(earlier)
}

// compareWith revises the verdict of r by an earlier result of the same case, and marks the checks that differed there in
// the same way. A case that the earlier run did not check keeps its verdict.
func (r *Result) compareWith(earlier Result) {
	if !earlier.Checked() {
		if r.Verdict == Fail {
			r.Reason = "the earlier report did not check this case"
		}
		return
	}
	if r.skippedForNoData() && earlier.sawItsRule() {
		r.Verdict = Fail
		r.Checks = append(r.Checks, Check{What: dataCheck, Want: "the suite's topics and offsets", Got: "none", WrongRecords: true})
	}
	markKnown(r.ID, r.Checks, earlier.Checks)
	failed := r.Verdict == Fail || r.Verdict == ExpectedFail
	switch fresh := slices.IndexFunc(r.Checks, Check.newlyDiffers); {
	case failed && hasWrongRecords(r.Checks) && earlier.Verdict == Note && earlier.sawItsRule(): // a stored note can cover them
		r.Reason = "the earlier report has only a note, which excuses no wrong records"
		for j, c := range r.Checks {
			r.Checks[j].Known = c.Known && !c.WrongRecords
		}
	case fresh >= 0:
		r.Verdict, r.Reason = Fail, "newly differs since the earlier report: "+r.Checks[fresh].What
	case r.Verdict == Fail && earlier.Verdict != Pass && earlier.Verdict != UnexpectedPass:
		r.Verdict, r.Reason = ExpectedFail, "differs as in the earlier report"
	case r.Verdict == Pass && slices.ContainsFunc(earlier.Checks, func(c Check) bool { return !c.OK }):
		r.Reason = "differed in the earlier report; replace that report, or it allows the difference to return"
	case r.Verdict == Skip:
		r.CheckedBefore = true
	}
}

// Since returns r as a run would have judged it whose Config.Baseline has earlier, a result of the same case. The verdict
// is Fail if r is worse. The zero Result stands for a case that a report lacks.
func (r Result) Since(earlier Result) Result {
	r.Checks, r.CheckedBefore = slices.Clone(r.Checks), false
	switch r.Verdict { // without the expectations of its own run
	case ExpectedFail:
		r.Verdict = Fail
	case "", Planned:
		r.Verdict = Skip
	}
	if !slices.ContainsFunc(earlier.Checks, func(c Check) bool { return c.What == dataCheck }) {
		r.compareWith(earlier)
	} else if r.Verdict == Fail { // nothing is worse than the loss of all data
		r.Verdict = ExpectedFail
	}
	return r
}

// dataCheck is the name of the check that fails if the broker returns from a crash without data, although it did not
// in the earlier report.
const dataCheck = "data after the crash"

func (r Result) skippedForNoData() bool { return r.Verdict == Skip && r.Reason == keepsNoData }

// Checked reports whether the case has run.
func (r Result) Checked() bool { return r.Verdict != "" && r.Verdict != Skip && r.Verdict != Planned }

// sawItsRule reports whether the case got as far as the checks of its rule.
func (r Result) sawItsRule() bool {
	return r.Checked() && !r.SetupFailed() && !r.targetDied()
}

func (c Check) newlyDiffers() bool { return !c.OK && !c.Known }

// markKnown sets Known in the failed checks that equal a failed check in earlier. Each earlier check allows one,
// because a case may repeat a check, for example with each transaction protocol.
func markKnown(id string, checks, earlier []Check) {
	key := Check.difference
	if areaOf(id) == sequenceArea {
		key = Check.sequenceDifference
	}
	allowed := map[difference]int{}
	for _, c := range earlier {
		if !c.OK {
			allowed[key(c)]++
		}
	}
	for i, c := range checks {
		if c.OK {
			continue
		}
		d := key(c)
		checks[i].Known = allowed[d] > 0
		if !c.Retried { // the number of attempts depends on timing
			allowed[d]--
		}
	}
}

// A difference is a failed check without the parts that vary between runs against the same broker.
type difference struct{ what, want, got string }

var (
	prefixText   = lazy.Regexp(`oncelog-[0-9a-f]{8}-[a-z0-9-]+?-\d+-\d+-`) // see newT
	socketText   = lazy.Regexp(`(read|write) \w+ \S+->\S+: `)
	closedText   = lazy.Regexp(`(unexpected )?EOF|(read|write): (connection reset by peer|broken pipe)`)
	addressText  = lazy.Regexp(`(\[[0-9a-f:]+\]|[\w.-]+):\d{4,5}\b`)
	dateText     = lazy.Regexp(`\d{4}-\d\d-\d\d \d\d:\d\d:[\d.]+ \S+ \S+`)
	minutesText  = lazy.Regexp(`\b\d+m[\d.]+s\b`)
	checksumText = lazy.Regexp(`(CRC|says) [0-9a-f]{8}\b`)
	tokenText    = lazy.Regexp(`[\w-]{22,}`)
	digitsText   = lazy.Regexp(`\d+`)
	producerText = lazy.Regexp(`producer( id)? \d+`)
	// assignedText matches the names of checks whose numbers the broker may choose anew in each run.
	assignedText = lazy.Regexp(`\b(ids?|epochs?|session|bytes|size|throttle_time_ms)\b`)
)

// sequenceDifference leaves out the place and the values, which differ with the seed, and if the steps were shortened.
func (c Check) sequenceDifference() difference { return difference{what: kindOf(c)} }

// difference normalizes c. Unlike a normalizer, it needs only the text of the check, which is all that a report keeps.
func (c Check) difference() difference {
	d := difference{stableText(c.What), stableText(c.Want), stableText(c.Got)}
	if code := errorCodeText().FindStringSubmatch(c.Got); code != nil {
		d.got = code[1]
	} else if assignedText().MatchString(d.what) {
		d.want, d.got = withoutNumbers(d.want), withoutNumbers(d.got)
	}
	return d
}

func withoutNumbers(s string) string { return digitsText().ReplaceAllString(s, "N") }

// stableText replaces the names, addresses, ids, times and checksums in s with placeholders.
func stableText(s string) string {
	s = prefixText().ReplaceAllString(s, "")
	s = socketText().ReplaceAllString(s, "")
	s = closedText().ReplaceAllString(s, "connection closed")
	s = addressText().ReplaceAllString(s, "host:port")
	s = dateText().ReplaceAllString(s, "(time)")
	s = minutesText().ReplaceAllString(s, "(duration)")
	s = checksumText().ReplaceAllString(s, "$1 (checksum)")
	s = producerText().ReplaceAllString(s, "producer (id)")
	s = (&normalizer{producers: map[string]string{}}).text(s)
	return tokenText().ReplaceAllStringFunc(s, func(token string) string {
		base64 := len(token) == 22 && token != strings.ToUpper(token)
		if base64 || strings.Trim(token, "0123456789abcdef") == "" {
			return "(id)"
		}
		return token
	})
}
