package try

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/protocol"
)

// describe says why the run without failures came to nothing, and what to do.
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
	return errors.New(withPrinted("the program must do its work once without a failure, but "+err.Error(), t.dir, advice))
}

// withPrinted adds to a message what the program printed last, and then what to do. The program's own error says more
// than oncelog can guess.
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

// missedTopic says how to create the topic that the program could not write to; "" if nothing speaks for
// that. Many clients create no topics, and some do not even name the one that they miss.
func (t *trial) missedTopic() string {
	if t.cluster == nil || len(t.settings.Outputs)+len(t.settings.Effects) > 0 {
		return ""
	}
	traffic := t.cluster.traffic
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

// lastPrinted has the lines that a program printed last, to be added to a message. Clients log to one output, and
// the program's own error may be in the other.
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

// whyLate says what a run waited for when its time was over.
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
			"oncelog tells it all settings in KAFKA_SECURITY_PROTOCOL and similar variables", within, t.settings.Protocol(), asUser(&t.settings.Setup))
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

// busyWith lists the last requests that were no polls, and says when the last one was sent.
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

// unsent is what to do if a program ends before its client has sent anything.
const unsent = "Clients send records in the background. Have the program call flush() or close() on its producer before it ends"

// whyNoEffects says why no effect was found, and what to do.
func (t *trial) whyNoEffects() (why, advice string) {
	wrote := written(t.cluster.traffic.story(), t.settings.Inputs)
	places := strings.Join(slices.Concat(t.settings.Outputs, t.settings.Effects), " and ")
	var todo []string
	if t.phase == exited && len(wrote)+len(t.settings.Effects) == 0 {
		todo = append(todo, unsent)
	}
	switch {
	case len(todo) > 0 && len(t.settings.Inputs) == 0:
		if places == "" && len(t.cluster.created) > 0 {
			topic := t.cluster.created[0]
			todo = append(todo, fmt.Sprintf("If it reported that there is no topic %s, use --output %s", topic, topic))
		}
		return "the program ended before it had sent a record", strings.Join(todo, ". ")
	case places == "":
		if missed := t.missedTopic(); missed != "" {
			todo = append(todo, missed)
		}
		todo = append(todo, "If its results are elsewhere, say where: --effects stdout, --effects file:NAME, "+
			"or --effects with a command that prints them")
		return "the program wrote to no topic", strings.Join(todo, ". ")
	case len(wrote) > 0 && !slices.ContainsFunc(wrote, func(topic string) bool { return slices.Contains(t.settings.Outputs, topic) }):
		return fmt.Sprintf("the program wrote nothing to %s, but to %s", places, strings.Join(wrote, " and ")), ""
	case len(wrote) == 0 && len(t.settings.Effects) == 0 && len(t.input) > 0:
		todo = append(todo, "If it needs other records, use --data FILE")
		return fmt.Sprintf("the program wrote nothing to %s. It read records such as %s",
			places, protocol.Shorten(string(t.input[0].Value), maxName)), strings.Join(todo, ". ")
	case len(wrote) > 0:
		return "no record of the output names the key of an input record",
			"Let the program copy the key to the record that it writes. If the output has the key in another form, say where: " +
				"--match with a JSON field, or with a regular expression whose first group is the key"
	}
	return fmt.Sprintf("nothing in %s names the key of an input record", places), "Say where the key is with --match, or use another --effects"
}

// unlike says why a run without a failure was not like the one before, and what to do.
func (r *Run) unlike(s *Settings, dir string) error {
	const unlike = "the program does not do the same twice: "
	if r.Outcome != Broken {
		advice := ""
		if s.keeps() {
			advice = "If the run before has left something in its way, remove it with --before, " +
				"or start each run in an empty folder with --own-folder"
		}
		return errors.New(withPrinted(unlike+"without any failure, a second run came to nothing: "+r.Problem, dir, advice))
	}
	for _, w := range r.Effects {
		if s.keeps() && isOutside(w.Effect) && slices.Contains(s.Effects, w.Effect) && len(w.Lost) == 0 {
			return fmt.Errorf("%s still has the results of the run before, so records seem to be processed twice. Use %s",
				protocol.Shorten(w.Effect, maxName), emptied(w.Effect))
		}
	}
	return fmt.Errorf(unlike+"after a second run without any failure, %s. "+
		"Make its results depend only on its input, or name what stays the same with --match", r.Effects[0])
}

// keeps says that each run finds what the run before has left behind.
func (s *Settings) keeps() bool { return s.Before == "" && !s.OwnFolder }

// isOutside says that an effect of Settings.Effects is in a file or a database, which outlive a run.
func isOutside(effect string) bool { return effect != "stdout" }

// emptied names the flags with which each run begins without earlier results.
func emptied(effect string) string {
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

// notes are what the user should know beside the guarantees.
func notes(r *Result) (notes []string) {
	if r.Apart != "" {
		notes = append(notes, "The runs went one after the other, because the program failed beside another run: "+r.Apart)
	}
	if r.Single && slices.ContainsFunc(r.Tried, func(one Run) bool { return one.Outcome == Untried }) {
		notes = append(notes, "Failures that need a second instance were not tried. Have the program choose a free port to try them, too.")
	}
	if left := r.Learned.LeftOut; len(left) > 0 {
		notes = append(notes, fmt.Sprintf("%s without a result, even without a failure. If the program should not leave out such records, "+
			"see what it printed: oncelog try show 0", subject(left)))
	}
	at := slices.IndexFunc(r.Settings.Effects, isOutside)
	if at >= 0 && r.Settings.keeps() {
		effect := r.Settings.Effects[at]
		notes = append(notes, fmt.Sprintf("A lost record does not show if %s still has its result from the run before. Use %s.",
			protocol.Shorten(effect, maxName), emptied(effect)))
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
