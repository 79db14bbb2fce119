// Package config holds the settings of oncelog try, and masks the passwords in them.
package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/internal/address"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/internal/clientenv"
	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/shell"
)

// Settings specify the program to run and the outputs to check. They are sufficient to repeat a run.
type Settings struct {
	Program []string `json:"program"`           // with its arguments; {brokers} stands for the brokers' addresses
	Inputs  []string `json:"inputs,omitempty"`  // topics that get the input; with none, and no Post, the program is a producer
	Outputs []string `json:"outputs,omitempty"` // topics that the program writes to
	Effects []string `json:"effects,omitempty"` // outside the brokers: "stdout", "file:NAME", or a command that prints lines
	// how a result names its input record: a JSON field, or a regular expression with a group
	Match       string `json:"match,omitempty"`
	Records     int    `json:"records,omitempty"` // how many to generate, where there is no Data
	Data        string `json:"data,omitempty"`    // the file with the input
	Partitions  int32  `json:"partitions"`        // of each topic
	Brokers     int    `json:"brokers"`
	Before      string `json:"before,omitempty"` // a command that runs before each run
	OwnFolder   bool   `json:"own_folder,omitempty"`
	login.Setup        // how the program connects; the zero value is without TLS and without a login

	EffectsNames  []string         `json:"effects_names,omitempty"`  // of the first Effects
	Ignore        []string         `json:"ignore,omitempty"`         // patterns for the parts of a result that are not compared
	KeyField      string           `json:"key_field,omitempty"`      // Data has plain JSON, and this field is the key
	Schema        string           `json:"schema,omitempty"`         // of the input's values, as for produce --schema
	SchemaMessage string           `json:"schema_message,omitempty"` // of a Protobuf Schema; "" for the first one
	Topics        map[string]int32 `json:"topics,omitempty"`         // more topics to create, with their partition counts; 0 for Partitions

	Fixture bool `json:"fixture,omitempty"` // Data is a fixture: each record goes only to its own topic and partition
	Listen  int  `json:"listen,omitempty"`  // a loopback port at which the program finds the brokers; 0 for none

	// DeadLetterTopic gets copies of the records that the share groups of the program give up. A record in it is not
	// lost, even if the program reads the topic.
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"`

	Uses          []string `json:"uses,omitempty"`           // variables with the address of a service; the program gets a relay's
	Calls         []string `json:"calls,omitempty"`          // variables that get the URL of an HTTP service of oncelog
	CallsStatus   int      `json:"calls_status,omitempty"`   // of its responses; 0 for 200
	CallsResponse string   `json:"calls_response,omitempty"` // their body; "" for {}
	Post          string   `json:"post,omitempty"`           // the URL that gets the input; {port} stands for a free port

	// Inferred holds those of Outputs that the program was seen to write to beside Effects, and that
	// the user has not named. Only a loss fails --expect there.
	// Ignoring such a topic would pass a service that loses its event, and judging it in full would
	// fail each service with a log.
	Inferred []string `json:"inferred_outputs,omitempty"`

	// OwnPartitions holds the partition count of each output that the program has created with a count other than Partitions.
	OwnPartitions map[string]int32 `json:"own_partitions,omitempty"`

	Quiet   time.Duration `json:"quiet_ns"`   // a run is over when the program only polls for this long
	Timeout time.Duration `json:"timeout_ns"` // of one run
	Budget  time.Duration `json:"budget_ns"`  // of all runs together
	Runs    int           `json:"runs,omitempty"`
	// TimeoutIsLeast lets runs take longer than Timeout if the first one was slow, or the machine is busy.
	TimeoutIsLeast bool `json:"timeout_is_least,omitempty"`
	// BudgetIsLeast means that Budget is the default, which limits only the runs after the default plan.
	BudgetIsLeast bool   `json:"budget_is_least,omitempty"`
	Seed          uint64 `json:"seed"`
	BadRecords    bool   `json:"bad_records,omitempty"` // adds a run with unreadable records

	// RecordsIsDefault means that the user has not chosen Records, so one run may get more.
	RecordsIsDefault bool `json:"records_is_default,omitempty"`

	// TransactionalInput lets the runs whose input comes from transactions count in the verdict.
	TransactionalInput bool `json:"transactional_input,omitempty"`

	InOrder bool `json:"-"` // the input records specify their partitions

	// RelayPeriod is the longest period of a timer that writes results after the other work is done; 0 for Patience.
	RelayPeriod time.Duration `json:"-"`

	// URLLogins names the passwords that Resolve has taken out of the URLs in the commands.
	URLLogins []login.User `json:"url_logins,omitempty"`

	// Set by Resolve and Reopen.
	Services []Use            `json:"-"`
	Secrets  Secrets          `json:"-"`
	Ignored  []*regexp.Regexp `json:"-"`
}

// A Use is a variable of --uses.
type Use struct {
	Name, value string
	Address     *address.Value
}

