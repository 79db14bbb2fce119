package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

const (
	plainLogin = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	logIn      = "sasl.mechanism=PLAIN\nsasl.jaas.config=" + plainLogin + "username=\"alice\" password=\"wonder\";\n"
	withTLS    = "security.protocol=SSL\nssl.endpoint.identification.algorithm=\nssl.truststore.location=FOLDER/trust.jks\nssl.truststore.password=changeit\n" +
		"ssl.keystore.location=FOLDER/cafirst.jks\nssl.keystore.password=changeit\n"
)

// examples holds the broker settings from the Compose files of popular images and from Strimzi. The test replaces the
// port and directory placeholders; PORT1 is for clients.
var examples = map[string]struct {
	variables []string
	file      string // server.properties
	client    string // client properties
	refused   string // the expected error, if the broker must not start
}{
	"Apache Kafka, plaintext": {variables: []string{
		"KAFKA_NODE_ID=1", "KAFKA_PROCESS_ROLES=broker,controller", "KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:PORT3", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
		"KAFKA_LISTENERS=CONTROLLER://localhost:PORT3,HOST://localhost:PORT1,PLAINTEXT://localhost:PORT2", "KAFKA_INTER_BROKER_LISTENER_NAME=PLAINTEXT",
		"KAFKA_ADVERTISED_LISTENERS=HOST://localhost:PORT1,PLAINTEXT://localhost:PORT2", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT",
	}},
	"Apache Kafka, TLS": {client: withTLS, variables: []string{
		"KAFKA_LISTENERS=SSL://localhost:PORT1,CONTROLLER://localhost:PORT3,SSL-INTERNAL://localhost:PORT2", "KAFKA_INTER_BROKER_LISTENER_NAME=SSL-INTERNAL",
		"KAFKA_ADVERTISED_LISTENERS=SSL://localhost:PORT1,SSL-INTERNAL://localhost:PORT2", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=SSL:SSL,CONTROLLER:PLAINTEXT,SSL-INTERNAL:SSL",
		"KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER", "KAFKA_SECURITY_PROTOCOL=SSL", "KAFKA_SSL_CLIENT_AUTH=required", "KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=",
		"KAFKA_SSL_KEYSTORE_FILENAME=../../..FOLDER/cafirst.jks", "KAFKA_SSL_KEYSTORE_CREDENTIALS=../../..FOLDER/password", "KAFKA_SSL_KEY_CREDENTIALS=../../..FOLDER/password",
		"KAFKA_SSL_TRUSTSTORE_FILENAME=../../..FOLDER/trust.jks", "KAFKA_SSL_TRUSTSTORE_CREDENTIALS=../../..FOLDER/password",
	}},
	"Apache Kafka, logins": {client: "security.protocol=SASL_PLAINTEXT\n" + logIn, variables: []string{
		"KAFKA_LISTENERS=CONTROLLER://localhost:PORT3,OUTSIDE://localhost:PORT1,SASL_PLAINTEXT://localhost:PORT2", "KAFKA_INTER_BROKER_LISTENER_NAME=SASL_PLAINTEXT",
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,OUTSIDE:SASL_PLAINTEXT", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
		"KAFKA_SASL_ENABLED_MECHANISMS=PLAIN", "KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN", "KAFKA_OPTS=-Xmx1g -Djava.security.auth.login.config=FOLDER/jaas.conf -Duser.timezone=UTC",
	}},
	"Apache Kafka, controller alone": {refused: "process.roles=controller is not supported", variables: []string{
		"KAFKA_PROCESS_ROLES=controller", "KAFKA_LISTENERS=CONTROLLER://localhost:PORT3", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
	}},
	"Confluent": {client: "security.protocol=SASL_PLAINTEXT\n" + logIn, variables: []string{
		"KAFKA_BROKER_ID=1", "KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181", "KAFKA_LISTENERS=PLAINTEXT://localhost:PORT2,INTERNAL://localhost:PORT1", "KAFKA_JMX_PORT=9101",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:PORT2,INTERNAL://localhost:PORT1", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT",
		"KAFKA_LISTENER_NAME_INTERNAL_SASL_ENABLED_MECHANISMS=PLAIN", "KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR=1",
		"KAFKA_LISTENER_NAME_INTERNAL_PLAIN_SASL_JAAS_CONFIG=" + plainLogin + "\\\nusername=\"admin\" \\\npassword=\"a\" \\\nuser_alice=\"wonder\";\n",
	}},
	"Bitnami": {variables: []string{
		"ALLOW_PLAINTEXT_LISTENER=yes", "KAFKA_CFG_NODE_ID=0", "KAFKA_CFG_PROCESS_ROLES=controller,broker", "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@localhost:PORT3",
		"KAFKA_CFG_LISTENERS=PLAINTEXT://localhost:PORT1,CONTROLLER://localhost:PORT3", "KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://:PORT1",
		"KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER", "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
	}},
	"Bitnami, logins": {refused: "KAFKA_CLIENT_PASSWORDS is not supported; use KAFKA_LISTENER_NAME", variables: []string{
		"KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://localhost:PORT1", "KAFKA_CLIENT_USERS=alice", "KAFKA_CLIENT_PASSWORDS=wonder",
	}},
	"wurstmeister": {variables: []string{
		"KAFKA_PORT=9092", "KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181", "KAFKA_CREATE_TOPICS=orders:1:1", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT",
		"KAFKA_LISTENERS=INSIDE://localhost:PORT2,OUTSIDE://localhost:PORT1", "KAFKA_ADVERTISED_LISTENERS=INSIDE://:PORT2,OUTSIDE://localhost:PORT1", "KAFKA_INTER_BROKER_LISTENER_NAME=INSIDE",
	}},
	"wurstmeister, swarm": {refused: "KAFKA_ADVERTISED_LISTENERS: the commands of wurstmeister's image are not supported", variables: []string{
		"KAFKA_LISTENERS=OUTSIDE://localhost:PORT1", "KAFKA_ADVERTISED_LISTENERS=OUTSIDE://_{HOSTNAME_COMMAND}:PORT1", "HOSTNAME_COMMAND=hostname",
	}},
	"Strimzi": {client: withTLS, variables: []string{"CERTS_STORE_PASSWORD=changeit"}, file: `node.id=0
process.roles=broker,controller
controller.listener.names=CONTROLPLANE-9090
controller.quorum.voters=0@localhost:PORT3
listeners=CONTROLPLANE-9090://localhost:PORT3,REPLICATION-9091://localhost:PORT2,TLS-9093://localhost:PORT1
advertised.listeners=CONTROLPLANE-9090://localhost:PORT3,REPLICATION-9091://localhost:PORT2,TLS-9093://localhost:PORT1
listener.security.protocol.map=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL,TLS-9093:SSL
inter.broker.listener.name=REPLICATION-9091
sasl.enabled.mechanisms=
ssl.endpoint.identification.algorithm=HTTPS
config.providers=strimzienv,strimzidir
config.providers.strimzienv.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
config.providers.strimzienv.param.allowlist.pattern=.*
config.providers.strimzidir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
config.providers.strimzidir.param.allowed.paths=FOLDER
broker.rack=${strimzidir:FOLDER:rack.id}
ssl.keystore.location=FOLDER/server.p12
ssl.keystore.password=${strimzienv:CERTS_STORE_PASSWORD}
ssl.keystore.type=PKCS12
ssl.truststore.location=FOLDER/trust.p12
ssl.truststore.password=${strimzienv:CERTS_STORE_PASSWORD}
ssl.truststore.type=PKCS12
listener.name.controlplane-9090.ssl.client.auth=required
listener.name.replication-9091.ssl.client.auth=required
listener.name.tls-9093.ssl.client.auth=required
`},
	"Strimzi, secrets of Kubernetes": {refused: "io.strimzi.kafka.KubernetesSecretConfigProvider is not supported; store the values in files", file: `listeners=TLS-9093://localhost:PORT1
config.providers=strimzisecrets
config.providers.strimzisecrets.class=io.strimzi.kafka.KubernetesSecretConfigProvider
ssl.keystore.key=${strimzisecrets:kafka/broker-0:broker-0.key}
`},
}

