package auth

import (
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"maps"
	"net/url"
	"strings"
	"testing"
)

// TestPrefixesOfSettings checks that a TLS or SASL setting with a listener prefix, or also a mechanism prefix,
// overrides the plain one, for all supported settings that Kafka reads that way. Source:
// AbstractConfig.valuesWithPrefixOverride, ConfigurationUtils.get, SaslChannelBuilder, DefaultSslEngineFactory.
func TestPrefixesOfSettings(t *testing.T) {
	i := &issuer{t: t, keys: map[string]*ecdsa.PrivateKey{}}
	i.addKey("one")
	token := i.token("one", map[string]any{"rights": ""})
	withTokens := func(s Settings) error {
		logins, err := NewSASL(s, []string{OAuthBearer}, nil, readTestFile, i.fetch)
		if err == nil {
			_, err = logInWith(t, logins, token)
		}
		return err
	}
	withPassword := func(s Settings) error {
		logins, err := NewSASL(s, []string{Plain}, nil, readTestFile, i.fetch)
		if err == nil {
			e, _ := logins.Begin(Plain)
			_, _, err = e.Step(t.Context(), []byte("\x00alice\x00secret"))
		}
		return err
	}
	withTLS := func(s Settings) error { return new(TLS).Check(s, false, readTestFile) }
	for _, group := range []struct {
		try       func(Settings) error
		mechanism string // empty if the settings have no mechanism prefix
		works     map[string]string
		not       map[string]string
	}{
		{withTokens, "oauthbearer.", map[string]string{
			"connections.max.reauth.ms": "1000", "sasl.oauthbearer.clock.skew.seconds": "30", "sasl.oauthbearer.expected.audience": "other,kafka",
			"sasl.oauthbearer.expected.issuer": "https://issuer", "sasl.oauthbearer.jwks.endpoint.refresh.ms": "1000",
			"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": "1000", "sasl.oauthbearer.jwks.endpoint.url": "https://issuer/keys",
			"sasl.oauthbearer.scope.claim.name": "scope", "sasl.oauthbearer.sub.claim.name": "sub", "sasl.server.callback.handler.class": "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
		}, map[string]string{
			"connections.max.reauth.ms": "x", "sasl.oauthbearer.clock.skew.seconds": "x", "sasl.oauthbearer.expected.audience": "other",
			"sasl.oauthbearer.expected.issuer": "https://else", "sasl.oauthbearer.jwks.endpoint.refresh.ms": "x",
			"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": "x", "sasl.oauthbearer.jwks.endpoint.url": "x",
			"sasl.oauthbearer.scope.claim.name": "rights", "sasl.oauthbearer.sub.claim.name": "name", "sasl.server.callback.handler.class": "org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
		}},
		{withPassword, "plain.", map[string]string{"sasl.jaas.config": plainModule + ` required user_alice="secret";`}, map[string]string{"sasl.jaas.config": plainModule + ` required user_alice="other";`}},
		{withPassword, "", map[string]string{"sasl.jaas.config": plainModule + ` required user_alice="secret";`, "sasl.server.max.receive.size": "1000"}, map[string]string{"sasl.server.max.receive.size": "x"}},
		{withTLS, "", map[string]string{
			"ssl.cipher.suites": "TLS_AES_128_GCM_SHA256", "ssl.client.auth": "required", "ssl.enabled.protocols": "TLSv1.3", "ssl.key.password": "another1",
			"ssl.keystore.location": "keypass.jks", "ssl.keystore.password": "changeit", "ssl.keystore.type": "JKS", "ssl.principal.mapping.rules": "DEFAULT",
			"ssl.truststore.location": "trust.p12", "ssl.truststore.password": "changeit", "ssl.truststore.type": "PKCS12",
		}, map[string]string{
			"ssl.cipher.suites": "x", "ssl.client.auth": "x", "ssl.enabled.protocols": "SSLv3", "ssl.key.password": "x",
			"ssl.keystore.location": "absent", "ssl.keystore.password": "x", "ssl.keystore.type": "x", "ssl.principal.mapping.rules": "x",
			"ssl.truststore.location": "absent", "ssl.truststore.password": "x", "ssl.truststore.type": "x",
		}},
		{withTLS, "", map[string]string{"ssl.keystore.certificate.chain": testFile(t, "server.pem"), "ssl.keystore.key": testFile(t, "server.pem"), "ssl.truststore.certificates": testFile(t, "ca.pem")},
			map[string]string{"ssl.keystore.certificate.chain": "x", "ssl.keystore.key": "x", "ssl.truststore.certificates": "x"}},
	} {
		for name := range group.not {
			prefixes := []string{"listener.name.x."}
			if group.mechanism != "" {
				prefixes = append(prefixes, "listener.name.x."+group.mechanism)
			}
			for _, prefix := range prefixes {
				values := maps.Clone(group.works)
				values[name], values[prefix+name] = group.not[name], group.works[name]
				if err := group.try(ForListener(values, "X")); err != nil {
					t.Errorf("%s%s is ignored: %v", prefix, name, err)
				}
				values[name], values[prefix+name] = group.works[name], group.not[name]
				if err := group.try(ForListener(values, "X")); err == nil {
					t.Errorf("%s%s is ignored", prefix, name)
				}
			}
		}
	}
}

