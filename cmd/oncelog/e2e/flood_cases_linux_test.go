package e2e

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file generates the requests of TestFloods by reflection. It knows the names of fields, and no list of API keys or arrays.

// maxFloodBytes is the size that all requests stay below.
const maxFloodBytes = 9_900_000

// A floodCase is a request in which one array has many elements.
type floodCase struct {
	key, version int16
	array        []string // the names of the fields that lead to the array
	subject      floodSubject
	unknown      bool // the elements name different objects that do not exist, instead of the same large one
	bare         bool // other arrays are null, which often requests everything; otherwise they have one element
}

// A floodSubject selects the group and the config resource that requests name.
type floodSubject struct {
	group        string
	resourceType kmsg.ConfigResourceType
	resource     string
}

var floodSubjects = []floodSubject{
	{largeClassic, kmsg.ConfigResourceTypeTopic, largeName},
	{largeConsumer, kmsg.ConfigResourceTypeBroker, "1"},
	{largeShare, kmsg.ConfigResourceTypeGroupConfig, largeShare},
}

func (c floodCase) arrayName() string {
	return kmsg.NameForKey(c.key) + "." + strings.Join(c.array, ".")
}

func (c floodCase) String() string {
	name := fmt.Sprintf("%s v%d %s/%v", c.arrayName(), c.version, c.subject.group, c.subject.resourceType)
	if c.unknown {
		name += " unknown"
	}
	if c.bare {
		name += " bare"
	}
	return name
}

// floodCases returns the test cases that flood a broker with a request in which one array has very many elements, for
// each array of each API key in keys. Of cases whose requests are equal, only the first is returned.
func floodCases(w *floodWorld, keys []kmsg.ApiVersionsResponseApiKey) (cases []floodCase) {
	seen := map[string]bool{}
	for _, key := range keys {
		for _, array := range arraysOf(reflect.TypeOf(kmsg.RequestForKey(key.ApiKey)), nil) {
			for _, c := range (floodCase{key: key.ApiKey, array: array, subject: floodSubjects[0]}).variants(w, key) {
				if frame := string(c.encode(w, 2)); !seen[frame] {
					seen[frame] = true
					cases = append(cases, c)
				}
			}
		}
	}
	return cases
}

// variants returns the test requests that inflate c's array, with existing or unknown names and with or without other
// arrays, in the newest version that has it. If floodFull is set, it combines every group and config resource with all
// other variants, and adds the oldest version.
func (c floodCase) variants(w *floodWorld, key kmsg.ApiVersionsResponseApiKey) (all []floodCase) {
	versions := c.versions(w, key)
	if len(versions) == 0 {
		return nil // only versions that the broker does not serve have the array
	}
	add := func(version int16, subject floodSubject, unknown, bare bool) {
		all = append(all, floodCase{key: c.key, version: version, array: c.array, subject: subject, unknown: unknown, bare: bare})
	}
	for i, subject := range floodSubjects {
		if *floodFull || i == 0 {
			add(versions[0], subject, false, false)
			add(versions[0], subject, true, false)
		}
		if *floodFull || len(c.array) == 1 {
			add(versions[0], subject, false, true)
		}
	}
	if *floodFull {
		add(versions[0], c.subject, true, true)
		add(versions[len(versions)-1], c.subject, false, false)
		add(versions[len(versions)-1], c.subject, true, false)
	}
	return all
}

// versions returns the served versions of c's request that have the array to be inflated, newest first. It detects them
// by whether another element makes the request longer.
func (c floodCase) versions(w *floodWorld, key kmsg.ApiVersionsResponseApiKey) (all []int16) {
	if kmsg.Key(c.key) == kmsg.Produce {
		key.MinVersion = max(key.MinVersion, 3) // older ones are advertised, but close the connection
	}
	for c.version = key.MaxVersion; c.version >= key.MinVersion; c.version-- {
		if len(c.encode(w, 2)) > len(c.encode(w, 1)) {
			all = append(all, c.version)
		}
	}
	return all
}

