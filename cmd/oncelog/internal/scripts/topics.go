package scripts

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	regexpsyntax "regexp/syntax"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
	"github.com/oncelog/oncelog/internal/shell"
)

var topicsSyntax = syntax{options: map[string]arity{
	"--list": noValue, "--describe": noValue, "--create": noValue, "--alter": noValue, "--delete": noValue,
	"--bootstrap-server": oneValue, "--command-config": oneValue,
	"--topic": oneValue, "--partitions": oneValue, "--replication-factor": oneValue, "--config": manyValues,
	"--if-exists": noValue, "--if-not-exists": noValue, "--exclude-internal": noValue,
}}

// A topicsAction is one of the things that kafka-topics does.
type topicsAction struct {
	option             string
	required, optional []string // its options, apart from those of the connection
	run                func(*call, context.Context, target, commandLine) error
}

var topicsActions = []topicsAction{
	{"--list", nil, []string{"--topic", "--exclude-internal"}, (*call).list},
	{"--describe", nil, []string{"--topic", "--exclude-internal", "--if-exists"}, (*call).describe},
	{"--create", []string{"--topic"}, []string{"--partitions", "--replication-factor", "--config", "--if-not-exists"}, (*call).create},
	{"--alter", []string{"--topic", "--partitions"}, []string{"--if-exists"}, (*call).alter},
	{"--delete", []string{"--topic"}, []string{"--if-exists"}, (*call).delete},
}

// topics runs kafka-topics.
func (c *call) topics(ctx context.Context, args []string) error {
	line, err := topicsSyntax.parse(args)
	if err != nil {
		return err
	}
	action, err := actionOf(line)
	if err != nil {
		return err
	}
	c.warnOfWords(line)
	cluster, err := c.targetOf(line, timeoutOf)
	if err != nil {
		return err
	}
	if err = action.run(c, ctx, cluster, line); err == nil || ctx.Err() != nil || errors.As(err, new(*unsupportedError)) {
		return err
	}
	// Scripts search standard output for the name of a topic, so it must not get the addresses of a connection error.
	summary := "The request has failed."
	if errors.Is(err, errTimeout) {
		summary = "Timed out waiting for a node assignment."
	} else if rejected, ok := errors.AsType[*rejection](err); ok {
		summary = rejected.message
	}
	return errors.Join(err, c.print("Error while executing topic command : "+summary+"\n"))
}

// actionOf returns the action of a command line, after it has checked that the other options fit it.
func actionOf(line commandLine) (topicsAction, error) {
	given := slices.DeleteFunc(slices.Clone(topicsActions), func(a topicsAction) bool { return !line.has(a.option) })
	if len(given) != 1 {
		return topicsAction{}, usage("pass exactly one of --list, --describe, --create, --alter and --delete")
	}
	action := given[0]
	required := append([]string{"--bootstrap-server"}, action.required...)
	for _, option := range required {
		if !line.has(option) {
			return action, usage("%s needs %s", action.option, option)
		}
	}
	allowed := slices.Concat(required, action.optional, []string{action.option, "--command-config"})
	for option := range line.values {
		if !slices.Contains(allowed, option) {
			return action, usage("%s cannot be used with %s", option, action.option)
		}
	}
	if line.has("--if-exists") && !line.has("--topic") {
		return action, usage("--if-exists needs --topic")
	}
	return action, nil
}

// A rejection is an error whose message kafka-topics prints on standard output.
type rejection struct {
	message string
	code    error // the broker's error, or nil if the tool itself rejects the call
}

func (r *rejection) Error() string { return r.message }
func (r *rejection) Unwrap() error { return r.code }

func reject(format string, args ...any) error {
	return &rejection{message: fmt.Sprintf(format, args...)}
}

// brokerError returns the rejection for the error code and the optional message of a response, or nil if the code is 0.
func brokerError(code int16, message *string) error {
	err := kerr.TypedErrorForCode(code)
	switch {
	case err == nil:
		return nil
	case message == nil || *message == "":
		return &rejection{err.Description, err}
	}
	return &rejection{*message, err}
}

