package try

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/protocol"
)

// describe converts an error from the first run of the program under test, which has no injected failure, into a
// message for the user, with the cause, the program's last output and advice. Errors other than timeouts and program
// errors are returned unchanged.
func (t *trial) describe(err error) error {
	var own *programError
	other := t.otherInput()
	switch {
	case isLate(err) && other != "":
		return errors.New(other)
	case isLate(err):
		err = errors.New(t.whyLate())
	case errors.As(err, &own):
	default:
		return err
	}
	advice := t.missedTopic()
	if other != "" {
		advice = capital(other)
	}
	advice = cmp.Or(t.tlsAdvice(), advice)
	return errors.New(withPrinted("the program must do its work once without a failure, but "+err.Error(), t.dir, advice))
}

// tlsAdvice returns advice on certificate checks, or "" if the program has not used TLS with a service.
func (t *trial) tlsAdvice() string {
	if t.cluster == nil {
		return ""
	}
	services := t.cluster.traffic.encryptedServices()
	if len(services) == 0 {
		return ""
	}
	return fmt.Sprintf("It connects to %s with TLS. If it checks the host name, the certificate does not fit the relay on this machine: "+
		"turn TLS or that check off for this test, such as with sslmode=disable", strings.Join(services, " and "))
}

// withPrinted returns the message why, followed by the program's last output from the run directory dir, and then
// advice. The program's own error is more informative than oncelog's guess.
func withPrinted(why, dir, advice string) string {
	printed := lastPrinted(dir)
	switch {
	case advice == "":
		return why + printed
	case printed == "":
		return why + ". " + advice
	}
	return why + printed + "\n" + advice
}

// missedTopic returns advice on creating a topic that the program seems to need, or "" if there is no sign of that.
// Many clients do not create topics, and some do not even name the missing one.
func (t *trial) missedTopic() string {
	if t.cluster == nil {
		return ""
	}
	traffic := t.cluster.traffic
	if created := t.cluster.created; len(created) > 0 && len(t.settings.Inputs) > 0 && !traffic.any((*Line).hasRecords) {
		return "If it needs the topics that it asked for, create them: --topic " + strings.Join(created, " --topic ")
	}
	if len(t.settings.Outputs) > 0 || t.settings.hasOtherEffects() {
		return ""
	}
	worked := traffic.any((*Line).hasRecords) || len(t.settings.Inputs) == 0 && traffic.any((*Line).served)
	if traffic.wrote() > 0 || !worked {
		return ""
	}
	topic := "TOPIC"
	if len(t.cluster.created) > 0 {
		topic = t.cluster.created[0]
	}
	return "If its client does not create the topic that it writes to, use --output " + topic
}

// lastPrinted returns excerpts of the stderr and stdout files in the run directory dir, formatted for appending to a
// message. It includes both, because the client may log to one and the program's own error may be in the other.
func lastPrinted(dir string) string {
	all := ""
	for _, output := range []struct{ file, name string }{{StderrFile, "stderr"}, {StdoutFile, "stdout"}} {
		text, err := os.ReadFile(filepath.Join(dir, output.file))
		if err == nil && len(bytes.TrimSpace(text)) > 0 {
			all += "\nIt printed to " + output.name + ":\n  " + strings.ReplaceAll(tail(text), "\n", "\n  ")
		}
	}
	return all
}

