package admin

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/phrase"
)

// notShared lists the settings that a new broker does not get from the others, and in which those may differ.
var notShared = []string{
	"node.id", "broker.id", "broker.rack", "log.dir", "log.dirs", "listeners", "advertised.listeners",
	// These only say how a broker finds or founds the cluster.
	"cluster.id", "controller.quorum.voters", "controller.quorum.bootstrap.servers", "oncelog.founding.wait.ms", "oncelog.first.producer.id",
	// kafka-reassign-partitions sets these on some brokers during a move.
	"leader.replication.throttled.rate", "follower.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second",
}

// keySources lists the settings that name a file of one machine with keys or certificates, or a URL that can contain a password.
var keySources = []string{"ssl.keystore.location", "ssl.truststore.location", "sasl.oauthbearer.jwks.endpoint.url"}

// longestValue is the length in bytes above which DescribeConfigs may have shortened a value.
const longestValue = math.MaxInt16 - 128

// brokerSettings holds the settings of one running broker. Each name is in at most one of own, withheld and unknown.
type brokerSettings struct {
	id       int32
	own      map[string]setting // set at its start, or later for this broker alone
	withheld []string           // set, but secret, in keySources or too long
	unknown  []string           // the broker ignores them, and hides their values

	listeners, advertised []listener
}

// A setting is a value that is set on one broker.
type setting struct {
	value     string
	typ       kmsg.ConfigType
	byDefault string  // the value on a broker that does not set it
	overrides *string // the cluster-wide default, if value was set at run time and takes precedence over one
}

// describeSettings returns the settings of the broker with the given id.
func describeSettings(ctx context.Context, from kmsg.Requestor, id int32) (*brokerSettings, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms = true
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(id)}}
	resp, err := req.RequestWith(ctx, from)
	if err != nil {
		return nil, err
	}
	if len(resp.Resources) != 1 {
		return nil, fmt.Errorf("the response to DescribeConfigs must have one resource, but has %d", len(resp.Resources))
	}
	if err := kerr.ErrorForCode(resp.Resources[0].ErrorCode); err != nil {
		return nil, err
	}
	b := &brokerSettings{id: id, own: map[string]setting{}}
	for _, c := range resp.Resources[0].Configs {
		b.add(c, resp.Version >= 3)
	}
	if b.listeners, err = parseListeners(b.own["listeners"].value); err != nil {
		return nil, err
	}
	b.advertised, err = parseListeners(b.own["advertised.listeners"].value)
	return b, err
}

// add records an entry of DescribeConfigs, unless it has only defaults. hasType is whether the response has the types of settings.
func (b *brokerSettings) add(c kmsg.DescribeConfigsResponseResourceConfig, hasType bool) {
	s, isSet := settingOf(c)
	base, _ := auth.SplitName(c.Name)
	switch {
	case c.Source == kmsg.ConfigSourceDefaultConfig:
	case c.IsSensitive && hasType && c.ConfigType == 0:
		b.unknown = append(b.unknown, c.Name)
	case c.IsSensitive, slices.Contains(keySources, base) && s.value != "", len(s.value) > longestValue:
		b.withheld = append(b.withheld, c.Name)
	case isSet:
		b.own[c.Name] = s
	}
}

// settingOf returns the value that an entry of DescribeConfigs has on its broker alone. A cluster-wide default does not
// count, because a new broker gets it from the cluster, and needs the value below it once the default is deleted.
func settingOf(c kmsg.DescribeConfigsResponseResourceConfig) (s setting, isSet bool) {
	s.typ = c.ConfigType
	for _, synonym := range c.ConfigSynonyms { // in order of precedence
		if synonym.Name != c.Name || synonym.Value == nil {
			continue
		}
		switch {
		case synonym.Source == kmsg.ConfigSourceDefaultConfig:
			s.byDefault = *synonym.Value
		case synonym.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig && isSet:
			s.overrides = synonym.Value
		case synonym.Source != kmsg.ConfigSourceDynamicDefaultBrokerConfig && !isSet:
			s.value = *synonym.Value
			isSet = true
		}
	}
	return s, isSet
}

