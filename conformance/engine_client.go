package conformance

import (
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/internal/phrase"
)

// wholeClient is the client id of full kgo clients, which choose their own requests.
const wholeClient = checkers.SuiteClient

// client returns a full kgo client for the target, which is closed when the case ends.
func (t *T) client(opts ...kgo.Opt) *kgo.Client {
	dialer := func(ctx context.Context, _, addr string) (net.Conn, error) { return t.connect(ctx, t.wire, addr) }
	opts = append([]kgo.Opt{kgo.SeedBrokers(t.cluster.seeds()...), kgo.ClientID(wholeClient), kgo.Dialer(dialer)}, opts...)
	if t.login != nil {
		opts = append(opts, kgo.SASL(t.login))
	}
	cl, err := kgo.NewClient(opts...)
	t.must("client", "opened", err)
	t.clients = append(t.clients, cl)
	return cl
}

// consume polls a new kgo client, created with opts, until it has at least n records, and returns them. An error or a
// timeout ends the case.
func (t *T) consume(n int, opts ...kgo.Opt) (records []*kgo.Record) {
	consumer := t.client(opts...)
	ctx, cancel := context.WithTimeout(t.ctx, waitTime)
	defer cancel()
	for len(records) < n {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.fatalf("consume", phrase.Count(n, "record"), "%d records and %v", len(records), err)
		}
		records = append(records, fetches.Records()...)
	}
	return records
}
