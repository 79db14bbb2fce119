package judge

import (
	"strings"
	"testing"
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
