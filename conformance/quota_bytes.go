package conformance

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// byteRate is the quota that these cases set, in bytes per second. Kafka measures over ten seconds, so a client can
// send or fetch ten times as much before it is throttled.
const byteRate = 10_000

// large returns a batch with one record of byteRate bytes, which uses up one second of the quota.
func large() batch { return plain(strings.Repeat("x", byteRate)) }

// fetchable returns a batch sized so that a client with the quota byteRate can always fetch it seven times before it is
// throttled, and never eight: Kafka's ten-second window lasts up to eleven, depending on how fast the requests arrive.
// After the throttle time, the quota always allows a small batch.
func fetchable() batch { return plain(strings.Repeat("x", 14*byteRate/10-100)) }

// untilThrottled sends req repeatedly until a response has a throttle time. It returns that response, the throttle
// time, and when that request was sent.
func untilThrottled[R kmsg.Response](t *T, node int32, req kmsg.Request) (last R, wait time.Duration, since time.Time) {
	t.until("the client is told to wait", func() (string, bool) {
		since = time.Now()
		last = rpc[R](t, node, req)
		wait = throttleTime(last)
		return "throttle_time_ms 0", wait > 0
	})
	t.observe("throttle_time_ms above the quota", "more than 0")
	return last, wait, since
}

func throttleTime(resp kmsg.Response) time.Duration {
	ms, _ := resp.(kmsg.ThrottleResponse).Throttle()
	return time.Duration(ms) * time.Millisecond
}

var quotaBytesCases = []Case{{
	ID:          "quota/bytes/1",
	Title:       "Produce above producer_byte_rate returns throttle_time_ms, and its records are still appended",
	Requirement: "KIP-13; ClientQuotaManager.recordAndGetThrottleTimeMs",
	Needs:       quotas(),
	Run: func(t *T) {
		p := t.oneLog()
		t.as(t.limited("producer_byte_rate", byteRate), func() {
			first := rpc[*kmsg.ProduceResponse](t, p.leader(), t.produceRequest(p, call{}, plain("small").encode()))
			t.equal("throttle_time_ms below the quota", first.ThrottleMillis, 0)
			last, _, _ := untilThrottled[*kmsg.ProduceResponse](t, p.leader(), t.produceRequest(p, call{}, large().encode()))
			result := t.produced(last)
			t.code("Produce above the quota", result.ErrorCode, codeNone)
			t.as(t.with(t.login, suiteClient), func() { t.equal("its records are the last ones", result.BaseOffset+1 == t.highWatermark(p), true) })
		})
	},
}, {
	ID:          "quota/bytes/2",
	Title:       "a throttled connection gets no further response during throttle_time_ms; other clients are not throttled",
	Requirement: "KIP-219; ThrottledChannel",
	Needs:       quotas(),
	Run: func(t *T) {
		p := t.oneLog()
		other := t.with(t.login, suiteClient)
		t.as(t.limited("producer_byte_rate", byteRate), func() {
			_, wait, since := untilThrottled[*kmsg.ProduceResponse](t, p.leader(), t.produceRequest(p, call{}, large().encode()))
			t.as(other, func() {
				free := rpc[*kmsg.ProduceResponse](t, p.leader(), t.produceRequest(p, call{}, large().encode()))
				t.equal("throttle_time_ms of another client", free.ThrottleMillis, 0)
			})
			t.code("ApiVersions on the connection", t.apiVersions(t.node(p.leader()), 3).ErrorCode, codeNone)
			t.record("time until its answer", time.Since(since) >= wait, "at least throttle_time_ms", "as told")
		})
	},
}, {
	ID:          "quota/bytes/3",
	Title:       "Fetch above consumer_byte_rate returns throttle_time_ms and no records; a Fetch after that time returns records",
	Requirement: "KIP-13, KIP-219; KafkaApis.handleFetchRequest",
	Needs:       quotas(),
	Run: func(t *T) {
		p := t.oneLog()
		t.mustCode("Produce", t.produce(p, call{}, fetchable()).ErrorCode, codeNone)
		t.fill(p, 1)
		t.as(t.limited("consumer_byte_rate", byteRate), func() {
			last, _, _ := untilThrottled[*kmsg.FetchResponse](t, p.leader(), t.fetchRequest(p, fetchCall{maxBytes: byteRate}))
			t.equal("bytes of the answer above the quota", fetchedBytes(last), 0)
			small := rpc[*kmsg.FetchResponse](t, p.leader(), t.fetchRequest(p, fetchCall{offset: 1}))
			t.equal("throttle_time_ms of a small fetch after the wait", small.ThrottleMillis, 0)
			t.equal("records", fetchedBytes(small) > 0, true)
		})
	},
}}

// fetchedBytes returns the total size of the record batches in a Fetch response.
func fetchedBytes(resp *kmsg.FetchResponse) (n int) {
	for _, tp := range resp.Topics {
		for _, p := range tp.Partitions {
			n += len(p.RecordBatches)
		}
	}
	return n
}
