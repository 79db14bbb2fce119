package records

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestConsumeNamesTheTopicThatItWaitsFor(t *testing.T) {
	server := brokertest.Start(t, brokertest.Options{TCP: true})
	var told strings.Builder // output of consume without -e, which waits for the topic
	a := &cli.App{Err: &told, Client: cli.ClientFlags{Brokers: []string{server.Address()}, Timeout: time.Minute}}
	err := a.Connected(t.Context(), func(ctx context.Context, client *kgo.Client) error {
		if _, err := a.AdminOf(client).CreateTopic(ctx, 1, 1, nil, "orders"); err != nil {
			return err
		}
		return warnMissing(ctx, a, client, []string{"orders", "none"}, nil)
	})
	if want := "topic none does not exist; see oncelog topic list\n  waiting until it is created\n"; err != nil || told.String() != want {
		t.Errorf("%v, %q; want %q", err, told.String(), want)
	}
}
