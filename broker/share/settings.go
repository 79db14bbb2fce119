package share

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/lazy"
)

// Settings are the share group settings that the leader of a partition uses.
type Settings struct {
	LockDuration  time.Duration // share.record.lock.duration.ms
	DeliveryLimit int16         // share.delivery.count.limit
	MaxLocks      int32         // share.partition.max.record.locks
	OffsetReset   string        // share.auto.offset.reset: see ParseOffsetReset
	ReadCommitted bool          // share.isolation.level
	Renew         bool          // share.renew.acknowledge.enable

	DeadLetterTopic string // errors.deadletterqueue.topic.name
	DeadLetters     bool   // the group has a dead-letter topic, and share.version allows writing to it
}

// An OffsetReset specifies where a group starts on a partition from which nothing has been delivered. The zero value
// means the latest offset.
type OffsetReset struct {
	Earliest   bool
	ByDuration bool
	Age        time.Duration // age of the oldest record to deliver, if ByDuration
}

// ParseOffsetReset parses a value of share.auto.offset.reset: latest, earliest, or by_duration: followed by an ISO 8601
// duration, such as by_duration:P1DT12H.
func ParseOffsetReset(value string) (OffsetReset, error) {
	switch value {
	case "latest":
		return OffsetReset{}, nil
	case "earliest":
		return OffsetReset{Earliest: true}, nil
	}
	text, ok := strings.CutPrefix(value, "by_duration:")
	if !ok {
		return OffsetReset{}, errors.New("must be latest, earliest or by_duration:PnDTnHnMn.nS")
	}
	age, err := parseDuration(text)
	return OffsetReset{ByDuration: true, Age: age}, err
}

// isoDuration matches what java.time.Duration parses: a sign, then days, hours, minutes and seconds, each with a sign of its own.
var isoDuration = lazy.Regexp(`(?i)^([-+]?)P(?:([-+]?\d+)D)?(?:T(?:([-+]?\d+)H)?(?:([-+]?\d+)M)?(?:([-+]?\d+(?:[.,]\d{0,9})?)S)?)?$`)

// parseDuration parses a non-negative ISO 8601 duration. A duration of more than 292 years, which reaches back before
// every record, is clamped to that.
func parseDuration(text string) (time.Duration, error) {
	parts := isoDuration().FindStringSubmatch(text)
	if parts == nil || strings.ContainsAny(text[len(text)-1:], "PpTt") {
		return 0, fmt.Errorf("%q is not a duration such as P1DT12H or PT30M", text)
	}
	total := 0.0
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		if parts[i+2] == "" {
			continue
		}
		n, err := strconv.ParseFloat(strings.Replace(parts[i+2], ",", ".", 1), 64)
		if err != nil {
			return 0, fmt.Errorf("duration %q: %w", text, err)
		}
		total += n * float64(unit)
	}
	if parts[1] == "-" {
		total = -total
	}
	switch {
	case total < 0:
		return 0, fmt.Errorf("duration %q is negative", text)
	case total/float64(time.Second) >= math.MaxInt64: // Java's limit
		return 0, fmt.Errorf("duration %q is too long", text)
	case total >= math.MaxInt64:
		return math.MaxInt64, nil
	}
	return time.Duration(total), nil
}
