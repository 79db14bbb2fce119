// Package shareconsumer is a share group consumer (KIP-932) that acquires only as many records as its caller asks for.
//
// A broker counts each record that it sends toward the group's delivery limit. The consumer of franz-go has one limit
// for all its fetches, and can fetch ahead, so it uses up deliveries of records that its caller never sees. This one
// sends each request from the caller's goroutine, to one broker at a time.
package shareconsumer

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/sharegroup"
	"github.com/oncelog/oncelog/internal/sleep"
)

const (
	maxRecords = 500                    // of one fetch, as Kafka's max.poll.records
	idleRound  = 500 * time.Millisecond // for one fetch from each broker, while none has records
	retryPause = 250 * time.Millisecond
)

// A Consumer is a member of a share group. It is not safe for concurrent use.
type Consumer struct {
	client        *kgo.Client
	decompressor  kgo.Decompressor
	group, member string
	topics        []string

	epoch         int32 // 0 until it has joined
	reached       bool  // the coordinator has responded at least once
	nextHeartbeat time.Time
	assigned      []partition

	ids          map[string][16]byte // of the topics, when they were first seen
	names        map[[16]byte]string
	leaders      map[partition]int32
	nextMetadata time.Time
	missing      int // consecutive metadata responses without one of ids

	sessions []*session // the last one was used last
	empty    int        // consecutive fetches without records
}

// New returns a consumer of the topics, which joins the group in its first Poll. The client must not consume itself.
func New(client *kgo.Client, group string, topics []string) *Consumer {
	var id [16]byte // Kafka requires a UUID in this encoding
	rand.Read(id[:])
	return &Consumer{
		client: client, decompressor: kgo.DefaultDecompressor(),
		group: group, member: base64.RawURLEncoding.EncodeToString(id[:]), topics: topics,
		ids: map[string][16]byte{}, names: map[[16]byte]string{},
	}
}

// Poll waits for records, and returns at most limit of them; 0 means no limit. It can return records together with an
// error. The caller must call Accept before the next Poll. Poll retries while brokers or leaders are unavailable.
//
// A broker without KIP-1206 delivers whole batches. Accept then releases the records beyond the limit.
func (c *Consumer) Poll(ctx context.Context, limit int) ([]*kgo.Record, error) {
	for ctx.Err() == nil {
		records, err := c.pollOnce(ctx, limit)
		if err != nil && !canRetry(err) {
			return records, err
		}
		if err != nil {
			c.nextMetadata = time.Time{}
		}
		if len(records) > 0 {
			return records, nil
		}
		if err != nil || len(c.sessions) == 0 {
			sleep.For(ctx, retryPause)
		}
	}
	return nil, ctx.Err()
}

// pollOnce updates the metadata and the membership if they are due, and fetches from the next broker.
func (c *Consumer) pollOnce(ctx context.Context, limit int) ([]*kgo.Record, error) {
	if err := c.update(ctx); err != nil || len(c.sessions) == 0 {
		return nil, err
	}
	var wait time.Duration
	if c.empty >= len(c.sessions) {
		wait = idleRound / time.Duration(len(c.sessions))
	}
	s := c.sessions[0]
	c.sessions = append(c.sessions[1:], s)
	records, err := c.fetch(ctx, s, limit, wait)
	c.empty++
	if len(s.acks) > 0 {
		c.empty = 0
	}
	if len(records) == 0 {
		c.acknowledge(ctx, s) // offsets without records; after a failure, the broker delivers them again
	}
	return records, err
}

// Accept accepts the records of the last Poll, and returns the result for each of their partitions.
func (c *Consumer) Accept(ctx context.Context) (results kgo.ShareAckResults) {
	for _, s := range c.sessions {
		results = append(results, c.acknowledge(ctx, s)...)
	}
	return results
}

// Close releases the records that were not accepted, and leaves the group. If it fails, the brokers do both later.
func (c *Consumer) Close(ctx context.Context) error {
	var errs []error
	for _, s := range c.sessions {
		errs = append(errs, c.closeSession(ctx, s))
	}
	if c.reached {
		errs = append(errs, sharegroup.Leave(ctx, c.client, c.group, c.member))
	}
	return errors.Join(errs...)
}

// A permanentError is an error that Poll does not retry, whatever it wraps.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// recoverable lists the error codes that a new share session, joining again or new metadata resolves.
var recoverable = []*kerr.Error{
	kerr.ShareSessionNotFound, kerr.InvalidShareSessionEpoch, kerr.ShareSessionLimitReached,
	kerr.UnknownMemberID, kerr.FencedMemberEpoch, kerr.GroupIDNotFound, kerr.FencedStateEpoch, kerr.FencedLeaderEpoch,
}

// canRetry reports whether err is a failure of the network, or an error code that can go away.
func canRetry(err error) bool {
	if errors.As(err, new(permanentError)) {
		return false
	}
	var code *kerr.Error
	return !errors.As(err, &code) || code.Retriable || slices.Contains(recoverable, code)
}
