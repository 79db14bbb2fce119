package try

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/try/config"
	"github.com/oncelog/oncelog/protocol/procgroup"
)

// portVariables are set to the port that stands for {port} in --post.
var portVariables = []string{"PORT", "SERVER_PORT", "QUARKUS_HTTP_PORT"}

// bootstrap returns the comma-separated addresses at which the proxy p serves the brokers.
func (c *cluster) bootstrap(p *proxy.Proxy) string {
	var at []string
	for _, n := range c.nodes {
		at = append(at, p.AddressOf(n.ID))
	}
	return strings.Join(at, ",")
}

// environment returns the environment for a child process: oncelog's own, plus variables for the bootstrap addresses
// brokers, the schema registry, the port and the login.
func (t *trial) environment(brokers string) []string {
	all := append(os.Environ(), "PYTHONUNBUFFERED=1")
	for _, name := range config.BrokerVariables {
		all = append(all, name+"="+brokers)
	}
	for _, name := range config.RegistryVariables {
		all = append(all, name+"="+t.cluster.schemasAt)
	}
	if t.port > 0 {
		for _, name := range portVariables {
			all = append(all, fmt.Sprintf("%s=%d", name, t.port))
		}
	}
	return append(all, loginEnvironment(&t.settings.Setup)...)
}

// programCommand returns the command that starts p, an instance of the program under test, with its environment set and
// the placeholders in its arguments replaced.
func (t *trial) programCommand(p *program) *exec.Cmd {
	brokers := t.cluster.bootstrap(p.proxy)
	env := t.environment(brokers)
	var own []string
	for _, s := range p.services {
		env = append(env, s.name+"="+s.value)
		own = append(own, (&config.Use{Name: s.name}).Placeholder(), s.value)
	}
	if t.port > 0 {
		own = append(own, config.PortPlaceholder, strconv.Itoa(t.port))
	}
	args := make([]string, len(t.settings.Program))
	filled := placeholders(&t.settings.Setup, brokers)
	for i, arg := range t.settings.Program {
		arg = t.settings.Secrets.Unfold(strings.NewReplacer(own...).Replace(arg))
		if t.settings.OwnFolder {
			arg = absolute(arg)
		}
		args[i] = filled.Replace(arg)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout = t.printed.stdout
	cmd.Stderr = t.printed.stderr
	cmd.Dir = t.workDir()
	cmd.Env = env
	return cmd
}

// absolute returns arg with absolute paths if it names an existing file or a list of such paths, so that it works from
// any directory. Otherwise it returns arg unchanged.
func absolute(arg string) string {
	parts := filepath.SplitList(arg)
	for i, part := range parts {
		info, err := os.Stat(strings.TrimSuffix(part, "*"))
		if err != nil || info.IsDir() && !strings.ContainsRune(part, filepath.Separator) {
			return arg
		}
		if parts[i], err = filepath.Abs(part); err != nil {
			return arg
		}
	}
	return strings.Join(parts, string(filepath.ListSeparator))
}

// runShell runs line, from --before or --effects, in the system's shell. No fault hits its requests to the brokers or
// to a service.
func (t *trial) runShell(ctx context.Context, line string, stdout, stderr io.Writer) error {
	brokers, err := t.cluster.commandBrokers()
	if err != nil {
		return err
	}
	cmd := procgroup.Shell(t.settings.Unfold(line))
	cmd.Dir = t.workDir()
	cmd.Env = t.environment(brokers)
	cmd.Stdout, cmd.Stderr = stdout, stderr
	cmd.WaitDelay = time.Second
	return procgroup.Run(ctx, cmd)
}

// workDir returns the working directory of the program and the user's commands, or "" for oncelog's own.
func (t *trial) workDir() string {
	if t.settings.OwnFolder {
		return filepath.Join(t.dir, "folder")
	}
	return ""
}
