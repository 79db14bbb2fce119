package serve

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/processes"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/internal/transient"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
)

// clusterPageFlag passes the page of dev --processes to its brokers, which report it to commands.
const clusterPageFlag = "cluster-page"

// runProcesses runs a development cluster in which each broker is a child process, until ctx is done. It loads the
// fixture data, creates the topics, waits until all brokers know them and each other, and registers the schemas before it
// prints the banner.
func runProcesses(ctx context.Context, a *cli.App, f *devFlags, properties map[string]string, initial initialData, dir string) (err error) {
	s := &localBrokers{app: a, began: time.Now(), logger: newLogger(a, f.verbose), warnings: slices.Clone(f.warnings)}
	if err := f.setCommon(properties, dir); err != nil {
		return err
	}
	if !f.headless { // the pages of all brokers have the same token, if they need one
		f.page.File = filepath.Join(dir, tokenFile)
		if err := os.WriteFile(f.page.File, []byte(rand.Text()), 0o600); err != nil {
			return fmt.Errorf("write the token of the consoles: %w", err)
		}
		defer func() { err = errors.Join(err, os.Remove(f.page.File)) }()
	}
	plan := f.plan(properties, dir)
	if f.httpPort != 0 {
		plan.HTTPPort++ // the first port belongs to the cluster's page
	}
	nodes, err := plan.Nodes(f.brokers)
	if err != nil {
		return err
	}
	if f.registry != "" {
		for _, n := range nodes { // each broker has a registry, and this process forwards to any that runs
			if n.Registry, err = f.ports.Address(); err != nil {
				return err
			}
			n.Properties[registrySetting] = n.Registry
		}
	}
	var writing sync.Mutex
	troubles := newTroubleLog(s.logger)
	brokers, err := newProcesses(a, f, func(id int32) io.Writer {
		return &prefixed{prefix: fmt.Sprintf("[%d] ", id), mu: &writing, out: a.Err, troubles: troubles}
	})
	if err != nil {
		return err
	}
	s.cluster = &local.Cluster{
		ID: properties["cluster.id"], Dir: dir, Brokers: brokers, Nodes: nodes, Access: brokers.Access,
		Events: event.NewRing(int(memory.Current().Events)), Resets: strings.EqualFold(properties[cli.ResetSetting], "true"),
		Fixtures: local.FixtureNames(f.fixtures), Base: initial.base,
	}
	brokers.Events = s.cluster.Events
	sharers, _ := f.sharers()
	brokers.Args = append(brokers.Args, fmt.Sprintf("--%s=%d", sharersFlag, sharers))
	// The brokers' events reach this process only once the page is used, so each broker looks for troubles itself.
	brokers.Args = append(brokers.Args, "--"+troublesFlag)
	brokers.Args = append(brokers.Args, f.base.arguments()...) // for resets
	defer troubles.follow(s.cluster.Events)()                  // for those of the proxy
	defer func() { err = errors.Join(err, s.close(), brokers.Close()) }()
	if err := s.listenForProcesses(f, brokers, properties); err != nil {
		return err
	}
	if err := brokers.StartAll(ctx, nodes); err != nil {
		return err
	}
	if f.registry != "" {
		s.openRegistry(f.security.Own())
	}
	if err := s.load(ctx, initial.fixture); err != nil {
		return err
	}
	if err := prepare(ctx, brokers, initial.base.Topics, f.security.Users); err != nil {
		return err
	}
	if err := s.awaitLeaders(ctx, brokers.WaitReady); err != nil {
		return err
	}
	if err := s.openProcesses(f, brokers); err != nil {
		return err
	}
	if err := s.registerSchemas(ctx); err != nil {
		return err
	}
	cluster := shell.Quote("--dir", dir)
	if f.disk.temporary {
		cluster = shell.Quote("-b", s.cluster.Bootstrap()[0])
	}
	hint := commandName(os.Args[0]) + " cluster kill 1 " + cluster
	s.banner(fmt.Sprintf("%s · development cluster of processes (data in %s; try: %s)", cli.Title(), dir, hint), &f.security)
	<-ctx.Done()
	return nil
}

// listenForProcesses opens the listener of the cluster's console page before the broker processes start, and adds its
// address to their arguments. It does nothing with --headless.
func (s *localBrokers) listenForProcesses(f *devFlags, brokers *processes.Brokers, properties map[string]string) error {
	if f.headless {
		return nil
	}
	s.hidden = hidesToken(s.app, len(f.security.Users) > 0 || hasAuthorizer(properties))
	if _, err := s.listen(fmt.Sprintf("localhost:%d", f.httpPort), nil, &f.page, besideBrokers(properties, f.security.Own())); err != nil {
		return err
	}
	page, err := json.Marshal(s.pages.Get())
	brokers.Args = append(brokers.Args, "--"+clusterPageFlag, string(page))
	return err
}

