package broker_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/scenario"
)

// recordFrom is the address of a fresh Apache Kafka whose responses are recorded. tools/kafka/up.sh starts it with the
// static settings of the one scenario that -run selects.
var recordFrom = flag.String("kafka", "", "host:port of a Kafka whose replies to the config scenarios are recorded")

// A performer sends the request of a step, and returns the formatted response.
//
// The steps of testdata/configs are requests about configs, with the responses of Apache Kafka 4.3.1:
//
//	static NAME=VALUE ...         server.properties, beside those of tools/kafka
//	create TOPIC NAME=VALUE ...   CreateTopics
//	describe KIND NAME CONFIG ... DescribeConfigs; the broker - is all of them, [] an empty list of configs
//	compare KIND NAME             the same, but only this broker's differences are recorded
//	alter KIND NAME OP ... | ...  IncrementalAlterConfigs: a=1 -a a+=1 a-=1 a=null, a?=1 for an unknown operation
//	validate KIND NAME OP ...     the same, with ValidateOnly
//	replace KIND NAME a=1 ...     AlterConfigs: these and no others
type performer func(t *testing.T, c *kgo.Client, request string) string

// kafkaStatic holds the configs from the server.properties of tools/kafka.
const kafkaStatic = "num.partitions=1 default.replication.factor=1 min.insync.replicas=1 auto.create.topics.enable=true log.retention.hours=168 " +
	"log.segment.bytes=1073741824 log.retention.check.interval.ms=300000 socket.request.max.bytes=104857600 node.id=1 process.roles=broker,controller " +
	"offsets.topic.replication.factor=1 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1 group.initial.rebalance.delay.ms=0 " +
	"num.network.threads=3 num.io.threads=8 num.recovery.threads.per.data.dir=2 socket.send.buffer.bytes=102400 socket.receive.buffer.bytes=102400 " +
	"share.coordinator.state.topic.replication.factor=1 share.coordinator.state.topic.min.isr=1"

// ownStatic lists the settings whose values must differ between the test's broker and Kafka.
var ownStatic = []string{"listeners", "log.dirs", "offsets.topic.num.partitions", "transaction.state.log.num.partitions",
	"share.coordinator.state.topic.num.partitions", "advertised.listeners",
	"inter.broker.listener.name", "listener.security.protocol.map", "controller.listener.names", "controller.quorum.voters"}

// staticOf returns the static broker settings for a scenario file: those of the Kafka that it was recorded from,
// overridden by the file's "static" lines.
func staticOf(steps []*scenario.Step) map[string]string {
	static := map[string]string{}
	settings := strings.Fields(kafkaStatic)
	for _, s := range steps {
		for line := range strings.Lines(s.Above) {
			if rest, ok := strings.CutPrefix(line, "static "); ok {
				settings = append(settings, strings.Fields(rest)...)
			}
		}
	}
	for _, pair := range settings {
		name, value, _ := strings.Cut(pair, "=")
		static[name] = value
	}
	return static
}

// oncelog's responses to the create, describe and alter requests in testdata/configs match those recorded from Apache
// Kafka, except for the differences that the files list.
func TestConfigScenarios(t *testing.T) {
	playScenarios(t, "testdata/configs/*.txt", perform)
}

// playScenarios replays the requests in the scenario files that match pattern against a new broker, and asserts that
// the responses are those in the files. With the -kafka flag it records the responses from Kafka instead. perform sends
// one request.
func playScenarios(t *testing.T, pattern string, perform performer) {
	scenario.Run(t, pattern, *broker.Golden || *recordFrom != "", func(t *testing.T, steps []*scenario.Step) {
		if *recordFrom != "" {
			recordScenario(t, steps, perform)
			return
		}
		synctest.Test(t, func(t *testing.T) { checkScenario(t, steps, perform) })
	})
}

// recordScenario sends each step's request to the Kafka that the -kafka flag names, and stores the reply as the step's
// recorded Kafka response.
func recordScenario(t *testing.T, steps []*scenario.Step, perform performer) {
	c, err := kgo.NewClient(kgo.SeedBrokers(*recordFrom))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, s := range steps {
		s.SetKafka(perform(t, c, s.Command))
		time.Sleep(scenarioPause) // Kafka responds before its broker has seen the change; the real sleep only happens while recording
	}
}

// scenarioPause is the time between two requests.
const scenarioPause = 300 * time.Millisecond

