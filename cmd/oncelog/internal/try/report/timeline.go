package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// A followed is the timeline of a record that was lost or duplicated.
type followed struct {
	Came  string   `json:"came"`
	Steps []moment `json:"steps"`

	more []string // records to which the same happened
}

// A moment is a line of a timeline.
type moment struct {
	Time  string `json:"time"`
	Text  string `json:"text"`            // what the program did, or what happened to it
	Wrong bool   `json:"wrong"`           // it shows what failed, or what came of it
	Event uint64 `json:"event,omitempty"` // on the page: the last broker event that it caused

	ms    float64
	until float64 // when the program got the response
}

// A timeline follows one input record through a run. It omits everything else, except the failure.
type timeline struct {
	judge.Incident
	key string

	ends      map[int]float64 // the time of each instance's last line
	at        map[story.TopicPartition]int64
	committed map[string]bool // topics whose record was committed
	group     string          // of the last commit of the record
	writes    int             // to the effect
	queried   bool            // a database has responded to a request with the record, which may have been its work
	open      []openTxn       // open transactions with a result of the record

	neverWritten bool // see isNeverWritten
}

type openTxn struct {
	program int
	id      string
}

// followedIn returns the incidents for which a run shows timelines: the losses, duplicates and changed values in wrong,
// and the record at which the program stops.
func followedIn(r *verdict.Run, wrong ...judge.Wrong) []judge.Incident {
	all := judge.Incidents(wrong...)
	for _, w := range wrong {
		if len(w.Aborted) > 0 {
			all = append(all, judge.Incident{Effect: w.Effect, Keys: w.Aborted,
				Other: judge.Wrong{Effect: w.Effect, Aborted: w.Aborted[:1]}.String()})
		}
		if len(w.Differs) > 0 {
			all = append(all, judge.Incident{Effect: w.Effect, Keys: w.Differs,
				Other: judge.Wrong{Effect: w.Effect, Differs: w.Differs[:1]}.String()})
		}
	}
	if r.Stops != nil {
		all = append(all, judge.Incident{Keys: []string{r.Stops.Record}, Other: r.Stops.String()})
	}
	return all
}

// follow returns, for each incident (such as a loss or a duplicate), a timeline of what happened to its first record
// according to story, the run's log of requests and process events.
func follow(lines []story.Line, incidents []judge.Incident) (all []followed) {
	lines = slices.Clone(lines)
	slices.SortStableFunc(lines, func(a, b story.Line) int { return cmp.Compare(when(&a), when(&b)) })
	ends := map[int]float64{}
	for i := range lines {
		ends[lines[i].Program] = when(&lines[i])
	}
	for _, f := range incidents {
		t := &timeline{Incident: f, key: f.Keys[0], ends: ends, at: map[story.TopicPartition]int64{}, committed: map[string]bool{}}
		t.neverWritten = t.isNeverWritten(lines)
		first := f
		first.Keys = f.Keys[:1]
		all = append(all, followed{Came: first.String(), Steps: t.moments(lines), more: f.Keys[1:]})
	}
	return all
}

// AddSteps stores in r what happened to a record, for each harm that has no cause. It omits the middle of a long timeline.
func AddSteps(r *verdict.Run, lines []story.Line) {
	const half = 7
	noCause := "The requests do not show why."
	if slices.ContainsFunc(r.Causes, func(c judge.Cause) bool { return c.Harm == judge.Aborted }) {
		noCause = "The aborted records that the program processed may have caused this."
	}
	for i := range r.Effects {
		w := &r.Effects[i]
		unexplained := slices.DeleteFunc(judge.Incidents(*w), func(f judge.Incident) bool {
			return slices.ContainsFunc(r.Causes, func(c judge.Cause) bool {
				return c.Harm != judge.Aborted && (c.Harm == judge.Lost) == f.Lost && slices.Contains(c.Effects, w.Effect)
			})
		})
		explainsValue := func(c judge.Cause) bool { return c.Harm == "" && slices.Contains(c.Effects, w.Effect) }
		changed := slices.DeleteFunc(slices.Clone(w.Differs), func(key string) bool { return key == "" })
		if !w.Broken() && !slices.ContainsFunc(r.Causes, explainsValue) {
			unexplained = followedIn(new(verdict.Run), judge.Wrong{Effect: w.Effect, Differs: changed})
		}
		for _, f := range follow(lines, unexplained) {
			if n := len(f.Steps); n > 2*half+1 {
				f.Steps = slices.Replace(f.Steps, half, n-half, moment{Text: fmt.Sprintf("%d more steps follow", n-2*half)})
			}
			for _, m := range f.Steps {
				w.Steps = append(w.Steps, story.InLine(m.Text)+".")
			}
			if w.Broken() {
				w.Steps = append(w.Steps, "In the end, "+f.Came+". "+noCause)
			}
		}
	}
}

