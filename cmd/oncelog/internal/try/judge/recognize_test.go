package judge

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/library"
)

// recognize returns the name and version of a client library from the ids and software names that real programs send,
// and the advice on offsets that are committed too early then uses that library's terms.
func TestRecognise(t *testing.T) {
	for _, c := range []struct {
		shown         string
		name, version string
		advice        string
	}{
		{"client.id nestjs-consumer-server\nassignor RoundRobinAssigner", "NestJS", "", "lastValueFrom"},
		{"client.id receipts-app\nassignor RoundRobinAssigner", "kafkajs", "", "eachMessage"},
		{"client.id rdkafka\nsoftware confluent-kafka-python 2.12.2-rdkafka", "confluent-kafka-python", "2.12.2-rdkafka", "producer.flush()"},
		{"client.id aiokafka-0.14.0\nclient.id aiokafka-producer-1", "aiokafka", "0.14.0", "enable_auto_commit"},
		{"client.id aiokafka-producer-1", "aiokafka", "", "enable_auto_commit"},
		{"client.id kafka-python-producer-1\nsoftware kafka-python 3.0.13", "kafka-python", "3.0.13", "consumer.commit()"},
		{"client.id faststream-0.7.8", "FastStream", "0.7.8", "AckPolicy.NACK_ON_ERROR"},
		{"client.id app@vm (github.com/segmentio/kafka-go)\nclient.id ", "kafka-go", "", "FetchMessage"},
		{"client.id watermill", "Watermill", "", "handler"},
		{"client.id sarama\nsoftware sarama v1.62.0", "sarama", "1.62.0", "session.MarkMessage"},
		{"client.id receipts\nsoftware sarama v1.62.0", "sarama", "1.62.0", "session.MarkMessage"},
		{"client.id kgo\nsoftware kgo v1.22.4", "franz-go", "1.22.4", "kgo.DisableAutoCommit"},
		{"client.id oncelog\nsoftware kgo v1.22.4", "oncelog", "", "Commit after the work"},
		{"software apache-kafka-java 4.1.0", "apache-kafka-java", "4.1.0", "Commit after the work"},
		{"software platformatic-kafka 1.22.0", "platformatic-kafka", "1.22.0", "Commit after the work"},
		{"client.id payments", "", "", "Commit after the work"},
	} {
		got := Recognize(c.shown, "")
		if want := (Client{c.name, c.version}); got != want {
			t.Errorf("%q: %v, want %v", c.shown, got, want)
		}
		e := Observation{Client: got.Name, Outputs: []string{"receipts"}}
		if advice := e.Explain("commit-before-work", 1).Advice; !strings.Contains(advice, c.advice) {
			t.Errorf("%q: %s", c.shown, advice)
		}
	}
}

// For each known client library and mistake, the advice of oncelog try has no Java API names unless they apply, and no
// unresolved alternatives. Advice on commits for a program that writes to no topic does not mention producing.
func TestAdviceFitsTheProgram(t *testing.T) {
	ofJava := regexp.MustCompile(`sendOffsetsToTransaction|commitSync`)
	ofProducers := regexp.MustCompile(`(?i)produce|flush|send|publish|emit|WriteMessages|delivery report`)
	java := slices.Index(library.All(), "apache-kafka-java")
	for i, c := range library.All() {
		for name, m := range mistakes {
			writes, others := Observation{Client: string(c), Outputs: []string{"receipts"}}, Observation{Client: string(c)}
			advice := writes.Explain(name, 1).Advice
			commitsByItself := m.remedy == library.AddOffsets && c.Advice(library.UseTransaction, true) != "" // or has no transactions
			if i > java && !commitsByItself && ofJava.MatchString(advice) {
				t.Errorf("%s: %s has names of Java's client: %s", c, name, advice)
			}
			for _, text := range []string{advice, others.Explain(name, 1).Advice} {
				if strings.ContainsAny(text, "<|>") {
					t.Errorf("%s: %s has no choice between two texts: %s", c, name, text)
				}
			}
			ofCommits := m.remedy == library.WaitForWork || m.remedy == library.CommitOffsets
			if text := others.Explain(name, 1).Advice; ofCommits && ofProducers.MatchString(text) {
				t.Errorf("%s: %s is about a producer: %s", c, name, text)
			}
		}
	}
}

// No client library's advice on committing after the work suggests storing offsets: with auto-commit off, offsets that
// are only stored are never committed.
func TestAdviceFitsAProgramThatCommitsByItself(t *testing.T) {
	for _, c := range library.All() {
		text := c.Advice(library.WaitForWork, true) + c.Advice(library.WaitForWork, false)
		if regexp.MustCompile(`(?i)offset\.?store|store_?(offset|message)`).MatchString(text) {
			t.Errorf("%s: %s", c, text)
		}
	}
}