// With the example configurations of Apache Kafka, Confluent, Bitnami, wurstmeister and Strimzi, oncelog serve
// --container either starts and serves their clients, or fails with an error that names the unsupported setting.
func TestExamplesOfOthersStart(t *testing.T) {
	folder := t.TempDir()
	for _, name := range []string{"cafirst.jks", "trust.jks", "server.p12", "trust.p12"} {
		content, err := os.ReadFile(filepath.Join("../../../internal/auth/testdata", name))
		if err != nil {
			t.Fatal(err)
		}
		saveFile(t, filepath.Join(folder, name), string(content))
	}
	saveFile(t, filepath.Join(folder, "password"), "changeit\n")
	saveFile(t, filepath.Join(folder, "rack.id"), "zone-a")
	saveFile(t, filepath.Join(folder, "jaas.conf"), "KafkaServer {\n  "+plainLogin+"\n  username=\"admin\" password=\"a\"\n  user_admin=\"a\"\n  user_alice=\"wonder\";\n};\n")
	for name, example := range sweep.Map("Confluent", examples) {
		t.Run(name, func(t *testing.T) {
			ports := freePorts(t, 3)
			own := strings.NewReplacer("FOLDER", folder, "PORT1", fmt.Sprint(ports[0]), "PORT2", fmt.Sprint(ports[1]), "PORT3", fmt.Sprint(ports[2]))
			for _, variable := range append(example.variables, "CLUSTER_ID=examples") {
				key, value, _ := strings.Cut(own.Replace(variable), "=")
				t.Setenv(key, value)
			}
			data := filepath.Join(folder, strings.ReplaceAll(name, ",", "")) // log.dirs is a list, and t.TempDir would keep the comma
			args := []string{"serve", "--container", "--http", "localhost:0", "--set", "log.dirs=" + data}
			if example.file != "" {
				file := filepath.Join(t.TempDir(), "server.properties")
				saveFile(t, file, own.Replace(example.file))
				args = append(args, "-c", file)
			}
			if example.refused != "" {
				if code, _, errOut := execute(t, "", args...); code != cli.ExitUsage || !strings.Contains(errOut, example.refused) {
					t.Errorf("exit %d, %s; want %s", code, errOut, example.refused)
				}
				return
			}
			p := start(t, args...)
			defer p.end()
			client := filepath.Join(t.TempDir(), "client.properties")
			saveFile(t, client, own.Replace(example.client))
			bootstrap := own.Replace("localhost:PORT1")
			if code, out, errOut := execute(t, "a\n", "produce", "greetings", "-b", bootstrap, "--command-config", client); code != cli.ExitOK {
				t.Errorf("produce: exit %d, %s%s; the broker said %s", code, out, errOut, p.errs)
			}
			const alone = "this broker is a cluster of its own"
			if got, want := strings.Contains(p.errs.String(), alone), os.Getenv("KAFKA_ZOOKEEPER_CONNECT") != ""; got != want {
				t.Errorf("the log contains %q: %t, want %t\n%s", alone, got, want, p.errs)
			}
			if log := p.errs.String(); strings.Contains(log, alone) && !strings.Contains(log, "KAFKA_CONTROLLER_LISTENER_NAMES") {
				t.Errorf("the warning does not name the controller listener:\n%s", log)
			}
			if example.client == "" {
				return
			}
			if code, _, _ := execute(t, "", "topic", "list", "-b", bootstrap, "--timeout", "2s"); code == cli.ExitOK {
				t.Error("a client without TLS and login got in")
			}
		})
	}
}

func saveFile(t *testing.T, name, content string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