// arraysOf returns the field names that lead to each array in the type t, including nested arrays. Each list starts with path.
func arraysOf(t reflect.Type, path []string) (arrays [][]string) {
	switch {
	case t.Kind() == reflect.Pointer:
		return arraysOf(t.Elem(), path)
	case isArray(t):
		return append([][]string{path}, arraysOf(t.Elem(), path)...)
	case t.Kind() == reflect.Struct:
		for field := range t.Fields() {
			arrays = append(arrays, arraysOf(field.Type, append(slices.Clip(path), field.Name))...)
		}
	}
	return arrays
}

func isArray(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8
}

// fit returns how many elements, up to count, the inflated array of c's request can have while the request stays below
// maxFloodBytes.
func (c floodCase) fit(w *floodWorld, count int) int {
	each := (len(c.encode(w, 101))-len(c.encode(w, 1)))/100 + 1
	return min(count, (maxFloodBytes-10_000)/each)
}

// frame returns c's encoded request with count elements in its inflated array. Zeros follow its last field: the broker
// ignores them, and without them it would refuse some requests as too dense before the handler sees them.
func (c floodCase) frame(w *floodWorld, count int) []byte {
	frame := c.encode(w, count)
	frame = append(frame, make([]byte, max(0, min(count*24, maxFloodBytes)-len(frame)))...)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

func (c floodCase) encode(w *floodWorld, count int) []byte {
	r := kmsg.RequestForKey(c.key)
	f := floodFiller{floodCase: c, world: w, count: count, number: -1}
	f.fill(reflect.ValueOf(r).Elem(), "", c.array, true)
	r.SetVersion(c.version)
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("flood")).AppendRequest(nil, r, 1)
}

// A floodFiller sets the fields of a request so that it passes the first checks of its handler.
type floodFiller struct {
	floodCase
	world  *floodWorld
	count  int
	number int // the unknown object that the current element names, or -1 for the large object
}

// fill recursively sets v, the named field of a request or one of its elements, to values that pass the handler's first
// checks. If onTheWay is set, v leads to the array that gets very many elements, and rest is the remaining path of
// field names.
func (f floodFiller) fill(v reflect.Value, name string, rest []string, onTheWay bool) {
	switch t := v.Type(); {
	case isArray(t):
		f.fillArray(v, name, rest, onTheWay)
	case t.Kind() == reflect.Struct:
		if defaults, ok := v.Addr().Interface().(interface{ Default() }); ok {
			defaults.Default()
		}
		for i, name := range exportedFields(t) {
			if next := onTheWay && len(rest) > 0 && rest[0] == name; next {
				f.fill(v.Field(i), name, rest[1:], true)
			} else {
				f.fill(v.Field(i), name, nil, false)
			}
		}
		f.adjust(v.Addr().Interface())
	case t.Kind() == reflect.Pointer:
		if onTheWay || t.Elem().Kind() == reflect.String && !slices.Contains(nullStrings, name) {
			v.Set(reflect.New(t.Elem()))
			f.fill(v.Elem(), name, rest, onTheWay)
		}
	case t.Kind() == reflect.String:
		v.SetString(f.text(name))
	case t.Kind() == reflect.Bool:
		v.SetBool(strings.HasPrefix(name, "Include") || strings.HasPrefix(name, "Allow") || name == "ValidateOnly" && !*floodFull)
	case t.Kind() == reflect.Array && strings.HasPrefix(name, "TopicID"):
		id := f.world.topicID
		binary.BigEndian.PutUint32(id[:], binary.BigEndian.Uint32(id[:])+uint32(f.number+1))
		v.Set(reflect.ValueOf(id).Convert(t))
	case name == "Records":
		v.SetBytes(f.world.batch)
	case v.CanInt():
		v.SetInt(f.integer(name, v.Int()))
	}
}

var fieldNames = map[reflect.Type][]string{}

// exportedFields returns the names of the fields of a struct. kmsg.Tags has none.
func exportedFields(t reflect.Type) []string {
	names, ok := fieldNames[t]
	for i := 0; !ok && i < t.NumField() && t.Field(i).IsExported(); i++ {
		names = append(names, t.Field(i).Name)
	}
	fieldNames[t] = names
	return names
}

func (f floodFiller) fillArray(v reflect.Value, name string, rest []string, onTheWay bool) {
	flooded, count := onTheWay && len(rest) == 0, 1
	if flooded {
		count = f.count
	} else if f.bare && !onTheWay {
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), count, count))
	for i := range count {
		if i > 0 && !f.unknown {
			v.Index(i).Set(v.Index(0))
			continue
		}
		if flooded && f.unknown {
			f.number = i
		}
		f.fill(v.Index(i), name, rest, onTheWay && !flooded)
	}
}

