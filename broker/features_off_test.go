package broker

import (
	"encoding/binary"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/sweep"
	"github.com/oncelog/oncelog/replication/cluster"
)

var kafkaWithout = flag.String("kafka-without", "", "host:port of a Kafka without the one feature that -run selects, to record it")

// With a feature off, no request loses its connection. The responses with UNSUPPORTED_VERSION are those of Apache Kafka 4.4.0,
// which testdata/features has.
func TestEveryRequestWithAFeatureOff(t *testing.T) {
	const protocols = "group.coordinator.rebalance.protocols"
	t.Run(protocols, func(t *testing.T) {
		sweepWithout(t, protocols, func(t *testing.T) *core {
			b, _ := open(t, map[string]string{protocols: "classic"})
			return b
		})
	})
	for feature, levels := range cluster.SupportedFeatures() {
		if levels.Min > 0 {
			continue
		}
		t.Run(feature, func(t *testing.T) {
			sweepWithout(t, feature, func(t *testing.T) *core {
				b, _ := open(t, nil)
				req := &kmsg.UpdateFeaturesRequest{Version: 2, TimeoutMillis: 5000}
				req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: feature, UpgradeType: 2}}
				if resp := ask(t, b, req, kmsg.NewPtrUpdateFeaturesResponse()); b.image().Feature(feature) != 0 {
					t.Fatalf("the feature is still on: %+v", resp)
				}
				return b
			})
		})
	}
}

func sweepWithout(t *testing.T, feature string, start func(*testing.T) *core) {
	var cases []sweep.Case
	var got string
	synctest.Test(t, func(t *testing.T) {
		b := start(t)
		cases = sweep.Cases(b.table, func(r kmsg.Request) { fillNames(reflect.ValueOf(r).Elem()) })
		got = unsupportedOf(cases, t.Errorf, func(frame []byte) ([]byte, error) { return b.table.Serve(connected(t.Context()), frame, nil) })
	})
	file := "testdata/features/" + feature + ".txt"
	if *kafkaWithout != "" {
		if err := os.WriteFile(file, []byte(unsupportedOf(cases, t.Logf, sendToKafka)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); err != nil || got != string(want) {
		t.Errorf("got:\n%s\nKafka (%v):\n%s", got, err, want)
	}
}

// fillNames gives each array in v one element, and each empty string a name.
func fillNames(v reflect.Value) {
	switch {
	case !v.CanSet():
	case v.Kind() == reflect.String && v.Len() == 0:
		v.SetString("a")
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			fillNames(field)
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillNames(v.Index(0))
	}
}

// unsupportedOf returns a line for each response that contains UNSUPPORTED_VERSION. It reports each missing response to missing.
func unsupportedOf(cases []sweep.Case, missing func(string, ...any), send func(frame []byte) ([]byte, error)) string {
	var lines strings.Builder
	for _, c := range cases {
		if c.Key == kmsg.Produce.Int16() && c.Version < 3 { // advertised, but never served
			continue
		}
		var response kmsg.Response
		var text []byte
		reply, err := send(c.Frame)
		if err == nil {
			response, err = c.Check(reply)
		}
		if err == nil {
			text, err = json.Marshal(response)
		}
		if err != nil {
			missing("%v: %v", c, err)
		} else if strings.Contains(string(text), fmt.Sprintf(`"ErrorCode":%d,`, kerr.UnsupportedVersion.Code)) {
			fmt.Fprintf(&lines, "%v %s\n", c, uncompared.ReplaceAll(text, nil))
		}
	}
	return lines.String()
}

var uncompared = regexp.MustCompile(`,"ErrorMessage":(null|"[^"]*")|,"UnknownTags":\{\}`)

func sendToKafka(frame []byte) ([]byte, error) {
	conn, err := net.Dial("tcp", *kafkaWithout)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		return nil, err
	}
	reply := binary.BigEndian.AppendUint32(nil, uint32(len(frame)))
	if _, err := conn.Write(append(reply, frame...)); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(conn, reply); err != nil {
		return nil, err
	}
	reply = append(reply, make([]byte, binary.BigEndian.Uint32(reply))...)
	_, err = io.ReadFull(conn, reply[4:])
	return reply, err
}
