package main

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/protocol/lazy"
)

// version is the version of the module, without the v. A release sets it at link time.
var version string

// revision is the commit. It is empty after go install, because the go command does not record it then.
var revision string

func init() {
	var module string
	module, revision = builtFrom(debug.ReadBuildInfo())
	version = cmp.Or(version, module)
}

// untagged matches the version that the go command gives a commit without a tag.
var untagged = lazy.Regexp(`[0-9]{14}-[0-9a-f]{12}`)

// kafkaRelease is the first Kafka release that supports all request versions that this broker supports.
const kafkaRelease = "4.4"

func (a *app) versionCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		RunE: func(*cobra.Command, []string) error {
			if a.format == "json" {
				return a.printJSON(map[string]string{
					"version": version, "revision": cmp.Or(revision, version), "kafka": kafkaRelease,
					"go": runtime.Version(), "platform": runtime.GOOS + "/" + runtime.GOARCH,
				})
			}
			_, err := fmt.Fprintln(a.out, versionLine())
			return err
		},
	}
	a.formatFlag(cmd)
	return cmd
}

func versionLine() string {
	built := version
	if revision != "" {
		built += " (" + revision + ")"
	}
	return fmt.Sprintf("oncelog %s, speaking Kafka %s, %s %s/%s", built, kafkaRelease, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// title returns the program's name and version for banners, or "oncelog devel" for an untagged build.
func title() string {
	if untagged().MatchString(version) {
		return "oncelog devel"
	}
	return "oncelog " + version
}

// builtFrom returns the module version, without its v, and the commit that the go command recorded in info. The version
// is "devel" if there is none, or if known is false.
func builtFrom(info *debug.BuildInfo, known bool) (version, commit string) {
	if !known {
		return "devel", ""
	}
	for _, setting := range info.Settings {
		if setting.Key == "vcs.revision" {
			commit = setting.Value
		}
	}
	if info.Main.Version == "" || info.Main.Version == "(devel)" {
		return "devel", commit
	}
	return strings.TrimPrefix(info.Main.Version, "v"), commit
}
