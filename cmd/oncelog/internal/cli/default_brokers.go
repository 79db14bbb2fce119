package cli

import (
	"cmp"
	"os"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// BrokersVariable names the environment variable with the default of -b.
const BrokersVariable = "ONCELOG_BROKERS"

// DefaultBrokers returns the addresses in BrokersVariable.
func DefaultBrokers() []string {
	return strings.FieldsFunc(os.Getenv(BrokersVariable), func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// DefaultBrokersOn makes all subcommands of parent call applyDefaultBrokers and trimBrokers before they run, and accept
// --bootstrap-server for -b.
func DefaultBrokersOn(parent *cobra.Command) {
	for _, below := range parent.Commands() {
		DefaultBrokersOn(below)
		acceptBootstrapServer(below.Flags())
		below.PreRunE = func(cmd *cobra.Command, _ []string) error { return cmp.Or(applyDefaultBrokers(cmd), trimBrokers(cmd)) }
	}
}

// acceptBootstrapServer makes --bootstrap-server an alias of -b, if flags has that when it is parsed. Other aliases stay.
func acceptBootstrapServer(flags *pflag.FlagSet) {
	normalize := flags.GetNormalizeFunc()
	flags.SetNormalizeFunc(func(f *pflag.FlagSet, name string) pflag.NormalizedName {
		if b := f.ShorthandLookup("b"); b != nil && name == "bootstrap-server" {
			name = b.Name
		}
		return normalize(f, name)
	})
}

// applyDefaultBrokers sets the flag -b of cmd from BrokersVariable, unless it was given. Commands that start their own
// brokers never see the variable: they have no -b, or were given --start.
func applyDefaultBrokers(cmd *cobra.Command) error {
	flag, brokers := cmd.Flags().ShorthandLookup("b"), DefaultBrokers()
	if flag == nil || flag.Changed || len(brokers) == 0 || cmd.Flags().Changed("start") {
		return nil
	}
	if flag.Name != "brokers" { // it takes one address, at which the command finds the page
		brokers = brokers[:1]
	}
	if err := flag.Value.Set(strings.Join(brokers, ",")); err != nil {
		return Usage("%s must be a list of host:port: %w", BrokersVariable, err)
	}
	return nil
}

// trimBrokers removes the names of listeners from the addresses in the flag -b of cmd. It returns an error for an empty one.
func trimBrokers(cmd *cobra.Command) error {
	flag := cmd.Flags().ShorthandLookup("b")
	if flag == nil {
		return nil
	}
	if err := CheckNotEmpty(cmd, flag.Name); err != nil {
		return err
	}
	if list, ok := flag.Value.(pflag.SliceValue); ok {
		return list.Replace(withoutListenerNames(list.GetSlice()))
	}
	return flag.Value.Set(strings.Join(withoutListenerNames(strings.Split(flag.Value.String(), ",")), ","))
}

// withoutListenerNames returns the addresses without prefixes such as PLAINTEXT://, which Kafka's clients ignore too. The address
// of a console keeps its scheme.
func withoutListenerNames(addresses []string) (trimmed []string) {
	for _, address := range addresses {
		if name, rest, ok := strings.Cut(address, "://"); ok && name != "http" && name != "https" {
			address = rest
		}
		trimmed = append(trimmed, address)
	}
	return trimmed
}