// Placeholder returns the text that replaces the variable's value in stored commands, such as "{uses:DATABASE_URL}".
func (u *Use) Placeholder() string { return "{uses:" + u.Name + "}" }

var variableName = lazy.Regexp(`^[A-Za-z_][\w.]*$`)

// Check returns an error for settings that cannot work. It starts nothing.
func (s *Settings) Check() error {
	if _, err := match.New(s.Match, nil); err != nil {
		return err
	}
	if err := errors.Join(s.checkPost(), s.checkNames()); err != nil {
		return err
	}
	if s.Listen < 0 || s.Listen > math.MaxUint16 {
		return fmt.Errorf("--listen must be a port from 1 to %d, not %d", math.MaxUint16, s.Listen)
	}
	if s.DeadLetterTopic != "" && (len(s.Inputs) == 0 || slices.Contains(s.Inputs, s.DeadLetterTopic)) {
		return errors.New("--dead-letter-topic needs --input, and must name another topic")
	}
	resolved := *s
	return resolved.Resolve(nil)
}

func (s *Settings) checkNames() error {
	variables := slices.Concat(s.Uses, s.Calls)
	for i, name := range variables {
		if !variableName().MatchString(name) { // it may be a value with a password, so the error does not quote it
			return errors.New("--uses and --calls take the name of an environment variable, without $, such as DATABASE_URL")
		}
		if slices.Contains(slices.Concat(clientenv.BrokerVariables, clientenv.RegistryVariables), name) {
			return fmt.Errorf("%s cannot be given to --uses or --calls, because oncelog sets it for the run's brokers", name)
		}
		if slices.Contains(variables[:i], name) {
			return fmt.Errorf("%s can be given only once to --uses and --calls", name)
		}
	}
	if len(s.EffectsNames) > len(s.Effects) {
		return errors.New("each --effects-name needs an --effects: the first one names the first --effects, and so on")
	}
	for i, name := range s.EffectsNames {
		if name == "" || slices.Contains(slices.Concat(s.Outputs, s.Calls, s.EffectsNames[:i], s.Effects[i+1:]), name) {
			return fmt.Errorf("--effects-name %q must differ from the names of all other outputs, and cannot be empty", name)
		}
	}
	return nil
}

func (s *Settings) checkPost() error {
	if s.Post == "" {
		return nil
	}
	to, err := url.Parse(strings.ReplaceAll(s.Post, PortPlaceholder, "80"))
	switch {
	case len(s.Inputs) > 0:
		return errors.New("--post cannot be used with --input: the input goes either to a URL or to topics")
	case err != nil || to.Scheme != "http" || to.User != nil:
		return errors.New("--post must be a URL without a login, such as http://localhost:8080/orders")
	case to.Hostname() != "localhost" && !net.ParseIP(to.Hostname()).IsLoopback():
		return fmt.Errorf("--post must name this machine, where the program runs, not %q: use localhost", to.Hostname())
	}
	return nil
}

// Resolve completes the settings of a new try. It reads the environment variables of Uses, and
// compiles Ignore. The settings are stored, so it replaces the passwords in the commands with
// placeholders, and the values of those variables too, which a shell may have expanded there. input is
// searched for passwords that also occur as ordinary data.
func (s *Settings) Resolve(input []*kgo.Record) error {
	if err := s.read(input); err != nil {
		return err
	}
	s.Program, s.Effects = slices.Clone(s.Program), slices.Clone(s.Effects)
	for _, command := range s.commands() {
		*command = s.fold(*command)
	}
	s.URLLogins = s.findURLLogins()
	inURLs := s.secretsOf(s.URLLogins, input)
	for _, command := range s.commands() {
		*command = inURLs.fold(*command)
	}
	s.Secrets = slices.Concat(s.Secrets, inURLs, s.environmentSecrets(input))
	return s.checkSlots()
}

// Reopen is like Resolve for stored settings, whose commands have their placeholders. It requires SetPasswords.
func (s *Settings) Reopen(input []*kgo.Record) error {
	if err := s.read(input); err != nil {
		return err
	}
	s.Secrets = slices.Concat(s.Secrets, s.secretsOf(s.URLLogins, input), s.environmentSecrets(input))
	return s.checkSlots()
}

// commands returns the texts that may contain a password: Before, the program's arguments, and Effects.
func (s *Settings) commands() []*string {
	all := []*string{&s.Before}
	for _, texts := range [][]string{s.Program[min(1, len(s.Program)):], s.Effects} {
		for i := range texts {
			all = append(all, &texts[i])
		}
	}
	return all
}