// means reports whether the broker reads value as it reads s.value.
func (s setting) means(value string) bool {
	switch s.typ {
	case kmsg.ConfigTypeList:
		return slices.Equal(auth.SplitList(s.value), auth.SplitList(value))
	case kmsg.ConfigTypeBoolean:
		return strings.EqualFold(strings.TrimSpace(s.value), strings.TrimSpace(value))
	}
	return strings.TrimSpace(s.value) == strings.TrimSpace(value)
}

// sharedSettings returns the settings with which a new broker behaves like all of brokers, apart from those in notShared.
// If there are no such settings, the error ends with the advice to copy a broker's file.
func sharedSettings(brokers []*brokerSettings) (map[string]string, error) {
	all := map[string]setting{}
	for _, b := range slices.Backward(brokers) { // the first broker's spelling of a value wins
		maps.Copy(all, b.own)
	}
	for _, b := range brokers {
		if len(b.withheld) > 0 {
			return nil, fmt.Errorf("cannot carry over the cluster's TLS, logins or permissions, because this command does not copy %s\n"+
				"  Copy the file of broker %d instead, with the files that it names. With TLS, the new broker needs a certificate for its host",
				strings.Join(b.withheld, ", "), b.id)
		}
	}
	var conflicts []string
	sortedNames := func(b *brokerSettings) string {
		return strings.Join(slices.Sorted(slices.Values(b.listenerNames())), ",")
	}
	if slices.ContainsFunc(brokers, func(b *brokerSettings) bool { return sortedNames(b) != sortedNames(brokers[0]) }) {
		conflicts = append(conflicts, "the names of the listeners: "+byValue(brokers, sortedNames))
	}
	shared := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if slices.Contains(notShared, name) {
			continue
		}
		shared[name] = all[name].value
		if conflict := conflictOf(name, all[name], brokers); conflict != "" {
			conflicts = append(conflicts, conflict)
		}
	}
	if len(conflicts) > 0 {
		return nil, fmt.Errorf("the running brokers do not agree on the settings of a new one:\n    %s\n"+
			"  Choose one value for each, and set it everywhere. Or copy the file of the broker whose settings you want",
			strings.Join(conflicts, "\n    "))
	}
	return shared, nil
}

// conflictOf returns why a new broker that starts with s as the named setting would differ from one of brokers, or "" if it would not.
func conflictOf(name string, s setting, brokers []*brokerSettings) string {
	shown := func(b *brokerSettings) string {
		if own, isSet := b.own[name]; isSet {
			return own.value
		}
		return "not set"
	}
	for _, b := range brokers {
		own, isSet := b.own[name]
		if isSet && !s.means(own.value) || !isSet && !s.means(s.byDefault) {
			return name + ": " + byValue(brokers, shown)
		}
		if own.overrides != nil && !s.means(*own.overrides) { // that default would override the new broker's file
			return fmt.Sprintf("%s is %s on broker %d, but the default of the cluster is %s",
				name, showValue(own.value), b.id, showValue(*own.overrides))
		}
	}
	return ""
}

// byValue lists brokers by their values, as in "-1 on brokers 1, 2; 5000 on broker 3".
func byValue(brokers []*brokerSettings, valueOf func(*brokerSettings) string) string {
	var values []string
	ids := map[string][]int32{}
	for _, b := range brokers {
		value := valueOf(b)
		if ids[value] == nil {
			values = append(values, value)
		}
		ids[value] = append(ids[value], b.id)
	}
	var parts []string
	for _, value := range values {
		parts = append(parts, showValue(value)+" on "+nameBrokers(ids[value]))
	}
	return strings.Join(parts, "; ")
}

// showValue returns the value of a setting as part of one line of an error.
func showValue(value string) string {
	if value == "" {
		return "empty"
	}
	return phrase.Printable(phrase.Shorten(value, 200))
}
