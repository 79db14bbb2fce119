package main

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// comparedBrokerSettings selects the settings of a broker that are not about its listeners, logins, classes or threads.
var comparedBrokerSettings = regexp.MustCompile(`^(log\.|compression\.|message\.|min\.insync|max\.conn|producer\.|transaction\.|unclean\.)`)

// settingProbes returns a probe for each edge value of each setting that Kafka lets clients change. The requests only validate.
func settingProbes(s *session) []probe {
	var probes []probe
	for _, resource := range []struct {
		kind    kmsg.ConfigResourceType
		variant string
		name    string
	}{
		{kmsg.ConfigResourceTypeTopic, "topic-setting", s.markers.name},
		{kmsg.ConfigResourceTypeGroupConfig, "group-setting", s.name},
		{kmsg.ConfigResourceTypeBroker, "broker-setting", "1"},
	} {
		for _, config := range must[*kmsg.DescribeConfigsResponse](s, describeConfigs(resource.kind, resource.name)).Resources[0].Configs {
			if resource.kind == kmsg.ConfigResourceTypeBroker && (config.ReadOnly || !comparedBrokerSettings.MatchString(config.Name)) {
				continue
			}
			for _, value := range settingValues(config) {
				t := &template{key: kmsg.IncrementalAlterConfigs, variant: resource.variant, build: func(*session) kmsg.Request {
					r := setConfig(resource.kind, resource.name, config.Name, value)
					r.ValidateOnly = true
					return r
				}}
				probes = append(probes, probe{template: t, version: 1, path: config.Name, edge: edge{label: `"` + shorten(value, s.name) + `"`}})
			}
		}
	}
	return probes
}

// settingValues returns values near the usual limits and near the default, and spellings that only Go or only Java can parse.
func settingValues(config kmsg.DescribeConfigsResponseResourceConfig) []string {
	current := ""
	if config.Value != nil {
		current = *config.Value
	}
	values := []string{"", "x", current, " " + current + " ", strings.ToUpper(current)}
	switch config.ConfigType {
	case kmsg.ConfigTypeBoolean:
		values = append(values, "true", "false", "True", "1", "t", "yes")
	case kmsg.ConfigTypeShort, kmsg.ConfigTypeInt, kmsg.ConfigTypeLong:
		values = append(values, strings.Fields(`-9223372036854775808 -3 -2 -1 0 1 2 3 4 10 18 23 1024 1048575 1048576
			2147483647 2147483648 9223372036854775807 9223372036854775808`)...)
		values = append(values, "+"+current, current+".0", current+"L", "0x10", "1e3", "1_000")
		if n, err := strconv.ParseInt(current, 10, 32); err == nil {
			for _, near := range []int64{n - 1, n + 1, n / 2, n * 2} {
				values = append(values, strconv.FormatInt(near, 10))
			}
		}
	case kmsg.ConfigTypeDouble:
		values = append(values, strings.Fields("-0.1 0 1 1.1 .5 5e-1 0.5d 0,5 0x1p-1 0.5_0 NaN nan Infinity inf")...)
	case kmsg.ConfigTypeList:
		values = append(values, ",", current+",", ","+current, current+","+current, "compact", "compact, delete", "*", "0:1", "0:1,", "0:x")
	default:
		values = append(values, strings.Fields(`none gzip GZIP uncompressed LogAppendTime logappendtime earliest EARLIEST
			by_duration:PT1H by_duration:-PT1H by_duration:1h by_duration: read_committed __topic`)...)
	}
	slices.Sort(values)
	return slices.Compact(values)
}
