package broker_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// Each request that sets configs rejects the values that only Go can parse. Package settings tests which values those are.
func TestRequestsRejectWhatKafkaCannotParse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := client(t, brokertest.Start(t, brokertest.Options{}))
		const empty = "INVALID_CONFIG: Configuration 'cleanup.policy' values must not be empty."
		for _, step := range [][2]string{
			{"create a cleanup.policy=compact,", empty},
			{"create a", "ok"},
			{"create a cleanup.policy=compact,", "TOPIC_ALREADY_EXISTS"},
			{"alter topic a cleanup.policy=compact,", empty},
			{"validate topic a cleanup.policy=compact,", empty},
			{"replace topic a cleanup.policy=compact,", empty},
			{"alter topic a cleanup.policy+=,compact", empty},
			{"alter topic a cleanup.policy+=compact,", "ok"},
			{"alter topic a cleanup.policy+=", empty},
			{"alter broker 1 log.cleaner.dedupe.buffer.size=1048576", "INVALID_REQUEST"},
			{"alter broker 1 log.cleaner.dedupe.buffer.size=1048577", "ok"},
			{"alter broker 1 log.local.retention.ms=-1", "INVALID_REQUEST"},
			{"alter broker 1 log.local.retention.ms=-1 log.retention.ms=-1", "ok"},
			{"alter topic a min.cleanable.dirty.ratio=0.25d", "ok"},
			{"alter broker 1 log.cleanup.policy=compact,", "INVALID_REQUEST"},
			{"alter broker 1 ssl.keystore.password=x", "INVALID_REQUEST: These security configs"},
			{"alter broker - listener.name.ssl.ssl.keystore.password=x", "INVALID_REQUEST: Cannot update these configs at default cluster level"},
			{"alter broker 1 num.io.threads=32", "INVALID_REQUEST"},
			{"alter broker 1 num.io.threads=16", "ok"},
			{"alter broker 1 num.io.threads=32", "ok"},
			{"alter broker - num.io.threads=8", "ok"},
		} {
			if got := perform(t, c, step[0]); !strings.HasPrefix(got, step[1]) {
				t.Errorf("%s: %s, want %s", step[0], got, step[1])
			}
		}
	})
}
