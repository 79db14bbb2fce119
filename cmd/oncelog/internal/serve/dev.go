package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/tempdir"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/manual"
	"github.com/oncelog/oncelog/internal/quorum"
	"github.com/oncelog/oncelog/internal/strictmode"
	"github.com/oncelog/oncelog/testkit/fixture"
)

// devFlags are the flags of the dev command.
type devFlags struct {
	brokerFlags
	base     baseFlags
	fixtures []string
	brokers  int
	racks    []string
	port     int
	httpPort int
	headless bool
	logDirs  string

	processes bool // run each broker in its own process
	faults    bool
	strict    *bool // nil unless --strict is given
	tethered  bool  // exit when standard input ends

	listener string // name of the listener for clients, if dev chooses its address
	security devSecurity
	ports    freeport.Reservation // the ports that dev chooses itself
}

// initialData is what the brokers of dev contain when it prints its banner.
type initialData struct {
	fixture *fixture.Prepared // includes the base; nil without --fixture
	base    fixture.Base
}

// RebalanceDelaySetting is the setting for how long a new group waits for more members.
const RebalanceDelaySetting = "group.initial.rebalance.delay.ms"

// eventsKept is the setting for how many events a broker keeps.
const eventsKept = "oncelog.events"

// DevCommand returns the command "oncelog dev".
func DevCommand(a *cli.App) *cobra.Command {
	f := devFlags{troubles: true}
	var strict, ownSession bool
	cmd := &cobra.Command{
		Use:        "dev",
		SuggestFor: []string{"start"},
		Short:      "Run a development broker that needs no configuration",
		Long: `Run a development broker on localhost. It deletes its data when it ends, unless you pass
--log-dirs. log.dirs in the file of --config, in --set or as KAFKA_LOG_DIRS also keeps the data.

Unlike with oncelog serve, the first member of a group does not wait for others
(group.initial.rebalance.delay.ms=0), the broker keeps its events for oncelog why and the web
console (oncelog.events), and oncelog reset may delete all topics (oncelog.reset.enable).
Most other defaults are Kafka's. The manual lists them all: ` + manual.URL + `reference/settings.md

Data that will be deleted is never synced to the disk, unless you set oncelog.fsync.

--fixture loads a file with topics, records and offsets of groups, unless the broker has topics
already, as it has with --log-dirs at the next start. oncelog save writes such files.

--topic creates a topic, and --schema registers a schema, at the start and after each reset.
Both also apply to the records of a fixture, unless it has its own partitions or schemas.

--brokers 3 starts a cluster of three brokers in one process. Each has its own port and
directory, and topics have three replicas (default.replication.factor=3). With --processes,
each broker is a separate process. A broker that ends is not restarted.

--racks a,b,c puts each broker into a rack, and lets consumers with client.rack read from the
replica in their rack (broker.rack, replica.selector.class).

--schema-registry also runs a schema registry with the API of Confluent's, at
http://localhost:8081. With --port 0, it takes a free port if that one is taken.

--schema orders-value=order.avsc turns the registry on, and registers the schema in that file
under the subject orders-value, after those of a fixture. The file ends in .avsc, .json or
.proto, as for oncelog produce --schema. A subject that already has the schema gets no new version.
An Avro file can use the types of earlier --schema flags.

KAFKA_* variables are settings, as in Kafka's container image. With --isolated, which the test
packages pass, the broker ignores them, because they are meant for your application. Pass --set.

With --strict, or the variable ONCELOG_STRICT=1, clients meet in every run several states of Kafka
that oncelog otherwise skips, such as a new topic that is still unknown. The first member of a
group then waits as on Kafka. See ` + strictmode.Guide + `

With --faults, a proxy in front of the brokers injects faults into requests,
transactions, disks and brokers. Control it with oncelog fault, or in the console.

With --faults or --processes, oncelog cluster can kill, pause, restart and partition the
brokers.

With --tls and --user, clients must use TLS and log in. The command prints what to paste
into a client: for Java, librdkafka, franz-go, kafkajs and the command-line tools. With
--acl, users also need permissions, which oncelog acl grants.`,
		Example: "  oncelog dev --topic orders:3 --topic users\n  oncelog dev --topic orders:3 --schema orders-value=order.avsc\n  oncelog dev --fixture shop.jsonl\n  oncelog dev --brokers 3 --faults\n  oncelog dev --brokers 3 --processes\n  oncelog dev --brokers 3 --racks a,b,c\n  oncelog dev --port 0 --headless -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if ownSession {
				NewSession()
			}
			portGiven := cmd.Flags().Changed("port")
			if portGiven && !cmd.Flags().Changed("console-port") {
				f.httpPort = cli.ConsolePort(f.port)
			}
			f.registryFree = f.port == 0
			if cmd.Flags().Changed("strict") {
				f.strict = &strict
			}
			ctx := cmd.Context()
			if f.tethered {
				ctx, _ = CancelAtEOF(ctx, a)
			}
			return interruptedStart(ctx, dev(ctx, a, &f, portGiven))
		},
	}
	f.on(cmd)
	flags := cmd.Flags()
	f.base.on(flags)
	flags.StringArrayVar(&f.fixtures, "fixture", nil, "start from the topics, records and offsets in this file (repeat)")
	flags.IntVar(&f.brokers, "brokers", 1, "run a cluster of 3 or 5 brokers in this process")
	flags.StringSliceVar(&f.racks, "racks", nil, "the rack of each broker, such as a,b,c; consumers with client.rack read from their rack")
	flags.BoolVar(&f.processes, "processes", false, "run each broker in its own process, for oncelog cluster")
	flags.BoolVar(&f.faults, "faults", false, "allow fault injection, by oncelog fault and in the console")
	flags.BoolVar(&strict, "strict", false, "show Kafka's races in every run; the variable "+strictmode.Variable+"=1 does the same")
	flags.BoolVar(&f.security.TLS, "tls", false, "accept only TLS, with certificates of a new CA")
	flags.StringArrayVar(&f.security.users, "user", nil, "accept only clients that log in; a user as NAME:PASSWORD (repeat)")
	flags.BoolVar(&f.security.acl, "acl", false, "ask clients for permissions; the first --user may do everything, the others nothing yet")
	flags.IntVar(&f.port, "port", 9092, "client port of the first broker; the others use the next ports; 0: any free ports")
	flags.IntVar(&f.httpPort, "console-port", 10092,
		"port for the web console and, without --processes, for /metrics, /healthz and /readyz; by default 1000 above --port")
	flags.BoolVar(&f.headless, "headless", false, "do not serve HTTP: no console, no metrics")
	flags.StringVar(&f.logDirs, "log-dirs", "", "keep the data in this directory")
	flags.BoolVar(&f.tethered, untilEOF, false, "end when standard input ends, as it does when the program that started this one dies")
	flags.BoolVar(&f.isolated, "isolated", false, "ignore the KAFKA_* variables; for the broker of a test")
	flags.BoolVar(&ownSession, "new-session", false, "leave the terminal's process group; for the package for Java, which cannot ask for that")
	flags.Lookup("new-session").Hidden = true
	a.FormatFlag(cmd)
	return cmd
}

