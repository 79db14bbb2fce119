package main

import (
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	accepted = "ok"       // stands for the error codes of a response that has only zeros
	failed   = "FAILED: " // begins the description of a missing observation
)

// comparedFields are the fields of responses whose values must be equal. The others contain ids, epochs, times or messages.
var comparedFields = []string{
	"Offset", "BaseOffset", "EndOffset", "HighWatermark", "LowWatermark", "LastStableOffset", "LogStartOffset", "StartOffset",
	"FirstOffset", "LastOffset", "Metadata", "NumPartitions", "ReplicationFactor", "Partition", "TimeoutMillis", "State",
	"ProtocolType", "Protocol", "InstanceID", "RackID", "MemberAssignment", "SubscribedTopics", "SubscribedTopicRegex",
	"Key", "Value", "Mechanism", "Iterations", "Principal", "Host", "Operation", "PermissionType",
}

// An observation is what one broker did with one probe.
type observation struct {
	codes string            // accepted, "closed", or the names of the distinct error codes
	facts map[string]string // the values in the response, and those that were read back
	err   error             // the reason why there is no observation
}

// observe describes the result of conn.send. The keys of its facts begin with prefix.
func observe(prefix string, response kmsg.Response, err error) observation {
	if errors.Is(err, errClosed) {
		return observation{codes: errClosed.Error(), facts: map[string]string{}}
	}
	if err != nil {
		return observation{err: err}
	}
	c := collector{codes: map[string]bool{}, values: map[string][]string{}}
	c.visit(reflect.ValueOf(response).Elem())
	o := observation{codes: accepted, facts: map[string]string{}}
	if len(c.codes) > 0 {
		o.codes = strings.Join(slices.Sorted(maps.Keys(c.codes)), "+")
	}
	o.facts[prefix+"successes"] = strconv.Itoa(c.successes)
	for name, values := range c.values {
		slices.Sort(values) // most results of Kafka come in the order of a hash table
		o.facts[prefix+name] = strings.Join(values, ",")
	}
	return o
}

// A collector gathers the error codes of a response, and the values of its parts that have no error.
type collector struct {
	codes     map[string]bool
	successes int // the number of error codes that are 0
	values    map[string][]string
}

func (c *collector) visit(v reflect.Value) {
	if code := v.FieldByName("ErrorCode"); code.IsValid() {
		if code.Int() != 0 {
			c.codes[codeName(int16(code.Int()))] = true
			return
		}
		c.successes++
	}
	switch part := v.Addr().Interface().(type) {
	case *kmsg.DescribeConfigsResponseResourceConfig:
		if part.Source == kmsg.ConfigSourceDynamicTopicConfig || part.Source == kmsg.ConfigSourceGroupConfig {
			c.add(part.Name, reflect.ValueOf(part.Value))
		}
		return
	case *kmsg.CreateTopicsResponseTopicConfig:
		if kmsg.ConfigSource(part.Source) == kmsg.ConfigSourceDynamicTopicConfig {
			c.add(part.Name, reflect.ValueOf(part.Value))
		}
		return
	case *kmsg.ShareFetchResponseTopicPartition:
		if part.AcknowledgeErrorCode != 0 {
			c.codes["acknowledge:"+codeName(part.AcknowledgeErrorCode)] = true
		}
	case *kmsg.ConsumerGroupDescribeResponseGroup:
		part.State = "" // it depends on when the coordinator computes the assignment
	}
	for i := range v.NumField() {
		switch name, f := v.Type().Field(i).Name, v.Field(i); {
		case f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct:
			for j := range f.Len() {
				c.visit(f.Index(j))
			}
		case slices.Contains(comparedFields, name):
			c.add(name, f)
		}
	}
}

func (c *collector) add(name string, v reflect.Value) {
	text := "null"
	switch v = reflect.Indirect(v); {
	case !v.IsValid():
	case isBytes(v):
		text = fmt.Sprintf("%d-bytes", v.Len())
	case v.Kind() == reflect.Slice:
		text = fmt.Sprintf("%d-elements", v.Len())
	default:
		text = fmt.Sprint(v.Interface())
	}
	c.values[name] = append(c.values[name], text)
}

func codeName(code int16) string {
	if known := kerr.TypedErrorForCode(code); known.Code == code {
		return known.Message
	}
	return fmt.Sprint("code-", code)
}

// A difference is what each broker did with a probe on which they disagree.
type difference struct{ kafka, oncelog string }

// differenceOf compares two observations of the probe with the given name. A missing one is a difference, even if both are missing.
func differenceOf(kafka, oncelog observation, name string) (difference, bool) {
	if kafka.err != nil || oncelog.err != nil || kafka.codes != oncelog.codes {
		return difference{kafka.summary(), oncelog.summary()}, true
	}
	all := map[string]string{}
	maps.Copy(all, kafka.facts)
	maps.Copy(all, oncelog.facts)
	d, differs := difference{kafka.codes, oncelog.codes}, false
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if k, o := kafka.fact(key), oncelog.fact(key); k != o {
			d.kafka += " " + key + "=" + shorten(k, name)
			d.oncelog += " " + key + "=" + shorten(o, name)
			differs = true
		}
	}
	return d, differs
}

func (o observation) summary() string {
	if o.err != nil {
		return failed + o.err.Error()
	}
	return o.codes
}

func (o observation) fact(key string) string {
	if value, ok := o.facts[key]; ok {
		return value
	}
	return "absent"
}

// shorten returns value as one short word that is the same in each run.
func shorten(value, name string) string {
	value = strings.NewReplacer(name, "NAME", blankOf(name), "BLANK").Replace(value)
	if len(value) > 40 {
		value = fmt.Sprintf("%.10s...%08x", value, crc32.ChecksumIEEE([]byte(value)))
	}
	quoted := strconv.Quote(value)
	return strings.NewReplacer(" ", `\x20`, "|", `\x7c`).Replace(quoted[1 : len(quoted)-1])
}