// whyLate returns a message that explains why a run of the program under test timed out, such as that it never
// connected or did not read all its input.
func (t *trial) whyLate() string {
	if t.cluster == nil {
		return "its brokers did not start"
	}
	traffic, within := t.cluster.traffic, time.Since(t.began).Round(time.Second)
	busy, last := busyWith(traffic.story())
	inputs := strings.Join(t.settings.Inputs, " and ")
	switch {
	case t.settings.On() && !traffic.any((*Line).served):
		return fmt.Sprintf("it did not get in within %v: it must connect with security.protocol=%s%s. "+
			"oncelog tells it all settings in KAFKA_SECURITY_PROTOCOL and similar variables",
			within, t.settings.Protocol(), asUser(&t.settings.Setup))
	case !t.posted():
		accepted, refusal, _ := t.poster.state()
		return fmt.Sprintf("it accepted only %d of %d records at %s within %v: %s", accepted, len(t.input), t.poster.url, within,
			cmp.Or(inLine(t.settings.secrets.hide(refusal)), "nothing responded there"))
	case t.settings.isProducer() && traffic.wrote() == 0 && (len(busy) == 0 || t.connected()):
		return fmt.Sprintf("it wrote nothing within %v. If it waits for HTTP requests, use --post with its URL; "+
			"if it reads a topic, use --input. It finds the test brokers in KAFKA_BOOTSTRAP_SERVERS", within)
	case !t.connected():
		return fmt.Sprintf("it did not connect to the test brokers within %v. oncelog tells it their address in KAFKA_BOOTSTRAP_SERVERS "+
			"and similar variables; or write {brokers} where its arguments have the address", within)
	case inputs != "" && !traffic.any((*Line).hasRecords):
		return fmt.Sprintf("it read nothing from %s within %v, though it is connected. Is this the right topic?", inputs, within)
	case !traffic.consumed(t.cluster.ends):
		return fmt.Sprintf("it did not read all %d records from %s within %v. If it needs longer, use --timeout",
			len(t.input)*len(t.settings.Inputs), inputs, within)
	case t.printed.worked.After(traffic.began.Add(last)):
		return fmt.Sprintf("it still printed lines that count as results after %v. Say which ones do: --match with a regular expression "+
			"whose first group is the key of the input record", within)
	}
	return fmt.Sprintf("it still sent requests after %v (%s), though its input has ended. "+
		"Use a longer --timeout, or a shorter --quiet than the pause between them", within, strings.Join(busy, ", "))
}

// busyWith returns the sorted APIs of the last 20 requests in the log story that were not empty polls, and the time of
// the last one since the start of the run. It modifies story.
func busyWith(story []Line) (apis []string, last time.Duration) {
	work := slices.DeleteFunc(story, func(l Line) bool { return l.API == "" || l.emptyPoll })
	for _, l := range work[max(0, len(work)-20):] {
		last = time.Duration(l.Ms * float64(time.Millisecond))
		if !slices.Contains(apis, l.API) {
			apis = append(apis, l.API)
		}
	}
	slices.Sort(apis)
	return apis, last
}

// unsent is the advice for a program that exits before its client has sent anything.
const unsent = "Clients send records in the background. Have the program call flush() or close() on its producer before it ends"

// withShutdownAdvice returns advice, for a program without results, and adds a possible cause if the system could not
// let the program shut down.
func (l *Learned) withShutdownAdvice(advice string) string {
	const killed = "Windows has no SIGTERM, so the program was killed: if it writes its results only when it shuts down, let it flush each one"
	switch {
	case !l.NoSignals || !l.Stays:
		return advice
	case advice == "":
		return killed
	}
	return advice + ". " + killed
}

// whyNoEffects returns an explanation and advice for the user if the program under test produced no recognizable
// results in its run without failures.
func (t *trial) whyNoEffects(l *Learned) (why, advice string) {
	wrote := written(t.cluster.traffic.story(), t.settings.Inputs)
	places := strings.Join(t.settings.outputNames(), " and ")
	var todo []string
	if t.phase == exited && len(wrote) == 0 && !t.settings.hasOtherEffects() {
		todo = append(todo, unsent)
	}
	switch {
	case len(todo) > 0 && len(t.settings.Inputs) == 0:
		if places == "" && len(t.cluster.created) > 0 {
			topic := t.cluster.created[0]
			todo = append(todo, fmt.Sprintf("If it reported that there is no topic %s, use --output %s", topic, topic))
		}
		return "the program ended before it had sent a record", strings.Join(todo, ". ")
	case places == "" && t.settings.isProducer() && t.phase != exited:
		return "the program wrote to no topic", "If it waits for HTTP requests, use --post with its URL"
	case places == "":
		if missed := t.missedTopic(); missed != "" {
			todo = append(todo, missed)
		}
		todo = append(todo, "If its results are elsewhere, say where: --effects stdout, --effects file:NAME, "+
			"--effects with a command that prints them, or --calls with the variable that has the URL of a service")
		return "the program wrote to no topic", strings.Join(todo, ". ")
	case t.settings.hasOtherEffects():
		return t.whyNoOtherEffects(l, places)
	case len(wrote) > 0 && !slices.ContainsFunc(wrote, func(topic string) bool { return slices.Contains(t.settings.Outputs, topic) }):
		return fmt.Sprintf("the program wrote nothing to %s, but to %s", places, strings.Join(wrote, " and ")), ""
	case len(wrote) == 0 && len(t.input) > 0:
		todo = append(todo, "If it needs other records, use --data FILE")
		return fmt.Sprintf("the program wrote nothing to %s. It read records such as %s",
			places, protocol.Shorten(string(t.plain[0].Value), maxName)), strings.Join(todo, ". ")
	case len(wrote) > 0:
		return "no record of the output names the key of an input record",
			"Let the program copy the key to the record that it writes. If the output has the key in another form, say where: " +
				"--match with a JSON field, or with a regular expression whose first group is the key"
	}
	return "the program wrote nothing to " + places, strings.Join(todo, ". ")
}

