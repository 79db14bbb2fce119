// Package diagnosis finds out whether a group makes progress, and what stops it. oncelog why, the waits, the commands about
// groups and the page all print its result. It works with any broker, and is more precise with oncelog's events, sessions and
// history of fetches. Decision 0512 explains the design.
//
// A rule that lacks its facts finds nothing, and after a failed request the diagnosis does not
// claim that there is no cause. It measures the backlog with the code of the waits, so that both
// count the same records. Changelogs, repartition topics and retry topics are recognized by name,
// because no request shows their purpose.
//
//	examine.go       collects the facts; past.go takes those of the events, deliveries.go those of the fetches
//	commits.go       finds commits that the events lack, and offsets that were deleted or have expired
//	transactions.go  the facts and rules about open transactions
//	diagnosis.go     applies the rules, which are pure functions of the facts
//	members.go       rules for members that cannot join, are gone, or hold up a rebalance
//	subscriptions.go rules that compare subscriptions, assignments and topics
//	loop.go          the rule for a group that is sent one record again and again
//	positions.go     rules that compare deliveries and commits
//	removals.go      the rule for a running consumer that loses its place again and again
//	hints.go         rules for mistakes that look like everyday use
//	account.go       collects the sources of package account, which tells the same facts without rules
//	text.go          names, counts and durations
package diagnosis

