package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/internal/spelling"
)

// Execute runs the command of root that args name.
func Execute(ctx context.Context, root *cobra.Command, args []string) error {
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil || cmd.CalledAs() != "" {
		return err
	}
	// cobra has found no command. Its own error can mistake the value of a flag for the command's name.
	if err := root.ParseFlags(args); err != nil {
		return FlagMistake(root, err)
	}
	return HelpOrMistake(root, root.Flags().Args())
}

// HelpOrMistake is the RunE of a command that only has subcommands. It prints the help if there are no arguments, and
// otherwise returns an "unknown command" error with a suggestion.
func HelpOrMistake(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return cmd.Help()
	}
	return unknownCommand(cmd, args[0])
}

// needsSubcommand reports whether cmd has subcommands, and no arguments of its own.
func needsSubcommand(cmd *cobra.Command) bool {
	return cmd.HasSubCommands() && cmd.Use == cmd.Name()
}

// unknownCommand returns the error that parent has no subcommand called name.
func unknownCommand(parent *cobra.Command, name string) error {
	meant := commandsElsewhere(parent, name)
	if len(meant) == 0 {
		meant = similarCommands(parent, name)
	}
	advice := commandsHint(parent)
	if len(meant) > 0 && len(meant) <= 3 {
		advice = "did you mean " + strings.Join(meant, " or ") + "?"
	}
	return Usage("unknown command %q for %q; %s", name, parent.CommandPath(), advice)
}

// similarCommands returns the subcommands of parent that name may stand for, as a prefix, a synonym or a misspelling.
func similarCommands(parent *cobra.Command, name string) []string {
	parent.SuggestionsMinimumDistance = 0 // cobra's limit does not depend on the length of the name
	similar := parent.SuggestionsFor(name)
	nearest := spelling.Nearest(strings.ToLower(name), slices.Values(commandNames(parent)))
	if nearest != "" && !slices.Contains(similar, nearest) {
		similar = append(similar, nearest)
	}
	return similar
}

// commandsElsewhere returns the paths of the commands called name that are one level below the root's commands, or one
// level above those of any other parent. The latter must take the parent's noun as their argument: "topic produce"
// means "produce TOPIC", but "group reset" does not mean "reset", which deletes everything.
func commandsElsewhere(parent *cobra.Command, name string) (paths []string) {
	for _, top := range parent.Root().Commands() {
		if parent.HasParent() {
			if strings.HasPrefix(top.Use, name+" "+strings.ToUpper(parent.Name())) {
				paths = append(paths, top.CommandPath())
			}
			continue
		}
		isMeant := func(c *cobra.Command) bool { return c.IsAvailableCommand() && (c.Name() == name || c.HasAlias(name)) }
		if slices.ContainsFunc(top.Commands(), isMeant) {
			paths = append(paths, top.CommandPath()+" "+name)
		}
	}
	return paths
}

// commandsHint lists the subcommands of parent. The root has too many for one line, so its hint refers to the help.
func commandsHint(parent *cobra.Command) string {
	if !parent.HasParent() {
		return "see " + parent.Name() + " --help"
	}
	return "its commands are " + strings.Join(commandNames(parent), ", ")
}

func commandNames(parent *cobra.Command) (names []string) {
	for _, below := range parent.Commands() {
		if below.IsAvailableCommand() {
			names = append(names, below.Name())
		}
	}
	return names
}
