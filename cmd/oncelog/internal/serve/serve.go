package serve

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/processes"
	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/internal/strictmode"
)

// brokerFlags holds the broker configuration flags that dev and serve share.
type brokerFlags struct {
	file     string
	set      []string
	features []string
	verbose  bool
	page     cli.TokenFlag // --token-file of serve
	asImage  bool          // read environment variables as Kafka's container images do
	registry string        // address of the schema registry; empty if there is none

	isolated     bool     // ignore the KAFKA_* variables
	warnings     []string // about the flags and the environment, for the banner
	registryFree bool     // the schema registry takes a free port if its default is taken

	troubles bool // log the troubles of clients, if the brokers keep events

	disk diskOptions

	clusterPage []pagelookup.Page // page of the dev --processes that started this broker, if any

	providers *broker.ConfigProviders // resolve the placeholders in the properties
}

func (f *brokerFlags) on(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVarP(&f.file, "config", "c", "", "properties file with Kafka's names")
	flags.StringArrayVar(&f.set, "set", nil, "one property, name=value (repeat); wins over environment and file")
	flags.StringArrayVar(&f.features, "feature", nil, "finalize a feature at another level, such as transaction.version=1 (repeat)")
	flags.BoolVarP(&f.verbose, "verbose", "v", false, "log what the broker does")
	flags.StringVar(&f.registry, "schema-registry", "", "also run a schema registry, at "+cli.DefaultRegistry+" or at `addr`")
	flags.Lookup("schema-registry").NoOptDefVal = "on"
}

// properties returns the broker configuration, merged from its sources: --set overrides the environment, which
// overrides the file. Config provider placeholders are resolved.
func (f *brokerFlags) properties() (map[string]string, error) {
	properties := make(map[string]string)
	if f.file != "" {
		file, err := os.Open(f.file)
		if err != nil {
			return nil, cli.Usage("--config: %w", err)
		}
		defer file.Close()
		read, err := broker.ReadProperties(file)
		if err != nil {
			return nil, cli.Usage("--config %s: %w", f.file, err)
		}
		maps.Copy(properties, read)
	}
	variables := os.Environ()
	javaOptions := os.Getenv("KAFKA_OPTS")
	if f.isolated {
		variables = nil
		javaOptions = ""
	}
	fromEnvironment, err := environmentProperties(variables, f.asImage)
	if err != nil {
		return nil, err
	}
	maps.Copy(properties, fromEnvironment)
	for _, pair := range f.set {
		name, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, cli.Usage("--set must be name=value")
		}
		properties[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	f.registry = cmp.Or(f.registry, properties[registrySetting])
	delete(properties, registrySetting)
	if err := checkDecisive(properties); err != nil {
		return nil, err
	}
	if properties, f.providers, err = broker.ResolveProperties(properties, nil, os.Environ()); err != nil {
		return nil, cli.Usage("%w", err)
	}
	if f.asImage {
		if err := strictmode.ApplyVariable(properties); err != nil {
			return nil, cli.Usage("%w", err)
		}
		warnings, err := useVolumes(properties, os.DirFS("/"), checkWritable)
		if err != nil {
			return nil, err
		}
		f.warnings = append(f.warnings, warnings...)
		imageDefaults(properties, os.Getenv("CLUSTER_ID")) // before KAFKA_OPTS, which can refer to these listeners
	}
	return properties, applyJavaOptions(properties, javaOptions)
}

// levels parses the --feature flags into a map from feature name to level.
func (f *brokerFlags) levels() (map[string]int16, error) {
	levels := make(map[string]int16)
	for _, pair := range f.features {
		name, value, _ := strings.Cut(pair, "=")
		var level int16
		if _, err := fmt.Sscanf(value, "%d", &level); err != nil {
			return nil, cli.Usage("--feature must be name=level, such as transaction.version=2, not %q", pair)
		}
		levels[name] = level
	}
	return levels, nil
}

// newLogger returns a logger for standard error, which writes text to a terminal and JSON otherwise. It logs warnings and
// errors, and also info messages if verbose is set.
func newLogger(a *cli.App, verbose bool) *slog.Logger {
	level := slog.LevelWarn
	if verbose {
		level = slog.LevelInfo
	}
	options := &slog.HandlerOptions{Level: level}
	if file, ok := a.Err.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		return slog.New(slog.NewTextHandler(a.Err, options))
	}
	return slog.New(slog.NewJSONHandler(cli.EscapedJSON{To: a.Err}, options))
}

// serveFlags are the flags of the serve command.
type serveFlags struct {
	brokerFlags
	httpAddr string
	inImage  bool // with the defaults of the container image
	tethered bool // exit when standard input ends
	scram    []string
	sharers  int // processes that share the memory limit

	base baseFlags // from dev --processes, which loads them itself at the start
}

