package settings

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/replication/cluster"
)

// This file rejects the values that key.parse reads and Kafka does not. Stored metadata can have such values, and they must
// keep their effect. So these checks reject only the values that a request changes. For properties, they cause a warning.

// javaDouble matches the numbers that Java's Double.parseDouble reads.
var javaDouble = lazy.Regexp(`^[-+]?(NaN|Infinity|((\d+\.?\d*|\.\d+)([eE][-+]?\d+)?|0[xX][[:xdigit:].]+[pP][-+]?\d+)[fFdD]?)$`)

// javaTrim removes what Java's String.trim does. Unlike strings.TrimSpace, it keeps spaces such as U+00A0.
func javaTrim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' })
}

// checkNew returns an error if parse reads value and Kafka does not. It leaves all other errors to parse.
//
// Errors: INVALID_CONFIG. Source: ConfigDef.parseType, ConfigDef.ValidList.
func (k *key[S]) checkNew(value string) error {
	v, err := k.parseExactly(value)
	if err != nil {
		if k.lenient {
			return err
		}
		return nil
	}
	text := javaTrim(value)
	elements := []string{text}
	if k.typ == typeList && text != "" {
		elements = strings.Split(text, ",")
	}
	isFreeText := k.check == nil && k.checkIfNew == nil && (k.typ == typeString || k.typ == typeSecret || k.typ == typeList)
	for _, element := range elements {
		element = javaTrim(element)
		if element == "" && k.typ == typeList && text != "" && !k.emptyElements {
			return kafkaerr.New(kerr.InvalidConfig, "Configuration '%s' values must not be empty.", k.name)
		}
		if !isFreeText && element != strings.TrimSpace(element) {
			return k.invalid(value, errors.New("it has a space that is not ASCII"))
		}
	}
	if k.typ == typeDouble && !javaDouble().MatchString(text) {
		return k.invalid(value, errNotDouble)
	}
	if k.checkIfNew != nil {
		if err := k.checkIfNew(v); err != nil {
			return k.invalid(value, err)
		}
	}
	return nil
}

