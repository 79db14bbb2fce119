package judge

import (
	"cmp"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/library"
)

// A Client is the library or framework through which a program reads and writes records.
type Client struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"` // "" if unknown
}

// Recognize identifies the program's Kafka client, as library.Recognize does.
func Recognize(shown, libraries string) Client {
	name, version := library.Recognize(shown, libraries)
	return Client{string(name), version}
}

// andAcksAll matches the part of the advice on idempotence that sets acks=all.
var andAcksAll = lazy.Regexp(`(?: and|,) (?:\S*[aA]cks="?all"?|Acks = Acks\.All|Producer\.RequiredAcks = \S+)`)

// storeByHand is added to advice that makes a librdkafka consumer commit when it closes or loses partitions.
const storeByHand = " Commit explicit offsets, or set enable.auto.offset.store=false and store each offset after its work: " +
	"otherwise librdkafka can skip records at that moment if the input comes from transactions."

// libraryCommits is added to the advice to check each send, because no request shows who has committed an offset.
const libraryCommits = " If the program already does that, check whether its library commits by itself after an error."

// commitInOrder is the advice for a program whose commits pass unfinished records.
const commitInOrder = "Commit only up to the first unfinished record of each partition. " +
	"If records are handled side by side, do not let each handler commit its own offset."

// Explain returns the Cause for a known programming mistake, such as "commit-before-work", found in the given run: its
// description, and advice in the terms of the program's client library.
// The advice omits a setting that the requests already show, or that does not work in that client.
func (e *Observation) Explain(name string, run int) Cause {
	m := cmp.Or(mistakes[name], serviceMistakes[name])
	advice := cmp.Or(library.Library(e.Client).Advice(m.remedy, len(e.Outputs) > 0), m.advice)
	librdkafka := strings.HasPrefix(e.Client, "confluent-kafka-") || e.Client == "librdkafka"
	switch traits := e.Traits(); {
	case m.remedy == library.ReadOnlyCommitted && e.InShareGroup():
		advice = "Set share.isolation.level=read_committed for the group."
	case m.remedy == library.UseIdempotence && traits&(Produces|Acks0|Acks1) == Produces:
		advice = andAcksAll().ReplaceAllString(advice, "")
	case m.remedy == library.UseTransaction && traits.Has(Transacts):
		advice = "This output is written outside the program's transactions. Write it with the transactional producer, along with the offsets."
	case m.remedy == library.UseTransaction && traits&(Produces|Idempotent) == Produces && e.omitsIdempotence(advice):
		advice += " A transaction needs idempotence. " + e.Explain("no-idempotence", run).Advice
	case m.remedy == library.WaitForWork && e.commitsGoBack():
		advice = commitInOrder
	case name == "gives-up" && e.commitsGoBack(), m.remedy == library.WaitForWork && e.overtakesHangingWrite():
		advice = commitInOrder + " " + advice
	case name == "gives-up" && e.inGroup() && !e.InShareGroup():
		advice += libraryCommits
	case librdkafka && !traits.Has(Transacts) && (m.remedy == library.FinishRevoked || name == CommittedAtShutdown):
		advice += storeByHand
	}
	return Cause{Name: name, Run: run, What: m.what, Advice: advice}
}

// omitsIdempotence reports whether advice makes the program's own producer transactional, and does not say that it must be idempotent.
// With a setting such as acks=1, that producer would not start.
func (e *Observation) omitsIdempotence(advice string) bool {
	keepsSettings := strings.HasPrefix(advice, "Use a transaction") || e.Client == "Spring Kafka"
	return keepsSettings && !strings.Contains(advice, "A transaction needs")
}
