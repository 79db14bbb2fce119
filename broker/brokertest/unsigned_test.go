package brokertest_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestAnOptionForUnsignedTokensGetsAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log journal
		brokertest.Start(t, brokertest.Options{Logger: log.logger(), Properties: map[string]string{
			"listeners": "SASL_PLAINTEXT://127.0.0.1:9092", "sasl.enabled.mechanisms": "OAUTHBEARER",
			"listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config": "org.apache.kafka.common.security.oauthbearer." +
				`OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="admin";`,
		}})
		text := log.take()
		if count := strings.Count(text, "anybody can log in as any user"); count != 1 {
			t.Errorf("%d warnings, want 1:\n%s", count, text)
		}
	})
}
