//go:build !js

package broker

import (
	"math"
	"math/bits"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/protocol/record"
)

// topicCounters count the records of one topic.
type topicCounters struct{ messagesIn, bytesIn, bytesOut prometheus.Counter }

// metrics holds the broker's Prometheus metrics. They have the names that the usual exporters give to Kafka's metrics;
// those that Kafka lacks start with oncelog_.
//
// Counting takes no lock. Values that derive from the broker's state are read at scrape time (Collect).
type metrics struct {
	b *core

	messagesIn, bytesIn, bytesOut *prometheus.CounterVec
	unclean, followerBytesOut     prometheus.Counter
	letters                       *deadLetterMetrics
	times                         [server.MaxKey]requestTimes
}

func newMetrics(b *core) *metrics {
	perTopic := func(name, help string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "kafka_server_brokertopicmetrics_" + name + "_total", Help: help}, []string{"topic"})
	}
	return &metrics{
		b:          b,
		letters:    newDeadLetterMetrics(),
		messagesIn: perTopic("messagesin", "Records appended by clients."),
		bytesIn:    perTopic("bytesin", "Bytes of record batches appended by clients."),
		bytesOut:   perTopic("bytesout", "Bytes of record batches returned by fetches."),
		followerBytesOut: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "oncelog_follower_bytesout_total", Help: "Bytes of record batches that consumers have read from followers on this broker.",
		}),
		unclean: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "kafka_controller_controllerstats_uncleanleaderelections_total", Help: "Partitions whose majority this broker gave up.",
		}),
	}
}

// topic returns the counters of the named topic. A topic that is recreated under the same name continues them, unless
// forget was called.
func (m *metrics) topic(name string) topicCounters {
	return topicCounters{m.messagesIn.WithLabelValues(name), m.bytesIn.WithLabelValues(name), m.bytesOut.WithLabelValues(name)}
}

// forget drops the counters of a deleted topic.
func (m *metrics) forget(name string) {
	for _, vec := range []*prometheus.CounterVec{m.messagesIn, m.bytesIn, m.bytesOut} {
		vec.DeleteLabelValues(name)
	}
}

// produced adds the record count and size of an appended batch to the topic's messages-in and bytes-in counters.
func (c *topicCounters) produced(batch record.Batch) {
	c.messagesIn.Add(float64(batch.Count()))
	c.bytesIn.Add(float64(batch.Size()))
}

// request records the duration of a completed request with the given API key.
func (m *metrics) request(key uint16, took time.Duration) {
	if key < server.MaxKey {
		m.times[key].observe(took)
	}
}

// requestTimes is a histogram of the request durations of one API, with four buckets per power of two, starting at a microsecond.
type requestTimes struct {
	sum     atomic.Int64 // in nanoseconds
	buckets [timeBuckets]atomic.Uint64
}

// timeBuckets covers durations up to 2^30 us, about 18 minutes.
const timeBuckets = 4 * 31

func (t *requestTimes) observe(took time.Duration) {
	t.sum.Add(int64(took))
	t.buckets[timeBucket(took)].Add(1)
}

func timeBucket(took time.Duration) int {
	us := uint64(max(took.Microseconds(), 1))
	exponent := bits.Len64(us) - 1
	quarter := us << 2 >> exponent & 3
	return min(exponent<<2|int(quarter), timeBuckets-1)
}

// bucketTime returns the upper bound of a histogram bucket, in milliseconds.
func bucketTime(bucket int) float64 {
	return math.Ldexp(1+float64(bucket&3+1)/4, bucket>>2) / 1000
}

// summary returns the number of observations, and their sum and quantiles in milliseconds.
func (t *requestTimes) summary() (count uint64, sum float64, quantiles map[float64]float64) {
	var counts [timeBuckets]uint64
	for i := range counts {
		counts[i] = t.buckets[i].Load()
		count += counts[i]
	}
	quantiles = map[float64]float64{0.5: 0, 0.75: 0, 0.95: 0, 0.99: 0, 0.999: 0}
	for q := range quantiles {
		left := uint64(math.Ceil(q * float64(count)))
		for i, n := range counts {
			if n >= left {
				quantiles[q] = bucketTime(i)
				break
			}
			left -= n
		}
	}
	return count, float64(t.sum.Load()) / float64(time.Millisecond), quantiles
}

// A gauge is a value that is read from the broker's state at scrape time.
type gauge struct {
	desc *prometheus.Desc
	read func(*core) float64
}

func newGauge(name, help string, read func(*core) float64) gauge {
	return gauge{prometheus.NewDesc(name, help, nil, nil), read}
}

