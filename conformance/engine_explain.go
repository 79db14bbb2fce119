package conformance

import (
	_ "embed"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/phrase"
)

// String describes the need in words, such as "3 brokers" or "Produce v12".
func (n Need) String() string {
	switch {
	case n.Access != "":
		return string(n.Access)
	case n.Brokers > 0:
		return phrase.Count(n.Brokers, "broker")
	case n.racks > 0:
		return "brokers in " + phrase.Count(n.racks, "rack")
	case n.Feature != "":
		return fmt.Sprintf("%s=%d", n.Feature, n.Level)
	case n.Kafka != "":
		return fmt.Sprintf("Kafka %s (%s v%d)", n.Kafka, kmsg.NameForKey(n.Key), n.Version)
	default:
		return fmt.Sprintf("%s v%d", kmsg.NameForKey(n.Key), n.Version)
	}
}

// meanings describes what each level requires of a broker.
var meanings = map[Level]string{
	Must:     "a broker that differs fails",
	Should:   "a client can live without it: a difference is noted, and fails a strict run; wrong records fail every run",
	Observed: "what Apache Kafka was seen to do: a difference is noted",
}

// An Explanation contains everything that is known about a rule without contacting a broker.
type Explanation struct {
	ID          string   `json:"id"`
	Rule        string   `json:"rule"`
	Requirement string   `json:"requirement"`
	Level       Level    `json:"level"`
	Needs       []string `json:"needs"`
	Destructive bool     `json:"destructive"`
	Recorded    []string `json:"recorded"`            // the recordings of Apache Kafka that confirm the rule; empty if it is only argued
	From        string   `json:"from,omitempty"`      // the recording that Exchanges and Looks come from
	Exchanges   []string `json:"exchanges,omitempty"` // "request -> Kafka's response"
	Looks       []string `json:"looks,omitempty"`     // "checked value = Kafka's result"
}

// Explain returns the description of the rule that the conformance case c tests, with the requests and responses
// recorded from Apache Kafka.
func Explain(c Case) Explanation {
	e := Explanation{ID: c.ID, Rule: c.Title, Requirement: c.Requirement, Level: c.Level, Needs: []string{}, Destructive: c.Destructive}
	for _, n := range c.Needs {
		e.Needs = append(e.Needs, n.String())
	}
	if c.needsCrash() {
		e.Needs = append(e.Needs, "--restart", "stored data")
	}
	e.Recorded = recordedBy(c.ID)
	from, rule := recordedFor(c.ID, "", map[string]int16{transactionVersion: 2})
	e.From, e.Exchanges = from, rule.Exchanges
	for _, l := range rule.Looks {
		e.Looks = append(e.Looks, l.What+lookSeparator+l.Answer)
	}
	return e
}

// caseList has a line for each id that was ever assigned: the id, the file of the case and its title, separated by tabs.
//
//go:embed ids.txt
var caseList string

// sourceFile returns the path in the repository of the file that defines the case, or "" for an unknown id.
func sourceFile(id string) string {
	switch {
	case strings.HasPrefix(id, "registry/level/"):
		return "conformance/schemas/levels.go"
	case isRegistryCase(id):
		return "conformance/schemas/rules.go"
	case strings.HasPrefix(id, seedSection):
		return "conformance/sequence_seed.go"
	}
	for line := range strings.Lines(caseList) {
		if rest, ok := strings.CutPrefix(line, id+"\t"); ok {
			file, _, _ := strings.Cut(rest, "\t")
			return "conformance/" + file
		}
	}
	return ""
}

// WriteText writes the explanation to w as text: the rule, its source, level and prerequisites, the file of the case,
// Kafka's recorded responses, and the command that runs the case.
func (e Explanation) WriteText(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s  %s\n", e.ID, e.Rule)
	fmt.Fprintf(&b, "  comes from  %s\n  level       %s: %s\n", e.Requirement, e.Level, meanings[e.Level])
	if len(e.Needs) > 0 {
		fmt.Fprintf(&b, "  needs       %s; a broker without is skipped\n", strings.Join(e.Needs, ", "))
	}
	if e.Destructive {
		fmt.Fprintf(&b, "  careful     a weak broker does not survive it: it runs last, alone, and only with --destructive\n")
	}
	if file := sourceFile(e.ID); file != "" {
		fmt.Fprintf(&b, "  code        %s\n", file)
	}
	fmt.Fprintf(&b, "  oracle      %s\n", oracleLine(e.Recorded))
	if len(e.Exchanges)+len(e.Looks) > 0 {
		fmt.Fprintf(&b, "\n  The requests, and the responses of %s. Each exchange is shown once, without retries and polling.\n", e.From)
		for _, line := range e.Exchanges {
			request, result, _ := strings.Cut(line, exchangeSeparator)
			fmt.Fprintf(&b, "    > %s\n    < %s\n", request, result)
		}
		fmt.Fprintf(&b, "\n  What is looked at, and what was seen.\n")
		for _, line := range e.Looks {
			fmt.Fprintf(&b, "    %s\n", line)
		}
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "  run it      %s\n", Result{ID: e.ID, Destructive: e.Destructive}.Rerun([]string{"HOST:PORT"}))
	_, err := io.WriteString(w, b.String())
	return err
}
