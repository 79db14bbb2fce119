package demo

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var quota = Demo{
	Name:      "quota",
	Title:     "A quota slows a producer down",
	Question:  "What does a producer notice when it exceeds its quota?",
	Scenarios: []int{64},
	Summary:   "A quota slows a producer down and rejects no record, but records that wait for too long can time out in the producer.",
	Moral: []string{
		"A quota rejects no record. The broker stores the records, and tells the client how long to wait (throttle_time_ms).",
		"The producer gets no error: its sends only take longer. In Java, the metric produce-throttle-time-avg shows why.",
		"Records that wait in the producer for longer than delivery.timeout.ms fail there; by default, franz-go has no such " +
			"limit. If that happens, raise the quota or send less.",
	},
	Needs: Needs{Brokers: 1, API: kmsg.AlterClientQuotas},
	Code:  []string{"upload"},
	Scenes: []Plan{
		{Name: "without a quota", Follow: lastPhoto, Play: with(uploads, 0)},
		{Name: "with a quota of 10 kB a second", Follow: lastPhoto, Play: with(uploads, 10_000)},
	},
}

// Kafka measures quotas over ten seconds, so the first 100 kB are free, and the rest takes two seconds.
const (
	photos    = 24
	photoSize = 5000
	lastPhoto = "photo-24"
)

// upload produces 24 records of 5 kB, the demo's photos, one at a time, and
// waits for each response.
func upload(ctx context.Context, client *kgo.Client) error {
	for i := range photos {
		photo := &kgo.Record{
			Key:   fmt.Append(nil, "photo-", i+1),
			Value: []byte(strings.Repeat("x", photoSize)),
		}
		if err := client.ProduceSync(ctx, photo).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

// throttled is a client hook that counts how often the broker throttles the client.
type throttled struct{ times atomic.Int64 }

func (t *throttled) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) { t.times.Add(1) }

// uploads runs the demo scene that times an upload under a producer quota in bytes per second; 0 means no quota. It
// checks that the broker throttles the client exactly if there is a quota.
func uploads(ctx context.Context, sc *Scene, quota float64) {
	id := sc.Group + "-camera" // a client id that nothing else uses
	if quota > 0 {
		sc.limit(ctx, id, &quota)
		defer func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTime)
			defer cancel()
			sc.limit(ctx, id, nil)
		}()
		sc.Explain("The same upload, but the client has a quota of 10 kB a second. The broker measures over ten seconds, so the " +
			"first 100 kB are free.")
	} else {
		sc.Explain("A camera uploads %d photos of %d kB each.", photos, photoSize/1000)
	}
	hears := new(throttled)
	camera := sc.Producer("camera", kgo.ClientID(id), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(hears))
	began := time.Now()
	sc.must(upload(ctx, camera.Client))
	took, times := time.Since(began), hears.times.Load()
	waits := ""
	if times > 0 {
		waits = fmt.Sprintf(", because the broker told it %d times to wait. It got no error", times)
	}
	sc.finds(camera.Name, timed("Time for the upload", sc.plan.Name, took), "needed %v%s", took.Round(time.Millisecond), waits)
	sc.Check((times > 0) == (quota > 0), "the client was told %d times to wait", times)
	if times > 0 {
		sc.EndsWell("throttled, none lost", fmt.Sprintf("The upload took %.2f s, and each record was stored once", took.Seconds()))
	} else {
		sc.EndsWell("not throttled", fmt.Sprintf("The upload took %.2f s", took.Seconds()))
	}
}

// limit sets the producer byte-rate quota of a client id, or removes it if quota is nil, and waits until all brokers
// have applied the change.
func (sc *Scene) limit(ctx context.Context, id string, quota *float64) {
	op := kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Remove: quota == nil}
	if quota != nil {
		op.Value = *quota
	}
	entry := kadm.AlterClientQuotaEntry{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &id}}, Ops: []kadm.AlterClientQuotaOp{op}}
	altered, err := kadm.NewClient(sc.stage.plain).AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{entry})
	for _, one := range altered {
		err = errors.Join(err, one.Err)
	}
	sc.must(err)
	sc.awaitQuota(ctx, id, quota != nil)
}

// awaitQuota waits until every broker reports that the client id has a quota, if want is true, or has none. Brokers
// learn of a change at different times.
func (sc *Scene) awaitQuota(ctx context.Context, id string, want bool) {
	request := kmsg.NewPtrDescribeClientQuotasRequest()
	request.Components = []kmsg.DescribeClientQuotasRequestComponent{{EntityType: "client-id", MatchType: kmsg.QuotasMatchTypeExact, Match: &id}}
	sc.must(until(ctx, func() error {
		for _, node := range sc.stage.nodes {
			response, err := sc.stage.plain.Broker(int(node)).Request(ctx, request)
			if err != nil {
				return err
			}
			quotas := response.(*kmsg.DescribeClientQuotasResponse)
			if err := kerr.ErrorForCode(quotas.ErrorCode); err != nil {
				return err
			}
			if has := len(quotas.Entries) > 0; has != want {
				return fmt.Errorf("broker %d has not applied the change of the quota for %s: %w", node, id, errNotYet)
			}
		}
		return nil
	}))
}