// openProcesses starts the fault proxy, the console page and the schema registry endpoint, as far as the flags request
// them, in front of broker processes that are already serving.
func (s *localBrokers) openProcesses(f *devFlags, brokers *processes.Brokers) error {
	secure, err := f.security.ServerTLS()
	if err != nil {
		return err
	}
	if f.faults {
		if err := s.cluster.OpenProxy(secure, s.logger); err != nil {
			return startError(err)
		}
	}
	if err := f.security.WriteFiles(strings.Join(s.cluster.Bootstrap(), ",")); err != nil {
		return err
	}
	config := console.Config{Software: cli.Title(), Command: commandName(os.Args[0]), Begin: brokers.Relay}
	if !f.headless {
		var own []string
		config.Consoles = map[int32]string{}
		for _, n := range s.cluster.Nodes {
			config.Consoles[n.ID] = n.URL()
			own = append(own, n.URL()) // without the token, which Save would write to its file; the browser has it in a cookie
		}
		config.Notes = []string{"Each broker is a separate process. Its own console has details of its replicas: " + strings.Join(own, ", ")}
	}
	if err := s.serve(config, true, true); err != nil {
		return err
	}
	if err := s.serveRegistry(&f.brokerFlags, secure, len(f.security.Users) > 0); err != nil {
		return err
	}
	brokers.OnChange(s.cluster.Update)
	return nil
}

// PlanProcesses plans a cluster of count broker processes without pages, with the given settings and with its data in
// dir. It starts no broker. logs returns the writer for the verbose log of a broker that starts. The caller must release
// the ports of the plan.
func PlanProcesses(
	a *cli.App, count int, dir string, settings map[string]string, logs func(id int32) io.Writer,
) (*local.Plan, *processes.Brokers, error) {
	f := devFlags{brokers: count, headless: true, listener: plaintext, verbose: true}
	properties := maps.Clone(settings)
	if err := f.setCommon(properties, dir); err != nil {
		return nil, nil, err
	}
	brokers, err := newProcesses(a, &f, logs)
	return f.plan(properties, dir), brokers, err
}

// newProcesses returns a manager for broker processes that is configured from the flags and has no brokers yet. logs
// returns the writer for each broker's log output.
func newProcesses(a *cli.App, f *devFlags, logs func(id int32) io.Writer) (p *processes.Brokers, err error) {
	p = &processes.Brokers{
		Args: []string{"serve", "-o", "json", "--" + untilEOF}, Logs: logs, Access: local.AccessFor(f.security.Own()),
		Warn: func(err error) { fmt.Fprintf(a.Err, "oncelog: %v\n", err) },
	}
	if p.Token, err = f.page.Token(); err != nil {
		return nil, err
	}
	disk := f.disk
	disk.boot = newBootID() // the machine cannot restart while this process runs
	p.Args = append(p.Args, disk.arguments()...)
	if f.page.File != "" {
		p.Args = append(p.Args, "--token-file", f.page.File)
	}
	if f.verbose {
		p.Args = append(p.Args, "--verbose")
	}
	for _, feature := range f.features {
		p.Args = append(p.Args, "--feature", feature)
	}
	return p, nil
}

// prepare stores the SCRAM credentials of the users and creates the topics that do not exist yet.
func prepare(ctx context.Context, p *processes.Brokers, topics []broker.NewTopic, users []login.User) error {
	if len(topics)+len(users) == 0 {
		return nil
	}
	client, err := p.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	return createIn(ctx, kadm.NewClient(client), topics, users)
}

// createIn is prepare with a client. It repeats each step that fails with a transient error.
func createIn(ctx context.Context, cluster *kadm.Client, topics []broker.NewTopic, users []login.User) error {
	cluster.SetTimeoutMillis(int32(time.Minute.Milliseconds())) // thousands of partitions take a long time
	mechanisms := slices.Sorted(maps.Keys(admin.SCRAMMechanisms))
	for _, user := range users {
		store := func() error {
			return admin.StoreUser(ctx, cluster, user.Name, user.Password, auth.DefaultIterations, mechanisms)
		}
		if err := transient.Retry(ctx, store); err != nil {
			return err
		}
	}
	for _, t := range topics {
		err := transient.Retry(ctx, func() error {
			_, err := cluster.CreateTopic(ctx, cmp.Or(t.Partitions, -1), -1, nil, t.Name)
			return err
		})
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return fmt.Errorf("create topic %s: %w", t.Name, err)
		}
	}
	return nil
}

// A prefixed is a writer that passes whole lines, each with a prefix, to a shared writer.
type prefixed struct {
	prefix string
	mu     *sync.Mutex // guards out
	out    io.Writer
	part   []byte

	troubles *troubleLog // takes the lines about clients, which several brokers may log
}

func (p *prefixed) Write(b []byte) (int, error) {
	p.part = append(p.part, b...)
	end := bytes.LastIndexByte(p.part, '\n') + 1
	if end == 0 {
		return len(b), nil
	}
	var lines []byte
	for line := range bytes.Lines(p.part[:end]) {
		if !p.troubles.addLine(line) {
			lines = append(append(lines, p.prefix...), line...)
		}
	}
	p.part = append(p.part[:0], p.part[end:]...)
	p.mu.Lock()
	defer p.mu.Unlock()
	_, err := p.out.Write(lines)
	return len(b), err
}
