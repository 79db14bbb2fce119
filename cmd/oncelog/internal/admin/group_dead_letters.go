package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/deadletters"
	"github.com/oncelog/oncelog/internal/phrase"
)

// addDeadLetters sets the share group's dead-letter topic, and any problem with it, in all rows. It is not an error if
// the user may not read the settings.
func addDeadLetters(ctx context.Context, client *kgo.Client, group string, rows []LagRow) error {
	topic, err := deadletters.TopicOf(ctx, client, group)
	problem := ""
	if err == nil && topic != "" {
		problem, err = deadletters.Obstacle(ctx, client, group, topic)
	}
	if errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed) ||
		errors.Is(err, kerr.ClusterAuthorizationFailed) {
		err = nil
		if topic != "" {
			problem = "this user may not read the settings that decide whether it gets records"
		}
	}
	for i := range rows {
		rows[i].DeadLetterTopic, rows[i].DeadLetterProblem = topic, problem
	}
	return err
}

// printDeadLetters prints a line for each group that has a dead-letter topic.
func printDeadLetters(a *cli.App, rows []LagRow) {
	var lines []string
	for _, r := range rows {
		if r.DeadLetterTopic == "" {
			continue
		}
		line := fmt.Sprintf("The dead-letter topic of %s is %s", r.Group, r.DeadLetterTopic)
		if r.DeadLetterProblem != "" {
			line += ", but " + r.DeadLetterProblem
		}
		lines = append(lines, line)
	}
	for i, line := range slices.Compact(lines) {
		if i == 0 {
			fmt.Fprintln(a.Out)
		}
		fmt.Fprintln(a.Out, phrase.Printable(line)+".")
	}
}
