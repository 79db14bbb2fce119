package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// allCommands returns the root command and all commands below it.
func allCommands() []*cobra.Command {
	all := []*cobra.Command{rootCommand(new(cli.App))}
	for i := 0; i < len(all); i++ {
		all = append(all, all[i].Commands()...)
	}
	return all
}

func TestUnknownCommandIsReportedBeforeItsFlags(t *testing.T) {
	t.Parallel()
	for _, cmd := range allCommands() {
		if !cmd.HasSubCommands() || cmd.Name() == "try" { // the argument of try is any program
			continue
		}
		path := cmd.CommandPath()
		unknown := fmt.Sprintf(`unknown command "nonsense" for %q`, path)
		for rest, want := range map[string]string{
			"nonsense":                     unknown,
			"nonsense billing --topic pay": unknown,
			"nonsense -Z 1":                unknown,
			"nonsense --timeout soon":      unknown,
			"nonsense --timeout":           unknown,
			"--create --topic pay":         path + " needs a command before its flags",
		} {
			code, _, errOut := execute(t, "", strings.Fields(path + " " + rest)[1:]...)
			if code != cli.ExitUsage || !strings.Contains(errOut, want) {
				t.Errorf("%s %s: exit %d, %q; want %d, %q", path, rest, code, errOut, cli.ExitUsage, want)
			}
		}
	}
}

func TestWrongNumberOfArgumentsIsAUsageError(t *testing.T) {
	t.Parallel()
	for _, cmd := range allCommands() {
		for count := range 5 {
			err := cmd.ValidateArgs(make([]string, count))
			if err != nil && cli.ExitCode(t.Context(), err) != cli.ExitUsage {
				t.Errorf("%s with %d arguments: %v; want a usage error", cmd.CommandPath(), count, err)
			}
		}
	}
}

// --bootstrap-server means -b. It never means the --brokers of dev, which is a number.
func TestBootstrapServerIsAnAlias(t *testing.T) {
	t.Parallel()
	for i, cmd := range allCommands() {
		address := fmt.Sprintf("broker-%d:9092", i)
		err := cmd.ParseFlags([]string{"--bootstrap-server", address})
		flag := cmd.Flags().ShorthandLookup("b")
		if (err == nil) != (flag != nil) {
			t.Errorf("%s: error %v, has -b: %t", cmd.CommandPath(), err, flag != nil)
		}
		if flag != nil && (!flag.Changed || !strings.Contains(flag.Value.String(), address)) {
			t.Errorf("%s: -b is %s, want %s", cmd.CommandPath(), flag.Value, address)
		}
	}
}
