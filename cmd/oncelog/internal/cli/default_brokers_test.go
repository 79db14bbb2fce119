package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// A variable that is not set must not send a command to the default address.
func TestAnEmptyAddressIsRefused(t *testing.T) {
	for name, addFlag := range map[string]func(*cobra.Command){
		"brokers": func(cmd *cobra.Command) { new(App).ClientFlagsOn(cmd) },
		"control": new(ControlFlags).On,
	} {
		for _, address := range []string{"", "broker:9092"} {
			hasRun := false
			cmd := &cobra.Command{Use: "change", Run: func(*cobra.Command, []string) { hasRun = true }}
			addFlag(cmd)
			root := &cobra.Command{Use: "oncelog", SilenceErrors: true, SilenceUsage: true}
			root.AddCommand(cmd)
			DefaultBrokersOn(root)
			err := Execute(t.Context(), root, []string{"change", "-b", address})
			isRefused := err != nil && strings.Contains(err.Error(), "--"+name+" must not be empty")
			if hasRun == isRefused || isRefused != (address == "") {
				t.Errorf("--%s %q: has run: %t, %v", name, address, hasRun, err)
			}
		}
	}
}

func TestATrailingCommaInTheBrokersIsNamed(t *testing.T) {
	cmd := &cobra.Command{Use: "change", Run: func(*cobra.Command, []string) { t.Error("the command has run") }}
	new(App).ClientFlagsOn(cmd)
	root := &cobra.Command{Use: "oncelog", SilenceErrors: true, SilenceUsage: true}
	root.AddCommand(cmd)
	DefaultBrokersOn(root)
	err := Execute(t.Context(), root, []string{"change", "-b", "broker:9092,"})
	if err == nil || !strings.Contains(err.Error(), "comma") {
		t.Errorf("got %v, want an error that names the comma", err)
	}
}
