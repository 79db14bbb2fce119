package conformance

import (
	"embed"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
)

// recordings holds the recorded responses of Apache Kafka, one file for each version and configuration.
//
//go:embed oracle/*.json
var recordings embed.FS

// A Recording holds one broker's responses to every case, without the parts that differ between runs: names, ids, times
// and retried requests.
type Recording struct {
	Name     string           `json:"name"` // such as "kafka-4.3.1"
	Suite    string           `json:"suite"`
	Speaks   string           `json:"speaks"`
	Features map[string]int16 `json:"features"`
	Rules    []RecordedRule   `json:"rules"`
}

// A RecordedRule is the result of one case in a Recording.
type RecordedRule struct {
	ID        string         `json:"id"`
	Verdict   Verdict        `json:"verdict"`
	Reason    string         `json:"reason,omitempty"`
	Looks     []RecordedLook `json:"looks,omitempty"`
	Exchanges []string       `json:"exchanges,omitempty"` // distinct "request -> response" lines, in order
}

// A RecordedLook is the name of one check and the value that it observed. It is encoded as one line.
type RecordedLook struct{ What, Answer string }

const lookSeparator = " = "

// MarshalText encodes l as "What = Answer".
func (l RecordedLook) MarshalText() ([]byte, error) {
	return []byte(strings.ReplaceAll(l.What, lookSeparator, " is ") + lookSeparator + l.Answer), nil
}

// UnmarshalText parses "What = Answer" into l.
func (l *RecordedLook) UnmarshalText(text []byte) error {
	var ok bool
	if l.What, l.Answer, ok = strings.Cut(string(text), lookSeparator); !ok {
		return fmt.Errorf("%q is no look of a recording", text)
	}
	return nil
}

// oracle returns the embedded recordings, ordered by name. It panics if one cannot be read, which is a bug in this package.
var oracle = sync.OnceValue(func() []Recording {
	files, err := recordings.ReadDir("oracle")
	if err != nil {
		panic(err)
	}
	var all []Recording
	for _, f := range files {
		raw, err := recordings.ReadFile("oracle/" + f.Name())
		if err != nil {
			panic(err)
		}
		var r Recording
		if err := json.Unmarshal(raw, &r); err != nil {
			panic(fmt.Errorf("oracle/%s: %w", f.Name(), err))
		}
		all = append(all, r)
	}
	return all
})

// WriteJSON writes the recording as one JSON document.
func (r Recording) WriteJSON(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", " ")
	enc.SetEscapeHTML(false)
	return enc.Encode(r)
}

// ReadRecording decodes a recording that WriteJSON wrote.
func ReadRecording(r io.Reader) (Recording, error) {
	var recording Recording
	err := json.NewDecoder(r).Decode(&recording)
	return recording, err
}

// rule returns the recorded result of the case with the given id, and reports whether the recording has it with the verdict Pass.
func (r Recording) rule(id string) (RecordedRule, bool) {
	i := slices.IndexFunc(r.Rules, func(one RecordedRule) bool { return one.ID == id && one.Verdict == Pass })
	if i < 0 {
		return RecordedRule{}, false
	}
	return r.Rules[i], true
}

// recordedBy returns the names of the recordings of Apache Kafka in which the case with the given id passed. If there
// are none, the case's rule rests only on reasoning.
func recordedBy(id string) []string {
	names := []string{}
	for _, r := range oracle() {
		if _, ok := r.rule(id); ok {
			names = append(names, r.Name)
		}
	}
	return names
}

// recordedReleases returns the releases of Apache Kafka that have a recording, such as "4.3.1".
func recordedReleases() (releases []string) {
	for _, r := range oracle() {
		release, _, _ := strings.Cut(strings.TrimPrefix(r.Name, "kafka-"), "-")
		releases = append(releases, release)
	}
	return slices.Compact(releases)
}

// recordedFor returns the name of the recording of Apache Kafka that is most similar to a broker, among those in which
// case id passed, and its result for that case. It prefers the same transaction.version in features, then the same
// release as speaks (such as "v4.1"), then the newest. from is "" if there is none.
func recordedFor(id, speaks string, features map[string]int16) (from string, rule RecordedRule) {
	nearest := -1
	for _, r := range oracle() {
		near := 0
		if r.Features[transactionVersion] == features[transactionVersion] {
			near += 2
		}
		if r.Speaks == speaks {
			near++
		}
		if one, ok := r.rule(id); ok && near >= nearest {
			nearest, from, rule = near, r.Name, one
		}
	}
	return from, rule
}

const transactionVersion = "transaction.version"

// addKafkaResults sets the Kafka field of each failed check of case id to the value that Kafka returned for that check
// in the most similar recording.
func addKafkaResults(checks []Check, id string, c *cluster, n *normalizer) {
	from, rule := recordedFor(id, c.guess, c.features)
	if from == "" {
		return
	}
	seen := map[string]int{} // how often each check name has occurred so far
	for i := range checks {
		c := &checks[i]
		if c.Retried {
			continue
		}
		what := strings.ReplaceAll(n.text(c.What), lookSeparator, " is ")
		result, ok := rule.look(what, seen[what])
		seen[what]++
		if !c.OK && ok && result != varies {
			c.Kafka = result + " (" + from + ")"
		}
	}
}

// look returns the recorded value of the nth check named what, counting from 0, and reports whether there is one.
func (r RecordedRule) look(what string, nth int) (result string, ok bool) {
	for _, l := range r.Looks {
		if l.What != what {
			continue
		}
		if nth == 0 {
			return l.Answer, true
		}
		nth--
	}
	return "", false
}

// OracleLine returns a line that names the recordings of Apache Kafka that confirm the case's rule or, if there are
// none, states that the rule rests only on reasoning.
func (r Result) OracleLine() string { return oracleLine(r.Oracle) }

func oracleLine(names []string) string {
	if len(names) == 0 {
		return "argued: no recording of Apache Kafka holds it"
	}
	return "recorded: " + strings.Join(names, ", ")
}