// nullStrings are the optional strings that would make a request mean something else.
var nullStrings = []string{
	"InstanceID", "TransactionID", "ClusterID", "ServerAssignor", "SubscribedTopicRegex", "TransactionalIDPattern", "RackID",
}

func (f floodFiller) text(name string) string {
	switch name {
	case "ProtocolType":
		return "consumer"
	case "Type", "EntityType":
		return "user"
	case "Key":
		return "producer_byte_rate"
	case "Host":
		return "*"
	case "Value":
		return "86400000"
	case "Principal":
		return "User:" + largeName
	}
	switch {
	case f.number >= 0:
		return "u" + strconv.Itoa(100_000+f.number)
	case strings.HasPrefix(name, "Group"):
		return f.subject.group
	case name == "MemberID":
		return f.world.members[f.subject.group].id
	case name == "ResourceName":
		return f.subject.resource
	case name == "ConfigNames":
		return "retention.ms"
	}
	return largeName
}

// floodIntegers are the values of fields whose default would stop a request early.
var floodIntegers = map[string]int64{
	"Acks": 1, "TimeoutMillis": 1000, "MaxWaitMillis": 0, "MinBytes": 1, "MaxBytes": math.MaxInt32, "PartitionMaxBytes": 1 << 20,
	"MaxRecords": 500, "BatchSize": 500, "ShareSessionEpoch": 1, "SessionTimeoutMillis": 30_000, "RebalanceTimeoutMillis": 60_000,
	"NumPartitions": 1, "ReplicationFactor": 1, "Count": largePartitions + 1, "ReplicaID": -1,
	"Mechanism": 1, "Iterations": 4096, "ResourceTypes": 2, "AcknowledgeTypes": 1, "UpgradeType": 1, "MaxVersionLevel": 1,
	"ResourcePatternType": int64(kmsg.ACLResourcePatternTypeLiteral), "Operation": int64(kmsg.ACLOperationRead),
	"PermissionType": int64(kmsg.ACLPermissionTypeAllow),
}

// namingIntegers lists the integer fields that identify an object.
var namingIntegers = []string{"Partition", "Partitions", "ProducerID", "ProducerIDFilters", "FirstOffset", "LastOffset"}

func (f floodFiller) integer(name string, otherwise int64) int64 {
	if f.number >= 0 && slices.Contains(namingIntegers, name) {
		return int64(1000 + f.number)
	}
	switch name {
	case "Replicas":
		return int64(2 + f.number)
	case "Generation", "MemberEpoch":
		return int64(f.world.members[f.subject.group].epoch)
	case "ProducerID", "ProducerIDFilters":
		return f.world.producerID
	case "ProducerEpoch":
		return int64(f.world.producerEpoch)
	case "ResourceType":
		return int64(f.subject.resourceType)
	}
	if value, ok := floodIntegers[name]; ok {
		return value
	}
	return otherwise
}

// adjust corrects a generated part of a request whose fields depend on each other, such as the partition count and the
// replica assignment of CreateTopics. It leaves other types unchanged.
func (f floodFiller) adjust(filled any) {
	switch s := filled.(type) {
	case *kmsg.DeleteTopicsRequestTopic:
		s.Topic = nil
	case *kmsg.CreateTopicsRequestTopic:
		if len(s.ReplicaAssignment) > 0 {
			s.NumPartitions, s.ReplicationFactor = -1, -1
		}
		if f.number < 0 && len(f.array) > 1 {
			s.Topic = "new"
		}
		for i := range s.ReplicaAssignment {
			s.ReplicaAssignment[i].Partition = int32(i)
		}
	case *kmsg.CreatePartitionsRequestTopic:
		s.Count = int32(largePartitions + max(1, len(s.Assignment)))
	case *kmsg.DeleteACLsRequestFilter:
		s.ResourceType, s.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
		if f.number < 0 {
			s.ResourceName = nil // matches all ACLs of the user
		}
	case *kmsg.AlterClientQuotasRequestEntryOp:
		s.Value = 1 << 30
	}
}
