package try

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/internal/clientenv"
	"github.com/oncelog/oncelog/internal/procgroup"
)

// portVariables are set to the port that oncelog has chosen for an instance, which also stands for {port}.
var portVariables = []string{"PORT", "SERVER_PORT", "QUARKUS_HTTP_PORT"}

// bootstrap returns the comma-separated addresses at which the proxy p serves the brokers.
func (c *cluster) bootstrap(p *proxy.Proxy) string {
	var at []string
	for _, n := range c.nodes {
		at = append(at, p.AddressOf(n.ID))
	}
	return strings.Join(at, ",")
}

// environment returns the environment for cmd, whose directory is set: oncelog's own, plus variables for the bootstrap addresses
// brokers, the schema registry, the port unless it is 0, and the login.
func (t *trial) environment(cmd *exec.Cmd, brokers string, port int) []string {
	all := append(cmd.Environ(), clientenv.Of(brokers, t.cluster.schemasAt)...)
	if port > 0 {
		for _, name := range portVariables {
			all = append(all, fmt.Sprintf("%s=%d", name, port))
		}
	}
	return append(all, loginEnvironment(&t.settings.Setup)...)
}

// programCommand returns the command that starts p, an instance of the program under test, with its environment set and
// the placeholders in its arguments replaced.
func (t *trial) programCommand(p *program) *exec.Cmd {
	brokers := t.cluster.bootstrap(p.proxy)
	var env, own []string
	for _, s := range p.services {
		env = append(env, s.name+"="+t.settings.InSlot(s.value, t.slot))
		own = append(own, (&config.Use{Name: s.name}).Placeholder(), s.value)
	}
	if p.port > 0 {
		own = append(own, config.PortPlaceholder, strconv.Itoa(p.port))
	}
	args := make([]string, len(t.settings.Program))
	filled := placeholders(&t.settings.Setup, brokers)
	for i, arg := range t.settings.Program {
		arg = t.settings.Secrets.Unfold(t.settings.InSlot(strings.NewReplacer(own...).Replace(arg), t.slot))
		if t.settings.OwnFolder {
			arg = absolute(arg)
		}
		args[i] = filled.Replace(arg)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout = t.printed.stdout
	cmd.Stderr = t.printed.stderr
	cmd.Dir = t.workDir()
	cmd.Env = append(t.environment(cmd, brokers, p.port), env...)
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
	if len(t.programs) == 0 { // otherwise the port is the program's
		t.forwarder.forwardTo(t.cluster.commands.AddressOf(t.cluster.nodes[0].ID))
	}
	cmd := procgroup.Shell(t.unfold(line))
	cmd.Dir = t.workDir()
	cmd.Env = append(t.environment(cmd, brokers, t.port), t.settings.SlotVariables(t.slot)...)
	cmd.Stdout, cmd.Stderr = stdout, stderr
	cmd.WaitDelay = time.Second
	return procgroup.Run(ctx, cmd)
}

// unfold returns --before or an --effects as this run uses it: with its passwords, its variables and its slot.
func (t *trial) unfold(stored string) string {
	return t.settings.InSlot(t.settings.Unfold(stored), t.slot)
}

// workDir returns the working directory of the program and the user's commands, or "" for oncelog's own.
func (t *trial) workDir() string {
	if t.settings.OwnFolder {
		return filepath.Join(t.dir, "folder")
	}
	return ""
}

// choosePort returns the port for a new instance: that of --post, or a free one if another instance runs or the
// arguments have {port}. Otherwise it returns 0, and the instance keeps its own.
func (t *trial) choosePort() (int, error) {
	asks := slices.ContainsFunc(t.settings.Program, func(arg string) bool { return strings.Contains(arg, config.PortPlaceholder) })
	if t.settings.Post != "" || len(t.programs) == 0 && !asks {
		return t.port, nil
	}
	return t.cluster.programPorts.Port()
}
