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
	}
}
