package conformance

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/phrase"
)

// A failureKind classifies a failed check. The most harmful kind has the lowest value.
type failureKind int

const (
	kindWrongRecords failureKind = iota
	kindDied
	kindAccepted
	kindRecords
	kindRejected
	kindNoResponse
	kindValue
	kindErrorCode
	kindSetup
)

var failureHeadings = [...]string{
	kindWrongRecords: "Records are missing, duplicated or wrongly visible",
	kindDied:         "The broker died",
	kindAccepted:     "The broker accepted what Kafka rejects",
	kindRecords:      "The broker returned other records or offsets",
	kindRejected:     "The broker rejected what Kafka accepts",
	kindNoResponse:   "A response or an awaited state did not come",
	kindValue:        "Another value differs",
	kindErrorCode:    "Only the error code differs",
	kindSetup:        "The setup failed, so the rule was not checked",
}

// deliveryFirst selects the cases whose failures the summary explains: if a broker breaks one of these rules, records
// can be lost or processed twice.
var deliveryFirst = slices.Concat(deliveryRules, []string{
	"topic/delete/2", "topic/delete/3", "group/offset/1", "group/offset/11", "consumer/offset", "consumer/fence", "consumer/rebalance",
	"group/retain", "consumer/retain", "follower/committed", "share/acknowledge", "share/isolation", "share/lock",
	crashArea, leaderArea, compactionArea, sequenceArea, "endurance",
})

const (
	maxCauseIDs  = 4  // cases that one line of the summary names
	maxCauseText = 90 // bytes of a value in the summary
)

var (
	// errorCodeText matches a result of codeName, or several alternatives, and the broker's quoted message if there is one.
	errorCodeText = lazy.Regexp(`^((?:(?:NONE|[A-Z_]+ \(-?\d+\)|error -?\d+)(?: or )?)+)(?:: ".*")?$`)
	recordsText   = lazy.Regexp(`\b(records?|values?|batches|offsets?|watermark|aborted|(un|read_|read_un)?committed|visible|markers?)\b`)
	// deliveredText matches the names of the checks of all records that a consumer gets from a partition.
	deliveredText = lazy.Regexp(`(^|: )(records (shown|committed|stored|that the retries added)|committed record \d)`)
)

// kind classifies the failed check c by its name and values.
func (c Check) kind() failureKind {
	codes := errorCodeText().MatchString(c.Want) && errorCodeText().MatchString(c.Got)
	switch {
	case c.isDeath():
		return kindDied
	case c.Setup:
		return kindSetup
	case c.WrongRecords && c.Want != "an answer", deliveredText().MatchString(c.What):
		return kindWrongRecords
	case (codes || c.Want == "an error") && c.Got == "NONE", c.Want == "connection closed" && c.Got == "an answer":
		return kindAccepted
	case codes && slices.Contains(strings.Split(c.Want, " or "), "NONE"):
		return kindRejected
	case codes:
		return kindErrorCode
	case c.Want == "an answer", strings.HasPrefix(c.Want, "within "):
		return kindNoResponse
	case recordsText().MatchString(stableText(c.What)):
		return kindRecords
	default:
		return kindValue
	}
}

// worstCheck returns the first of the most harmful checks of r that newly differ, and reports whether there is one.
// Records that differ after a wrongly rejected request count as its consequence, unless the check has allowed for that.
func (r Result) worstCheck() (worst Check, found bool) {
	if i := slices.IndexFunc(r.Checks, Check.isDeath); i >= 0 { // it explains whatever else the case saw
		return r.Checks[i], true
	}
	for _, c := range r.Checks {
		ofRecords := c.kind() == kindRecords || c.kind() == kindWrongRecords
		consequence := found && worst.kind() == kindRejected && ofRecords && !c.WrongRecords
		if !c.newlyDiffers() || consequence {
			continue
		}
		if !found || c.kind() < worst.kind() {
			worst, found = c, true
		}
	}
	return worst, found
}

// OnlyErrorCodesDiffer reports whether r has failed checks, and in each of them the broker rejected a request that
// Kafka rejects too, but with another error code.
func (r Result) OnlyErrorCodesDiffer() bool {
	failed := slices.DeleteFunc(slices.Clone(r.Checks), func(c Check) bool { return c.OK })
	return len(failed) > 0 && !slices.ContainsFunc(failed, func(c Check) bool { return c.kind() != kindErrorCode })
}

// A failureGroup is a set of cases that failed in the same way.
type failureGroup struct {
	key     difference
	example Check  // of the first case
	area    string // of the first case
	ids     []string
}

