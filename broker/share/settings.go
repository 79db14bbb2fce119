package share

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/oncelog/oncelog/protocol/lazy"
)

// Settings are what the leader of a partition asks about a share group.
type Settings struct {
	LockDuration  time.Duration // share.record.lock.duration.ms
	DeliveryLimit int16         // share.delivery.count.limit
	MaxLocks      int32         // share.partition.max.record.locks
	OffsetReset   string        // share.auto.offset.reset: see ParseOffsetReset
	ReadCommitted bool          // share.isolation.level
	Renew         bool          // share.renew.acknowledge.enable

	DeadLetterTopic string // errors.deadletterqueue.topic.name
	DeadLetters     bool   // the group has such a topic, and share.version allows to write to it
}

// An OffsetReset says where a group begins on a partition of which nothing was delivered. The zero value is the end.
type OffsetReset struct {
	Earliest   bool
	ByDuration bool
	Age        time.Duration // of the oldest records, if ByDuration
}

// ParseOffsetReset reads a value of share.auto.offset.reset: latest, earliest, or by_duration: and a duration as in ISO
// 8601, such as by_duration:P1DT12H.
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

// parseDuration parses a duration that is not negative. One of more than 292 years, which reaches before every record, is cut to that.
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
	case total/float64(time.Second) >= math.MaxInt64: // the limit of Java
		return 0, fmt.Errorf("duration %q is too long", text)
	case total >= math.MaxInt64:
		return math.MaxInt64, nil
	}
	return time.Duration(total), nil
}
