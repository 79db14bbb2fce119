package broker

import (
	"errors"
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/replication/cluster"
)

// startError starts a broker with the settings of all maps, stops it, and returns the start's error.
func startError(t *testing.T, all ...map[string]string) (err error) {
	properties := map[string]string{}
	for _, some := range all {
		maps.Copy(properties, some)
	}
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		var b *core
		if b, err = openCore(t.Context(), Config{Properties: properties, FS: vfs.NewMem(), Listen: network.Listen, Dial: network.Dial}); err != nil {
			return
		}
		if err := b.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
	return err
}

// A broker does not start with less protection than its settings ask for. It starts with similar
// settings that mislead nobody.
func TestNoStartWithLessProtection(t *testing.T) {
	type set = map[string]string
	const (
		protocols = "listener.security.protocol.map"
		anyIssuer = "sasl.oauthbearer.allow.unverified.issuer"
		jaas      = "listener.name.sasl_plaintext.plain.sasl.jaas.config"
		module    = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	)
	logins := set{"listeners": "SASL_PLAINTEXT://127.0.0.1:9092", "sasl.enabled.mechanisms": "PLAIN", jaas: module + `user_a="b";`}
	tokens := set{
		"listeners": "SASL_PLAINTEXT://127.0.0.1:9092", "sasl.enabled.mechanisms": "OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url": "https://127.0.0.1:1/keys", // in the network of the test
	}
	openCluster := set{
		"cluster.id": "c", "controller.listener.names": "CONTROLLER", "oncelog.founding.wait.ms": "0",
		"listeners": "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093",
	}
	guarded := maps.Clone(openCluster)
	maps.Copy(guarded, logins)
	guarded["listeners"] = "SASL_PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"
	for _, c := range []struct {
		base, more set
		refusal    string // empty if the broker starts
	}{
		{tokens, nil, "set sasl.oauthbearer.expected.issuer"},
		{tokens, set{anyIssuer: "false"}, anyIssuer + "=true"},
		{tokens, set{anyIssuer: "true"}, ""},
		{tokens, set{"listener.name.sasl_plaintext.oauthbearer." + anyIssuer: "TRUE"}, ""},
		{tokens, set{"sasl.oauthbearer.expected.issuer": "https://issuer"}, ""},
		{tokens, logins, ""},

		{guarded, nil, "CONTROLLER:SASL_SSL"},
		{guarded, set{protocols: "SASL_PLAINTEXT:SASL_PLAINTEXT"}, "CONTROLLER:SASL_SSL"},
		{guarded, set{protocols: "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"}, ""},
		{guarded, set{"cluster.id": ""}, ""}, // it does not open the controller listener
		{openCluster, set{protocols: "PLAINTEXT:PLAINTEXT,CONTROLER:SSL"}, "CONTROLLER:SASL_SSL"},
		{openCluster, set{protocols: "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL"}, "the map or a listener has a protocol with TLS or logins"},
		{openCluster, set{protocols: "PLAINTEXT:PLAINTEXT"}, ""},
		{openCluster, nil, ""},

		{nil, set{"oncelog.fsnyc": "always"}, "unknown setting oncelog.fsnyc; did you mean oncelog.fsync?"},
		{nil, set{"onclog.fsync": "always"}, "did you mean oncelog.fsync?"},
		{nil, set{"oncelog.reset.enabled": "false"}, "did you mean oncelog.reset.enable?"},
		{nil, set{"authoriser.class.name": "x"}, "did you mean authorizer.class.name?"},
		{nil, set{"listener.security.protocol.maps": "PLAINTEXT:SSL"}, "did you mean " + protocols},
		{nil, set{"listener.name.ssl.ssl.client_auth": "required"}, "did you mean listener.name.ssl.ssl.client.auth?"},
		{nil, set{"ssl.trustore.location": "x"}, "did you mean ssl.truststore.location?"},
		// Kubernetes sets these for a service with the name kafka-oncelog.
		{nil, set{"oncelog.port": "tcp://10.0.0.1:9092", "oncelog.service.host": "10.0.0.1", "oncelog.port.9092.tcp": "x"}, ""},
		{nil, set{"min.in.sync.replicas": "1", "sasl.enabled.mechanism": "PLAIN", "security.protocol": "SSL"}, ""},

		{nil, set{"create.topic.policy.class.name": "com.example.P"}, "create.topic.policy.class.name: com.example.P cannot run here"},
		{nil, set{"alter.config.policy.class.name": "com.example.P"}, "alter.config.policy.class.name: com.example.P cannot run here"},
		{nil, set{"create.topic.policy.class.name": "", "metric.reporters": "com.example.R"}, ""},

		{logins, set{jaas: module + `user_a="${env:PASSWORD}";`}, "set config.providers"},
		{logins, set{jaas: module + `user_a="${PASSWORD}";`}, jaas},
		{logins, set{jaas: module + `user_a="a${b";`}, ""},
		{nil, set{jaas: module + `user_a="${PASSWORD}";`}, ""}, // no listener has logins
	} {
		err := startError(t, c.base, c.more)
		if c.refusal == "" && err != nil {
			t.Errorf("%v with %v does not start: %v", c.base, c.more, err)
		} else if c.refusal != "" && (!errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%v with %v: got %v, want an error with %q", c.base, c.more, err, c.refusal)
		}
	}
}

// Stored settings that would prevent a start as static ones neither do so, nor block other changes.
// But a request cannot set a policy, as in Kafka.
func TestStoredSettingsAreNotCheckedForProtection(t *testing.T) {
	const policy = "create.topic.policy.class.name"
	stored := map[string]string{policy: "com.example.P", "oncelog.fsnyc": "always"}
	s, err := settings.New(nil, stored, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := s.Plan()
	all, rules := cluster.Resource{Type: cluster.BrokerResource}, settings.Rules{Current: func() *settings.Broker { return s }}
	if err := errors.Join(err, s.CheckProtection(plan, nil), rules.Validate(all, stored), s.CheckRequested(all, stored, stored)); err != nil {
		t.Error(err)
	}
	if err := s.CheckRequested(all, stored, nil); !errors.Is(err, kerr.InvalidRequest) || !strings.Contains(err.Error(), policy) {
		t.Errorf("a request that sets a policy: %v", err)
	}
}
