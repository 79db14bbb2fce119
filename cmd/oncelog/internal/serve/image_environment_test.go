package serve

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestVariablesOfPopularImages(t *testing.T) {
	for name, c := range map[string]struct {
		environ []string
		want    map[string]string
	}{
		"Apache Kafka and Confluent": {
			[]string{"KAFKA_NODE_ID=3", "KAFKA_LISTENERS=PLAINTEXT://:9092", "KAFKA_HEAP_OPTS=-Xmx1g", "HOME=/root"},
			map[string]string{"node.id": "3", "listeners": "PLAINTEXT://:9092"},
		},
		"Bitnami": {
			[]string{"ALLOW_PLAINTEXT_LISTENER=yes", "KAFKA_CFG_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093", "KAFKA_CFG_NODE_ID=0", "KAFKA_KRAFT_CLUSTER_ID=abc"},
			map[string]string{"listeners": "PLAINTEXT://:9092,CONTROLLER://:9093", "node.id": "0", "cluster.id": "abc"},
		},
		"Kafka's own name wins over Bitnami's": {
			[]string{"KAFKA_NUM_PARTITIONS=2", "KAFKA_CFG_NUM_PARTITIONS=3"},
			map[string]string{"num.partitions": "2"},
		},
		"wurstmeister": {
			[]string{"KAFKA_ADVERTISED_HOST_NAME=kafka.example", "KAFKA_CREATE_TOPICS=a:1:1"},
			map[string]string{"advertised.listeners": "PLAINTEXT://kafka.example:9092", "create.topics": "a:1:1"},
		},
		"values are lines of a properties file": {
			[]string{"KAFKA_A=x \\\n  y", `KAFKA_B=a\\b`, "KAFKA_C=x\ny"},
			map[string]string{"a": "x y", "b": `a\b`, "c": "x\ny"},
		},
		"a listener of Bitnami": {
			[]string{"KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=none"},
			map[string]string{"listener.name.sasl_ssl.ssl.client.auth": "none"},
		},
		"wurstmeister with a port": {
			[]string{"KAFKA_ADVERTISED_HOST_NAME=::1", "KAFKA_ADVERTISED_PORT=19092"},
			map[string]string{"advertised.listeners": "PLAINTEXT://[::1]:19092"},
		},
		"advertised.listeners wins over the host": {
			[]string{"KAFKA_ADVERTISED_HOST_NAME=a", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://b:9092"},
			map[string]string{"advertised.listeners": "PLAINTEXT://b:9092"},
		},
		"a Kubernetes service with the name kafka": {
			[]string{"KAFKA_PORT=tcp://10.0.0.1:9092", "KAFKA_PORT_9092_TCP=tcp://10.0.0.1:9092", "KAFKA_PORT_9092_TCP_ADDR=10.0.0.1", "KAFKA_SERVICE_HOST=10.0.0.1", "KAFKA_SERVICE_PORT=9092", "KAFKA_SERVICE_PORT_CLIENT=9092"},
			map[string]string{},
		},
	} {
		got, err := environmentProperties(c.environ, true)
		if err != nil || !maps.Equal(got, c.want) {
			t.Errorf("%s: %v, %v; want %v", name, got, err, c.want)
		}
	}
}

func TestPasswordsInFilesAreEscapedLikeVariables(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte(`a\\b`+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for asImage, want := range map[bool]string{true: `a\b`, false: `a\\b`} {
		got, err := environmentProperties([]string{"KAFKA_SSL_KEYSTORE_CREDENTIALS=../../.." + file}, asImage)
		if err != nil || got["ssl.keystore.password"] != want {
			t.Errorf("in the image: %v: %v, %v; want %s", asImage, got, err, want)
		}
	}
}

// environmentProperties or checkDecisive returns an error with advice for a container variable that, if ignored, would
// leave the broker unreachable or open to everyone. Harmless unknown settings pass.
func TestIgnoredListenersAndSecurityStopTheStart(t *testing.T) {
	for variable, want := range map[string]string{
		"ALLOW_PLAINTEXT_LISTENER=no":                 "a listener is PLAINTEXT",
		"KAFKA_CLIENT_USERS=alice":                    "KAFKA_CLIENT_USERS is not supported; use KAFKA_LISTENER_NAME",
		"KAFKA_TLS_TYPE=PEM":                          "use KAFKA_SSL_KEYSTORE_TYPE",
		"KAFKA_CLIENT_PASSWORDS_FILE=/run/x":          "KAFKA_CLIENT_PASSWORDS_FILE is not supported",
		"KAFKA_TLS_TRUSTSTORE_FILE=/a":                "use KAFKA_SSL_TRUSTSTORE_LOCATION",
		"KAFKA_SSL_KEYSTORE_CREDENTIALS=absent":       "KAFKA_SSL_KEYSTORE_CREDENTIALS: open /etc/kafka/secrets/absent",
		"KAFKA_PORT=9092":                             "port is not supported: use listeners, such as",
		"KAFKA_ADVERTISED_PORT=9092":                  "use advertised.listeners, such as",
		"KAFKA_LISTNERS=PLAINTEXT://:1":               "unknown setting listners; did you mean listeners?",
		"KAFKA_CFG_ADVERTISED_LISTENER=PLAINTEXT://a": "did you mean advertised.listeners?",
	} {
		properties, err := environmentProperties([]string{variable}, false)
		if err == nil {
			err = checkDecisive(properties)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", variable, err, want)
		}
	}
	if err := checkDecisive(map[string]string{"port": "9092", "listeners": "PLAINTEXT://:9092"}); err != nil {
		t.Errorf("an older setting beside the newer one: %v", err)
	}
	if err := checkDecisive(map[string]string{"listeners": "", "log.dirs": "", "rest.bootstrap.servers": "", "num.partitons": ""}); err != nil {
		t.Errorf("settings that may be ignored: %v", err)
	}
}