// CheckRequested returns an error if Kafka would not let a request set values for target, although Rules.Validate allows them.
// stored holds the configs that target has. A value that equals the stored one is always allowed.
//
// Errors: INVALID_CONFIG for a topic or group, INVALID_REQUEST for a broker.
func (s *Broker) CheckRequested(target cluster.Resource, values, stored map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := values[name]
		if was, ok := stored[name]; ok && was == value {
			continue
		}
		var err error
		switch target.Type {
		case cluster.TopicResource:
			err = topicKeys.checkNew(name, value)
		case cluster.GroupResource:
			err = groupKeys.checkNew(name, value)
		default:
			one := target.Name != ""
			if err = cmp.Or(checkScope(name, one), s.checkNewDynamic(name, value, one), s.checkRelated(name, values)); err != nil {
				err = kafkaerr.New(kerr.InvalidRequest, "%v", err)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkNew calls checkNew of the named key. It leaves an unknown name to the caller.
func (t keyTable[S]) checkNew(name, value string) error {
	if k := t.byName[name]; k != nil {
		return k.checkNew(value)
	}
	return nil
}

// checkScope returns an error unless a request may set the named broker setting: for one broker if one is true, otherwise for all.
// Source: DynamicBrokerConfig.validateConfigs.
func checkScope(name string, one bool) error {
	base, ofListener := auth.SplitName(name)
	k := brokerKey(name)
	isSecurity := k != nil && k.dynamic && IsSecurityKey(name)
	isOfStore := strings.HasPrefix(name, "ssl.key") || strings.HasPrefix(name, "ssl.truststore.")
	isClusterWide := slices.Contains([]string{"max.connections", "max.connection.creation.rate", "num.network.threads"}, base)
	switch {
	case isSecurity && isOfStore:
		return kafkaerr.New(kerr.InvalidRequest,
			"These security configs can be dynamically updated only per-listener using the listener prefix: [%s]", name)
	case !one && (isSecurity || ofListener && !isClusterWide):
		return kafkaerr.New(kerr.InvalidRequest, "Cannot update these configs at default cluster level, broker id must be specified: [%s]", name)
	}
	return nil
}

// threadCounts lists the settings that one request can at most halve or double.
var threadCounts = []string{
	"background.threads", "log.cleaner.threads", "num.io.threads", "num.network.threads", "num.recovery.threads.per.data.dir",
	"num.replica.fetchers",
}

// checkNewDynamic is checkNew for a broker setting that a request sets, with the rules that Kafka does not apply to properties.
// one is true if the request is for this broker, and false if it is for all.
// Source: DynamicConfig.Broker.validate, DynamicThreadPool.validateReconfiguration, LogCleaner.validateReconfiguration.
func (s *Broker) checkNewDynamic(name, value string, one bool) error {
	k := brokerKey(name)
	if k != nil && k.isIgnoredIfStored() || slices.Contains(policies, name) {
		return errNotDynamic(name)
	}
	if k == nil || !k.dynamic {
		return nil
	}
	v, err := k.parse(value)
	if err != nil {
		return nil // Rules.Validate reports it
	}
	if list, ok := v.([]string); ok && len(slices.Compact(slices.Sorted(slices.Values(list)))) < len(list) {
		return kafkaerr.New(kerr.InvalidConfig, "Configuration '%s' values must not be duplicated.", k.name)
	}
	if name == "max.connection.creation.rate" && v == int64(0) {
		return k.invalid(value, atLeast(1)(v))
	}
	_, hasOwnValue := s.dynamicNode[name]
	if takesEffect := one || !hasOwnValue; takesEffect && slices.Contains(threadCounts, name) {
		current, err := strconv.ParseInt(strings.TrimSpace(cmp.Or(s.Values[name], k.def)), 10, 32)
		if n := v.(int64); err == nil && current > 0 && (n < current/2 || n > current*2) {
			return k.invalid(value, fmt.Errorf("a request can at most halve or double the current value %d", current))
		}
	}
	return k.checkNew(value)
}

// checkRelated validates values[name] for the broker settings whose limit depends on another setting, which values may change too.
// It leaves other errors to Rules.Validate. Source: KafkaConfig.validateValues, DynamicLogConfig.validateReconfiguration.
func (s *Broker) checkRelated(name string, values map[string]string) error {
	number := func(name, current string) (int64, bool) {
		n, err := strconv.ParseInt(javaTrim(cmp.Or(values[name], current)), 10, 64)
		return n, err == nil
	}
	n, isNumber := number(name, "")
	switch {
	case !isNumber:
	case name == "log.cleaner.dedupe.buffer.size":
		const key = "log.cleaner.threads"
		if threads, ok := number(key, cmp.Or(s.Values[key], brokerKey(key).def)); ok && threads > 0 && n/threads <= 1<<20 {
			return fmt.Errorf("%s must be more than 1 MiB for each of %s", name, key)
		}
	case name == "log.local.retention.ms":
		k := topicKeys.byName["retention.ms"]
		current, _, _ := s.topicDefault(k)
		if retention, ok := number("log.retention.ms", cmp.Or(current, k.def)); ok && retention >= 0 && (n == -1 || n > retention) {
			return fmt.Errorf("%s must not be longer than the retention of %d ms", name, retention)
		}
	}
	return nil
}

// Requestable returns a value with the same effect that a request can set for a config of a topic or group. It is for fixtures,
// which may contain every value that CheckTopic and CheckGroup accept.
func Requestable(name, value string) string {
	if k := topicKeys.byName[name]; k != nil {
		return k.requestable(value)
	}
	if k := groupKeys.byName[name]; k != nil {
		return k.requestable(value)
	}
	return value
}

func (k *key[S]) requestable(value string) string {
	if k.checkNew(value) == nil {
		return value
	}
	if normal := k.normalize(value); k.checkNew(normal) == nil {
		return normal
	}
	return k.def // only a list of throttled replicas gets here, and it has no effect
}

var replicaPair = lazy.Regexp(`^(\*|\d+:\d+)$`)

// completePairs validates that no throttled replica lacks its partition or its broker. Source: ThrottledReplicaListValidator.
func completePairs(v any) error {
	for _, pair := range v.([]string) {
		if !replicaPair().MatchString(pair) {
			return fmt.Errorf("%q is not of the form [partitionId]:[brokerId]", pair)
		}
	}
	return nil
}

var hostPattern = lazy.Regexp(`^[-0-9a-zA-Z%._:]+$`)

// plainAddresses validates that the entries of max.connections.per.ip.overrides have a host without brackets, and a limit of 32 bits.
// Source: Csv.parseCsvMap, Utils.validHostPattern.
func plainAddresses(v any) error {
	text := strings.TrimRight(v.(string), ", ")
	if text == "" {
		return nil
	}
	for entry := range strings.SplitSeq(text, ",") {
		address, limit, _ := strings.CutLast(entry, ":")
		if _, err := strconv.ParseInt(javaTrim(limit), 10, 32); err != nil || !hostPattern().MatchString(javaTrim(address)) {
			return fmt.Errorf("%q is not of the form address:limit, with an address such as 127.0.0.1 or ::1", entry)
		}
	}
	return nil
}
