//go:build !js

package broker

import (
	"sync"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
)

// maxGroupSeries is the number of share groups that get series of their own. Further groups are counted under the empty name.
const maxGroupSeries = 1000

// deadLetterMetrics count dead letters by share group. Source: ShareGroupMetrics.
type deadLetterMetrics struct {
	records, requests, failed, lost *prometheus.CounterVec

	mu     sync.Mutex // guards groups
	groups map[string]bool
}

func newDeadLetterMetrics() *deadLetterMetrics {
	perGroup := func(name, help string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name + "_total", Help: help}, []string{"group"})
	}
	const kafka = "kafka_server_sharegroupmetrics_deadletterqueue"
	return &deadLetterMetrics{
		records:  perGroup(kafka+"recordcount", "Dead letters written."),
		requests: perGroup(kafka+"totalproducerequests", "Attempts to write a batch of dead letters."),
		failed:   perGroup(kafka+"failedproducerequests", "Failed attempts to write a batch of dead letters."),
		lost:     perGroup("oncelog_dead_letters_lost", "Records given up without a dead letter, although the group names a topic for them."),
		groups:   map[string]bool{},
	}
}

// label returns the metric label under which a share group is counted: its name, or "" if there are too many groups or
// the name is not valid UTF-8.
func (m *deadLetterMetrics) label(group string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.groups[group] && (len(m.groups) >= maxGroupSeries || !utf8.ValidString(group)) {
		return ""
	}
	m.groups[group] = true
	return group
}

// deadLetterWrite counts an attempt to write records to a share group's dead-letter topic. It also counts a failure if
// err is not nil, and otherwise the records written.
func (m *metrics) deadLetterWrite(group string, records int32, err error) {
	group = m.letters.label(group)
	m.letters.requests.WithLabelValues(group).Inc()
	if err != nil {
		m.letters.failed.WithLabelValues(group).Inc()
		return
	}
	m.letters.records.WithLabelValues(group).Add(float64(records))
}

func (m *metrics) deadLettersLost(group string, records int64) {
	m.letters.lost.WithLabelValues(m.letters.label(group)).Add(float64(records))
}