// groupKey returns what equal failures of one kind have in common.
func (c Check) groupKey() difference {
	d := c.difference()
	switch c.kind() {
	case kindDied:
		return difference{}
	case kindAccepted, kindRejected, kindErrorCode:
		return difference{want: d.want, got: d.got}
	default:
		return difference{withoutNumbers(d.what), withoutNumbers(d.want), withoutNumbers(d.got)}
	}
}

// failureGroups groups the failed cases whose worst check is of the given kind, and counts them.
// The largest groups come first.
func failureGroups(failed []Result, kind failureKind) (groups []failureGroup, cases int) {
	for _, one := range failed {
		c, found := one.worstCheck()
		if !found || c.kind() != kind {
			continue
		}
		key, area := c.groupKey(), areaOf(one.ID)
		if area == sequenceArea {
			key = c.sequenceDifference()
		}
		i := slices.IndexFunc(groups, func(g failureGroup) bool {
			// Different checks in different areas share an error code only by chance.
			return g.key == key && (g.area == area || withoutNumbers(stableText(g.example.What)) == withoutNumbers(stableText(c.What)))
		})
		if i < 0 {
			i = len(groups)
			groups = append(groups, failureGroup{key: key, area: area, example: c})
		}
		groups[i].ids = append(groups[i].ids, one.ID)
		cases++
	}
	slices.SortStableFunc(groups, func(a, b failureGroup) int { return len(b.ids) - len(a.ids) })
	return groups, cases
}

// splitFailures returns the failed cases that the summary explains, and those that it only counts. It explains the
// rules of delivery, wrong records and the broker's deaths or, if there are none, all failures.
func (r Report) splitFailures() (explained, counted []Result) {
	for _, one := range r.Results {
		switch {
		case one.Verdict != Fail:
		case one.targetDied(), hasWrongRecords(one.Checks), slices.ContainsFunc(deliveryFirst, Case{ID: one.ID}.matches):
			explained = append(explained, one)
		default:
			counted = append(counted, one)
		}
	}
	if len(explained) == 0 {
		return counted, nil
	}
	return explained, counted
}

// countByArea returns the number of results in each area, such as "topic 3, share 1".
func countByArea(results []Result) string {
	var areas []string
	counts := map[string]int{}
	for _, one := range results {
		area := areaOf(one.ID)
		if counts[area] == 0 {
			areas = append(areas, area)
		}
		counts[area]++
	}
	for i, area := range areas {
		areas[i] = fmt.Sprintf("%s %d", excerpt(area), counts[area])
	}
	return strings.Join(areas, ", ")
}

// Causes returns a plain-text summary of the failed cases, or "" if there are none. Each case counts once, with its
// most harmful difference. Equal failures share a line, and the most harmful come first. If rules of delivery failed,
// the other cases are only counted.
func (r Report) Causes() string {
	explained, counted := r.splitFailures()
	var b strings.Builder
	for kind, heading := range failureHeadings {
		groups, cases := failureGroups(explained, failureKind(kind))
		if cases == 0 {
			continue
		}
		if r.Target.Speaks == "" {
			heading = strings.Replace(heading, "broker", "registry", 1)
		}
		fmt.Fprintf(&b, "%s (%s):\n", heading, phrase.Count(cases, "case"))
		for _, g := range groups {
			b.WriteString(g.line())
		}
	}
	if len(counted) > 0 {
		fmt.Fprintf(&b, "Other failures, by area (%s):\n  %s\n", phrase.Count(len(counted), "case"), countByArea(counted))
	}
	if b.Len() > 0 && r.Target.Speaks != "" { // always, because ApiVersions does not identify a release
		fmt.Fprintf(&b, "The suite has recordings of Kafka %s.\nOther releases of Kafka may fail some of these cases too.\n",
			strings.Join(recordedReleases(), ", "))
	}
	return b.String()
}

func (g failureGroup) line() string {
	c := g.example
	line := fmt.Sprintf("  %-22s %s: expected %s, actual %s", excerpt(g.ids[0]), excerpt(c.What), excerpt(c.Want), excerpt(c.Got))
	if len(g.ids) > 1 {
		line += "; also " + excerpt(strings.Join(g.ids[1:min(len(g.ids), maxCauseIDs)], " "))
	}
	if len(g.ids) > maxCauseIDs {
		line += fmt.Sprintf(" and %d more", len(g.ids)-maxCauseIDs)
	}
	return line + "\n"
}

// excerpt shortens s, which may come from a broker, to a part of one printable line.
func excerpt(s string) string {
	runes := []rune(phrase.Shorten(socketText().ReplaceAllString(prefixText().ReplaceAllString(s, ""), ""), maxCauseText))
	for i, r := range runes {
		if !unicode.IsPrint(r) {
			runes[i] = ' '
		}
	}
	return cmp.Or(string(runes), `""`)
}
