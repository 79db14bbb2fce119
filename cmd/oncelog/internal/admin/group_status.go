package admin

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/testkit/logread"
)

// statusTime is the shortest timeout for the status of all groups.
const statusTime = 5 * time.Second

// printDiagnoses prints on standard error what the groups are waiting for.
func printDiagnoses(ctx context.Context, a *cli.App, consoles *cli.EventFlags, groups []string) {
	limit := cli.HalfTime(ctx, statusTime) // a broker that is down must not take the whole timeout
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	client, err := a.Dial(ctx, append(logread.ClientOptions(), kgo.ClientID(await.ClientID))...)
	if err != nil {
		printNotes(a, []string{fmt.Sprintf("The progress of the groups is not known: %v.", err)})
		return
	}
	defer client.Close()
	reading, stop := context.WithTimeout(ctx, limit/3)
	defer stop()
	collected, err := consoles.Read(reading, client, url.Values{})
	if err != nil {
		collected.Events = nil // the diagnosis then uses ordinary requests, as with any other broker
	}
	printNotes(a, explain.GroupLines(ctx, client, collected.Events, groups))
}
