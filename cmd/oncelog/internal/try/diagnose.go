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

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/phrase"
)

// describe converts an error from the first run of the program under test, which has no injected failure, into a
// message for the user, with the cause, the program's last output and advice. Errors other than timeouts and program
// errors are returned unchanged.
func (t *trial) describe(err error) error {
	const mustWork = "the program must do its work once without a failure, but "
	var own *programError
	other := t.otherInput()
	switch {
	case t.baseline.refusals.essential != "" && (isLate(err) || errors.As(err, &own)):
		return errors.New(withPrinted(mustWork+t.baseline.refusals.String(), t.dir, ""))
	case isLate(err) && other != "":
		return errors.New(other)
	case isLate(err):
		err = errors.New(t.whyLate())
	case errors.As(err, &own):
	default:
		return err
	}
	advice := t.missedTopic()
	if own != nil && t.failedOnGeneratedInput() {
		advice = strings.TrimSuffix("It got generated records. If it needs other ones, use --data FILE. "+advice, ". ")
	}
	advice = cmp.Or(t.exhaustedAdvice(), advice)
	if own == nil && t.cluster != nil && t.endlessRepeat() != "" {
		advice = "See its requests: oncelog try show 0"
	}
	if other != "" {
		advice = report.Capital(other)
	}
	if own != nil && advice == "" && t.settings.Post == "" && !t.cluster.traffic.connected(1) {
		advice = "It had not connected to the test brokers. " + addressAdvice
	}
	advice = cmp.Or(t.tlsAdvice(), advice)
	return errors.New(withPrinted(mustWork+err.Error(), t.dir, advice))
}

const addressAdvice = "The brokers' address is in KAFKA_BOOTSTRAP_SERVERS and similar variables, " +
	"and replaces {brokers} in the program's arguments. " +
	"If the program has a fixed address, such as localhost:9092, use --listen 9092"

// adviceTime is how long the baseline run waits for the program to connect before it gives advice. It then goes on
// waiting, because some programs take long to start.
const adviceTime = 5 * time.Second

