package cli

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/conformance"
)

// completionTime bounds how long the shell waits for names.
const completionTime = 2 * time.Second

// A lister lists names for the shell to complete.
type lister func(context.Context) ([]string, error)

// CompleteOn registers shell completion on cmd and all its subcommands, for the arguments in their usage lines and for
// flags: topics, partitions, groups, transactional ids and demos.
func (a *App) CompleteOn(cmd *cobra.Command) error {
	for _, below := range cmd.Commands() {
		if err := a.CompleteOn(below); err != nil {
			return err
		}
	}
	words := strings.Fields(cmd.Use)[1:]
	if len(words) > 0 && cmd.ValidArgsFunction == nil && cmd.Name() != "create" { // create takes new names
		cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			last := words[len(words)-1]
			switch {
			case len(args) < len(words):
				return complete(cmd, a.listerFor(cmd, words[len(args)]))
			case strings.Contains(last, "..."):
				return complete(cmd, a.listerFor(cmd, last))
			}
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
	}
	var failed error
	cmd.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
		list := map[string]lister{
			"topic": a.names(topicNames), "group": a.names(groupNames), "share": a.names(groupNames), "txid": a.names(transactionalIDs),
		}[f.Name]
		if list == nil || cmd.Flags().Lookup("brokers") == nil && cmd.InheritedFlags().Lookup("brokers") == nil {
			return
		}
		err := cmd.RegisterFlagCompletionFunc(f.Name, func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
			return complete(cmd, list)
		})
		if err != nil {
			failed = err
		}
	})
	return failed
}

// listerFor returns the function that lists the shell completions for word, a placeholder of cmd's usage line such as
// TOPIC. It returns nil for a file or a new name.
func (a *App) listerFor(cmd *cobra.Command, word string) lister {
	switch {
	case strings.Contains(word, "TOPIC:PARTITION"):
		return a.names(partitionNames)
	case strings.Contains(word, "TOPIC"):
		return a.names(topicNames)
	case strings.Contains(word, "GROUP"):
		return a.names(groupNames)
	case cmd.Parent().Name() == "txn":
		return a.names(transactionalIDs)
	case cmd.Parent().Name() == "conformance" && strings.Contains(word, "ID"):
		return func(context.Context) (names []string, err error) {
			for _, c := range conformance.Cases() {
				names = append(names, c.ID+"\t"+c.Title)
			}
			return names, nil
		}
	case cmd.Parent().Name() == "demo":
		return func(context.Context) (names []string, err error) {
			for _, d := range demo.All() {
				names = append(names, d.Name+"\t"+d.Question)
			}
			return names, nil
		}
	}
	return nil
}

// complete calls list with a timeout and returns the names as shell completions; a nil list selects the shell's
// default. Errors go only to the debug log, because a shell shows none while the user types.
func complete(cmd *cobra.Command, list lister) ([]string, cobra.ShellCompDirective) {
	if list == nil {
		return nil, cobra.ShellCompDirectiveDefault
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTime)
	defer cancel()
	var names []string
	err := applyDefaultBrokers(cmd)
	if err == nil {
		names, err = list(ctx)
	}
	if err != nil {
		cobra.CompDebugln(err.Error(), false)
		return nil, cobra.ShellCompDirectiveError
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// names returns a source of shell completions that connects to the cluster and calls list with an admin client.
func (a *App) names(list func(context.Context, *kadm.Client) ([]string, error)) lister {
	return func(ctx context.Context) (names []string, err error) {
		err = a.Admin(ctx, func(ctx context.Context, admin *kadm.Client) (err error) {
			names, err = list(ctx, admin)
			return err
		})
		return names, err
	}
}

func topicNames(ctx context.Context, admin *kadm.Client) ([]string, error) {
	topics, err := admin.ListTopics(ctx)
	return topics.Names(), err
}

func partitionNames(ctx context.Context, admin *kadm.Client) (names []string, err error) {
	topics, err := admin.ListTopics(ctx)
	for _, topic := range topics.Sorted() {
		for _, p := range topic.Partitions.Numbers() {
			names = append(names, strings.Join(Cells(topic.Topic, p), ":"))
		}
	}
	return names, err
}

func groupNames(ctx context.Context, admin *kadm.Client) ([]string, error) {
	groups, err := admin.ListGroups(ctx)
	return groups.Groups(), err
}

func transactionalIDs(ctx context.Context, admin *kadm.Client) ([]string, error) {
	listed, err := admin.ListTransactions(ctx, nil, nil)
	return listed.TransactionalIDs(), err
}
