// Package clientenv tells a program that oncelog starts where its brokers and its schema registry are.
package clientenv

// Placeholder stands for the brokers' addresses in the arguments of a program.
const Placeholder = "{brokers}"

// BrokerVariables are the environment variables from which programs and frameworks read their bootstrap servers.
var BrokerVariables = []string{
	"KAFKA_BOOTSTRAP_SERVERS", "BOOTSTRAP_SERVERS", "KAFKA_BROKERS", "KAFKA_BROKER", "ONCELOG_BROKERS",
	"SPRING_KAFKA_BOOTSTRAP_SERVERS", "SPRING_CLOUD_STREAM_KAFKA_BINDER_BROKERS",
	"QUARKUS_KAFKA_BOOTSTRAP_SERVERS", "QUARKUS_KAFKA_STREAMS_BOOTSTRAP_SERVERS", "MP_MESSAGING_CONNECTOR_SMALLRYE_KAFKA_BOOTSTRAP_SERVERS",
}

// RegistryVariables are the environment variables from which programs and frameworks read the URL of their schema registry.
var RegistryVariables = []string{
	"SCHEMA_REGISTRY_URL", "SPRING_KAFKA_PROPERTIES_SCHEMA_REGISTRY_URL", "MP_MESSAGING_CONNECTOR_SMALLRYE_KAFKA_SCHEMA_REGISTRY_URL",
}

// Of returns the variables for comma-separated brokers and, unless it is empty, the URL of a registry, as NAME=VALUE. One more
// keeps Python from buffering its output, which a kill would lose.
func Of(brokers, registry string) []string {
	all := []string{"PYTHONUNBUFFERED=1"}
	for _, name := range BrokerVariables {
		all = append(all, name+"="+brokers)
	}
	if registry == "" {
		return all
	}
	for _, name := range RegistryVariables {
		all = append(all, name+"="+registry)
	}
	return all
}