// A selection is the set of topics that a command line names.
type selection struct {
	text         string         // the value of --topic
	pattern      *regexp.Regexp // nil for all topics
	skipInternal bool
	mustExist    bool
}

// selectionOf returns the topics that line names. As in Kafka's TopicFilter, --topic is a regular expression for the
// whole name, in which a comma separates alternatives, and spaces and surrounding quotes do not count.
func selectionOf(line commandLine) (selection, error) {
	s := selection{text: line.value("--topic"), skipInternal: line.has("--exclude-internal")}
	s.mustExist = s.text != "" && !line.has("--if-exists") && !line.has("--list")
	if !line.has("--topic") {
		return s, nil
	}
	expression := strings.Trim(strings.NewReplacer(",", "|", " ", "").Replace(strings.TrimSpace(s.text)), `"'`)
	var err error
	s.pattern, err = compileJava(expression)
	return s, err
}

// compileJava compiles a regular expression in Java's syntax, to match a whole name. It returns an unsupportedError if Go
// has no such syntax, or gives it another meaning.
func compileJava(expression string) (*regexp.Regexp, error) {
	// These escapes and counts mean the same in both languages.
	rest := regexp.MustCompile(`\\Q.*?\\E|\\x\{\w+\}|\\[^\dpPQv]|\{(0|[1-9]\d*)\}`).ReplaceAllString(expression, "x")
	// Other escapes and counts, the groups (?P and (?U, and nested classes do not.
	differs := regexp.MustCompile(`\\.|\{\d+\}|\(\?[a-z-]*[PU]|\[[^\]]*(\[|&&)`).MatchString(rest)
	_, err := regexp.Compile(expression)
	var invalid *regexpsyntax.Error
	onlyJava := []regexpsyntax.ErrorCode{regexpsyntax.ErrInvalidPerlOp, regexpsyntax.ErrInvalidEscape, regexpsyntax.ErrInvalidRepeatOp,
		regexpsyntax.ErrInvalidRepeatSize, regexpsyntax.ErrInvalidNamedCapture, regexpsyntax.ErrInvalidCharRange}
	switch {
	case differs || errors.As(err, &invalid) && slices.Contains(onlyJava, invalid.Code):
		return nil, &unsupportedError{"the regular expression " + shell.Quote(expression),
			`Write --topic without lookaround, backreferences, possessive quantifiers, nested classes and escapes such as \p.`}
	case err != nil:
		return nil, reject("--topic must be a regular expression: %v", err)
	case strings.Contains(regexp.MustCompile(`\[\^?\]?[^\]]*\]`).ReplaceAllString(rest, "x"), "{"):
		// Go would match the brace itself, so a variable that no shell has expanded would select nothing.
		return nil, reject("--topic must be a regular expression, in which { begins a count such as {3}")
	}
	return regexp.Compile("^(?:" + expression + ")$")
}

// names returns the sorted names of the selected topics.
func (s selection) names(ctx context.Context, conn connection) (names []string, err error) {
	all, err := clients.Metadata(ctx, conn.broker, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return nil, err
	}
	for _, t := range all.Topics {
		if t.Topic != nil && !(s.skipInternal && t.IsInternal) && (s.pattern == nil || s.pattern.MatchString(*t.Topic)) {
			names = append(names, *t.Topic)
		}
	}
	if len(names) == 0 && s.mustExist {
		return nil, reject("Topic '%s' does not exist as expected", s.text)
	}
	slices.Sort(names)
	return names, nil
}

// withTopics calls work as [target.do] does, with the names of the topics that line selects.
func (t target) withTopics(ctx context.Context, line commandLine, work func(context.Context, connection, []string) error) error {
	selected, err := selectionOf(line)
	if err != nil {
		return err
	}
	return t.do(ctx, func(ctx context.Context, conn connection) error {
		names, err := selected.names(ctx, conn)
		if err != nil {
			return err
		}
		return work(ctx, conn, names)
	})
}

// list runs kafka-topics --list. Without topics, it prints an empty line.
func (c *call) list(ctx context.Context, cluster target, line commandLine) error {
	return cluster.withTopics(ctx, line, func(_ context.Context, _ connection, names []string) error {
		return c.print(strings.Join(names, "\n") + "\n")
	})
}