// read sets Ignored and Services, and the Secrets of Services and Users.
func (s *Settings) read(input []*kgo.Record) error {
	s.Ignored = nil
	for _, pattern := range s.Ignore {
		compiled, err := regexp.Compile(pattern)
		if err != nil {
			return fmt.Errorf("--ignore: %w", err)
		}
		s.Ignored = append(s.Ignored, compiled)
	}
	s.Services, s.Secrets = nil, nil
	for _, name := range s.Uses {
		value := os.Getenv(name)
		if value == "" {
			return fmt.Errorf("--uses %s: the variable is not set. Export it with the address that the program uses", name)
		}
		parsed, err := parseAddress(value)
		if err != nil {
			return fmt.Errorf("--uses %s: %w", name, err)
		}
		s.Services = append(s.Services, Use{name, value, parsed})
		public := func(password string) bool { return strings.Count(value, password) > 1 || s.isPublic(password, input) }
		s.Secrets = append(s.Secrets, newSecrets(name, parsed.Passwords, public)...)
	}
	s.Secrets = append(s.Secrets, s.secretsOf(s.Users, input)...)
	return nil
}

// isPublic reports whether text, a password, occurs in the name of a topic, variable or output, or in an input record,
// all of which the reports have to show.
func (s *Settings) isPublic(text string, input []*kgo.Record) bool {
	return strings.Contains(strings.Join(slices.Concat(s.Inputs, s.Outputs, s.Uses, s.EffectsNames), " "), text) ||
		slices.ContainsFunc(input, func(r *kgo.Record) bool {
			return bytes.Contains(r.Key, []byte(text)) || bytes.Contains(r.Value, []byte(text))
		})
}

func (s *Settings) fold(command string) string {
	for _, u := range s.Services {
		if strings.ContainsAny(u.value, ":=") { // a port alone may be any number
			command = strings.ReplaceAll(command, u.value, u.Placeholder())
		}
	}
	return s.Secrets.fold(command)
}

// Unfold returns a stored command with its placeholders replaced by the original variable values and passwords.
func (s *Settings) Unfold(command string) string {
	command = s.Secrets.Unfold(command)
	for _, u := range s.Services {
		command = strings.ReplaceAll(command, u.Placeholder(), u.value)
	}
	return command
}

// IsProducer reports whether the program under test only produces: it has no input topic and gets no input by POST.
func (s *Settings) IsProducer() bool { return len(s.Inputs) == 0 && s.Post == "" }

// EffectName returns the display name of Effects[i]: its --effects-name, or else the element itself.
func (s *Settings) EffectName(i int) string {
	if i < len(s.EffectsNames) {
		return s.EffectsNames[i]
	}
	return s.Effects[i]
}

// EffectSource returns the element of Effects that has the given display name, or "" if name is that of a topic or of --calls.
func (s *Settings) EffectSource(name string) string {
	for i, source := range s.Effects {
		if s.EffectName(i) == name {
			return source
		}
	}
	return ""
}

// HasOtherEffects reports whether the settings name outputs other than topics, with --effects or --calls.
func (s *Settings) HasOtherEffects() bool { return len(s.Effects)+len(s.Calls) > 0 }

// NamedTopics returns the outputs of s.Outputs that are not inferred.
func (s *Settings) NamedTopics() []string {
	return slices.DeleteFunc(slices.Clone(s.Outputs), func(topic string) bool { return slices.Contains(s.Inferred, topic) })
}

// OutputNames returns the names of the outputs that are not inferred: the topics, then those of
// --effects, then those of --calls.
func (s *Settings) OutputNames() []string {
	names := s.NamedTopics()
	for i := range s.Effects {
		names = append(names, s.EffectName(i))
	}
	return append(names, s.Calls...)
}

// PortPlaceholder stands for a free port in --post and in the program's arguments.
const PortPlaceholder = "{port}"

// Grace is the time that a program gets to exit after SIGTERM.
const Grace = 5 * time.Second

// Patience returns for how long a program may be silent while its input has no result, or is not committed. It is more
// than the usual period of a timer that flushes a batch or polls an outbox.
func (s *Settings) Patience() time.Duration { return max(min(12*time.Second, s.Timeout/4), 2*s.Quiet) }

// RelayPatience returns for how long a program may be silent while a relay may still write results.
func (s *Settings) RelayPatience() time.Duration { return cmp.Or(s.RelayPeriod, s.Patience()) }

// Outage returns how long an outage lasts at most.
func (s *Settings) Outage() time.Duration { return min(30*time.Second, s.Timeout/2) }

// Copies returns the number of topics that get each input record.
func (s *Settings) Copies() int {
	if s.Fixture {
		return 1
	}
	return len(s.Inputs)
}

// AgainCommand returns the oncelog try again command line that repeats the run with the given number. It includes a
// --user flag for each user and each login of a URL, because passwords are not stored.
func (s *Settings) AgainCommand(run int) string {
	command := fmt.Sprintf("oncelog try again %d", run)
	for _, user := range slices.Concat(s.Users, s.URLLogins) {
		command += " --user " + shell.Quote(user.Name+":PASSWORD")
	}
	return command
}

// KeepsState reports whether files and databases carry over from one run to the next, because neither --before nor
// --own-folder is set.
func (s *Settings) KeepsState() bool { return s.Before == "" && !s.OwnFolder }

// IsOutside reports whether an element of Settings.Effects refers to a file or a database, which outlive a run, rather
// than to stdout.
func IsOutside(effect string) bool { return effect != "stdout" }
