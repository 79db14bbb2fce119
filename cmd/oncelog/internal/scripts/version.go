package scripts

import (
	"io"
	"maps"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// versionSyntaxes contains the options of the tools that have --version.
var versionSyntaxes = map[string]syntax{"kafka-topics": topicsSyntax, "kafka-broker-api-versions": apiVersionsSyntax}

// version prints the version if args have --version and are valid, and reports whether they do. Kafka's tools then ignore
// all other options. So a health check with --version passes without a broker, which the container's log gets a hint about.
func (c *call) version(args []string) (printed bool, err error) {
	s, ok := versionSyntaxes[c.tool]
	if !ok {
		return false, nil
	}
	s.options = maps.Clone(s.options)
	s.options["--version"] = noValue
	line, err := s.parse(args)
	if err != nil || !line.has("--version") {
		return false, err
	}
	if len(line.values) > 1 {
		c.logHint(c.tool+" --version ignores its other options, and succeeds without a broker, as Kafka's tool does. "+
			"To check the broker, remove --version.", io.Discard)
	}
	return true, c.print(cli.VersionLine() + "\n")
}
