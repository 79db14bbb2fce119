package cluster

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ConfigRules gives access to the broker's table of configurations. Its methods must be pure and must not block,
// because they run while a metadata change is being decided.
type ConfigRules interface {
	// Validate checks all dynamic values that a resource would have.
	// Errors: INVALID_CONFIG.
	Validate(r Resource, values map[string]string) error
	// List reports whether a configuration is a list, and returns the value that applies if the resource sets none.
	List(r Resource, name string) (value string, ok bool)
}

// noRules is the default ConfigRules. It accepts all values and knows no lists.
type noRules struct{}

func (noRules) Validate(Resource, map[string]string) error { return nil }
func (noRules) List(Resource, string) (string, bool)       { return "", false }

// A ConfigOpKind is the type of a ConfigOp, with Kafka's numbers (KIP-339).
type ConfigOpKind int8

// Kinds of operations. Source: org.apache.kafka.clients.admin.AlterConfigOp.OpType.
const (
	OpSet      ConfigOpKind = 0
	OpDelete   ConfigOpKind = 1
	OpAppend   ConfigOpKind = 2
	OpSubtract ConfigOpKind = 3
)

// A ConfigOp changes one configuration.
type ConfigOp struct {
	Name  string
	Kind  ConfigOpKind
	Value *string // nil only for OpDelete
}

// decideConfigs applies ops to a copy of the dynamic configurations of r, validates the result, and returns the command
// that makes the change, or none if nothing changes.
//
// Errors: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST, INVALID_CONFIG. Source:
// KIP-339, org.apache.kafka.controller.ConfigurationControlManager.
func decideConfigs(img *Image, rules ConfigRules, r Resource, ops []ConfigOp) ([]command, error) {
	if err := checkResource(img, r); err != nil {
		return nil, err
	}
	before, _ := img.Configs(r)
	after := merged(before, nil)
	seen := map[string]bool{}
	for _, op := range ops {
		if seen[op.Name] {
			return nil, fmt.Errorf("configuration %s is named twice: %w", op.Name, kerr.InvalidRequest)
		}
		seen[op.Name] = true
		if err := op.apply(rules, r, after); err != nil {
			return nil, err
		}
	}
	return decideValues(rules, r, before, after)
}

// decideReplaced returns the command that replaces all dynamic configurations of r with values, or none if nothing changes.
//
// Errors: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST, INVALID_CONFIG.
func decideReplaced(img *Image, rules ConfigRules, r Resource, values map[string]string) ([]command, error) {
	if err := checkResource(img, r); err != nil {
		return nil, err
	}
	before, _ := img.Configs(r)
	return decideValues(rules, r, before, values)
}

// decideValues validates after, the complete new configurations of r, and returns the command that changes before into
// after, or none if they are equal. It also rejects a value that is too long for a protocol string, which a list may
// have become.
func decideValues(rules ConfigRules, r Resource, before, after map[string]string) ([]command, error) {
	change := difference(before, after)
	for _, value := range change {
		if value != nil && len(*value) > math.MaxInt16 {
			return nil, kafkaError(kerr.InvalidConfig,
				"The configuration value cannot be added because it exceeds the maximum value size of %d bytes.", math.MaxInt16)
		}
	}
	if err := rules.Validate(r, after); err != nil {
		return nil, err
	}
	if len(change) == 0 {
		return nil, nil
	}
	return []command{{SetConfigs: &setConfigs{Resource: r, Values: change}}}, nil
}

func checkResource(img *Image, r Resource) error {
	switch r.Type {
	case TopicResource:
		if _, ok := img.Topic(r.Name); !ok {
			return kafkaError(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", r.Name)
		}
	case BrokerResource:
		if r.Name == "" {
			return nil
		}
		id, err := strconv.ParseInt(r.Name, 10, 32)
		if err != nil {
			return fmt.Errorf("broker name must be a number or empty, not %q: %w", r.Name, kerr.InvalidRequest)
		}
		if _, ok := img.Broker(int32(id)); !ok {
			return fmt.Errorf("broker %d is not registered: %w", id, kerr.InvalidRequest)
		}
	case GroupResource: // a group may be configured before it has members
	default:
		return fmt.Errorf("resource type %d has no dynamic configurations: %w", r.Type, kerr.InvalidRequest)
	}
	return nil
}

// apply applies the operation (set, delete, append or subtract) to values in place. It returns an error for an invalid operation.
func (op ConfigOp) apply(rules ConfigRules, r Resource, values map[string]string) error {
	if op.Name == "" && r.Type == BrokerResource {
		return fmt.Errorf("configuration without a name: %w", kerr.InvalidRequest)
	}
	if op.Kind == OpDelete {
		delete(values, op.Name)
		return nil
	}
	if op.Value == nil {
		return kafkaError(kerr.InvalidRequest, "Null value not supported for : %s", op.Name)
	}
	if op.Kind == OpSet {
		values[op.Name] = *op.Value
		return nil
	}
	if op.Kind != OpAppend && op.Kind != OpSubtract {
		return fmt.Errorf("operation %d on %s is unknown: %w", op.Kind, op.Name, kerr.InvalidRequest)
	}
	fallback, ok := rules.List(r, op.Name)
	if !ok {
		return notAList(r, op)
	}
	have, ok := values[op.Name]
	if !ok {
		have = fallback
	}
	values[op.Name] = editList(have, *op.Value, op.Kind == OpAppend)
	return nil
}

// kafkaError returns an error that wraps the Kafka error code with a formatted message for the client, usually in
// Kafka's own wording.
func kafkaError(code *kerr.Error, format string, args ...any) error {
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), code)
}

// notAList returns the INVALID_CONFIG error, in Kafka's wording, for an append or subtract on a configuration that is not a list.
func notAList(r Resource, op ConfigOp) error {
	word := map[ConfigOpKind]string{OpAppend: "append", OpSubtract: "subtract"}[op.Kind]
	if r.Type == BrokerResource {
		return kafkaError(kerr.InvalidConfig, "Config value %s is not allowed for config key: %s", word, op.Name)
	}
	return kafkaError(kerr.InvalidConfig, "Can't %s to key %s because its type is not LIST.", strings.ToUpper(word), op.Name)
}

// editList returns the comma-separated list with the missing elements of change appended if add is true, or with the
// elements of change removed otherwise.
func editList(list, change string, add bool) string {
	elements, count := splitList(list), map[string]int{}
	if !add {
		for _, e := range splitList(change) {
			count[e]++
		}
		return strings.Join(slices.DeleteFunc(elements, func(e string) bool {
			count[e]--
			return count[e] >= 0
		}), ",")
	}
	for _, e := range elements {
		count[e]++
	}
	for _, e := range splitList(change) {
		if count[e]++; count[e] == 1 {
			elements = append(elements, e)
		}
	}
	return strings.Join(elements, ",")
}

func splitList(list string) []string {
	var elements []string
	for e := range strings.SplitSeq(list, ",") {
		if e = strings.TrimSpace(e); e != "" {
			elements = append(elements, e)
		}
	}
	return elements
}

// difference returns the entries that must be changed to transform before into after. A nil value means that the key is removed.
func difference[V comparable](before, after map[string]V) map[string]*V {
	change := map[string]*V{}
	for name := range before {
		if _, ok := after[name]; !ok {
			change[name] = nil
		}
	}
	for name, value := range after {
		if have, ok := before[name]; !ok || have != value {
			change[name] = &value
		}
	}
	return change
}