// Command returns the command "oncelog serve".
func Command(a *cli.App) *cobra.Command {
	var f serveFlags
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a durable broker from an explicit configuration",
		Long: `Run a durable broker. log.dirs must be given: by a properties file (--config),
an environment variable (KAFKA_LOG_DIRS) or --set log.dirs=DIR.

As in Kafka, a power failure can lose acknowledged records; oncelog.fsync=always prevents
that. In a cluster, producers must also use acks=all.

To form a cluster, give all brokers the same cluster.id and the same list of brokers:

  node.id=1
  cluster.id=payments
  listeners=PLAINTEXT://host1:9092,CONTROLLER://host1:9093
  controller.listener.names=CONTROLLER
  controller.quorum.voters=1@host1:9093,2@host2:9093,3@host3:9093

The first start needs all of them. Later, a broker serves once a majority is there.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return serve(cmd.Context(), a, &f) },
	}
	f.on(cmd)
	cmd.Flags().BoolVar(&f.inImage, "container", false, "use the defaults of the container image: data in "+imageLogDirs+", every interface, --http "+imageHTTP)
	cmd.Flags().StringArrayVar(&f.scram, "add-scram", nil, "create a user if it does not exist, as kafka-storage format does (repeat): 'SCRAM-SHA-512=[name=alice,password=...]'")
	cmd.Flags().BoolVar(&f.tethered, untilEOF, false, "end when standard input ends")
	cmd.Flags().Func(clusterPageFlag, "the console of all brokers, as JSON", func(text string) error {
		return json.Unmarshal([]byte(text), &f.clusterPage)
	})
	cmd.Flags().BoolVar(&f.troubles, troublesFlag, false, "log the troubles of clients, as dev does")
	cmd.Flags().IntVar(&f.sharers, sharersFlag, 1, "the number of processes that share the container's memory limit")
	f.base.on(cmd.Flags())
	for _, name := range []string{untilEOF, clusterPageFlag, troublesFlag, sharersFlag, topicFlag, schemaFlag} {
		if err := cmd.Flags().MarkHidden(name); err != nil {
			panic(err) // the flags exist
		}
	}
	cmd.Flags().StringVar(&f.httpAddr, "http", "", "address for /metrics, /healthz, /readyz and, with oncelog.events or oncelog.reset.enable, the console, such as :10092; none if empty")
	f.page.On(cmd, tokenOfPage)
	f.disk.on(cmd.Flags())
	a.FormatFlag(cmd)
	return cmd
}

// serve runs the broker that the flags, the environment and the file describe.
func serve(ctx context.Context, a *cli.App, f *serveFlags) error {
	if len(f.base.arguments()) > 0 && !f.tethered {
		return cli.Usage("--topic and --schema are flags of oncelog dev; with serve, run oncelog topic create")
	}
	f.asImage = f.inImage
	obeyMemoryLimit(f.sharers, 1)
	properties, err := f.properties()
	if err != nil {
		return err
	}
	if err := f.checkListenerSettings(properties); err != nil {
		return err
	}
	for _, warning := range f.warnings {
		newLogger(a, false).Warn(warning)
	}
	if err := f.applyFormatArguments(os.Getenv("STORAGE_FORMAT_ARGS"), properties); err != nil {
		return err
	}
	topics, err := takeTopics(properties)
	if err != nil {
		return err
	}
	users, err := parseUsers(f.scram)
	if err != nil {
		return err
	}
	if f.inImage {
		f.httpAddr = cmp.Or(f.httpAddr, imageHTTP)
	}
	dirs := cmp.Or(properties["log.dirs"], properties["log.dir"])
	if dirs == "" {
		return cli.Usage("serve needs log.dirs, the directory for the data; for a temporary broker use: oncelog dev")
	}
	if f.inImage && hasSeveralVoters(properties) {
		if err := setImageClusterID(properties, dirs); err != nil {
			return err
		}
	}
	var parent processes.Parent
	if f.tethered {
		ctx, parent = CancelAtEOF(ctx, a)
	}
	setMemoryDefaults(properties)
	reapOrphans()
	several := hasSeveralVoters(properties)
	var files []string
	if f.inImage && !several {
		files = fixturesIn(os.Getenv("ONCELOG_FIXTURES"))
	}
	base, err := f.base.read()
	if err != nil {
		return err
	}
	base.Properties = properties
	data, err := prepareFixtures("fixture", files, base)
	if err != nil {
		return err
	}
	c := &local.Cluster{
		Dir: dirs, Fixtures: local.FixtureNames(files), Base: base, Loads: data != nil,
		Nodes: []*local.Node{{Properties: properties, HTTP: f.httpAddr}},
	}
	err = runBrokers(ctx, a, &f.brokerFlags, c, false, func(s *localBrokers, r *rig.Rig) error {
		one := r.Brokers()[0]
		for _, user := range users {
			if err := user.store(ctx, one); err != nil {
				return fmt.Errorf("--add-scram: user %s: %w", user.name, err)
			}
		}
		if err := s.load(ctx, data); err != nil {
			return err
		}
		if err := createTopics(ctx, one, topics, several); err != nil {
			return err
		}
		s.banner(fmt.Sprintf("%s · broker %s", cli.Title(), dirs), new(devSecurity))
		if f.inImage {
			if _, err := fmt.Fprintf(a.Out, startedLine, one.NodeID()); err != nil {
				return err
			}
		}
		return parent.Respond(ctx, one, a.Out)
	})
	if f.inImage {
		err = withVolumeAdvice(err, dirs)
	}
	return interruptedStart(ctx, err)
}

// untilEOF is the flag with which a parent program starts brokers that exit when it does, however it ends. dev
// --processes uses it too.
const untilEOF = "until-eof"

// CancelAtEOF returns a context that is canceled when standard input ends, and the program that writes to it.
func CancelAtEOF(ctx context.Context, a *cli.App) (context.Context, processes.Parent) {
	// A parent that has died no longer reads the log either. SIGPIPE would end this process before it has deleted its data.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, cancel := context.WithCancel(ctx)
	return ctx, processes.WatchParent(a.In, cancel)
}

// interruptedStart returns err, with the exit code of an interrupt if the end of ctx has caused it.
// Unlike a signal, the end of standard input does not end the context that App.Report gets.
func interruptedStart(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return cli.Failed(cli.ExitInterrupted, "%w", err)
	}
	return err
}

func hasSeveralVoters(properties map[string]string) bool {
	return strings.Contains(properties["controller.quorum.voters"], ",")
}
