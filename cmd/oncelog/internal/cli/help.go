package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/oncelog/oncelog/internal/phrase"
)

// LineWidth is the default width of a terminal.
const LineWidth = 80

// secureConnection marks the flags that `oncelog help connection` describes, once for all
// commands that connect.
const secureConnection = "secure connection"

// ConnectionHelp returns the help topic that describes the flags for TLS and SASL.
func (a *App) ConnectionHelp() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "connection",
		Short:   "Flags for TLS and SASL",
		Long:    "Every command that connects to a broker has these flags for TLS and SASL.",
		Example: "  oncelog topic list -b kafka:9093 --tls-ca ca.pem \\\n    --sasl-mechanism SCRAM-SHA-512 --sasl-user app --sasl-password-file password",
	}
	new(ClientFlags).SecureOn(cmd.Flags())
	cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Annotations = nil })
	return cmd
}

// HelpOn installs help and usage functions on root and its subcommands that wrap the text to the terminal width.
// The help lists the commands of order in that order, and others by name.
func HelpOn(root *cobra.Command, order ...*cobra.Command) {
	root.SetUsageFunc(func(cmd *cobra.Command) error { return writeUsage(cmd, order) })
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		text := cmd.Long
		if text == "" {
			text = cmd.Short
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s\n\n%s", reflow(text), cmd.UsageString())
	})
}

func writeUsage(cmd *cobra.Command, order []*cobra.Command) error {
	w := cmd.OutOrStderr()
	if cmd.Runnable() || cmd.HasSubCommands() {
		fmt.Fprint(w, "Usage:\n")
	}
	if cmd.Runnable() {
		fmt.Fprintf(w, "  %s\n", cmd.UseLine())
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "  %s [command]\n", cmd.CommandPath())
	}
	if len(cmd.Aliases) > 0 {
		fmt.Fprintf(w, "\nAliases:\n  %s\n", cmd.NameAndAliases())
	}
	if cmd.HasExample() {
		fmt.Fprintf(w, "\nExamples:\n%s\n", cmd.Example)
	}
	writeCommands(w, cmd, order)
	secure := writeFlags(w, "Flags:", cmd.LocalFlags())
	secure = writeFlags(w, "Global Flags:", cmd.InheritedFlags()) || secure
	if secure {
		fmt.Fprint(w, "\nFlags for TLS and SASL: oncelog help connection\n")
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "\nHelp about one command: %s [command] --help\n", cmd.CommandPath())
	}
	return nil
}

// writeCommands prints the subcommands of cmd, by group if it has groups.
func writeCommands(w io.Writer, cmd *cobra.Command, order []*cobra.Command) {
	commands := slices.Clone(cmd.Commands())
	slices.SortStableFunc(commands, func(a, b *cobra.Command) int { return slices.Index(order, a) - slices.Index(order, b) })
	groups := append(cmd.Groups(), &cobra.Group{Title: "Available Commands:"})
	if len(groups) > 1 {
		groups[len(groups)-1].Title = "Additional Commands:"
	}
	for _, group := range groups {
		title := "\n" + group.Title + "\n"
		for _, below := range commands {
			if below.GroupID == group.ID && (below.IsAvailableCommand() || below.Name() == "help") {
				fmt.Fprintf(w, "%s  %-*s %s\n", title, below.NamePadding(), below.Name(), below.Short)
				title = ""
			}
		}
	}
}

// writeFlags prints the usage of flags under a title. It omits the flags for TLS and SASL, and reports whether there were any.
func writeFlags(w io.Writer, title string, flags *pflag.FlagSet) (secure bool) {
	shown := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.VisitAll(func(f *pflag.Flag) {
		if _, ok := f.Annotations[secureConnection]; ok {
			secure = true
			return
		}
		plain := *f
		if f.Value.Type() == "bool" {
			plain.Value = struct{ pflag.Value }{f.Value} // without IsBoolFlag, pflag does not add [=true|false] to each name
		}
		shown.AddFlag(&plain)
	})
	if shown.HasAvailableFlags() {
		fmt.Fprintf(w, "\n%s\n%s", title, shown.FlagUsagesWrapped(LineWidth))
	}
	return secure
}

// reflow wraps the paragraphs of text at LineWidth. Lines that start with a space stay as they are.
func reflow(text string) string {
	var lines []string
	paragraph := ""
	end := func() {
		if paragraph != "" {
			lines = append(lines, WrapLines("", paragraph)...)
		}
		paragraph = ""
	}
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		if line == "" || line[0] == ' ' {
			end()
			lines = append(lines, line)
			continue
		}
		paragraph += " " + line
	}
	end()
	return strings.Join(lines, "\n")
}

// WrapLines wraps text at spaces into lines of at most LineWidth. The first line starts with head; the others are
// indented by its width, unless head is long.
func WrapLines(head, text string) []string {
	indent := strings.Repeat(" ", utf8.RuneCountInString(head))
	if len(indent) > LineWidth/4 {
		indent = ""
	}
	return phrase.Wrap(head, indent, text, LineWidth)
}