func (t *timeline) moments(lines []story.Line) (all []moment) {
	together := slices.ContainsFunc(lines, func(l story.Line) bool { return l.Change == story.Started && t.others(&l) > 0 })
	about := 0 // the number of moments up to the last one that is about the record
	for i := range lines {
		l := &lines[i]
		text, wrong := t.describe(l)
		if text == "" && l.Act != "" {
			text = t.describeHit(l)
		}
		if text == "" {
			continue
		}
		switch {
		case together:
			text = fmt.Sprintf("instance %d %s", l.Program, text)
		case l.API == "":
			text = "the program " + text
		}
		text = Capital(text + outcome(l))
		if len(all) > 0 && all[len(all)-1].Text == text {
			continue
		}
		all = append(all, moment{Time: seconds(when(l)), Text: text, Wrong: wrong || l.Act != "", ms: when(l), until: l.AnsweredMs})
		if l.Change != story.Started && !story.IsHeartbeat(l.API) {
			about = len(all)
		}
	}
	return all[:about]
}

// describeHit returns a phrase on a request that the failure has hit, and that does not concern the followed record.
func (t *timeline) describeHit(l *story.Line) string {
	var names []string
	records := 0
	for _, p := range l.Parts {
		names, records = append(names, p.Names()...), records+p.Records
	}
	switch {
	case l.API != "Produce" || records == 0:
		return "sends " + l.Name()
	case records > len(names): // The followed record may be among those that are not listed.
		return fmt.Sprintf("writes %s to %s", story.ListOf(names, records), strings.Join(l.Topics(), " and "))
	}
	return fmt.Sprintf("writes %s, but not %s, to %s", story.ListOf(names, records), t.key, strings.Join(l.Topics(), " and "))
}

// isNeverWritten reports whether the harmed output is a topic, and lines show that no write to it has the followed record.
func (t *timeline) isNeverWritten(lines []story.Line) (never bool) {
	for i := range lines {
		for _, p := range lines[i].Parts {
			if lines[i].API != "Produce" || p.Topic != t.Effect {
				continue
			}
			if p.Records > len(p.Keys) || slices.ContainsFunc(p.Names(), t.is) {
				return false
			}
			never = true
		}
	}
	return never
}

// seconds formats a time in milliseconds as seconds, with two decimals below 10 s and one above.
func seconds(ms float64) string {
	if ms < 10_000 {
		return fmt.Sprintf("%.2f s", ms/1000)
	}
	return fmt.Sprintf("%.1f s", ms/1000)
}

// when returns the time of the line in a timeline, in milliseconds: that of the response for a fetch with records, and
// otherwise that of the request.
func when(l *story.Line) float64 {
	if l.HasRecords() {
		return max(l.Ms, l.AnsweredMs)
	}
	return l.Ms
}

