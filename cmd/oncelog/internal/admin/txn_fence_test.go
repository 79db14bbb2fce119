package admin

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// The broker of brokertest stands in for Kafka, because it lists no pages either.
func TestAnAbortThatMayHaveMetACommitIsIncomplete(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, server := t.Context(), brokertest.Start(t, brokertest.Options{TCP: true})
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Address()), kgo.TransactionalID("pay"), kgo.AllowAutoTopicCreation())
	must(err)
	defer client.Close()
	must(client.BeginTransaction())
	must(client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())
	before, err := openTxn(ctx, kadm.NewClient(client), "pay")
	must(err)
	must(client.EndTransaction(ctx, kgo.TryCommit))
	for state := ""; state != "CompleteCommit"; {
		now, err := describeTxn(ctx, kadm.NewClient(client), "pay")
		must(err)
		state = now.State
	}
	a := &cli.App{Out: io.Discard, Err: io.Discard, Client: cli.ClientFlags{Timeout: time.Minute}}
	err = abortByFence(ctx, a, client, before)
	if err == nil || cli.ExitCode(ctx, err) != cli.ExitIncomplete || !strings.Contains(err.Error(), "may be committed") {
		t.Errorf("%v, want exit code %d", err, cli.ExitIncomplete)
	}
}
