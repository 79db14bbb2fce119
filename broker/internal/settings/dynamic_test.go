package settings

import (
	"math"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol"
)

// NearestValid clamps each dynamic setting with limits to them. It drops and reports a value that only a newer release
// accepts, without affecting the others.
func TestDynamicSettingsAreMadeValid(t *testing.T) {
	bounded := 0
	for _, k := range brokerKeys.keys {
		kind, rest, _ := strings.Cut(strings.TrimPrefix(k.name, "group."), ".")
		least, most := "group."+kind+".min."+rest, "group."+kind+".max."+rest
		if !k.dynamic || brokerKeys.byName[most] == nil {
			continue
		}
		bounded++
		static := map[string]string{k.name: "850", least: "800", most: "900"}
		for set, want := range map[string]string{"0": "800", "820": "820", "10000": "900"} {
			dynamic := map[string]string{k.name: set, "log.retention.ms": "3600000", "compression.type": "brotli"}
			valid, err := mustSettings(t, static).NearestValid(dynamic)
			if err == nil || !strings.Contains(err.Error(), "brotli") {
				t.Errorf("%s: the error does not name the wrong compression type: %v", k.name, err)
			}
			s, err := New(static, valid, nil, nil)
			if err != nil {
				t.Fatalf("%s=%s: %v", k.name, set, err)
			}
			if s.Values[k.name] != want || s.Values["log.retention.ms"] != "3600000" || s.Values["compression.type"] != "" {
				t.Errorf("%s=%s: in force are %v", k.name, set, valid)
			}
		}
	}
	if bounded != 2 {
		t.Errorf("%d dynamic settings have limits, want 2", bounded)
	}
}

// A broker, topic or group setting that is too large for its integer field is clamped, not truncated to a small number,
// so a huge share.delivery.count.limit is rejected.
func TestLargeSettingsStayLarge(t *testing.T) {
	stayLarge(t, brokerKeys, &Broker{})
	stayLarge(t, topicKeys, &Topic{})
	stayLarge(t, groupKeys, &Group{})
	err := CheckGroup(map[string]string{"share.delivery.count.limit": "65541"}, mustSettings(t, nil))
	if protocol.Code(err) != kerr.InvalidConfig.Code {
		t.Errorf("share.delivery.count.limit=65541: %v", err)
	}
}

func stayLarge[S any](t *testing.T, table keyTable[S], s *S) {
	t.Helper()
	for _, k := range table.keys {
		for _, value := range []string{"65541", "4294967301"} { // 5 in the lowest 16 and 32 bits
			v, err := k.parse(value)
			if err != nil || k.bind == nil {
				continue
			}
			to := k.bind(s)
			store(to, v)
			kept := int64(math.MaxInt16)
			switch to := to.(type) {
			case *int16:
				kept = int64(*to)
			case *int32:
				kept = int64(*to)
			}
			if kept < math.MaxInt16 {
				t.Errorf("%s=%s means %d", k.name, value, kept)
			}
		}
	}
}

// Kafka 4.4.0 responds INVALID_REQUEST to each of these zeros.
func TestRequestsCannotSetHarmfulZeros(t *testing.T) {
	check := func(static, dynamic map[string]string, want int16) {
		t.Helper()
		for _, one := range []bool{false, true} {
			if err := checkBrokerConfigs(dynamic, mustSettings(t, static), one); protocol.Code(err) != want {
				t.Errorf("%v on top of %v: %v, want error code %d", dynamic, static, err, want)
			}
		}
	}
	for _, name := range []string{"max.connections", "max.connections.per.ip", "log.retention.ms"} {
		check(nil, map[string]string{name: "0"}, kerr.InvalidRequest.Code)
		check(nil, map[string]string{name: "1"}, 0)
		check(map[string]string{name: "0"}, map[string]string{"message.max.bytes": "0"}, 0)
	}
	check(nil, map[string]string{"max.connections.per.ip": "0", "max.connections.per.ip.overrides": "127.0.0.1:5"}, 0)
}