// checkScenario sends each step's request to a new oncelog broker, and stores the response in the step if it differs
// from the recorded one of Kafka. It does not itself fail on a difference.
func checkScenario(t *testing.T, steps []*scenario.Step, perform performer) {
	c := client(t, brokertest.Start(t, brokertest.Options{Properties: staticOf(steps)}))
	for _, s := range steps {
		answer := perform(t, c, s.Command)
		time.Sleep(scenarioPause) // in the bubble
		switch {
		case strings.HasPrefix(s.Command, "compare "):
			s.SetOwn(differences(s.Kafka(), answer))
		case answer == s.Kafka():
			s.SetOwn("")
		default:
			s.SetOwn(answer)
		}
	}
}

// perform sends the request that one line of a config scenario describes (create, describe, compare, alter, validate or
// replace), and returns the response as text.
func perform(t *testing.T, c *kgo.Client, request string) string {
	t.Helper()
	fields := strings.Fields(request)
	switch fields[0] {
	case "create":
		return createdBy(t, c, fields[1], fields[2:])
	case "describe", "compare":
		return describedBy(t, c, fields[1], fields[2], fields[3:])
	case "alter", "validate":
		return alteredBy(t, c, strings.TrimPrefix(request, fields[0]), fields[0] == "validate")
	case "replace":
		return replacedBy(t, c, fields[1], fields[2], fields[3:])
	}
	t.Fatalf("unknown request: %s", request)
	return ""
}

// differences compares two DescribeConfigs results, Kafka's and oncelog's own, each with one name=value line per
// setting. It returns one line for each added, changed or absent setting, ignoring those that must differ, such as
// listeners.
func differences(kafka, own string) string {
	byName := map[string]string{}
	for line := range strings.Lines(kafka) {
		name, _, _ := strings.Cut(line, "=")
		byName[name] = strings.TrimSpace(line)
	}
	var lines []string
	for line := range strings.Lines(own) {
		line = strings.TrimSpace(line)
		name, _, _ := strings.Cut(line, "=")
		if slices.Contains(ownStatic, name) {
			delete(byName, name)
			continue
		}
		if there, ok := byName[name]; !ok {
			lines = append(lines, "added "+line)
		} else if there != line {
			lines = append(lines, "other "+line)
		}
		delete(byName, name)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		lines = append(lines, "absent "+name)
	}
	return strings.Join(lines, "\n")
}

func answered[R kmsg.Response](t *testing.T, c *kgo.Client, r kmsg.Request, _ R) R {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	var to interface {
		Request(context.Context, kmsg.Request) (kmsg.Response, error)
	} = c
	if nodes := c.DiscoveredBrokers(); len(nodes) > 0 {
		to = nodes[0] // not split among brokers by the client
	} else if err := c.Ping(ctx); err != nil {
		t.Fatal(err)
	} else {
		to = c.DiscoveredBrokers()[0]
	}
	resp, err := to.Request(ctx, r)
	if err != nil {
		t.Fatalf("%T: %v", r, err)
	}
	return resp.(R)
}

// verdict returns "ok" for code 0, and otherwise the Kafka error's name and message.
func verdict(code int16, message *string) string {
	if code == 0 {
		return "ok"
	}
	text := "(null)"
	if message != nil {
		text = *message
	}
	return kerr.TypedErrorForCode(code).Message + ": " + text
}

