package auth

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// handlers lists, by mechanism, Kafka's callback handler classes whose checks this package implements.
var handlers = map[string][]string{
	Plain:       {"PlainServerCallbackHandler"},
	ScramSHA256: {"ScramServerCallbackHandler"},
	ScramSHA512: {"ScramServerCallbackHandler"},
	OAuthBearer: {signedTokens, unsignedTokens},
}

// Kafka's classes that validate OAuth tokens.
const (
	signedTokens   = "OAuthBearerValidatorCallbackHandler"
	unsignedTokens = "OAuthBearerUnsecuredValidatorCallbackHandler"
)

const handlerClass = "sasl.server.callback.handler.class"

// classSettings lists the settings that name Java classes, with Kafka's own classes for each and a hint for the error
// message. This broker runs no classes but behaves like Kafka's own. Ignoring any other class could admit clients that
// it would reject.
var classSettings = map[string]struct {
	kafkas  []string
	instead string
}{
	"principal.builder.class":              {[]string{"DefaultKafkaPrincipalBuilder"}, "ssl.principal.mapping.rules makes user names of certificates"},
	"sasl.client.callback.handler.class":   {[]string{"SaslClientCallbackHandler", "OAuthBearerSaslClientCallbackHandler"}, ownLogin},
	"sasl.login.callback.handler.class":    {[]string{"OAuthBearerLoginCallbackHandler", "OAuthBearerUnsecuredLoginCallbackHandler"}, ownLogin},
	"sasl.login.class":                     {[]string{"DefaultLogin", "OAuthBearerRefreshingLogin"}, ownLogin},
	"sasl.oauthbearer.jwt.retriever.class": {[]string{"DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "FileJwtRetriever", "JwtBearerJwtRetriever"}, ownLogin},
	"sasl.oauthbearer.jwt.validator.class": {[]string{"DefaultJwtValidator", "BrokerJwtValidator"}, "the keys of sasl.oauthbearer.jwks.endpoint.url check tokens"},
	handlerClass:                           {slices.Concat(slices.Collect(maps.Values(handlers))...), "PLAIN takes the users of sasl.jaas.config, SCRAM those of the cluster, and OAUTHBEARER tokens that the keys of sasl.oauthbearer.jwks.endpoint.url signed"},
	"security.providers":                   {nil, "remove it: key stores of the types PEM, PKCS12 and JKS are read without it"},
	"ssl.engine.factory.class":             {[]string{"DefaultSslEngineFactory"}, "set ssl.keystore.location and ssl.truststore.location"},
}

const ownLogin = "brokers log in to each other with username= and password= of sasl.jaas.config"

// CheckClasses returns an error that lists each security setting in values, global or listener-specific, that names a
// Java class other than Kafka's own.
func CheckClasses(values map[string]string) error {
	var all []error
	for _, name := range slices.Sorted(maps.Keys(values)) {
		setting, _ := SplitName(name)
		c, isClass := classSettings[setting]
		if class := strings.TrimSpace(values[name]); isClass && class != "" && !isKafkaClass(class, c.kafkas) {
			all = append(all, fmt.Errorf("%s: %s cannot run here; %s", name, class, c.instead))
		}
	}
	return errors.Join(all...)
}

// isKafkaClass reports whether class is one of Kafka's security classes with one of the given short names. The subpackage
// is ignored, because some classes have moved.
func isKafkaClass(class string, names []string) bool {
	return strings.HasPrefix(class, "org.apache.kafka.common.security.") && slices.Contains(names, shortClass(class))
}

func shortClass(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

// checkModules returns an error if the login module or the server callback handler that is configured for mechanism is
// not Kafka's standard one, whose behavior this package implements.
func checkModules(s Settings, mechanism string) error {
	if _, err := jaasOptions(s, mechanism); err != nil {
		return err
	}
	class, _ := s.own(strings.ToLower(mechanism) + "." + handlerClass)
	if class != "" && !isKafkaClass(class, handlers[mechanism]) {
		return fmt.Errorf("%s: %s cannot run here; %s", handlerClass, class, classSettings[handlerClass].instead)
	}
	return nil
}