// dev validates the flags and runs the development broker or cluster until ctx is done. portGiven reports whether
// --port was set explicitly.
func dev(ctx context.Context, a *cli.App, f *devFlags, portGiven bool) error {
	base, err := f.base.read()
	if err != nil {
		return err
	}
	if f.brokers != 1 && f.brokers != 3 && f.brokers != 5 {
		return cli.Usage("--brokers must be 1, 3 or 5, not %d", f.brokers)
	}
	if f.processes && f.brokers == 1 {
		return cli.Usage("--processes needs --brokers 3 or 5; for one broker use oncelog serve")
	}
	if f.faults && f.headless {
		return cli.Usage("--faults cannot be used with --headless: fault rules arrive on the console port")
	}
	obeyMemoryLimit(f.sharers())
	properties, err := f.devProperties(portGiven)
	for _, warning := range f.warnings {
		fmt.Fprintln(a.Err, "oncelog: warning:", warning)
	}
	if err != nil {
		return err
	}
	dir := cmp.Or(properties["log.dirs"], properties["log.dir"])
	if dir == "" {
		f.disk.temporary = true
		var remove func() error
		if dir, remove, err = temporaryDir(a); err != nil {
			return err
		}
		defer func() {
			if err := remove(); err != nil {
				fmt.Fprintf(a.Err, "oncelog: remove the temporary directory: %v\n", err)
			}
		}()
	}
	if err := f.checkOwnFiles(dir); err != nil {
		return err
	}
	if f.brokers > 1 {
		held, err := lockDir(dir)
		if err != nil {
			return err
		}
		defer held.Close()
	}
	if err := f.security.secure(properties, dir); err != nil {
		return err
	}
	base.Properties = properties
	data, err := prepareFixtures("--fixture", f.fixtures, base)
	if err != nil {
		return err
	}
	run := runInProcess
	if f.processes {
		run = runProcesses
	}
	defer f.ports.Release()
	again := false
	return withFileLimit(f.ports.Retry(ctx, func() error {
		if again {
			fmt.Fprintln(a.Err, "oncelog: warning: a port that dev had chosen is in use; starting again on other ports")
		}
		again = true
		return run(ctx, a, f, maps.Clone(properties), initialData{data, base}, dir)
	}))
}

