package main

import (
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Two libraries mishandle an error for the whole group in the response to OffsetFetch.
const (
	skipsAfterRefusal  = "skipped records after their coordinator refused OffsetFetch"
	stallsAfterRefusal = "stalled after their coordinator refused OffsetFetch"
)

// refusalError matches the error that librdkafka reports before it stalls.
var refusalError = regexp.MustCompile(`Failed to fetch committed offsets`)

// refusalCodes are the errors with which Kafka refuses OffsetFetch in a failover.
var refusalCodes = []int16{kerr.NotCoordinator.Code, kerr.CoordinatorLoadInProgress.Code, kerr.CoordinatorNotAvailable.Code}

// An errorOnKafka is an error that a library also reports on Apache Kafka 4.4.0. README.md lists them all.
type errorOnKafka struct {
	fault       string
	library     string
	disruptions []string // nil for all
	text        *regexp.Regexp
}

var errorsOnKafka = []errorOnKafka{
	{
		fault: "could not start while no broker ran", library: "aiokafka", disruptions: []string{"restarts"},
		text: regexp.MustCompile(`^client: KafkaConnectionError\(.Unable to bootstrap from `),
	},
}

// knownError returns the known fault that explains an error of a service, or "".
func (seen serviceRun) knownError(s service, e event) string {
	if s.library == "librdkafka" && refusalError.MatchString(e.detail) && seen.wasRefusedLate(s, s.lastRecordBefore(e.at), e.at) {
		return stallsAfterRefusal
	}
	for _, known := range errorsOnKafka {
		applies := known.library == s.library && (known.disruptions == nil || slices.Contains(known.disruptions, seen.disruption))
		if applies && known.text.MatchString(e.detail) {
			return known.fault
		}
	}
	return ""
}

// isKnownStall reports whether a refused OffsetFetch explains why a consumer has not gone on within the limit of a checkpoint.
// librdkafka has then reported an error, and got no record since. aiokafka resets its offsets instead, and keeps sending ListOffsets to
// a leader that has been replaced.
func (seen serviceRun) isKnownStall(s service, c checkpoint) bool {
	end := c.served.Add(c.limit)
	if s.library == "aiokafka" {
		return s.role == assigner && seen.wasRefusedLate(s, time.Time{}, end)
	}
	last := s.lastRecordBefore(end)
	return slices.ContainsFunc(s.events, func(e event) bool {
		return e.what == "failed" && e.at.After(last) && e.at.Before(end) && seen.knownError(s, e) == stallsAfterRefusal
	})
}

// lastRecordBefore returns when the service last got a record before a time, or the zero time.
func (s service) lastRecordBefore(end time.Time) (last time.Time) {
	for _, e := range s.events {
		if e.what == "record" && e.at.Before(end) {
			last = e.at
		}
	}
	return last
}

// wasRefusedLate reports whether a broker refused an OffsetFetch of the service between two times, and whether the service had
// found that broker before the refusal began, in each such case.
func (seen serviceRun) wasRefusedLate(s service, from, to time.Time) bool {
	refused := false
	for i, e := range seen.exchanges {
		if e.client != s.name || e.api != kmsg.OffsetFetch || e.code == 0 || e.received.Before(from) || e.received.After(to) {
			continue
		}
		if !slices.Contains(refusalCodes, e.code) || !foundBeforeRefusal(seen.exchanges[:i+1]) {
			return false
		}
		refused = true
	}
	return refused
}

// foundBeforeRefusal takes the exchanges up to a refused OffsetFetch. It reports whether that client sent its last successful
// FindCoordinator before the broker's refusal began, which is its first refusal since it last served the probe.
// It reports false if an observation is missing: the lookup, a response to the probe before the refusal, or a message since then.
func foundBeforeRefusal(exchanges []exchange) bool {
	refusal := exchanges[len(exchanges)-1]
	var found, began time.Time
	probed := false
	for _, e := range slices.Backward(exchanges) {
		switch {
		case e.api == kmsg.FindCoordinator && e.client == refusal.client && e.code == 0 && found.IsZero():
			if e.node != refusal.node || e.sent.IsZero() {
				return false
			}
			found = e.sent
		case e.api != kmsg.OffsetFetch || e.node != refusal.node || probed:
		case e.code != 0:
			began = e.received
		default:
			probed = e.client == probeID
		}
		if probed && !found.IsZero() {
			return found.Before(began)
		}
		if e.afterGap {
			return false
		}
	}
	return false
}
