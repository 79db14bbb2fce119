package serve

import (
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/lazy"
)

// formatWord matches one word of a command line, which may contain spaces within quotes.
var formatWord = lazy.Regexp(`(?:[^\s'"]|'[^']*'|"[^"]*")+`)

// applyFormatArguments parses the kafka-storage format arguments that Kafka's image takes from STORAGE_FORMAT_ARGS, and
// applies them to f and properties.
func (f *serveFlags) applyFormatArguments(text string, properties map[string]string) error {
	for words := formatWord().FindAllString(text, -1); len(words) > 0; {
		name, value, joined := strings.Cut(words[0], "=")
		words = words[1:]
		switch name {
		case "--standalone", "-s", "--no-initial-controllers", "-N", "--ignore-formatted", "-g":
			continue
		}
		if !joined && len(words) > 0 {
			value, words = words[0], words[1:]
		}
		value = strings.Trim(value, `'"`)
		switch name {
		case "--add-scram", "-S":
			f.scram = append(f.scram, value)
		case "--feature", "-f":
			f.features = append(f.features, value)
		case "--cluster-id", "-t":
			setDefault(properties, "cluster.id", value)
		case "--initial-controllers", "-I":
			if err := nameControllers(properties, value); err != nil {
				return err
			}
		default:
			if !strings.HasPrefix(name, "-") { // do not print it: it may be part of a password
				return cli.Usage("STORAGE_FORMAT_ARGS must be arguments such as --add-scram; put quotation marks around a value with spaces")
			}
			return cli.Usage("STORAGE_FORMAT_ARGS: %s is not supported; use --add-scram, --feature or --initial-controllers", name)
		}
	}
	return nil
}

// nameControllers converts a comma-separated list of ID@HOST:PORT:DIRECTORY_ID into the default of
// controller.quorum.voters in properties, and removes controller.quorum.bootstrap.servers. The directory ids are
// ignored.
func nameControllers(properties map[string]string, list string) error {
	var voters []string
	for one := range strings.SplitSeq(list, ",") {
		voter, _, _ := strings.CutLast(one, ":")
		if strings.Count(one, ":") < 2 || !strings.Contains(one, "@") {
			return cli.Usage("--initial-controllers: %q must be ID@HOST:PORT:DIRECTORY_ID", one)
		}
		voters = append(voters, strings.TrimSpace(voter))
	}
	setDefault(properties, "controller.quorum.voters", strings.Join(voters, ","))
	delete(properties, "controller.quorum.bootstrap.servers") // they are for brokers that join later
	return nil
}
