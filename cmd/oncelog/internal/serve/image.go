package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/quorum"
	"github.com/oncelog/oncelog/internal/transient"
)

// The defaults of serve --container. The directory is the one that Confluent's image uses, and a volume in Apache Kafka's.
const (
	imageLogDirs = "/var/lib/kafka/data"
	imagePort    = "9092"
	imageHTTP    = ":10092"
)

// startedLine is the line that Testcontainers waits for in the log of a Kafka container: its Java and Go versions match
// the state transition, and its Python version the server.
const startedLine = "Kafka Server started: [KafkaServer id=%d] started, Transitioning from RECOVERY to RUNNING\n"

// imageDefaults adds the container image's defaults to properties, where they are not set. clusterID, if not empty, is
// the default of cluster.id.
func imageDefaults(properties map[string]string, clusterID string) {
	if properties["log.dirs"] == "" && properties["log.dir"] == "" {
		properties["log.dirs"] = imageLogDirs
	}
	if clusterID != "" {
		setDefault(properties, "cluster.id", clusterID)
	}
	setDefault(properties, "listeners", imageListeners(properties["advertised.listeners"]))
	keepEvents(properties)
	setDefault(properties, cli.ResetSetting, strconv.FormatBool(!restrictsClients(properties)))
	if voters := properties["controller.quorum.voters"]; strings.Contains(voters, "@localhost:") || strings.Contains(voters, "@127.0.0.1:") {
		setDefault(properties, quorum.FoundingWait, "0") // only brokers that share its network can connect
	}
}

// restrictsClients reports whether the broker has permissions, or a listener that requires a login
// or a certificate.
func restrictsClients(properties map[string]string) bool {
	return hasAuthorizer(properties) || slices.ContainsFunc(clientListeners(properties), func(l listener) bool {
		protocol, clientAuth := protocolOf(properties, l.name), auth.ForListener(properties, l.name).Get("ssl.client.auth")
		return strings.HasPrefix(protocol, "SASL") || usesTLS(protocol) && strings.EqualFold(clientAuth, "required")
	})
}

// imageClusterID is the default CLUSTER_ID of the image apache/kafka.
const imageClusterID = "5L6g3nShT-eMCtK--X86sw"

// setImageClusterID sets cluster.id for a broker with several voters, unless it has a value: to the id in the data
// directory of dirs, or else to imageClusterID. A single broker needs no id, and would wait for other brokers if it had one.
func setImageClusterID(properties map[string]string, dirs string) error {
	if properties["cluster.id"] != "" {
		return nil
	}
	dir, _, _ := strings.Cut(dirs, ",") // the broker uses only the first
	owner, _, err := broker.ReadFolder(strings.TrimSpace(dir))
	if err != nil {
		return withVolumeAdvice(startError(fmt.Errorf("log.dirs: %w", err)), dirs)
	}
	properties["cluster.id"] = cmp.Or(owner.ClusterID, imageClusterID)
	return nil
}

// imageListeners derives the listeners setting from advertised.listeners: as in Kafka's images, each advertised port on
// every interface. It always includes port 9092, to which another host port may be mapped; clients that connect there
// get the first advertised address.
func imageListeners(advertised string) string {
	var listeners []string
	first, hasPort := "PLAINTEXT", false
	for text := range strings.SplitSeq(advertised, ",") {
		name, address, ok := strings.Cut(strings.TrimSpace(text), "://")
		if !ok {
			continue // auto, or a value that the broker will reject
		}
		port := address[strings.LastIndex(address, ":")+1:]
		if len(listeners) == 0 {
			first = name
		}
		listeners = append(listeners, name+"://:"+port)
		hasPort = hasPort || port == imagePort
	}
	if !hasPort {
		listeners = append(listeners, first+"://:"+imagePort)
	}
	return strings.Join(listeners, ",")
}

// topicsSetting is the property that corresponds to KAFKA_CREATE_TOPICS of wurstmeister's image.
const topicsSetting = "create.topics"

// takeTopics removes create.topics from properties and returns the topics that it lists. Each is
// NAME:PARTITIONS:REPLICAS with an optional cleanup policy; the default separator is a comma.
func takeTopics(properties map[string]string) ([]broker.NewTopic, error) {
	list, separator := properties[topicsSetting], properties[topicsSetting+".separator"]
	delete(properties, topicsSetting)
	delete(properties, topicsSetting+".separator")
	if separator == "" {
		separator = ","
	}
	var topics []broker.NewTopic
	for text := range strings.SplitSeq(list, separator) {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		t, err := parseNewTopic(text)
		if err != nil {
			return nil, err
		}
		topics = append(topics, t)
	}
	return topics, nil
}

func parseNewTopic(text string) (broker.NewTopic, error) {
	wrong := cli.Usage("KAFKA_CREATE_TOPICS: %q must be NAME:PARTITIONS:REPLICAS, such as orders:3:1 or users:1:1:compact", text)
	fields := strings.Split(text, ":")
	if len(fields) > 4 || fields[0] == "" {
		return broker.NewTopic{}, wrong
	}
	t := broker.NewTopic{Name: fields[0]}
	for i, field := range fields[1:] {
		if i == 2 {
			t.Configs = map[string]string{"cleanup.policy": field}
			break
		}
		n, err := strconv.ParseInt(field, 10, 16)
		if err != nil || n < 1 {
			return t, wrong
		}
		if i == 0 {
			t.Partitions = int32(n)
		} else {
			t.Replicas = int16(n)
		}
	}
	return t, nil
}

// registrationTimeout is how long topic creation waits for the other brokers of a cluster to register, if a topic needs
// replicas on them.
const registrationTimeout = 30 * time.Second

// createTopics creates the topics of KAFKA_CREATE_TOPICS that do not exist yet. If several is set, the broker is part
// of a cluster, and createTopics retries until enough brokers have registered for the replication factor.
func createTopics(ctx context.Context, b *broker.Broker, topics []broker.NewTopic, several bool) error {
	ctx, cancel := context.WithTimeout(ctx, registrationTimeout)
	defer cancel()
	lacksBrokers := func(err error) bool { return several && errors.Is(err, kerr.InvalidReplicationFactor) }
	for _, t := range topics {
		if err := transient.RetryIf(ctx, lacksBrokers, func() error { return b.EnsureNewTopic(ctx, t) }); err != nil {
			return fmt.Errorf("create topic %s: %w", t.Name, err)
		}
	}
	return nil
}
