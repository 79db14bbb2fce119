package share

import (
	"math"
	"testing"
	"time"
)

func TestParseOffsetReset(t *testing.T) {
	for value, want := range map[string]OffsetReset{
		"latest":                   {},
		"earliest":                 {Earliest: true},
		"by_duration:P1D":          {ByDuration: true, Age: 24 * time.Hour},
		"by_duration:PT1H2M3.5S":   {ByDuration: true, Age: time.Hour + 2*time.Minute + 3500*time.Millisecond},
		"by_duration:p2dt12h":      {ByDuration: true, Age: 60 * time.Hour},
		"by_duration:PT1,5S":       {ByDuration: true, Age: 1500 * time.Millisecond},
		"by_duration:+PT1H":        {ByDuration: true, Age: time.Hour},
		"by_duration:-PT-1H":       {ByDuration: true, Age: time.Hour},
		"by_duration:PT1H-15M":     {ByDuration: true, Age: 45 * time.Minute},
		"by_duration:P365000D":     {ByDuration: true, Age: math.MaxInt64},
		"by_duration:PT0S":         {ByDuration: true},
		"by_duration:P106751DT23H": {ByDuration: true, Age: 106751*24*time.Hour + 23*time.Hour},
	} {
		if got, err := ParseOffsetReset(value); err != nil || got != want {
			t.Errorf("%s: got %+v, %v; want %+v", value, got, err, want)
		}
	}
	for _, value := range []string{
		"", "none", "Latest", "by_duration", "by_duration:", "by_duration:P", "by_duration:PT", "by_duration:P1DT", "by_duration:1h",
		"by_duration:PT-1H", "by_duration:-PT1H", "by_duration:+P", "by_duration:PT1.0123456789S", "by_duration:P200000000000000D",
	} {
		if got, err := ParseOffsetReset(value); err == nil {
			t.Errorf("%q: got %+v, want an error", value, got)
		}
	}
}
