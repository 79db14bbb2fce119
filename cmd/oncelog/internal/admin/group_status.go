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

// statusTime is the timeout for the status of all groups. A broker that is down must not delay the rest of the output for long.
const statusTime = 5 * time.Second

// groupStatuses returns a printable line for each group that is not at the end, and for those that could not be checked.
func groupStatuses(ctx context.Context, a *cli.App, groups []string) (lines, unknown []string) {
	ctx, cancel := context.WithTimeout(ctx, statusTime)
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
			failed(protocol.Count(len(groups)-i, "other group"), fmt.Errorf("the limit of %v was reached", statusTime))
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