// Capital returns s, which must not be empty, with its first letter in upper case.
func Capital(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// describe returns a phrase on what the line l means for the followed record, or "" if it is irrelevant. wrong reports
// whether the line shows the failure or its harm.
func (t *timeline) describe(l *story.Line) (text string, wrong bool) {
	switch l.API {
	case "":
		return t.lifecycle(l)
	case "Fetch", "ShareFetch", "ShareAcknowledge":
		if l.Acknowledges() {
			return t.acknowledge(l)
		}
		return t.fetch(l), false
	case "Produce":
		return t.produce(l)
	case story.APIRequest, story.APICall, story.APIPost:
		return t.exchange(l)
	case "OffsetCommit", "TxnOffsetCommit":
		return t.commit(l)
	case "EndTxn":
		return t.end(l), false
	case "ConsumerGroupHeartbeat", "ShareGroupHeartbeat":
		if len(l.Codes) > 0 {
			return "hears that its group has removed it", false
		}
	case "Heartbeat":
		if slices.Contains(l.Codes, "REBALANCE_IN_PROGRESS") {
			return "hears that its group rebalances", false
		}
		if len(l.Codes) > 0 {
			return "hears that its group has removed it", false
		}
	}
	return "", false
}

// exchange describes a non-Kafka request that names the followed record, or ends a database transaction with it. It
// returns "" for other requests. wrong reports a duplicate HTTP call.
func (t *timeline) exchange(l *story.Line) (text string, wrong bool) {
	at := openTxn{l.Program, l.Service}
	open := slices.Index(t.open, at)
	switch {
	case l.Record != t.key && open >= 0 && (l.Word == "COMMIT" || l.Word == "ROLLBACK"):
		t.open = slices.Delete(t.open, open, open+1)
		return fmt.Sprintf("sends %s to %s", l.Word, l.Service), false
	case l.Record != t.key || l.Record == "":
		return "", false
	case l.API == story.APIPost && l.OK():
		return fmt.Sprintf("gets %s by HTTP, and accepts it", t.key), false
	case l.API == story.APIPost:
		return fmt.Sprintf("gets %s by HTTP", t.key), false
	case l.API == story.APIRequest:
		t.queried = t.queried || l.OK()
		if open < 0 {
			t.open = append(t.open, at)
		}
		return fmt.Sprintf("sends %s with %s to %s", cmp.Or(l.Word, "a request"), t.key, l.Service), false
	}
	text = fmt.Sprintf("calls %s for %s without an Idempotency-Key", l.Service, t.key)
	if l.IdempotencyKey != "" {
		text = fmt.Sprintf("calls %s for %s with the Idempotency-Key %s", l.Service, t.key, l.IdempotencyKey)
	}
	if l.Service == t.Effect && l.OK() {
		t.writes++
	}
	return text, t.writes > 1
}

// others counts the program instances that started before the instance of l and are still active at the time of l.
func (t *timeline) others(l *story.Line) (n int) {
	for program, end := range t.ends {
		if program > 0 && program < l.Program && end > l.Ms {
			n++
		}
	}
	return n
}

// lifecycle describes the process event l, such as a start or a kill. wrong is true for every event but a start.
func (t *timeline) lifecycle(l *story.Line) (text string, wrong bool) {
	switch {
	case l.Change != story.Started:
		return l.Changed(), true
	case l.Program > 1 && t.others(l) == 0:
		return "starts again", false
	}
	return "starts", false
}

func (t *timeline) fetch(l *story.Line) string {
	for _, p := range l.Parts {
		n := slices.IndexFunc(p.Keys, t.is)
		if n < 0 {
			continue
		}
		from, offset := story.At(p.Topic, p.Partition), p.Offset+int64(n)
		before, again := t.at[from]
		t.at[from] = offset
		switch {
		case again && before != offset:
			return fmt.Sprintf("reads a second %s from %s", t.key, p.Topic)
		case again && !t.committed[p.Topic] && l.API == "ShareFetch":
			return fmt.Sprintf("reads %s from %s again, as it was not acknowledged", t.key, p.Topic)
		case again && !t.committed[p.Topic]:
			return fmt.Sprintf("reads %s from %s again, as its offset was not committed", t.key, p.Topic)
		case again:
			return fmt.Sprintf("reads %s from %s again", t.key, p.Topic)
		}
		return fmt.Sprintf("reads %s from %s", t.key, p.Topic)
	}
	return ""
}

// produce describes the Produce request l if it writes the followed record. Of several topics, it prefers the harmed one.
func (t *timeline) produce(l *story.Line) (text string, wrong bool) {
	var topic string
	for _, p := range l.Parts {
		if (topic == "" || p.Topic == t.Effect) && slices.ContainsFunc(p.Names(), t.is) {
			topic = p.Topic
		}
	}
	if topic == "" {
		return "", false
	}
	if txn := (openTxn{l.Program, l.Txid}); l.Txid != "" && !slices.Contains(t.open, txn) {
		t.open = append(t.open, txn)
	}
	text = fmt.Sprintf("writes %s to %s", t.key, topic)
	if topic == t.Effect && l.Act != fault.Drop {
		if t.writes++; t.writes > 1 {
			return text + " again", true
		}
	}
	return text, false
}

// commit describes the commit l if it is the first that covers the followed record, or takes that back. Otherwise it returns
// "". wrong reports that a lost record is committed before its work is done.
func (t *timeline) commit(l *story.Line) (text string, wrong bool) {
	for _, p := range l.Parts {
		offset, read := t.at[story.At(p.Topic, p.Partition)]
		if read && p.Offset <= offset && t.committed[p.Topic] && l.API == "OffsetCommit" && l.Group == t.group && l.OK() {
			t.committed[p.Topic] = false
			return fmt.Sprintf("commits a lower offset, which takes back the commit of %s", t.key), true
		}
		if !read || p.Offset <= offset || t.committed[p.Topic] {
			continue
		}
		t.committed[p.Topic], t.group = l.OK(), l.Group
		switch {
		case l.API == "TxnOffsetCommit":
			return fmt.Sprintf("adds the offset of %s to the transaction", t.key), false
		case t.Lost && t.neverWritten:
			return fmt.Sprintf("commits the offset of %s, which it never writes to %s", t.key, t.Effect), true
		case t.Lost && t.writes == 0 && !t.queried:
			return fmt.Sprintf("commits the offset of %s, though its work is not done", t.key), true
		}
		return fmt.Sprintf("commits the offset of %s", t.key), false
	}
	return "", false
}

// acknowledge describes the share group acknowledgement l if it covers the followed record, and otherwise returns "".
// wrong reports that a lost record is acknowledged before its work is done.
func (t *timeline) acknowledge(l *story.Line) (text string, wrong bool) {
	for _, p := range l.Parts {
		offset, read := t.at[story.At(p.Topic, p.Partition)]
		if !read || offset < p.Offset || offset > p.Last {
			continue
		}
		text = fmt.Sprintf("acknowledges %s (%s)", t.key, p.Ack)
		if t.committed[p.Topic] = l.OK() && p.Ack.Finishes(); t.Lost && t.writes == 0 && p.Ack.Finishes() {
			return text + ", though its work is not done", true
		}
		return text, false
	}
	return "", false
}

func (t *timeline) end(l *story.Line) string {
	n := slices.Index(t.open, openTxn{l.Program, l.Txid})
	if n < 0 {
		return ""
	}
	if l.OK() {
		t.open = slices.Delete(t.open, n, n+1)
	}
	if l.Abort {
		clear(t.committed)
		return "aborts the transaction"
	}
	return "commits the transaction"
}

func (t *timeline) is(written string) bool { return story.Mentions(written, t.key) }

// outcome returns a clause such as "; the request is lost" for a request that did not go well, and otherwise "".
func outcome(l *story.Line) string {
	switch {
	case l.Service != "" && len(l.Codes) > 0:
		return "; the response is " + l.Codes[0]
	case l.Act == fault.Drop:
		return "; the request is lost"
	case l.Act == fault.LoseAnswer:
		return "; the response is lost"
	case l.Act == fault.Duplicate:
		return "; the broker gets the request twice"
	case l.Act == fault.Hold:
		return "; the request is delayed"
	case l.StoredDespiteError():
		return "; the broker stores that, but responds with " + l.Codes[0]
	case story.IsHeartbeat(l.API) || l.API == "":
		return ""
	case len(l.Codes) > 0:
		return "; the broker responds with " + strings.Join(l.Codes, ", ") // after some errors, it has applied the request
	case l.AnsweredMs == 0 && l.ExpectsResponse() && l.API != "ShareFetch": // which waits for more records
		return "; no response comes"
	}
	return ""
}
