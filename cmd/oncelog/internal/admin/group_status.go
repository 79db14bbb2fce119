package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/await"
	"github.com/oncelog/oncelog/broker/logread"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/protocol"
)

// statusTime is the shortest timeout for the status of all groups.
const statusTime = 5 * time.Second

// groupStatuses returns a printable line for each group that is not at the end, and for those that could not be checked.
func groupStatuses(ctx context.Context, a *cli.App, groups []string) (lines, unknown []string) {
	limit := cli.HalfTime(ctx, statusTime).Round(time.Second) // a broker that is down must not take the whole timeout
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	failed := func(what string, err error) {
		unknown = append(unknown, protocol.Printable(fmt.Sprintf("The progress of %s is not known: %v.", what, err)))
	}
	client, err := a.Dial(ctx, append(logread.ClientOptions(), kgo.ClientID(await.ClientID))...)
	if err != nil {
		failed("the groups", err)
		return nil, unknown
	}
	defer client.Close()
	for i, group := range groups {
		if ctx.Err() != nil {
			failed(protocol.Count(len(groups)-i, "other group"), fmt.Errorf("the limit of %v was reached", limit))
			break
		}
		if text, lags, err := (&await.Cluster{Client: client}).GroupStatus(ctx, group, ""); err != nil {
			failed("group "+group, err)
		} else if lags {
			lines = append(lines, text)
		}
	}
	return lines, unknown
}
