package library

import (
	"regexp"
	"strings"
	"testing"
)

func TestAFrameworkGetsTheWordsOfItsClient(t *testing.T) {
	for signs, want := range map[Signs]Library{
		{"kgo", "billing", "cooperative-sticky"}:                    "franz-go",
		{"confluent-kafka-python", "rdkafka", "range"}:              "confluent-kafka-python",
		{"kafka-python", "billing", ""}:                             "kafka-python",
		{"platformatic-kafka", "billing", ""}:                       "platformatic-kafka",
		{"", "kafka-python-producer-1", ""}:                         "kafka-python",
		{"", "kafkajs", ""}:                                         "kafkajs",
		{"", "billing", "RoundRobinAssigner"}:                       "kafkajs",
		{"", "nestjs-consumer-server", ""}:                          "kafkajs",
		{"", "faststream-0.7.8", ""}:                                "aiokafka",
		{"confluent-kafka-python", "faststream-0.7.8", ""}:          "confluent-kafka-python",
		{"", "watermill", ""}:                                       "sarama",
		{"apache-kafka-java", "kafka-consumer-orders", ""}:          "apache-kafka-java",
		{"apache-kafka-java", "bank-1-StreamThread-1-consumer", ""}: "Kafka Streams",
		{"", "app@host (github.com/segmentio/kafka-go)", "range"}:   "kafka-go",
		{"kgo", "oncelog", ""}:                                      "",
		{Own, "shop", ""}:                                           "",
		{"", "billing", "range"}:                                    "",
	} {
		if got := signs.Library(); got != want {
			t.Errorf("%+v: %q, want %q", signs, got, want)
		}
	}
}

// Methods begin in lower case in JavaScript, so a capital there comes from renaming a Go identifier.
func TestAdviceForJavaScriptHasNoNamesOfGo(t *testing.T) {
	ofGo := regexp.MustCompile(`\.[A-Z]\w*\(`)
	for _, l := range []Library{"kafkajs", "NestJS", "confluent-kafka-javascript"} {
		for r := WaitForWork; r <= negotiateVersions; r++ {
			if text := l.Advice(r, true) + l.Advice(r, false); ofGo.MatchString(text) {
				t.Errorf("%s: %s", l, text)
			}
		}
	}
}

// An option in the kafkaJS block has no effect if the program also sets the property of librdkafka.
func TestAdviceForConfluentJavaScriptNamesTheOverridingProperty(t *testing.T) {
	for phrase, property := range map[string]string{
		UseAcksAll:       "'acks': -1",
		SetEarliest:      "'auto.offset.reset': 'earliest'",
		SetIdempotence:   "'enable.idempotence': true and 'acks': -1",
		SetReadCommitted: "'isolation.level': 'read_committed'",
		NoAutoCommit:     "'enable.auto.commit': false",
	} {
		want := property + ", outside any kafkaJS block"
		if got := Library("confluent-kafka-javascript").Reword(phrase); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want it to contain %q", phrase, got, want)
		}
	}
}

// A producer that has acks=1 does not start with idempotence. That is the default of some frameworks.
func TestAdviceOnIdempotenceNamesAcks(t *testing.T) {
	for _, l := range All() {
		if l == "kafka-go" || l == "Faust" { // they have no setting for idempotence
			continue
		}
		for _, phrase := range []string{SetIdempotence, TurnOnIdempotence} {
			if advice := l.Reword(phrase); !strings.Contains(strings.ToLower(advice), "acks") {
				t.Errorf("%s: %s", l, advice)
			}
		}
	}
}

func TestReword(t *testing.T) {
	const broker = "raise group.consumer.session.timeout.ms, or set share.auto.offset.reset=earliest"
	const retry = "retry for longer (delivery.timeout.ms), and wait"
	const commands = "use oncelog acl add alice read group:group.id. Start it with --topic client.id"
	for _, test := range []struct {
		library      Library
		advice, want string
	}{
		{"", SetIdempotence, SetIdempotence},
		{"apache-kafka-java", TurnOnIdempotence, TurnOnIdempotence},
		{"franz-go", TurnOnIdempotence,
			"remove kgo.DisableIdempotentWrite(), and any kgo.RequiredAcks or kgo.MaxProduceRequestsInflightPerBroker"},
		{"franz-go", "so " + SetReadCommitted + ". More", "so use kgo.FetchIsolationLevel(kgo.ReadCommitted()). More"},
		{"kafkajs", SetIdempotence, "create the producer with idempotent: true and maxInFlightRequests: 1, " +
			"and remove any retries: 0, and the option acks of send. " +
			"Send one record at a time, and wait for it: otherwise KafkaJS can lose records after an error"},
		{"franz-go", SetEarliest, "use kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), and remove any kgo.ConsumeStartOffset"},
		{"platformatic-kafka", SetReadCommitted, SetReadCommitted},
		{"kafkajs", "set security.protocol=SSL in the client", "set the options ssl and sasl for SSL in the client"},
		{"aiokafka", "set security.protocol=SSL in the client", "set security_protocol=SSL in the client"},
		{"aiokafka", PollSooner, strings.ReplaceAll(PollSooner, ".", "_")},
		{"librdkafka", "lower max.request.size.", "lower message.max.bytes."},
		{"sarama", retry, "retry for longer, and wait"},
		{"kafkajs", retry, "retry for longer, and wait"},
		{"kafka-go", retry, "retry for longer, and wait"},
		{"aiokafka", retry, "retry for longer, and wait"},
		{"franz-go", retry, "retry for longer (kgo.RecordDeliveryTimeout), and wait"},
		{"librdkafka", retry, retry},
		{"sarama", broker, broker},
		{"sarama", commands, commands},
		{"sarama", "use oncelog txn abort. Or lower transaction.timeout.ms", "use oncelog txn abort. Or lower Producer.Transaction.Timeout"},
	} {
		if got := test.library.Reword(test.advice); got != test.want {
			t.Errorf("%s: %q, want %q", test.library, got, test.want)
		}
	}
}
