package cli

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

// Version is the version of the module, without the v. A release sets it at link time.
var Version string

// Revision is the commit. It is empty after go install, because the go command does not record it then.
var Revision string

func init() {
	var module string
	module, Revision = builtFrom(debug.ReadBuildInfo())
	Version = cmp.Or(Version, module)
}

// untagged matches the version that the go command gives a commit without a tag.
var untagged = lazy.Regexp(`[0-9]{14}-[0-9a-f]{12}`)

// KafkaRelease is the first Kafka release that supports all request versions that this broker supports.
const KafkaRelease = "4.4"

// Program returns the program's name and version, with its commit if that is known.
func Program() string {
	if Revision == "" {
		return "oncelog " + Version
	}
	return "oncelog " + Version + " (" + Revision + ")"
}

// VersionLine returns the line that oncelog version prints.
func VersionLine() string {
	return fmt.Sprintf("%s, speaking Kafka %s, %s %s/%s", Program(), KafkaRelease, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// Title returns the program's name and version for banners, or "oncelog devel" for an untagged build.
func Title() string {
	if untagged().MatchString(Version) {
		return "oncelog devel"
	}
	return "oncelog " + Version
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