func TestClassesThatDoNotRunAreRefused(t *testing.T) {
	const kafkas = "org.apache.kafka.common.security."
	for setting, class := range map[string]string{
		"listener.name.x.plain.sasl.server.callback.handler.class": "com.example.Handler",
		"listener.name.x.ssl.engine.factory.class":                 "com.example.DefaultSslEngineFactory",
		"listener.name.x.principal.builder.class":                  "com.example.Builder",
		"principal.builder.class":                                  kafkas + "Unknown",
		"sasl.login.class":                                         "com.example.Login",
		"sasl.login.callback.handler.class":                        "com.example.Login",
		"sasl.client.callback.handler.class":                       "com.example.Client",
		"sasl.oauthbearer.jwt.validator.class":                     "com.example.Validator",
		"security.providers":                                       "com.example.Provider",
	} {
		if err := CheckClasses(map[string]string{setting: class}); err == nil || !strings.HasPrefix(err.Error(), setting+": "+class+" cannot run here; ") {
			t.Errorf("%s: %v", setting, err)
		}
	}
	if err := CheckClasses(map[string]string{
		"principal.builder.class": kafkas + "authenticator.DefaultKafkaPrincipalBuilder", "ssl.engine.factory.class": kafkas + "ssl.DefaultSslEngineFactory", "security.providers": "",
		"listener.name.x.oauthbearer.sasl.login.callback.handler.class": kafkas + "oauthbearer.OAuthBearerLoginCallbackHandler", "num.partitions": "1",
		"sasl.oauthbearer.jwt.validator.class": kafkas + "oauthbearer.DefaultJwtValidator", "sasl.server.callback.handler.class": kafkas + "plain.internals.PlainServerCallbackHandler",
	}); err != nil {
		t.Errorf("Kafka's own classes: %v", err)
	}
	users := func(string, string) (Credential, bool) { return Credential{}, false }
	for name, value := range map[string]string{
		"listener.name.x.scram-sha-256.sasl.jaas.config":                   "com.example.ScramLoginModule required;",
		"listener.name.x.scram-sha-256.sasl.server.callback.handler.class": kafkas + "plain.internals.PlainServerCallbackHandler",
	} {
		if _, err := NewSASL(ForListener(map[string]string{name: value}, "X"), []string{ScramSHA256}, users, nil, nil); err == nil {
			t.Errorf("%s=%s was ignored", name, value)
		}
	}
}

func TestKeysOfTokensFromAServerWithAnOwnCA(t *testing.T) {
	var secure *tls.Config
	i := &issuer{t: t, keys: map[string]*ecdsa.PrivateKey{}}
	i.addKey("one")
	s, err := NewSASL(ForListener(map[string]string{
		"sasl.oauthbearer.jwks.endpoint.url": "https://issuer/keys", "sasl.oauthbearer.expected.audience": "kafka",
		"sasl.oauthbearer.expected.issuer":             "https://issuer",
		"listener.name.x.oauthbearer.sasl.jaas.config": oauthModule + ` required ssl.truststore.location="trust.p12" ssl.truststore.password="changeit";`,
	}, "X"), []string{OAuthBearer}, nil, readTestFile, func(ctx context.Context, from *url.URL, config *tls.Config) ([]byte, error) {
		secure = config
		return i.fetch(ctx, from, config)
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := logInWith(t, s, i.token("one", nil)); err != nil {
		t.Error(err)
	}
	want, err := pemPool([]byte(testFile(t, "ca.pem")))
	if err != nil || secure == nil || !secure.RootCAs.Equal(want) {
		t.Errorf("the keys were not fetched with the trust store of the login module: %v", err)
	}
}
