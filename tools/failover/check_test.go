package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// wantError fails the test unless err contains want, or is nil for an empty want.
func wantError(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: %v, want %q", name, err, want)
	}
}

func TestCheckRecords(t *testing.T) {
	a, b := record{0, "committed-0"}, record{4, "committed-2"}
	c := record{6, "committed-3"}
	for _, tt := range []struct {
		name string
		got  []record
		want string
	}{
		{"all", []record{a, b, c}, ""},
		{"none", nil, "the last 3 of 3"},
		{"no end", []record{a, b}, "the last 1 of 3"},
		{"no beginning", []record{b, c}, "a gap"},
		{"no middle", []record{a, c}, "a gap"},
		{"one twice", []record{a, b, b, c}, "a reset"},
		{"from the start again", []record{a, b, c, a, b, c}, "a reset"},
		{"an aborted one", []record{a, {2, "aborted-1"}, b, c}, "an aborted record"},
		{"another value", []record{a, {4, "committed-9"}, c}, "not committed"},
		{"one more", []record{a, b, c, {8, "committed-4"}}, "not committed"},
	} {
		wantError(t, tt.name, checkRecords(tt.got, []record{a, b, c}), tt.want)
	}
}

func TestReadsFrom(t *testing.T) {
	sent, served := readerEvent{"java", 1, "redirected"}, readerEvent{"java", 2, "follower"}
	for _, tt := range []struct {
		name   string
		events []readerEvent
		want   bool
	}{
		{"served", []readerEvent{sent, served}, true},
		{"no event", nil, false},
		{"only redirected", []readerEvent{sent}, false},
		{"another client", []readerEvent{{"aiokafka", 2, "follower"}}, false},
		{"another follower", []readerEvent{{"java", 3, "follower"}}, false},
		{"sent back", []readerEvent{sent, served, {"java", 2, "returned"}, sent}, false},
		{"at the leader again", []readerEvent{sent, served, {"java", 1, "leader"}}, false},
	} {
		if got := readsFrom(tt.events, "java", 2); got != tt.want {
			t.Errorf("%s: %t, want %t", tt.name, got, tt.want)
		}
	}
}

func TestCheckDeadLetters(t *testing.T) {
	letter := func(offset, deliveries, value string) *kgo.Record {
		r := kgo.StringRecord(value)
		for name, text := range map[string]string{
			"topic": jobsTopic, "partition": "0", "offset": offset, "group": workersGroup, "delivery.count": deliveries,
		} {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(text)})
		}
		return r
	}
	rejected, released := letter("1", "1", reject), letter("2", deliveryLimit, release)
	for _, tt := range []struct {
		name    string
		letters []*kgo.Record
		want    string
	}{
		{"both", []*kgo.Record{rejected, released}, ""},
		{"one twice", []*kgo.Record{rejected, released, rejected}, ""},
		{"one twice instead of the other", []*kgo.Record{rejected, rejected}, "missing"},
		{"none", nil, "missing"},
		{"an accepted record", []*kgo.Record{rejected, released, letter("0", "1", accept)}, "wrong"},
		{"before the limit", []*kgo.Record{rejected, letter("2", "2", release)}, "wrong"},
		{"no copy", []*kgo.Record{letter("1", "1", ""), released}, "wrong"},
		{"no headers", []*kgo.Record{kgo.StringRecord(reject), released}, "wrong"},
	} {
		wantError(t, tt.name, checkDeadLetters(tt.letters, []record{{0, accept}, {1, reject}, {2, release}}), tt.want)
	}
}
