package serve

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/manual"
	"github.com/oncelog/oncelog/internal/spelling"
)

// renamed maps environment variables of popular Kafka images to their equivalents here.
var renamed = map[string]string{
	"KAFKA_KRAFT_CLUSTER_ID": "KAFKA_CLUSTER_ID", // Bitnami
}

// ofLinks matches the variables with which Docker links and Kubernetes describe a neighboring service named kafka. They
// are not settings.
var ofLinks = lazy.Regexp(`^KAFKA_(PORT|PORT_\d+_(TCP|UDP)(_ADDR|_PORT|_PROTO)?|SERVICE_HOST|SERVICE_PORT(_\w+)?|NAME)$`)

// ofBitnami maps the unsupported variables of Bitnami's image for certificates and users to the variables to use instead.
var ofBitnami = map[string]string{
	"KAFKA_CLIENT_USERS":          jaasVariable,
	"KAFKA_CLIENT_PASSWORDS":      jaasVariable,
	"KAFKA_BROKER_USER":           jaasVariable,
	"KAFKA_BROKER_PASSWORD":       jaasVariable,
	"KAFKA_INTER_BROKER_USER":     jaasVariable,
	"KAFKA_INTER_BROKER_PASSWORD": jaasVariable,
	"KAFKA_CONTROLLER_USER":       jaasVariable,
	"KAFKA_CONTROLLER_PASSWORD":   jaasVariable,
	"KAFKA_TLS_TYPE":              "KAFKA_SSL_KEYSTORE_TYPE",
	"KAFKA_TLS_CLIENT_AUTH":       "KAFKA_SSL_CLIENT_AUTH",
	"KAFKA_TLS_TRUSTSTORE_FILE":   "KAFKA_SSL_TRUSTSTORE_LOCATION",
	"KAFKA_CERTIFICATE_PASSWORD":  "KAFKA_SSL_KEYSTORE_PASSWORD",
}

// bitnamiListeners restores the underscore in listener names, which was converted to a dot.
var bitnamiListeners = strings.NewReplacer("listener.name.sasl.ssl.", "listener.name.sasl_ssl.", "listener.name.sasl.plaintext.", "listener.name.sasl_plaintext.")

const jaasVariable = "KAFKA_LISTENER_NAME_..._PLAIN_SASL_JAAS_CONFIG"

// environmentProperties returns the broker settings in the environment variables of the images of Apache Kafka,
// Confluent, Bitnami (KAFKA_CFG_*) and wurstmeister. These images write the values to a properties file, where a
// backslash is an escape character; if asImage is set, the values are unescaped in the same way.
func environmentProperties(environ []string, asImage bool) (map[string]string, error) {
	given := make(map[string]string)
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "KAFKA_") && strings.Contains(value, "_{") && strings.Contains(value, "_COMMAND}") {
			return nil, cli.Usage("%s: the commands of wurstmeister's image are not supported; write the value itself", name)
		}
		if asImage {
			value = unescapeVariable(value)
		}
		given[name] = value
	}
	linked := strings.Contains(given["KAFKA_PORT"], "://")
	var own, others []string // own takes precedence over variables of other images
	for _, name := range slices.Sorted(maps.Keys(given)) {
		value := given[name]
		instead := ofBitnami[strings.TrimSuffix(name, "_FILE")]
		if name == "KAFKA_TLS_TRUSTSTORE_FILE" {
			instead = ofBitnami[name]
		}
		bitnami, isBitnami := strings.CutPrefix(name, "KAFKA_CFG_")
		switch {
		case instead != "" && value != "":
			return nil, cli.Usage("%s is not supported; use %s (see %s)", name, instead, manual.URL+"reference/security.md")
		case linked && ofLinks().MatchString(name):
		case isBitnami:
			others = append(others, "KAFKA_"+bitnami+"="+value)
		case renamed[name] != "":
			others = append(others, renamed[name]+"="+value)
		default:
			own = append(own, name+"="+value)
		}
	}
	properties := map[string]string{}
	for name, value := range broker.EnvProperties(others) {
		properties[bitnamiListeners.Replace(name)] = value
	}
	maps.Copy(properties, broker.EnvProperties(own))
	advertiseHost(properties)
	if err := takeStoreFiles(properties, asImage); err != nil {
		return nil, cli.Usage("%w", err)
	}
	if allowed := given["ALLOW_PLAINTEXT_LISTENER"]; strings.EqualFold(allowed, "no") || strings.EqualFold(allowed, "false") {
		listeners := "," + strings.ReplaceAll(cmp.Or(properties["listeners"], "PLAINTEXT://"), " ", "")
		if strings.Contains(listeners, ",PLAINTEXT://") {
			return nil, cli.Usage("ALLOW_PLAINTEXT_LISTENER=%s, but a listener is PLAINTEXT; set KAFKA_LISTENERS, or remove the variable", allowed)
		}
	}
	return properties, nil
}

// unescapeVariable resolves the backslash escapes and line continuations in value, as in a properties file; JAAS values
// use them. It returns a value unchanged if it has no backslash or does not parse as one property.
func unescapeVariable(value string) string {
	const name = "value"
	if !strings.Contains(value, `\`) {
		return value
	}
	read, err := broker.ReadProperties(strings.NewReader(name + "=" + value))
	if err != nil || len(read) != 1 {
		return value
	}
	return read[name]
}

// advertiseHost replaces advertised.host.name and advertised.port, which wurstmeister's image uses, with
// advertised.listeners in properties. As in that image, an existing advertised.listeners takes precedence.
func advertiseHost(properties map[string]string) {
	host, port := properties["advertised.host.name"], properties["advertised.port"]
	if host == "" {
		return
	}
	delete(properties, "advertised.host.name")
	delete(properties, "advertised.port")
	setDefault(properties, "advertised.listeners", "PLAINTEXT://"+net.JoinHostPort(host, cmp.Or(port, imagePort)))
}

// replaced maps obsolete Kafka settings to their replacements.
var replaced = map[string]string{
	"port":                 "listeners, such as PLAINTEXT://:9092",
	"host.name":            "listeners, such as PLAINTEXT://host:9092",
	"advertised.host.name": "advertised.listeners, such as PLAINTEXT://host:9092",
	"advertised.port":      "advertised.listeners, such as PLAINTEXT://host:9092",
}

// decisive lists the settings without which clients reach the wrong broker, or none.
var decisive = []string{"advertised.listeners", "controller.listener.names", "controller.quorum.voters", "listener.security.protocol.map", "listeners"}

// checkDecisive returns a usage error for a setting that affects where clients connect but would be ignored: a
// controller-only role, an obsolete listener setting without its replacement, or a misspelled one. Other ignored
// settings only cause a warning elsewhere.
func checkDecisive(properties map[string]string) error {
	if strings.TrimSpace(properties["process.roles"]) == "controller" {
		return cli.Usage("process.roles=controller is not supported, because every broker is also a controller; " +
			"start only the brokers, each with a listener of controller.listener.names, and name them in controller.quorum.voters")
	}
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		if instead := replaced[name]; instead != "" {
			newer, _, _ := strings.Cut(instead, ",")
			if properties[newer] != "" {
				continue
			}
			return cli.Usage("%s is not supported: use %s", name, instead)
		}
		if meant := spelling.Nearest(name, slices.Values(decisive)); meant != "" && meant != name {
			return cli.Usage("unknown setting %s; did you mean %s?", name, meant)
		}
	}
	return nil
}
