package judge

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// A replaced instance that initializes a producer late, or again, fences its successor and commits after all.
func TestAFixedTransactionalIDIsNotAdvisedAlone(t *testing.T) {
	for _, client := range []string{"", "Sarama", "KafkaJS", "aiokafka"} {
		advice := (&Observation{Client: client}).Explain("offsets-without-generation", 1).Advice
		if !strings.Contains(advice, "Initialize its producer when you get the partition, and exit when it is fenced") {
			t.Errorf("%s: %s", client, advice)
		}
	}
}

func TestAdviceOnTransactionsNamesTheSettingsThatPreventThem(t *testing.T) {
	plain, idempotent := story.Line{API: "Produce", Acks: 1, ProducerID: -1}, story.Line{API: "Produce", Acks: -1, ProducerID: 7}
	for _, test := range []struct {
		client string
		write  story.Line
		phrase string
		count  int
	}{
		{"", plain, "enable.idempotence=true and acks=all", 1},
		{"confluent-kafka-python", plain, "enable.idempotence=true and acks=all", 1},
		{"aiokafka", plain, `acks="all"`, 1},
		{"franz-go", plain, "Remove kgo.DisableIdempotentWrite()", 1},
		{"Spring Kafka", plain, "spring.kafka.producer.acks=all", 1},
		{"sarama", plain, "sarama.WaitForAll", 1},
		{"kafka-go", plain, "idempot", 0},
		{"", idempotent, "idempot", 0},
	} {
		e := &Observation{Client: test.client, Story: []story.Line{test.write}}
		if advice := e.Explain("output-and-offset-apart", 1).Advice; strings.Count(advice, test.phrase) != test.count {
			t.Errorf("%q: %s\nwant %q %d times", test.client, advice, test.phrase, test.count)
		}
	}
}
