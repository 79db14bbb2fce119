package server

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/internal/quota"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// quotas holds the cluster's client quotas, and measures how much of them this broker's clients have used.
type quotas struct {
	image    func() *cluster.Image
	settings func() *settings.Broker
	index    atomic.Pointer[quotaIndex]
	meter    quota.Meter
}

// NewQuotas returns quotas that follow the newest metadata and the current settings.
func NewQuotas(image func() *cluster.Image, current func() *settings.Broker) *quotas {
	return &quotas{image: image, settings: current}
}

type quotaIndex struct {
	version int64
	limits  quota.Limits
}

// limits returns the cluster's current quotas, which are empty if none are set. q may be nil.
func (q *quotas) limits() quota.Limits {
	if q == nil {
		return nil
	}
	image, index := q.image(), q.index.Load()
	if index == nil || index.version != image.QuotaVersion() {
		index = &quotaIndex{image.QuotaVersion(), quota.Limits{}}
		for _, one := range image.Quotas() {
			for key, value := range one.Values {
				index.limits.Set(key, quotaEntity(one.Entity), value)
			}
		}
		q.index.Store(index)
	}
	return index.limits
}

func quotaEntity(of cluster.QuotaEntity) quota.Entity {
	part := func(typ string) quota.Part {
		name, ok := of[typ]
		switch {
		case !ok:
			return ""
		case name == nil:
			return quota.Default
		}
		return quota.Of(*name)
	}
	ip := part(cluster.QuotaIP)
	if name := of[cluster.QuotaIP]; name != nil {
		ip = quota.Of(acl.PlainHost(*name))
	}
	return quota.Entity{User: part(cluster.QuotaUser), ClientID: part(cluster.QuotaClientID), IP: ip}
}

func quotaClient(r *protocol.Request) quota.Client {
	c := quota.Client{ID: r.ClientName()}
	if r.Conn != nil {
		_, c.User, _ = strings.Cut(r.Conn.Principal(), ":")
	}
	return c
}

// throttle charges a served request to the client's quotas, and returns how long the client must be throttled. sent is
// the size of the response to a Fetch or ShareFetch. Source: KafkaApis, ClientQuotaManager.
func (c *conn) throttle(r *protocol.Request, sent int) time.Duration {
	rest := c.info.Rest // from the mutation quota
	q := c.server.cfg.Quotas
	if limits := q.limits(); len(limits) > 0 && c.info.Principal() != "" {
		client, window, now := quotaClient(r), c.server.cfg.Settings().QuotaWindow(), time.Now()
		switch kmsg.Key(r.Key) {
		case kmsg.Produce:
			rest = max(rest, q.meter.Record(limits, window, quota.ProducerBytes, client, float64(c.size), now))
		case kmsg.Fetch, kmsg.ShareFetch:
			rest = max(rest, q.meter.Record(limits, window, quota.ConsumerBytes, client, float64(sent), now))
		}
		if c.info.Timed {
			over := q.meter.Record(limits, window, quota.RequestPercentage, client, 100*c.worked(r.Key, now).Seconds(), now)
			rest = max(rest, min(over, window.Size))
		}
		if rest > 0 && kmsg.Key(r.Key) == kmsg.Fetch { // no records are sent
			q.meter.Withdraw(limits, window, quota.ConsumerBytes, client, float64(sent), now)
		}
	}
	c.info.Rest = rest
	return rest
}

// worked returns the time that the broker has spent on the current request, excluding waits for records, other brokers
// or group members. It is 0 for most requests that change state.
func (c *conn) worked(key int16, now time.Time) time.Duration {
	if changesState[key] && !slices.Contains([]kmsg.Key{kmsg.Fetch, kmsg.ShareFetch, kmsg.ShareAcknowledge, kmsg.Produce}, kmsg.Key(key)) {
		return 0 // such requests mostly wait
	}
	return now.Sub(c.served) - time.Duration(c.info.Waited.Load())
}

// beginRequest records the start time and size of the next request, and resets its wait time, for quota accounting.
func (c *conn) beginRequest(now time.Time, size int) {
	c.served, c.size = now, size
	c.info.Timed = len(c.server.cfg.Quotas.limits()[quota.RequestPercentage]) > 0
	c.info.Waited.Store(0)
}

// pause sleeps for the client's pending throttle time and clears it, so that its next request is not read earlier.
func (c *conn) pause() {
	rest := c.info.Rest
	c.info.Rest = 0
	if rest > 0 {
		sleep.For(c.ctx, rest)
	}
}

// ConsumerWindow returns maxBytes, or the number of bytes that the client's fetch quota allows in one quota window if that is less.
func (q *quotas) ConsumerWindow(r *protocol.Request, maxBytes int) int {
	limits := q.limits()
	if len(limits) == 0 {
		return maxBytes
	}
	limit, _, ok := limits.Find(quota.ConsumerBytes, quotaClient(r))
	if !ok {
		return maxBytes
	}
	w := q.settings().QuotaWindow()
	return int(min(float64(maxBytes), limit*float64(w.Samples-1)*w.Size.Seconds()))
}

// Mutate charges created or deleted partitions to the client's mutation quota, and sets the connection's throttle time.
// If strict is set, it returns an error while the client is over its quota; older clients do not know that error.
//
// Errors: THROTTLING_QUOTA_EXCEEDED.
func (q *quotas) Mutate(ctx context.Context, partitions int, strict bool) error {
	limits, r := q.limits(), protocol.RequestFrom(ctx)
	if len(limits) == 0 {
		return nil
	}
	rest, ok := q.meter.Take(limits, q.settings().MutationWindow(), quota.MutationRate, quotaClient(r), float64(partitions), strict,
		time.Now())
	if r.Conn != nil {
		r.Conn.Rest = max(r.Conn.Rest, rest)
	}
	if !ok {
		return kafkaerr.New(kerr.ThrottlingQuotaExceeded, "The throttling quota has been exceeded.")
	}
	return nil
}

// LimitsMutations reports whether any client has a quota for created and deleted partitions.
func (q *quotas) LimitsMutations() bool { return len(q.limits()[quota.MutationRate]) > 0 }

// connection charges a new connection to the connection rate quota of ip. It returns 0 if the connection is allowed,
// and otherwise how long to wait before closing it.
func (q *quotas) connection(ip string) time.Duration {
	limits := q.limits()
	if len(limits[quota.ConnectionRate]) == 0 {
		return 0
	}
	client, window, now := quota.Client{IP: acl.PlainHost(ip)}, q.settings().QuotaWindow(), time.Now()
	rest := min(q.meter.Record(limits, window, quota.ConnectionRate, client, 1, now), window.Size)
	if rest > 0 {
		q.meter.Withdraw(limits, window, quota.ConnectionRate, client, 1, now)
	}
	return rest
}

// BeginWait marks the start of a wait that does not count toward the request time quota. It returns the current time,
// or the zero time if no such quota is set. The caller passes the result to EndWait.
func BeginWait(ctx context.Context) (since time.Time) {
	if conn := protocol.RequestFrom(ctx).Conn; conn != nil && conn.Timed {
		since = time.Now()
	}
	return since
}

// EndWait marks the end of a wait. since is the result of BeginWait.
func EndWait(ctx context.Context, since time.Time) {
	if !since.IsZero() {
		protocol.RequestFrom(ctx).Conn.Waited.Add(int64(time.Since(since)))
	}
}