// adviseOnAddress gives advice, once, if the program has not connected in the baseline run.
func (t *trial) adviseOnAddress() {
	if t.baseline.advise == nil || t.learned != nil || t.settings.Post != "" || t.starts != 1 || t.connected() {
		return
	}
	if !t.baseline.gaveAddress && time.Since(t.programs[0].began) > adviceTime {
		t.baseline.advise("The program has not connected to the test brokers yet, and may still be starting. " + addressAdvice + ".")
		t.baseline.gaveAddress = true
	}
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

// failedOnGeneratedInput reports whether the program has fetched records that oncelog made up, and has written none.
func (t *trial) failedOnGeneratedInput() bool {
	if t.cluster == nil || t.settings.Data != "" || len(t.settings.Inputs) == 0 {
		return false
	}
	return t.cluster.traffic.any((*story.Line).HasRecords) && t.cluster.traffic.wrote() == 0
}

// missedTopic returns advice on creating a topic that the program seems to need, or "" if there is no sign of that.
// Many clients do not create topics, and some do not even name the missing one.
func (t *trial) missedTopic() string {
	if t.cluster == nil {
		return ""
	}
	traffic := t.cluster.traffic
	if created := t.cluster.created; len(created) > 0 && len(t.settings.Inputs) > 0 && !traffic.any((*story.Line).HasRecords) {
		return "If it needs the topics that it asked for, create them: --topic " + strings.Join(created, " --topic ")
	}
	if len(t.settings.Outputs) > 0 || t.settings.HasOtherEffects() {
		return ""
	}
	worked := traffic.any((*story.Line).HasRecords) || len(t.settings.Inputs) == 0 && traffic.any((*story.Line).Served)
	if traffic.wrote() > 0 || !worked || t.baseline.repeats != nil && len(t.cluster.created) == 0 {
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
	for _, output := range []struct{ file, name string }{{verdict.StderrFile, "stderr"}, {verdict.StdoutFile, "stdout"}} {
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
	repeating := t.endlessRepeat()
	inputs := strings.Join(t.settings.Inputs, " and ")
	readNothing := inputs != "" && !traffic.any((*story.Line).HasRecords)
	switch {
	case t.recovery.timerPending && traffic.holdsTransaction(t.starts):
		return fmt.Sprintf("its transaction was still open after %v. %s", within, verdict.IntervalAdvice(t.learned.Client))
	case t.learned != nil && !t.connected(): // The baseline run has shown that the address and the login are right.
		return fmt.Sprintf("an instance was still starting after %v, and had not connected yet. If it needs longer, use --timeout", within)
	case t.settings.On() && !traffic.any((*story.Line).Served):
		return fmt.Sprintf("it did not get in within %v: it must connect with security.protocol=%s%s. "+
			"oncelog tells it all settings in KAFKA_SECURITY_PROTOCOL and similar variables",
			within, t.settings.Protocol(), asUser(&t.settings.Setup))
	case !t.posted():
		accepted, refusal, _ := t.poster.state()
		return fmt.Sprintf("it accepted only %d of %d records at %s within %v: %s", accepted, len(t.input), t.poster.url, within,
			cmp.Or(story.InLine(t.settings.Secrets.Hide(refusal)), "nothing responded there"))
	case t.settings.IsProducer() && traffic.wrote() == 0 && (len(busy) == 0 || t.connected()):
		return fmt.Sprintf("it wrote nothing within %v. If it waits for HTTP requests, use --post with its URL; "+
			"if it reads a topic, use --input. It finds the test brokers in KAFKA_BOOTSTRAP_SERVERS", within)
	case !t.connected():
		return fmt.Sprintf("it did not connect to the test brokers within %v. %s", within, addressAdvice)
	case (readNothing || !traffic.consumed(t.cluster.ends)) && traffic.readsOnlyFirst() && t.settings.Partitions > 1 && !t.settings.Fixture:
		return fmt.Sprintf("it reads only partition 0 of %s, which has %d. Use --partitions 1", inputs, t.settings.Partitions)
	case readNothing:
		return fmt.Sprintf("it read nothing from %s within %v, though it is connected. Is this the right topic?", inputs, within)
	case repeating != "":
		return fmt.Sprintf("it did not come to an end within %v: %s", within, repeating)
	case !traffic.consumed(t.cluster.ends):
		return fmt.Sprintf("it did not read all %d records from %s within %v. If it needs longer, use --timeout",
			len(t.input)*t.settings.Copies(), inputs, within)
	case t.printed.worked.After(traffic.began.Add(last)):
		return fmt.Sprintf("it still printed lines that count as results after %v. Say which ones do: --match with a regular expression "+
			"whose first group is the key of the input record", within)
	case traffic.quiet() > 5*t.settings.Quiet:
		return fmt.Sprintf("it was idle after %v, but oncelog was still waiting for a result or a commit. Use a longer --timeout", within)
	}
	return fmt.Sprintf("it still sent requests after %v (%s), though its input has ended. "+
		"Use a longer --timeout, or a shorter --quiet than the pause between them", within, strings.Join(busy, ", "))
}

// busyWith returns the sorted APIs of the last 20 requests in the log story that were not empty polls, and the time of
// the last one since the start of the run. It modifies story.
func busyWith(lines []story.Line) (apis []string, last time.Duration) {
	work := slices.DeleteFunc(lines, func(l story.Line) bool { return l.API == "" || l.EmptyPoll })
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
func withShutdownAdvice(l *plan.Learned, advice string) string {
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
func (t *trial) whyNoEffects(l *plan.Learned) (why, advice string) {
	wrote := story.Written(t.cluster.traffic.story(), t.settings.Inputs)
	places := strings.Join(t.settings.OutputNames(), " and ")
	var todo []string
	if t.phase == exited && len(wrote) == 0 && !t.settings.HasOtherEffects() {
		todo = append(todo, unsent)
	}
	switch {
	case t.baseline.refusals.essential != "":
		return "the program has no results, and " + t.baseline.refusals.String(), ""
	case len(todo) > 0 && len(t.settings.Inputs) == 0:
		if places == "" && len(t.cluster.created) > 0 {
			topic := t.cluster.created[0]
			todo = append(todo, fmt.Sprintf("If it reported that there is no topic %s, use --output %s", topic, topic))
		}
		return "the program ended before it had sent a record", strings.Join(todo, ". ")
	case places == "" && t.settings.IsProducer() && t.phase != exited:
		return "the program wrote to no topic", "If it waits for HTTP requests, use --post with its URL"
	case places == "":
		if missed := t.missedTopic(); missed != "" {
			todo = append(todo, missed)
		}
		todo = append(todo, "If its results are elsewhere, say where: --effects stdout, --effects file:NAME, "+
			"--effects with a command that prints them, or --calls with the variable that has the URL of a service")
		return "the program wrote to no topic", strings.Join(todo, ". ")
	case t.settings.HasOtherEffects():
		return t.whyNoOtherEffects(l, places)
	case len(wrote) > 0 && !slices.ContainsFunc(wrote, func(topic string) bool { return slices.Contains(t.settings.Outputs, topic) }):
		return fmt.Sprintf("the program wrote nothing to %s, but to %s", places, strings.Join(wrote, " and ")), ""
	case len(wrote) == 0 && len(t.input) > 0:
		todo = append(todo, "If it needs other records, use --data FILE")
		return fmt.Sprintf("the program wrote nothing to %s. It read records such as %s",
			places, phrase.Shorten(string(t.plain[0].Value), judge.MaxName)), strings.Join(todo, ". ")
	case len(wrote) > 0:
		return "no record of the output names the key of an input record",
			"Let the program copy the key to the record that it writes. If the output has the key in another form, say where: " +
				"--match with a JSON field, or with a regular expression whose first group is the key"
	}
	return "the program wrote nothing to " + places, strings.Join(todo, ". ")
}

// whyNoOtherEffects returns an explanation and advice for the user if a program with outputs outside Kafka produced no
// recognizable results in its run without failures. places names the outputs.
func (t *trial) whyNoOtherEffects(l *plan.Learned, places string) (why, advice string) {
	unmatched := ""
	for _, y := range l.Yields {
		if texts := y.Values[""]; len(texts) > 0 {
			unmatched = texts[len(texts)/2] // the first and the last line may be a header and a footer
		}
	}
	calls := t.cluster.traffic.any(func(l *story.Line) bool { return l.API == story.APICall })
	isCommand := func(from string) bool { return from != "stdout" && !strings.HasPrefix(from, "file:") }
	empty := unmatched == "" && !calls && !slices.ContainsFunc(t.settings.Effects, func(from string) bool { return !isCommand(from) })
	unnamed := fmt.Sprintf("nothing in %s names the key of an input record", places)
	switch match := t.settings.Match; {
	case len(t.plain) == 0:
		return "the program wrote nothing to " + places, cmp.Or(t.tlsAdvice(), "If its results are elsewhere, use another --effects")
	case slices.ContainsFunc(l.Yields, func(y judge.Yield) bool { return y.Unchanged && l.Places[y.Effect].Many }):
		return fmt.Sprintf("oncelog cannot see what the program changes in %s, because a line holds several records", places),
			"Let --effects print one line for each record"
	case empty || slices.ContainsFunc(l.Yields, func(y judge.Yield) bool { return y.Unchanged }):
		why = fmt.Sprintf("the program changed nothing in %s. It got records such as %s",
			places, phrase.Shorten(string(t.plain[0].Value), judge.MaxName))
		return why, cmp.Or(t.tlsAdvice(), "If it needs other records, use --data FILE")
	case match != "" && !strings.Contains(match, "(") && unmatched != "" && !json.Valid([]byte(unmatched)):
		return fmt.Sprintf("--match %s names a JSON field, but %s has lines such as %s",
				match, places, story.InLine(phrase.Shorten(unmatched, judge.MaxName))),
			"Leave --match out if each line contains the record's key, or give a regular expression whose first group is the key"
	}
	return unnamed, "If the program needs other records, use --data FILE. " +
		"Otherwise say where the key is with --match, or use another --effects"
}

// mismatchError returns the error, with advice, for r, a second run without failures that did not finish or whose
// results differ from those of the first. dir is the run's directory.
func mismatchError(r *verdict.Run, s *config.Settings, dir string) error {
	const unlike = "the program does not do the same twice: "
	if r.Outcome != verdict.Broken {
		advice := ""
		if s.KeepsState() {
			advice = "If the run before has left something in its way, remove it with --before, " +
				"or start each run in an empty directory with --own-folder"
		}
		return errors.New(withPrinted(unlike+"without any failure, a second run came to nothing: "+r.Problem, dir, advice))
	}
	for _, w := range r.Effects {
		if source := s.EffectSource(w.Effect); s.KeepsState() && source != "" && config.IsOutside(source) && len(w.Lost) == 0 {
			return fmt.Errorf("%s still has the results of the run before, so records seem to be processed twice. Use %s",
				phrase.Shorten(w.Effect, judge.MaxName), verdict.ResetAdvice(source))
		}
	}
	if err := changedTotalsError(r, s); err != nil {
		return err
	}
	return fmt.Errorf(unlike+"after a second run without any failure, %s. "+
		"Make its results depend only on its input, name what stays the same with --match, or give a slow program a longer --quiet", r.Effects[0])
}
