package serve

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/internal/strictmode"
)

// A BannerNode describes one broker in the JSON form of the banner.
type BannerNode struct {
	NodeID    json.Number `json:"node_id"`
	Bootstrap string      `json:"bootstrap"`
	LogDirs   string      `json:"log_dirs"`
	HTTP      string      `json:"http,omitempty"`
	PID       int         `json:"pid,omitempty"` // set if the broker runs in its own process
}

// banner prints the addresses of the started brokers and their HTTP servers: as text under the given title, or as one
// JSON line if the output format is json.
func (s *localBrokers) banner(title string, security *devSecurity) {
	took := time.Since(s.began).Round(100 * time.Microsecond)
	if s.app.Format != "json" {
		s.writeBanner(title, took, security)
		return
	}
	bootstrap := strings.Join(s.cluster.Bootstrap(), ",")
	line := map[string]any{
		"version": cli.Version, "bootstrap": bootstrap, "cluster_id": s.cluster.ID,
		"log_dirs": s.cluster.Dir, "pid": os.Getpid(), "started_ms": float64(took.Microseconds()) / 1000,
	}
	servers := map[string]string{
		"http": s.cluster.Nodes[0].URL(), "console": s.pageURL(), "control": s.faultControl(), "schema_registry": s.registry,
	}
	for name, url := range servers {
		if url != "" {
			line[name] = url
		}
	}
	if len(s.cluster.Nodes) > 1 {
		line["brokers"] = s.bannerNodes()
	}
	if other := otherAdvertised(s.cluster.Nodes[0]); other != "" {
		line["advertised"] = other
	}
	if s.cluster.IsStrict() {
		line["strict"] = true
	}
	if len(s.warnings) > 0 {
		line["warnings"] = s.warnings
	}
	if security.On() {
		line["client"] = security.client(bootstrap)
	}
	if err := s.app.PrintJSON(line); err != nil {
		fmt.Fprintf(s.app.Err, "oncelog: banner: %v\n", err)
	}
}

func (s *localBrokers) bannerNodes() (all []BannerNode) {
	for _, n := range s.cluster.Nodes {
		one := BannerNode{NodeID: json.Number(fmt.Sprint(n.ID)), Bootstrap: n.Bootstrap(), LogDirs: n.Properties["log.dirs"], HTTP: n.URL()}
		if _, pid := s.cluster.Brokers.Process(n.ID); pid != os.Getpid() {
			one.PID = pid
		}
		all = append(all, one)
	}
	return all
}

// faultControl returns the address to which oncelog fault sends rules, or "" if fault injection is disabled.
func (s *localBrokers) faultControl() string {
	if s.cluster.Nodes[0].Public == "" {
		return ""
	}
	return local.Localhost(s.servers[0].listener.Addr().String())
}

func (s *localBrokers) writeBanner(title string, took time.Duration, security *devSecurity) {
	out, bootstrap := s.app.Out, strings.Join(s.cluster.Bootstrap(), ",")
	fmt.Fprintln(out, title)
	fmt.Fprintf(out, "  Kafka      %-24s (%s, speaking Kafka %s)\n", bootstrap, describeNodes(s.cluster.Nodes), cli.KafkaRelease)
	if other := otherAdvertised(s.cluster.Nodes[0]); other != "" {
		fmt.Fprintf(out, "  Advertised %-24s (advertised.listeners: clients must also reach this address)\n", other)
	}
	if s.cluster.IsStrict() {
		fmt.Fprintf(out, "  Strict     clients meet Kafka's races in every run: %s\n", strictmode.Guide)
	}
	if page := s.pageURL(); page != "" {
		fmt.Fprintf(out, "  Console    %s\n", page)
		if s.hidden {
			fmt.Fprintf(out, "  Token      %s\n", hiddenToken)
		}
	}
	if s.registry != "" {
		fmt.Fprintf(out, "  Schemas    %s\n", s.registry)
	}
	if control := s.faultControl(); control != "" {
		where := ""
		if control != cli.DefaultConsole {
			where = " --control " + shell.Quote(control)
		}
		fmt.Fprintf(out, "  Faults     in the console, or: %s fault add lose-response api=Produce topic=orders%s\n",
			commandName(os.Args[0]), where)
	}
	for _, n := range s.cluster.Nodes {
		if url := n.URL(); url != "" {
			fmt.Fprintf(out, "  Metrics    %s/metrics    Ready: %s/readyz\n", url, url)
		}
	}
	if s.console != nil && s.cluster.Events != nil {
		fmt.Fprintf(out, "  Problems   %s why%s\n", commandName(os.Args[0]), s.connectionFlags(security))
	}
	security.write(out, bootstrap, hidesToken(s.app, true))
	fmt.Fprintf(out, "Ready in %v.  (Ctrl-C to stop)\n", took)
}

// connectionFlags returns the flags that a command needs to reach the brokers, with a space before them.
func (s *localBrokers) connectionFlags(security *devSecurity) string {
	if security.On() {
		return " --command-config " + shell.Quote(filepath.Join(s.cluster.Dir, login.ClientFile))
	}
	if first := s.cluster.Nodes[0].Bootstrap(); first != "localhost:9092" {
		return " -b " + shell.Quote(first)
	}
	return ""
}

// otherAdvertised returns the address that n advertises to the clients of its bootstrap address, or "" if that is the same address.
func otherAdvertised(n *local.Node) string {
	ownHost, ownPort, err := net.SplitHostPort(n.Bootstrap())
	if err != nil || n.Public != "" { // a proxy advertises itself
		return ""
	}
	listener := firstClientListener(n.Properties)
	for entry := range strings.SplitSeq(n.Properties["advertised.listeners"], ",") {
		name, address, _ := strings.Cut(strings.TrimSpace(entry), "://")
		host, port, err := net.SplitHostPort(address)
		if err != nil || !strings.EqualFold(name, listener) {
			continue
		}
		if host == "" && port == "0" {
			port = ownPort
		}
		if address = net.JoinHostPort(cmp.Or(host, ownHost), port); local.Localhost(address) != n.Bootstrap() {
			return address
		}
	}
	return ""
}

// describeNodes returns the number of the started brokers, or says that the only one belongs to a larger cluster.
func describeNodes(nodes []*local.Node) string {
	properties := nodes[0].Properties
	hasPeers := hasSeveralVoters(properties) || properties["controller.quorum.bootstrap.servers"] != ""
	if len(nodes) == 1 && hasPeers {
		return "member of a cluster"
	}
	return phrase.Count(len(nodes), "broker")
}

// commandName returns the command that the user types to run this program, given os.Args[0]: a relative path such as
// bin/oncelog unchanged, and "oncelog" for an absolute path. Packages start the program by its absolute path, from a
// wrapper command named oncelog.
func commandName(started string) string {
	if filepath.IsAbs(started) {
		return "oncelog"
	}
	return shell.Quote(started)
}