import (
	"cmp"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// A Diagnosis describes the progress of one group. Its texts contain names that clients chose, which are not escaped.
type Diagnosis struct {
	Group  string
	Exists bool
	Lags   bool  // an offset of the group differs from the end of its log, or is pending
	Loop   *Loop // nil unless the group is sent a record again and again

	position string    // the words that follow the group's name, such as "has nothing left to read in orders"
	findings []finding // the most important first
	hints    []finding // see WithHints

	lateStart finding // see WithoutLateStart
	ended     ended   // see HadEndedBy
}

// A finding is a clause about a group, with advice if there is any.
type finding struct {
	text, do string
	// remark is true if healthy groups have the finding too, or if it does not explain why records are left.
	remark bool
}

// rules lists the rules for a group that exists. A cause comes before its effects, because only the first advice is printed.
var rules = []func(*facts) finding{
	staleOffset, stuck, rejectedJoin, closedByBroker, repeatedRemovals, absentMember, rebalancing, noMembers,
	frequentRebalances, missingTopic, unsubscribedTopic, unassignedPartitions, unfetchedPartition, openTransaction, pendingOffsets,
	beganAtTheEnd, shareBeganAtTheEnd, interruptedWork, wentBack,
	deletedRecords, uncheckedShare, emptyTopic, idleMembers, emptyPartitions,
}

func diagnose(f *facts) *Diagnosis {
	d := &Diagnosis{Group: f.name, Exists: f.State != progress.Dead, Lags: f.Lags || len(f.pending) > 0, position: f.position()}
	apply := func(rules ...func(*facts) finding) { d.findings = append(d.findings, f.find(rules)...) }
	if !d.Exists {
		apply(noGroup, rejectedJoin, requestedTopic, createdTopic, missingRetry, otherGroups)
		return d
	}
	if f.loop = findLoop(f); f.loop != nil {
		d.Loop = new(*f.loop)
		d.Loop.Do = f.libraries.OfClient(f.loop.Client).Reword(f.loop.Do)
	}
	apply(rules...)
	if !d.IsHindered() && f.loop == nil {
		apply(activity)
	}
	apply(endedMembers, deadLetters)
	d.lateStart = beganAtTheEnd(f)
	d.lateStart.do = f.reword(d.lateStart.do)
	d.hints, d.ended = f.find(hintRules), f.ended()
	return d
}

// find returns the findings of the rules, in their order.
func (f *facts) find(rules []func(*facts) finding) (findings []finding) {
	for _, rule := range rules {
		if found := rule(f); found.text != "" {
			found.do = f.reword(found.do)
			findings = append(findings, found)
		}
	}
	return findings
}

// reword puts advice into the words of the group's library, if its members have one. Without members, those that were sent
// records count.
func (f *facts) reword(advice string) string {
	if advice == "" {
		return ""
	}
	clients, libraries := map[string]bool{}, map[library.Library]bool{}
	for _, m := range f.Members {
		clients[m.Client] = true
	}
	for _, d := range f.deliveries {
		if r := history.Newest(d.ranges); r != nil && len(f.Members) == 0 {
			clients[r.Client] = true
		}
	}
	var only library.Library
	for client := range clients {
		only = f.libraries.OfClient(client)
		libraries[only] = true
	}
	if len(libraries) > 1 {
		return advice
	}
	return only.Reword(advice)
}

// IsHindered reports whether something was found that keeps records from the group, now or once there are some.
func (d *Diagnosis) IsHindered() bool {
	return slices.ContainsFunc(d.findings, func(f finding) bool { return !f.remark })
}

// Hindrances returns a line without advice on the findings that IsHindered counts and that an account lacks, and on a member that
// has stopped at a record. It returns "" if there are none.
func (d Diagnosis) Hindrances() string {
	d.findings = slices.DeleteFunc(slices.Clone(d.findings), func(f finding) bool {
		return f.remark && !strings.HasSuffix(f.text, fetchesNoMore) || f.text == hasNoMembers
	})
	if !d.HasFindings() {
		return ""
	}
	return "Group " + d.Group + ": " + d.WithoutAdvice().Reasons()
}

// HasFindings reports whether Text has more to say than how far the group is.
func (d *Diagnosis) HasFindings() bool { return len(d.findings) > 0 }

// Text returns the whole diagnosis as one paragraph. For a group that does not exist, it is worded as an error.
func (d *Diagnosis) Text() string {
	if !d.Exists {
		return d.Reasons()
	}
	text := "Group " + d.Group + " " + d.position
	if d.HasFindings() {
		text += "; " + d.Reasons()
	}
	return endSentence(text)
}

// WithoutAdvice returns a copy of d that has only the findings.
func (d Diagnosis) WithoutAdvice() *Diagnosis {
	d.findings = slices.Clone(d.findings)
	for i := range d.findings {
		d.findings[i].do = ""
	}
	return &d
}

// WithoutLateStart returns a copy of d that does not say that the group began behind the records.
func (d Diagnosis) WithoutLateStart() *Diagnosis {
	d.findings = slices.DeleteFunc(slices.Clone(d.findings), func(f finding) bool { return f == d.lateStart })
	return &d
}

// Reasons returns the findings and the advice, to follow a semicolon. It is empty if there are none.
func (d *Diagnosis) Reasons() string {
	var clauses []string
	do := ""
	for _, f := range d.findings {
		clauses, do = append(clauses, f.text), cmp.Or(do, f.do)
	}
	text := strings.ReplaceAll(strings.Join(clauses, "; "), "?; ", "? Also, ")
	if do == "" {
		return text
	}
	return endSentence(text) + " " + strings.ToUpper(do[:1]) + do[1:]
}

// position returns how far the group is.
func (f *facts) position() string {
	onlyMarkers := f.Lags && len(f.Deleted)+len(f.stale) == 0
	switch {
	case len(f.topics) == 0:
		return "has no offsets or partitions in " + cmp.Or(f.only, "any topic")
	case len(f.Blocked) > 0 && len(f.Unread) > 0:
		return f.blockedText() + "; it has records left to read or commit in " + placesText(f.Unread)
	case len(f.Blocked) > 0:
		return f.blockedText()
	case len(f.Unread) > 0:
		return "has records left to read or commit in " + placesText(f.Unread)
	}
	// The topics are named, because the group can lag in others: in changelogs, or outside the selected topic.
	text := "has nothing left to read in " + namesText(f.topics)
	if onlyMarkers {
		text += ": its lag there consists of transaction markers, aborted records or compacted records"
	}
	return text
}