// whyNoOtherEffects returns an explanation and advice for the user if a program with outputs outside Kafka produced no
// recognizable results in its run without failures. places names the outputs.
func (t *trial) whyNoOtherEffects(l *Learned, places string) (why, advice string) {
	unmatched := ""
	for _, y := range l.Yields {
		if texts := y.Values[""]; len(texts) > 0 {
			unmatched = texts[len(texts)/2] // the first and the last line may be a header and a footer
		}
	}
	calls := t.cluster.traffic.any(func(l *Line) bool { return l.API == apiCall })
	isCommand := func(from string) bool { return from != "stdout" && !strings.HasPrefix(from, "file:") }
	empty := unmatched == "" && !calls && !slices.ContainsFunc(t.settings.Effects, func(from string) bool { return !isCommand(from) })
	unnamed := fmt.Sprintf("nothing in %s names the key of an input record", places)
	switch match := t.settings.Match; {
	case len(t.plain) == 0:
		return "the program wrote nothing to " + places, cmp.Or(t.tlsAdvice(), "If its results are elsewhere, use another --effects")
	case empty || slices.ContainsFunc(l.Yields, func(y Yield) bool { return y.Unchanged }):
		why = fmt.Sprintf("the program changed nothing in %s. It got records such as %s",
			places, protocol.Shorten(string(t.plain[0].Value), maxName))
		return why, cmp.Or(t.tlsAdvice(), "If it needs other records, use --data FILE")
	case match != "" && !strings.Contains(match, "(") && unmatched != "" && !json.Valid([]byte(unmatched)):
		return fmt.Sprintf("--match %s names a JSON field, but %s has lines such as %s",
				match, places, inLine(protocol.Shorten(unmatched, maxName))),
			"Leave --match out if each line contains the record's key, or give a regular expression whose first group is the key"
	}
	return unnamed, "If the program needs other records, use --data FILE. " +
		"Otherwise say where the key is with --match, or use another --effects"
}

// mismatchError returns the error, with advice, for r, a second run without failures that did not finish or whose
// results differ from those of the first. dir is the run's directory.
func (r *Run) mismatchError(s *Settings, dir string) error {
	const unlike = "the program does not do the same twice: "
	if r.Outcome != Broken {
		advice := ""
		if s.keepsState() {
			advice = "If the run before has left something in its way, remove it with --before, " +
				"or start each run in an empty folder with --own-folder"
		}
		return errors.New(withPrinted(unlike+"without any failure, a second run came to nothing: "+r.Problem, dir, advice))
	}
	for _, w := range r.Effects {
		if source := s.effectSource(w.Effect); s.keepsState() && source != "" && isOutside(source) && len(w.Lost) == 0 {
			return fmt.Errorf("%s still has the results of the run before, so records seem to be processed twice. Use %s",
				protocol.Shorten(w.Effect, maxName), resetAdvice(source))
		}
	}
	return fmt.Errorf(unlike+"after a second run without any failure, %s. "+
		"Make its results depend only on its input, or name what stays the same with --match", r.Effects[0])
}