// runInProcess runs the development brokers in this process, until ctx is done. It loads the fixture data, creates the
// topics and registers the schemas before it prints the banner.
func runInProcess(ctx context.Context, a *cli.App, f *devFlags, properties map[string]string, initial initialData, dir string) (err error) {
	if f.faults {
		f.disk.boot = newBootID() // for brokers that a fault kills
	}
	c := &local.Cluster{Dir: dir, Fixtures: local.FixtureNames(f.fixtures), Base: initial.base, Loads: initial.fixture != nil}
	if c.Nodes, err = f.nodes(properties, dir); err != nil {
		return err
	}
	return runBrokers(ctx, a, &f.brokerFlags, c, !f.headless, func(s *localBrokers, r *rig.Rig) error {
		if err := s.load(ctx, initial.fixture); err != nil {
			return err
		}
		return s.ready(ctx, r, &f.security)
	})
}

// ready creates the initial topics and the users of security, waits until all brokers know them, registers the initial
// schemas, writes the client configuration files, and prints the startup banner.
func (s *localBrokers) ready(ctx context.Context, r *rig.Rig, security *devSecurity) error {
	first := r.Brokers()[0]
	for _, t := range s.cluster.Base.Topics {
		if err := first.EnsureNewTopic(ctx, t); err != nil {
			return fmt.Errorf("create topic %s: %w", t.Name, err)
		}
	}
	if err := security.StoreUsers(ctx, first); err != nil {
		return err
	}
	if err := s.awaitLeaders(ctx, r.WaitReady); err != nil {
		return err
	}
	if err := s.registerSchemas(ctx); err != nil {
		return err
	}
	kind := "development broker"
	if len(s.cluster.Nodes) > 1 {
		kind = "development cluster"
	}
	if err := security.WriteFiles(strings.Join(s.cluster.Bootstrap(), ",")); err != nil {
		return err
	}
	s.banner(fmt.Sprintf("%s · %s (data in %s)", cli.Title(), kind, s.cluster.Dir), security)
	return nil
}

// maxLeaderWait is how long dev delays its banner for partitions without a leader.
const maxLeaderWait = 15 * time.Second

// awaitLeaders waits with waitReady until the brokers are ready. After maxLeaderWait it only warns: a partition that has lost
// its data may need an unclean election, and the user needs the addresses in the banner to request one.
func (s *localBrokers) awaitLeaders(ctx context.Context, waitReady func(context.Context) error) error {
	wait, cancel := context.WithTimeout(ctx, maxLeaderWait)
	defer cancel()
	err := waitReady(wait)
	if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
		return err
	}
	const warning = "some partitions have no leader yet; oncelog cluster status lists them. " +
		"If their data was deleted, run kafka-leader-election --election-type unclean"
	s.logger.Warn(warning, "first", err)
	s.warnings = append(s.warnings, warning)
	return nil
}

// devProperties returns the broker properties from the flags, as for serve, plus the defaults that let dev run without
// configuration.
func (f *devFlags) devProperties(portGiven bool) (map[string]string, error) {
	properties, err := f.properties()
	if err != nil {
		return nil, err
	}
	if len(f.base.schemas) > 0 {
		f.registry = cmp.Or(f.registry, "on")
	}
	if err := f.security.check(properties); err != nil {
		return nil, err
	}
	if err := f.setRacks(properties); err != nil {
		return nil, err
	}
	if err := f.placeListener(properties, portGiven); err != nil {
		return nil, err
	}
	if f.strict != nil {
		properties[strictmode.Setting] = strconv.FormatBool(*f.strict)
	}
	if err := strictmode.ApplyVariable(properties); err != nil {
		return nil, cli.Usage("%w", err)
	}
	if !strictmode.IsOn(properties) {
		setDefault(properties, RebalanceDelaySetting, "0") // a lone developer's first consumer need not wait for others
	}
	setDefault(properties, cli.ResetSetting, "true")
	setDefault(properties, quorum.FoundingWait, "0")
	setMemoryDefaults(properties)
	if !f.headless {
		keepEvents(properties)
	}
	if f.logDirs != "" {
		properties["log.dirs"] = f.logDirs
	}
	return properties, nil
}

// temporaryDir creates the temporary directory of this run, and watches it until remove is called. It first removes
// the directories that killed runs left behind, which are those that no process has locked.
func temporaryDir(a *cli.App) (dir string, remove func() error, err error) {
	left, err := tempdir.Glob(tempdir.DevPrefix + "*")
	if err != nil {
		return "", nil, err
	}
	for _, dir := range left {
		if err := tempdir.RemoveIfStale(dir); err != nil { // on Windows, a virus scanner may hold one of its files
			fmt.Fprintf(a.Err, "oncelog: warning: %v\n", err)
		}
	}
	dir, removeDir, err := tempdir.Create(tempdir.DevPrefix)
	if err != nil {
		return "", nil, err
	}
	stop, err := tempdir.Watch(dir, func() {
		fmt.Fprintf(a.Err, "oncelog: warning: another program has deleted files in %s, so topics and records may be lost. "+
			"Restart oncelog dev; --log-dirs keeps its data away from cleaners of temporary files\n", dir)
	})
	if err != nil {
		return "", nil, errors.Join(err, removeDir())
	}
	return dir, func() error {
		stop()
		return removeDir()
	}, nil
}
