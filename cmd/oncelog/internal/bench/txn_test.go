package bench

import (
	"context"
	"encoding/binary"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A withoutProduce drops each Produce request, so that its response never comes.
type withoutProduce struct{ net.Conn }

func (c withoutProduce) Write(p []byte) (int, error) {
	if len(p) >= 6 && binary.BigEndian.Uint16(p[4:]) == uint16(kmsg.Produce) {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// The client never gives up on a transactional batch that it has sent.
func TestATransactionWithoutResponsesEndsTheRun(t *testing.T) {
	t.Parallel()
	addr := target(t)
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return withoutProduce{conn}, nil
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	report, err := Run(ctx, Options{
		Kind: Txn, Settings: small(Txn), Brokers: []string{addr}, Client: "test", Timeout: 3 * time.Second,
		Dial: func(_ context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
			return kgo.NewClient(append(opts, kgo.SeedBrokers(addr), kgo.Dialer(dial))...)
		},
	})
	if ctx.Err() != nil || err == nil || !strings.Contains(err.Error(), "wait for the responses") {
		t.Errorf("got %v, with the test's deadline passed: %t; want an error after the timeout of the run", err, ctx.Err() != nil)
	}
	if verdict := report.verdict(); report.Check.OK || !strings.HasPrefix(verdict, "data not checked:") {
		t.Errorf("an unfinished run has ok=%t and the verdict %q", report.Check.OK, verdict)
	}
}