// keepsState reports whether files and databases carry over from one run to the next, because neither --before nor
// --own-folder is set.
func (s *Settings) keepsState() bool { return s.Before == "" && !s.OwnFolder }

// isOutside reports whether an element of Settings.Effects refers to a file or a database, which outlive a run, rather
// than to stdout.
func isOutside(effect string) bool { return effect != "stdout" }

// resetAdvice returns advice on the flags that clear the given --effects source before each run.
func resetAdvice(effect string) string {
	file, known := strings.CutPrefix(effect, "file:")
	if words := strings.Fields(effect); len(words) > 1 && words[0] == "sqlite3" {
		file = words[1]
		known = !strings.HasPrefix(file, "-")
	}
	before := "--before with a command that removes them"
	if known && !strings.ContainsAny(file, " '\"") {
		before = "--before 'rm -f " + file + "'"
	}
	return before + ", or --own-folder, which starts each run in an empty folder"
}

// notes returns the remarks that oncelog try prints with its verdict, such as runs that could not be judged or a time
// budget that ran out.
func notes(r *Result) (notes []string) {
	if r.Apart != "" {
		notes = append(notes, "The runs went one after the other, because the program failed beside another run: "+r.Apart)
	}
	for _, name := range r.Empty {
		text := "Nothing was written to %s without a failure, so it has no verdict."
		if r.Learned.writesTo(name) {
			text = "No record in %s names an input record, so it has no verdict."
		}
		notes = append(notes, fmt.Sprintf(text, protocol.Shorten(name, maxName)))
	}
	if r.outOfTime {
		notes = append(notes, fmt.Sprintf("The time for failures was over after %v. Allow more with --budget.", r.Settings.Budget))
	}
	if r.Single {
		notes = append(notes, "Failures that need a second instance were not tried. Have the program choose a free port to try them, too.")
	}
	if left := r.Learned.LeftOut; len(left) > 0 {
		notes = append(notes, fmt.Sprintf("%s without a result, even without a failure. If the program should not leave out such records, "+
			"see what it printed: oncelog try show 0", subject(left)))
	}
	if given := r.Learned.DeadLetters; len(given) > 0 {
		notes = append(notes, fmt.Sprintf("%s in the dead-letter topic %s, even without a failure.", subject(given), r.Learned.DeadLetterTopic))
	}
	at := slices.IndexFunc(r.Settings.Effects, isOutside)
	if at >= 0 && r.Settings.keepsState() {
		effect := r.Settings.Effects[at]
		notes = append(notes, fmt.Sprintf("A lost record does not show if %s still has its result from the run before. Use %s.",
			protocol.Shorten(r.Settings.effectName(at), maxName), resetAdvice(effect)))
	}
	if r.Learned.IgnoresSIGTERM {
		notes = append(notes, fmt.Sprintf("The program does not end on SIGTERM within %v, so it was killed.", grace))
	}
	for _, e := range r.Effects {
		if e.Uncommitted > 0 {
			notes = append(notes, fmt.Sprintf("%s left records of aborted transactions in %s. "+
				"Programs that read it must set isolation.level=read_committed, or they see these records, too.",
				protocol.Count(e.Uncommitted, "run"), e.Name))
		}
	}
	count := map[Outcome]int{}
	first := map[Outcome]*Run{}
	for i := range r.Tried {
		one := &r.Tried[i]
		if count[one.Outcome]++; first[one.Outcome] == nil {
			first[one.Outcome] = one
		}
	}
	for _, outcome := range []Outcome{Crashed, Late} {
		if one := first[outcome]; one != nil {
			notes = append(notes, fmt.Sprintf("%s could not be judged, such as run %d (%s): %s",
				protocol.Count(count[outcome], "run"), one.N, one.What, one.Problem))
		}
	}
	if one := first[Missed]; one != nil {
		notes = append(notes, fmt.Sprintf("%s had no failure, because the program did not send that request this time, such as run %d (%s).",
			protocol.Count(count[Missed], "run"), one.N, one.What))
	}
	return notes
}
