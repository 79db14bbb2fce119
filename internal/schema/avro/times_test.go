package avro

import (
	"encoding/binary"
	"fmt"
	"math"
	"testing"
)

func TestDatesAsText(t *testing.T) {
	for _, c := range []struct {
		kind, logical string
		number        int64
		want          string
	}{
		{"int", "date", 20788, `"2026-12-01"`},
		{"int", "date", -1, `"1969-12-31"`},
		{"int", "date", math.MaxInt32, `2147483647`},
		{"int", "time-millis", 86_399_999, `"23:59:59.999"`},
		{"int", "time-millis", 86_400_000, `86400000`},
		{"long", "time-micros", 1, `"00:00:00.000001"`},
		{"long", "time-micros", -1, `-1`},
		{"long", "timestamp-millis", -1, `"1969-12-31T23:59:59.999Z"`},
		{"long", "timestamp-millis", math.MinInt64, `-9223372036854775808`},
		{"long", "timestamp-nanos", 1e18, `"2001-09-09T01:46:40.000000000Z"`},
		{"long", "local-timestamp-micros", 1e15, `"2001-09-09T01:46:40.000000"`},
		{"long", "date", 5, ""}, // not a valid logical type
	} {
		s, err := Parse(fmt.Sprintf(`[{"type":%q,"logicalType":%q},"null"]`, c.kind, c.logical), nil, false)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.DecodeWithDates(binary.AppendVarint([]byte{0}, c.number)); string(got) != c.want || err != nil {
			t.Errorf("%+v: %s, %v", c, got, err)
		}
		if got, err := s.Encode([]byte(c.want)); c.want != "" && string(got) != string(binary.AppendVarint([]byte{0}, c.number)) {
			t.Errorf("%+v is encoded as %x, %v", c, got, err)
		}
	}
}

func TestTextIsATimeOnlyIfItFitsExactlyAndNothingElse(t *testing.T) {
	const date, millis = `{"type":"int","logicalType":"date"}`, `{"type":"long","logicalType":"timestamp-millis"}`
	for _, c := range []struct{ schema, text, want string }{
		{date, `"1970-01-02"`, "\x02"},
		{millis, `"1970-01-01T01:00:00+01:00"`, "\x00"},
		{`[` + date + `,"string"]`, `"1970-01-02"`, "\x02\x141970-01-02"},
		{`["double",` + date + `]`, `"1970-01-02"`, "\x02\x02"},
		{date, `"2026-02-30"`, ""},
		{millis, `"1970-01-01T00:00:00.0001Z"`, ""},
		{millis, `"1970-01-01T00:00:00"`, ""},
		{`{"type":"long","logicalType":"timestamp-nanos"}`, `"9999-01-01T00:00:00Z"`, ""},
		{`"int"`, `"1970-01-02"`, ""},
	} {
		s, err := Parse(c.schema, nil, false)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.Encode([]byte(c.text)); (err != nil) != (c.want == "") || err == nil && string(got) != c.want {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}
