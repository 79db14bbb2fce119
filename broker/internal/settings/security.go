package settings

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/auth"
)

// securityKeys are the settings for TLS and SASL. Package auth reads them, each with its
// prefixes for a listener and a mechanism.
var securityKeys = []key[Broker]{
	{name: "connection.failed.authentication.delay.ms", typ: typeInt, def: "100", check: atLeast(0),
		bind: func(s *Broker) any { return &s.FailedLoginDelay },
		doc:  "How long the broker waits before it tells a client that its login failed."},
	{name: "connections.max.reauth.ms", typ: typeLong, def: "0",
		doc: "How long after a login a client must log in again (SASL). 0 means never, unless its token expires."},
	{name: "sasl.enabled.mechanisms", typ: typeList, def: "GSSAPI", dynamic: true, bind: func(s *Broker) any { return &s.SASLMechanisms },
		doc: "How clients can log in: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER. GSSAPI, Kafka's default, is not supported."},
	{name: "sasl.jaas.config", typ: typeSecret, null: true, dynamic: true, sensitive: true,
		doc: "The login module of a mechanism, with its users. Set it with the prefix listener.name.NAME.MECHANISM."},
	{name: "sasl.mechanism.controller.protocol", typ: typeString, def: "GSSAPI",
		doc: "The same as sasl.mechanism.inter.broker.protocol, for the listener in controller.listener.names."},
	{name: "sasl.mechanism.inter.broker.protocol", typ: typeString, def: "GSSAPI", dynamic: true,
		doc: "Whose sasl.jaas.config has the user name and password that brokers show each other. A broker reads them " +
			"only at its start."},
	{name: "sasl.oauthbearer.allow.unverified.issuer", typ: typeBoolean, def: "false", lenient: true,
		doc: "Whether the broker starts without sasl.oauthbearer.expected.issuer, and then accepts tokens of any issuer."},
	{name: "sasl.oauthbearer.clock.skew.seconds", typ: typeInt, def: "30",
		doc: "By how much the clock of the server that issues tokens can differ."},
	{name: "sasl.oauthbearer.expected.audience", typ: typeList, def: "",
		doc: "The audiences (aud) of which a token must name one. Kafka requires it with a JWKS URL; oncelog does not."},
	{name: "sasl.oauthbearer.expected.issuer", typ: typeString, null: true,
		doc: "The issuer (iss) that a token must name. It is required with a JWKS URL."},
	{name: "sasl.oauthbearer.jwks.endpoint.refresh.ms", typ: typeLong, def: "3600000",
		doc: "How often the keys that sign tokens are fetched again."},
	{name: "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", typ: typeLong, def: "10000",
		doc: "The least time between two attempts to fetch these keys."},
	{name: "sasl.oauthbearer.jwks.endpoint.url", typ: typeString, null: true,
		doc: "Where the keys are that sign tokens (JWKS): a URL with https:, http: or file:."},
	{name: "sasl.oauthbearer.scope.claim.name", typ: typeString, def: "scope",
		doc: "The claim of a token with its scopes. None of them may be empty or stand twice."},
	{name: "sasl.oauthbearer.sub.claim.name", typ: typeString, def: "sub", doc: "The claim of a token that names the user."},
	{name: "sasl.server.callback.handler.class", typ: kmsg.ConfigTypeClass, null: true,
		doc: "For OAUTHBEARER: the class in Kafka that validates tokens, with or without a signature."},
	{name: "sasl.server.max.receive.size", typ: typeInt, def: "524288", doc: "The maximum size of a request before the client has logged in."},
	{name: "security.inter.broker.protocol", typ: typeString, def: "PLAINTEXT", check: oneOf(Plaintext, SSL, saslPlaintext, saslSSL),
		bind: func(s *Broker) any { return &s.InterBrokerProtocol },
		doc:  "How brokers connect to each other, unless inter.broker.listener.name is set."},
	{name: "ssl.allow.dn.changes", typ: typeBoolean, def: "false",
		doc: "Whether a new certificate of a listener may have another subject than the old one."},
	{name: "ssl.allow.san.changes", typ: typeBoolean, def: "false",
		doc: "Whether a new certificate of a listener may lack host names of the old one."},
	{name: "ssl.cipher.suites", typ: typeList, def: "", dynamic: true,
		doc: "The cipher suites for TLS 1.2. Those of TLS 1.3 are always enabled."},
	{name: "ssl.client.auth", typ: typeString, def: "none", dynamic: true, check: oneOf("required", "requested", "none"),
		doc: "Whether clients must show a certificate."},
	{name: "ssl.enabled.protocols", typ: typeList, def: "TLSv1.2,TLSv1.3", dynamic: true, doc: "The versions of TLS that are enabled."},
	{name: "ssl.endpoint.identification.algorithm", typ: typeString, def: "https", dynamic: true,
		doc: "Whether a broker checks the host name in the certificate of another broker. An empty value means no."},
	{name: "ssl.key.password", typ: typeSecret, null: true, dynamic: true, sensitive: true,
		doc: "The password of the private key. The default is that of the key store."},
	{name: "ssl.keystore.certificate.chain", typ: typeSecret, null: true, dynamic: true, sensitive: true,
		doc: "The certificate of the listener and those that lead to its CA, as PEM, instead of a key store."},
	{name: "ssl.keystore.key", typ: typeSecret, null: true, dynamic: true, sensitive: true,
		doc: "The private key of ssl.keystore.certificate.chain, as PEM."},
	{name: "ssl.keystore.location", typ: typeString, null: true, dynamic: true,
		doc: "The file with the certificate and the private key of the listener. The broker reads it again when it changes."},
	{name: "ssl.keystore.password", typ: typeSecret, null: true, dynamic: true, sensitive: true, doc: "The password of the key store."},
	{name: "ssl.keystore.type", typ: typeString, def: "JKS", dynamic: true, doc: "The format of the key store: PEM, PKCS12 or JKS."},
	{name: "ssl.principal.mapping.rules", typ: typeString, def: "DEFAULT",
		doc: "Rules that make a user name of the subject of a client's certificate, as RULE:pattern/replacement/[LU]."},
	{name: "ssl.truststore.certificates", typ: typeSecret, null: true, dynamic: true, sensitive: true,
		doc: "The trusted CA certificates as PEM, instead of a trust store."},
	{name: "ssl.truststore.location", typ: typeString, null: true, dynamic: true,
		doc: "The file with the CA certificates that the broker trusts. The default is those of the operating system."},
	{name: "ssl.truststore.password", typ: typeSecret, null: true, dynamic: true, sensitive: true, doc: "The password of the trust store."},
	{name: "ssl.truststore.type", typ: typeString, def: "JKS", dynamic: true, doc: "The format of the trust store: PEM, PKCS12 or JKS."},
}

// IsSecurityKey reports whether name, which may have the prefix of a listener, is a setting for TLS or SASL.
func IsSecurityKey(name string) bool {
	base, _ := auth.SplitName(name)
	return slices.ContainsFunc(securityKeys, func(k key[Broker]) bool { return k.name == base })
}
