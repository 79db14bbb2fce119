package server

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/replication/cluster"
)

// A mechanism that cannot be used must not bring back a password that a stored setting has replaced.
func TestStoredLoginsApplyBesideAnUnusableMechanism(t *testing.T) {
	type set = map[string]string
	const (
		own      = "listener.name.sasl_plaintext."
		enabled  = own + "sasl.enabled.mechanisms"
		jaas     = own + "plain.sasl.jaas.config"
		password = "org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="
		issuer   = "sasl.oauthbearer.expected.issuer"
	)
	tokens := set{"sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER", issuer: "https://issuer"}
	for name, c := range map[string]struct {
		static, stored set
		offered, cause string
	}{
		"no issuer":            {nil, set{enabled: "PLAIN,OAUTHBEARER"}, "PLAIN", issuer},
		"an unknown mechanism": {nil, set{enabled: "GSSAPI,PLAIN"}, "PLAIN", "GSSAPI"},
		"an earlier login":     {tokens, set{own + "oauthbearer.sasl.jaas.config": "x"}, "PLAIN,OAUTHBEARER", "OAUTHBEARER"},
	} {
		t.Run(name, func(t *testing.T) {
			static := set{
				"sasl.enabled.mechanisms": "PLAIN", jaas: password + `"leaked";`,
				"sasl.oauthbearer.jwks.endpoint.url": "https://127.0.0.1:1/keys", // in the network of the test
			}
			maps.Copy(static, c.static)
			c.stored[jaas] = password + `"rotated";`
			first, err := settings.New(static, nil, nil, nil)
			next, nextErr := settings.New(static, nil, c.stored, nil)
			if err := errors.Join(err, nextErr); err != nil {
				t.Fatal(err)
			}
			var logged strings.Builder
			es := &Endpoints{Dial: memnet.New().Dial, Logger: slog.New(slog.NewTextHandler(&logged, nil))}
			if err := es.Open([]settings.Listener{{Name: "SASL_PLAINTEXT"}}, first); err != nil {
				t.Fatal(err)
			}
			change := map[string]*string{}
			for name, value := range c.stored {
				change[name] = &value
			}
			err = es.CheckChange(cluster.Resource{Type: cluster.BrokerResource, Name: "1"}, change, first, nil)
			if !errors.Is(err, kerr.InvalidRequest) || !strings.Contains(err.Error(), c.cause) {
				t.Errorf("a request with these settings: %v", err)
			}

			es.Reload(next)
			if got := es.At(0).Mechanisms(); !slices.Equal(got, auth.SplitList(c.offered)) || !strings.Contains(logged.String(), c.cause) {
				t.Fatalf("the listener offers %v, and the log has %q", got, &logged)
			}
			for password, want := range map[string]bool{"leaked": false, "rotated": true} {
				login, _ := es.At(0).sasl.Load().Begin(auth.Plain)
				if _, who, err := login.Step(t.Context(), []byte("\x00admin\x00"+password)); (who != nil) != want {
					t.Errorf("the password %s logs in as %v: %v", password, who, err)
				}
			}
		})
	}
}
