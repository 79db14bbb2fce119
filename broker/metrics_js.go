package broker

import (
	"net/http"
	"time"

	"github.com/oncelog/oncelog/protocol/record"
)

// metrics is a stub that counts nothing. The metrics of a broker in a browser tab cannot be scraped, and the Prometheus
// library would make up a tenth of the program.
type metrics struct{ unclean, followerBytesOut counter }

type counter struct{}

func (counter) Add(float64) {}
func (counter) Inc()        {}

type topicCounters struct{ bytesOut counter }

func (*topicCounters) produced(record.Batch) {}

func newMetrics(*core) *metrics { return &metrics{} }

func (*metrics) topic(string) topicCounters    { return topicCounters{} }
func (*metrics) forget(string)                 {}
func (*metrics) request(uint16, time.Duration) {}
func (*metrics) handler() http.Handler         { return http.NotFoundHandler() }

func (*metrics) deadLetterWrite(string, int32, error) {}
func (*metrics) deadLettersLost(string, int64)        {}
