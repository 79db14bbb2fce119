package avro

import (
	"strings"
	"time"
)

// isTime reports whether the type is a date, a time of day or a timestamp.
func (n *node) isTime() bool {
	return n.logical != "" && (n.kind == "int" || n.kind == "long")
}

// timeForm returns the ISO 8601 layout of a logical type for dates and times, without and with the fraction of a second.
func timeForm(logical string) (short, whole string) {
	fraction := ".000000000"
	switch {
	case strings.HasSuffix(logical, "-millis"):
		fraction = ".000"
	case strings.HasSuffix(logical, "-micros"):
		fraction = ".000000"
	}
	const local = "2006-01-02T15:04:05"
	switch kind, _, _ := strings.Cut(logical, "-"); kind {
	case "date":
		return time.DateOnly, time.DateOnly
	case "time":
		return time.TimeOnly, time.TimeOnly + fraction
	case "timestamp":
		return time.RFC3339, local + fraction + "Z"
	}
	return local, local + fraction
}

const secondsPerDay = 24 * 60 * 60

// timeOf returns the time that a number of a logical type means. A time of day is on January 1, 1970.
func timeOf(logical string, number int64) time.Time {
	switch {
	case logical == "date":
		return time.Unix(number*secondsPerDay, 0).UTC()
	case strings.HasSuffix(logical, "-millis"):
		return time.UnixMilli(number).UTC()
	case strings.HasSuffix(logical, "-micros"):
		return time.UnixMicro(number).UTC()
	}
	return time.Unix(0, number).UTC()
}

// timeText returns a number of a logical type for dates and times in the form of ISO 8601. It returns "" if the number is
// not a time of day, or not in the years 1 to 9999.
func timeText(logical string, number int64) string {
	at := timeOf(logical, number)
	if strings.HasPrefix(logical, "time-") && (number < 0 || at.Unix() >= secondsPerDay) || at.Year() < 1 || at.Year() > 9999 {
		return ""
	}
	_, layout := timeForm(logical)
	return at.Format(layout)
}

// timeNumber is the reverse of timeText. It reports whether the type is a date or a time, and can hold the text's time exactly.
func (n *node) timeNumber(text string) (number int64, ok bool) {
	if !n.isTime() {
		return 0, false
	}
	layout, _ := timeForm(n.logical)
	at, err := time.Parse(layout, text)
	if layout == time.TimeOnly {
		at = at.AddDate(1970, 0, 0)
	}
	switch {
	case n.logical == "date":
		number = at.Unix() / secondsPerDay
	case strings.HasSuffix(n.logical, "-millis"):
		number = at.UnixMilli()
	case strings.HasSuffix(n.logical, "-micros"):
		number = at.UnixMicro()
	default:
		number = at.UnixNano()
	}
	return number, err == nil && timeOf(n.logical, number).Equal(at)
}