var gauges = []gauge{
	newGauge("kafka_server_replicamanager_partitioncount", "Replicas on this broker.", func(b *core) float64 { return float64(b.replicas().all) }),
	newGauge("kafka_server_replicamanager_leadercount", "Partitions that this broker leads.", func(b *core) float64 { return float64(b.replicas().led) }),
	newGauge("kafka_server_replicamanager_offlinereplicacount", "Replicas that could not be opened.", func(b *core) float64 { return float64(b.replicas().offline) }),
	newGauge("kafka_server_replicamanager_underreplicatedpartitions", "Partitions led here with fewer replicas in sync than they have.", func(b *core) float64 { return float64(b.replicas().under) }),
	newGauge("kafka_controller_kafkacontroller_globaltopiccount", "Topics of the cluster.", func(b *core) float64 { return float64(len(b.image().Topics())) }),
	newGauge("oncelog_connections", "Open client connections.", func(b *core) float64 { return float64(b.server.Connections()) }),
	newGauge("oncelog_fetch_sessions", "Incremental fetch sessions held.",
		func(b *core) float64 { return float64(b.fetches.sessions.count()) }),
	newGauge("oncelog_forgetful_votes", "Replicas here that voted although a power failure or a new disk may have cost them entries, because too few others were left.", func(b *core) float64 { return float64(b.node.UncleanVotes()) }),
	newGauge("oncelog_ready", "1 when a produce would succeed.", func(b *core) float64 {
		if b.Ready() {
			return 1
		}
		return 0
	}),
}

var (
	requestDesc       = prometheus.NewDesc("kafka_network_requestmetrics_totaltimems", "Time from a request's last byte to its response's, in milliseconds.", []string{"request"}, nil)
	currentOffsetDesc = prometheus.NewDesc("kafka_topic_partition_current_offset", "High watermark of a partition led here.", []string{"topic", "partition"}, nil)
	oldestOffsetDesc  = prometheus.NewDesc("kafka_topic_partition_oldest_offset", "Log start offset of a partition led here.", []string{"topic", "partition"}, nil)
	stableOffsetDesc  = prometheus.NewDesc("oncelog_partition_last_stable_offset", "Last stable offset of a partition led here; open transactions hold it.", []string{"topic", "partition"}, nil)
	sizeDesc          = prometheus.NewDesc("kafka_log_log_size", "Bytes of the log of a partition led here.", []string{"topic", "partition"}, nil)
)

// processMetrics returns the process_* and go_* series, which are created on first use. All brokers of a process share
// them, so each reports the values of the whole process.
var processMetrics = sync.OnceValue(func() prometheus.Gatherer {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return registry
})

// registry returns a new registry with the metrics of the broker, without those of its process.
func (m *metrics) registry() *prometheus.Registry {
	registry := prometheus.NewRegistry()
	registry.MustRegister(m.messagesIn, m.bytesIn, m.bytesOut, m.unclean, m.followerBytesOut, m)
	registry.MustRegister(m.letters.records, m.letters.requests, m.letters.failed, m.letters.lost)
	return registry
}

// handler returns an HTTP handler that serves the metrics of the broker and its process in Prometheus format.
func (m *metrics) handler() http.Handler {
	all := sync.OnceValue(func() http.Handler {
		return promhttp.HandlerFor(prometheus.Gatherers{m.registry(), processMetrics()}, promhttp.HandlerOpts{})
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { all().ServeHTTP(w, r) })
}

// Describe implements prometheus.Collector. It sends no descriptors, which makes m an unchecked collector whose metrics
// are not known in advance.
func (m *metrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector. It sends the gauges, the request durations and the per-partition metrics to out.
func (m *metrics) Collect(out chan<- prometheus.Metric) {
	if m.b.server == nil {
		return // still starting
	}
	for _, g := range gauges {
		out <- prometheus.MustNewConstMetric(g.desc, prometheus.GaugeValue, g.read(m.b))
	}
	for key := range m.times {
		if count, sum, quantiles := m.times[key].summary(); count > 0 {
			out <- prometheus.MustNewConstSummary(requestDesc, count, sum, quantiles, kmsg.NameForKey(int16(key)))
		}
	}
	m.collectPartitions(out)
}

func (m *metrics) collectPartitions(out chan<- prometheus.Metric) {
	for name, t := range m.b.topics.load().names {
		for i, p := range t.partitions {
			if p == nil || !p.Leadership().Ready {
				continue
			}
			send := func(desc *prometheus.Desc, value int64) {
				out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), name, nodeName(int32(i)))
			}
			send(currentOffsetDesc, p.HighWatermark())
			send(oldestOffsetDesc, p.StartOffset())
			send(stableOffsetDesc, p.LastStableOffset())
			send(sizeDesc, p.Log().Size())
		}
	}
}

// replicaCounts counts this broker's replicas: all, led, offline and under-replicated.
type replicaCounts struct{ all, led, offline, under int }

func (b *core) replicas() replicaCounts {
	var c replicaCounts
	for _, t := range b.topics.load().names {
		for i, p := range t.partitions {
			if p == nil && !t.isHere(i, b.nodeID()) {
				continue
			}
			c.all++
			switch {
			case p == nil:
				c.offline++
			case p.Leadership().Ready:
				c.led++
				if len(p.InSync()) < len(t.Partitions[i].Replicas) {
					c.under++
				}
			}
		}
	}
	return c
}