func createdBy(t *testing.T, c *kgo.Client, name string, configs []string) string {
	t.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = 5000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, 1
	for _, pair := range configs {
		config := kmsg.NewCreateTopicsRequestTopicConfig()
		var value string
		config.Name, value, _ = strings.Cut(pair, "=")
		if value != "null" {
			config.Value = &value
		}
		topic.Configs = append(topic.Configs, config)
	}
	req.Topics = append(req.Topics, topic)
	resp := answered(t, c, req, new(kmsg.CreateTopicsResponse))
	reply := verdict(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	for _, made := range resp.Topics[0].Configs {
		if made.Source == int8(kmsg.ConfigSourceDefaultConfig) {
			continue
		}
		reply += fmt.Sprintf("\n%s=%s %s%s", made.Name, shown(made.Value), kmsg.ConfigSource(made.Source), flags(made.ReadOnly, made.IsSensitive, nil))
	}
	return reply
}

func kindOf(kind string) kmsg.ConfigResourceType {
	switch kind {
	case "topic":
		return kmsg.ConfigResourceTypeTopic
	case "broker":
		return kmsg.ConfigResourceTypeBroker
	}
	return kmsg.ConfigResourceTypeBrokerLogger
}

func shown(value *string) string {
	if value == nil {
		return "(null)"
	}
	return fmt.Sprintf("%q", *value)
}

func flags(readOnly, sensitive bool, documentation *string) (text string) {
	if readOnly {
		text += " read-only"
	}
	if sensitive {
		text += " sensitive"
	}
	if documentation != nil && *documentation == "" {
		text += " empty-doc"
	}
	return text
}

func describedBy(t *testing.T, c *kgo.Client, kind, name string, names []string) string {
	t.Helper()
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms, req.IncludeDocumentation = true, true
	resource := kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ResourceName, resource.ConfigNames = kindOf(kind), strings.TrimSuffix(name, "-"), names
	switch {
	case len(names) == 0:
		resource.ConfigNames = nil
	case names[0] == "[]":
		resource.ConfigNames = []string{}
	}
	req.Resources = append(req.Resources, resource)
	answer := answered(t, c, req, new(kmsg.DescribeConfigsResponse)).Resources[0]
	lines := []string{}
	if answer.ErrorCode != 0 || len(answer.Configs) == 0 {
		lines = append(lines, verdict(answer.ErrorCode, answer.ErrorMessage))
	}
	slices.SortFunc(answer.Configs, func(a, b kmsg.DescribeConfigsResponseResourceConfig) int { return strings.Compare(a.Name, b.Name) })
	for _, config := range answer.Configs {
		if config.Name != "errors.deadletterqueue.group.enable" { // of Kafka 4.4; see TestTopicConfigsAreThoseOfKafka
			lines = append(lines, describedLine(config))
		}
	}
	return strings.Join(lines, "\n")
}

func describedLine(config kmsg.DescribeConfigsResponseResourceConfig) string {
	line := fmt.Sprintf("%s=%s %s %s%s", config.Name, shown(config.Value), config.Source, config.ConfigType, flags(config.ReadOnly, config.IsSensitive, config.Documentation))
	for _, synonym := range config.ConfigSynonyms {
		line += fmt.Sprintf(" <- %s=%s %s", synonym.Name, shown(synonym.Value), synonym.Source)
	}
	return line
}

// op parses an IncrementalAlterConfigs operation: a=1 sets, -a deletes, a+=1 appends, a-=1 subtracts, a=null has a null
// value, and a?=1 has an unknown operation code.
func op(text string) kmsg.IncrementalAlterConfigsRequestResourceConfig {
	config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	if name, ok := strings.CutPrefix(text, "-"); ok {
		config.Name, config.Op = name, kmsg.IncrementalAlterConfigOpDelete
		return config
	}
	name, value, _ := strings.Cut(text, "=")
	config.Name = strings.TrimRight(name, "+-?")
	switch strings.TrimPrefix(name, config.Name) {
	case "+":
		config.Op = kmsg.IncrementalAlterConfigOpAppend
	case "-":
		config.Op = kmsg.IncrementalAlterConfigOpSubtract
	case "?":
		config.Op = 9
	}
	if value != "null" {
		config.Value = &value
	}
	return config
}

func alteredBy(t *testing.T, c *kgo.Client, text string, validateOnly bool) string {
	t.Helper()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = validateOnly
	for part := range strings.SplitSeq(text, "|") {
		fields := strings.Fields(part)
		resource := kmsg.NewIncrementalAlterConfigsRequestResource()
		resource.ResourceType, resource.ResourceName = kindOf(fields[0]), strings.TrimSuffix(fields[1], "-")
		for _, one := range fields[2:] {
			resource.Configs = append(resource.Configs, op(one))
		}
		req.Resources = append(req.Resources, resource)
	}
	var lines []string
	for _, answer := range answered(t, c, req, new(kmsg.IncrementalAlterConfigsResponse)).Resources {
		line := verdict(answer.ErrorCode, answer.ErrorMessage)
		if len(req.Resources) > 1 {
			line = answer.ResourceName + " " + line
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func replacedBy(t *testing.T, c *kgo.Client, kind, name string, configs []string) string {
	t.Helper()
	req := kmsg.NewPtrAlterConfigsRequest()
	resource := kmsg.NewAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kindOf(kind), strings.TrimSuffix(name, "-")
	for _, pair := range configs {
		config := kmsg.NewAlterConfigsRequestResourceConfig()
		var value string
		config.Name, value, _ = strings.Cut(pair, "=")
		if value != "null" {
			config.Value = &value
		}
		resource.Configs = append(resource.Configs, config)
	}
	req.Resources = append(req.Resources, resource)
	answer := answered(t, c, req, new(kmsg.AlterConfigsResponse)).Resources[0]
	return verdict(answer.ErrorCode, answer.ErrorMessage)
}
