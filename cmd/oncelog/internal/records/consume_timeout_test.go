package records

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestConsumeWithoutAGroupOrATimeoutOutlastsAnyOutage(t *testing.T) {
	for name, c := range map[string]struct {
		flags   consumeFlags
		givesUp bool
	}{
		"no flag":   {consumeFlags{}, false},
		"--share":   {consumeFlags{share: "workers"}, false},
		"--timeout": {consumeFlags{hasTimeout: true}, true},
		"--group":   {consumeFlags{group: "billing"}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			refuse := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("connection refused") }
			client, err := kgo.NewClient(kgo.Dialer(refuse))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			a := &cli.App{Client: cli.ClientFlags{Timeout: 15 * time.Second}}
			err = c.flags.whileResponding(ctx, a, client, func(ctx context.Context) error {
				<-ctx.Done()
				return nil
			})
			if gaveUp := err != nil; gaveUp != c.givesUp {
				t.Errorf("%s: it ends with %v", name, err)
			}
		})
	}
}
