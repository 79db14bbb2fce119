// Package times parses the times that users type. The page has the same syntax (parseTime in records/text.js), and
// testdata/times.json tests both.
package times

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/oncelog/oncelog/internal/lazy"
)

// Examples lists forms that Parse accepts, for help and error texts.
const Examples = "'2h ago', 14:30, 2026-05-17T14:30:00Z or @MILLIS"

const amount = `(\d{1,6}(?:\.\d{1,3})?) ?(ms|s|m|h|d)(?:econd|ec|inute|in|our|ay)?s?`

var (
	millis   = lazy.Regexp(`^@(\+?\d+)$`)
	amounts  = lazy.Regexp(amount)
	relative = lazy.Regexp(`^-?(?:` + amount + ` ?){1,5}(?: ago)?$`)
	absolute = lazy.Regexp(`^(\d{4}-\d\d-\d\d)?[ T]?(?:(\d\d?):(\d\d)(?::(\d\d)(\.\d{1,9})?)?(Z|[+-]\d\d:\d\d)?)?$`)
	units    = map[string]float64{"ms": 1, "s": 1e3, "m": 60e3, "h": 3600e3, "d": 86400e3}
)

// Parse returns the first millisecond of the time that text names, counted from 1970, and reports whether text is a
// time. A time without a zone is in that of now, and one without a date is today or, if that is still to come, yesterday.
func Parse(text string, now time.Time) (int64, bool) {
	if m := millis().FindStringSubmatch(text); m != nil {
		ms, err := strconv.ParseInt(m[1], 10, 64)
		return ms, err == nil
	}
	if !relative().MatchString(text) {
		return parseAbsolute(text, now)
	}
	ms := now.UnixMilli()
	for _, m := range amounts().FindAllStringSubmatch(text, -1) {
		n, err := strconv.ParseFloat(m[1], 64)
		if err != nil {
			return 0, false
		}
		ms -= int64(n * units[m[2]])
	}
	return max(ms, 0), true
}

func parseAbsolute(text string, now time.Time) (int64, bool) {
	m := absolute().FindStringSubmatch(text)
	if m == nil || m[1] == "" && m[2] == "" {
		return 0, false
	}
	day, zone := m[1], m[6]
	layout := time.DateTime
	if zone != "" {
		layout += "Z07:00"
	}
	clock := fmt.Sprintf(" %02s:%02s:%02s%s%s", m[2], m[3], m[4], m[5], zone)
	at, err := time.ParseInLocation(layout, cmp.Or(day, now.Format(time.DateOnly))+clock, now.Location())
	if day == "" && at.After(now) {
		at = at.AddDate(0, 0, -1)
	}
	return at.UnixMilli(), err == nil && at.UnixMilli() >= 0
}
