package avro

import (
	"strings"
	"time"
)

// isTime reports whether the type is a date, a time of day or a timestamp.
func (n *node) isTime() bool {
	return n.logical != "" && (n.kind == "int" || n.kind == "long")
}

// timeText returns a number of a logical type for dates and times in the form of ISO 8601. It returns "" if the number is
// not a time of day, or not in the years 1 to 9999.
func timeText(logical string, number int64) string {
	const secondsPerDay = 24 * 60 * 60
	at, fraction := time.Unix(0, number), ".000000000"
	switch {
	case strings.HasSuffix(logical, "-millis"):
		at, fraction = time.UnixMilli(number), ".000"
	case strings.HasSuffix(logical, "-micros"):
		at, fraction = time.UnixMicro(number), ".000000"
	}
	layout := "2006-01-02T15:04:05" + fraction
	switch kind, _, _ := strings.Cut(logical, "-"); kind {
	case "date":
		at, layout = time.Unix(number*secondsPerDay, 0), time.DateOnly
	case "time":
		if number < 0 || at.Unix() >= secondsPerDay {
			return ""
		}
		layout = time.TimeOnly + fraction
	case "timestamp":
		layout += "Z"
	}
	if at = at.UTC(); at.Year() < 1 || at.Year() > 9999 {
		return ""
	}
	return at.Format(layout)
}
