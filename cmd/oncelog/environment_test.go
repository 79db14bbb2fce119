package main

import (
	"bufio"
	"encoding/json"
	"maps"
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
	saveFile(t, file, `a\\b`+"\r\n")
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

func TestListenersOfTheImage(t *testing.T) {
	for advertised, want := range map[string]string{
		"":                            "PLAINTEXT://:9092",
		"auto":                        "PLAINTEXT://:9092",
		"PLAINTEXT://localhost:9092":  "PLAINTEXT://:9092",
		"PLAINTEXT://localhost:19092": "PLAINTEXT://:19092,PLAINTEXT://:9092",
		"PLAINTEXT://broker:29092, HOST://localhost:9092": "PLAINTEXT://:29092,HOST://:9092",
		"IN://[::1]:1,OUT://x:2":                          "IN://:1,OUT://:2,IN://:9092",
	} {
		if got := imageListeners(advertised); got != want {
			t.Errorf("%q: %s, want %s", advertised, got, want)
		}
	}
}

func TestImageWaitsForAClusterOnlyIfOthersCanConnect(t *testing.T) {
	for voters, want := range map[string]string{"1@localhost:9094": "0", "1@127.0.0.1:9094": "0", "1@broker:9094": "", "": ""} {
		properties := map[string]string{"controller.quorum.voters": voters}
		imageDefaults(properties, "c")
		if got := properties[foundingWait]; got != want {
			t.Errorf("voters %q: %s=%q, want %q", voters, foundingWait, got, want)
		}
	}
}

func TestDevDoesNotWaitForACluster(t *testing.T) {
	properties, err := (&devFlags{brokers: 1}).devProperties(false)
	if err != nil || properties[foundingWait] != "0" {
		t.Errorf("%s=%q, %v; want 0", foundingWait, properties[foundingWait], err)
	}
}

func TestTopicsToCreate(t *testing.T) {
	properties := map[string]string{topicsSetting: "orders:3:1, users:1:2:compact,plain", "node.id": "1"}
	got, err := takeTopics(properties)
	if err != nil || len(got) != 3 || len(properties) != 1 {
		t.Fatalf("%v, %v, left %v", got, err, properties)
	}
	if t0 := got[0]; t0.Name != "orders" || t0.Partitions != 3 || t0.Replicas != 1 || t0.Configs != nil {
		t.Errorf("orders:3:1: %+v", t0)
	}
	if t1 := got[1]; t1.Replicas != 2 || t1.Configs["cleanup.policy"] != "compact" {
		t.Errorf("users:1:2:compact: %+v", t1)
	}
	for _, wrong := range []string{":1:1", "a:0:1", "a:x", "a:1:1:compact:more"} {
		if _, err := takeTopics(map[string]string{topicsSetting: wrong}); err == nil {
			t.Errorf("%s was accepted", wrong)
		}
	}
}

// oncelog serve --container starts with minimal settings, creates the topics in KAFKA_CREATE_TOPICS, logs the line that
// Testcontainers waits for, and reports ready.
func TestServeInAContainer(t *testing.T) {
	t.Setenv("KAFKA_CREATE_TOPICS", "orders:3:1:compact")
	t.Setenv("KAFKA_BROKER_ID", "7")
	cmd := command(t, "serve", "--container", "--http", "localhost:0", "-o", "json", "--set", "log.dirs="+t.TempDir(), "--set", "listeners=PLAINTEXT://localhost:0")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill() // an error means that it has ended already
		cmd.Wait()         // how it ended does not matter
	})
	said := bufio.NewScanner(out)
	var at banner
	if !said.Scan() || json.Unmarshal(said.Bytes(), &at) != nil {
		t.Fatalf("no banner: %q", said.Text())
	}
	if !said.Scan() || !strings.Contains(said.Text(), "[KafkaServer id=7] started, Transitioning from RECOVERY to RUNNING") {
		t.Errorf("the log says %q, and not what Testcontainers wait for", said.Text())
	}
	if code, out, errOut := execute(t, "", "topic", "describe", "orders", "-b", at.Bootstrap, "-o", "json"); code != exitOK || strings.Count(out, `"partition":`) != 3 {
		t.Errorf("topic orders: exit %d, %s%s", code, out, errOut)
	}
	if code, out, errOut := execute(t, "", "health", "--http", strings.TrimPrefix(at.HTTP, "http://")); code != exitOK || out != "ready\n" {
		t.Errorf("health: exit %d, %s%s", code, out, errOut)
	}
}
