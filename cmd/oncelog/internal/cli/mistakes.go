package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/spelling"
)

// ArgumentsOn installs argument validation on all subcommands of cmd, derived from the arguments in their usage lines.
// It skips commands that set their own Args, and those with [NAME...], which accept any number.
func ArgumentsOn(cmd *cobra.Command) {
	for _, below := range cmd.Commands() {
		ArgumentsOn(below)
		names := strings.Fields(below.Use)[1:]
		optional := len(names) == 1 && strings.HasPrefix(names[0], "[")
		if below.Args != nil || below.RunE == nil || optional {
			continue
		}
		below.Args = Exactly(names...)
		if len(names) == 1 && strings.HasSuffix(names[0], "...") {
			below.Args = AtLeastOne(strings.TrimSuffix(names[0], "..."))
		}
	}
}

// Exactly returns a validator that requires one positional argument for each of names, and lists the names in its error.
func Exactly(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == len(names) {
			return nil
		}
		if len(names) == 0 {
			return Usage("%s takes no arguments: see %s --help", cmd.CommandPath(), cmd.CommandPath())
		}
		if len(args) > len(names) {
			return tooManyArguments(cmd, names, len(args)-len(names))
		}
		return Usage("%s needs %s: see %s --help", cmd.CommandPath(), strings.Join(names, " and "), cmd.CommandPath())
	}
}

// argumentHints has the right form for commands that users often give another argument.
var argumentHints = map[string]string{
	"oncelog find":       "write oncelog find 'TEXT' --topic TOPIC",
	"oncelog produce":    "write echo VALUE | oncelog produce TOPIC",
	"oncelog group seek": "write oncelog group seek GROUP TOPIC --to OFFSET",
	"oncelog topic trim": "write oncelog topic trim TOPIC -p PARTITION --before OFFSET",
}

// tooManyArguments returns the error for a command that got extra arguments beyond those called names.
func tooManyArguments(cmd *cobra.Command, names []string, extra int) error {
	count, path := "one argument", cmd.CommandPath()
	if extra > 1 {
		count = fmt.Sprintf("%d arguments", extra)
	}
	hint := cmp.Or(argumentHints[path], "see "+path+" --help")
	return Usage("%s too many: %s takes only %s; %s", count, path, strings.Join(names, " and "), hint)
}

// CheckNotEmpty returns an error if one of the named flags of cmd was given an empty value, as by a shell variable that is
// not set. The command would otherwise fall back to its default, such as all topics or another broker.
func CheckNotEmpty(cmd *cobra.Command, names ...string) error {
	for _, name := range names {
		flag := cmd.Flags().Lookup(name)
		values := []string{flag.Value.String()}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		switch {
		case !flag.Changed:
		case len(values) > 1 && slices.Contains(values, ""):
			return Usage("--%s has an empty value; remove it, or the comma beside it", name)
		case len(values) == 0 || values[0] == "":
			return Usage("--%s must not be empty", name)
		}
	}
	return nil
}

// CheckPartitionsExist returns an error if a topic with count partitions lacks one of those that the user has chosen.
func CheckPartitionsExist(topic string, count int, chosen []int32) error {
	for _, p := range chosen {
		if p < 0 || int(p) >= count {
			return Failed(ExitFailed, "topic %s has no partition %d (it has 0-%d)", topic, p, count-1)
		}
	}
	return nil
}

// AtLeast is like Exactly, but allows more arguments of the last kind.
func AtLeast(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		return Exactly(names...)(cmd, args[:min(len(args), len(names))])
	}
}

// AtMostOne returns a validator that allows one optional argument, called name in its error.
func AtMostOne(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) <= 1 {
			return nil
		}
		return tooManyArguments(cmd, []string{name}, len(args)-1)
	}
}

// AtLeastOne returns a validator that requires at least one positional argument, called name in its error.
func AtLeastOne(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return nil
		}
		return Usage("%s needs at least one %s: see %s --help", cmd.CommandPath(), name, cmd.CommandPath())
	}
}

// flagSynonyms maps flags of other tools and commands to the flag with the same meaning.
var flagSynonyms = map[string]string{"max-messages": "count", "for": "duration", "output": "json"}

// flagHint returns advice on what to use instead of the unknown flag name, or "" if none applies to cmd.
func flagHint(cmd *cobra.Command, name string) string {
	var known []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			known = append(known, f.Name)
		}
	})
	topicIsArgument := strings.Contains(cmd.Use, "TOPIC") && !slices.Contains(known, "topic")
	switch {
	case slices.Contains(known, flagSynonyms[name]):
		return "use --" + flagSynonyms[name]
	case name == "from-beginning" && cmd.Name() == "consume":
		return "consume starts at the beginning already"
	case (name == "topic" || name == "t") && topicIsArgument:
		return "name the topic without a flag"
	}
	if nearest := spelling.Nearest(name, slices.Values(known)); nearest != "" {
		return "did you mean --" + nearest + "?"
	}
	return ""
}

// NoSuch returns the message that a topic or a group (kind) does not exist. It suggests the closest of the known names,
// or else lists them if there are at most five. It escapes the names.
func NoSuch(kind, name string, known []string) string {
	return phrase.Printable(noSuch(kind, name, known))
}

func noSuch(kind, name string, known []string) string {
	text := phrase.NoSuch(kind, name, known)
	switch {
	case phrase.DidYouMean(name, known) != "":
		return text
	case len(known) == 0:
		return text + "; there are no " + kind + "s yet"
	case len(known) > 5:
		return text + "; see oncelog " + kind + " list"
	}
	return text + "; these exist: " + strings.Join(known, ", ")
}

// FlagMistake converts a flag parsing error into a usage error. It reports an unknown subcommand before the flags that
// follow it. For an unknown flag, it suggests the one that was probably meant.
func FlagMistake(cmd *cobra.Command, err error) error {
	if before := cmd.Flags().Args(); needsSubcommand(cmd) && len(before) > 0 {
		return unknownCommand(cmd, before[0])
	}
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return Usage("%w", err)
	}
	if hint := flagHint(cmd, unknown.GetSpecifiedName()); hint != "" {
		return Usage("%w; %s", err, hint)
	}
	if needsSubcommand(cmd) {
		return Usage("%s needs a command before its flags; %s", cmd.CommandPath(), commandsHint(cmd))
	}
	return Usage("%w: see %s --help", err, cmd.CommandPath())
}
