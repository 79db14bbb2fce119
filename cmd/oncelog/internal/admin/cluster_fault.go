package admin

import (
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/tempdir"
)

// ClusterFaultCommands returns the subcommands of cluster that list, kill, pause and partition the brokers of dev --faults and
// dev --processes.
func ClusterFaultCommands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{
		faultCommand(a, &cobra.Command{Use: "processes", Short: "Show the brokers that these commands can break, and broken links"},
			func([]int32) local.Act { return local.Act{} }),
		nodeFault(a, "kill", "Kill a broker, as SIGKILL does"),
		nodeFault(a, "pause", "Pause a broker, as SIGSTOP does"),
		nodeFault(a, "resume", "Let a paused broker continue"),
		nodeFault(a, "restart", "Start a broker that has ended, or end and start one that runs"),
		nodeFault(a, "isolate", "Cut a broker off from all others; clients still reach it"),
		nodeFault(a, "rejoin", "End what isolate did to a broker"),
		linkFault(a, "cut", "Hold all bytes between two brokers, or in one direction"),
		linkFault(a, "slow", "Delay all bytes between two brokers, or in one direction"),
		faultCommand(a, &cobra.Command{Use: "heal", Short: "Remove all cuts and delays, and deliver what was held"},
			func([]int32) local.Act { return local.Act{Do: "heal"} }),
	}
}

// faultCommand completes cmd as a fault command and returns it. When run, the command parses its arguments as node ids and
// applies act(nodes) to the running dev cluster, which --dir or -b selects.
func faultCommand(a *cli.App, cmd *cobra.Command, act func(nodes []int32) local.Act) *cobra.Command {
	var dir string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		nodes := make([]int32, 0, len(args))
		for _, arg := range args {
			n, err := strconv.ParseInt(arg, 10, 32)
			if err != nil {
				return cli.Usage("name a broker by its node id, such as 1, not %q", arg)
			}
			nodes = append(nodes, int32(n))
		}
		if err := cli.CheckNotEmpty(cmd, "dir"); err != nil {
			return err
		}
		if dir != "" {
			return applyAct(cmd.Context(), a, dir, act(nodes))
		}
		addresses, err := a.Client.Addresses()
		if err != nil {
			return err
		}
		found, err := dirOfBrokers(addresses)
		if err != nil {
			return err
		}
		return applyAct(cmd.Context(), a, found, act(nodes))
	}
	cmd.Flags().StringVar(&dir, "dir", "", "directory of the cluster's data (default: the temporary one of the cluster at -b)")
	return cmd
}

func nodeFault(a *cli.App, name, short string) *cobra.Command {
	return faultCommand(a, &cobra.Command{Use: name + " BROKER", Short: short, Example: fmt.Sprintf("  oncelog cluster %s 1", name)},
		func(nodes []int32) local.Act { return local.Act{Do: name, Node: nodes[0]} })
}

func linkFault(a *cli.App, name, short string) *cobra.Command {
	var oneWay bool
	var delay time.Duration
	cmd := faultCommand(a, &cobra.Command{Use: name + " BROKER BROKER",
		Short: short, Example: fmt.Sprintf("  oncelog cluster %s 1 2 --one-way", name)},
		func(nodes []int32) local.Act {
			return local.Act{Do: name, Node: nodes[0], Other: nodes[1], OneWay: oneWay, Delay: delay}
		})
	cmd.Flags().BoolVar(&oneWay, "one-way", false, "affect only what the first broker sends to the second")
	if name == "slow" {
		cmd.Flags().DurationVar(&delay, "delay", 100*time.Millisecond, "delay of each byte")
	}
	return cmd
}

// applyAct applies a fault action to the dev cluster whose data is in dir, and prints the resulting state of its brokers and links.
func applyAct(ctx context.Context, a *cli.App, dir string, act local.Act) error {
	file, err := cli.ReadClusterFile(dir)
	if err != nil {
		return err
	}
	now, err := cli.SendAct(ctx, file, act)
	if err != nil {
		return err
	}
	return printNow(a, now)
}

func printNow(a *cli.App, now local.Now) error {
	var rows [][]string
	for _, n := range now.Nodes {
		rows = append(rows, cli.Cells(n.ID, n.Address, n.State, n.PID, n.Folder))
	}
	if now.Warning != "" {
		fmt.Fprintf(a.Err, "oncelog: warning: %s\n", now.Warning)
	}
	if err := a.Print(now, []string{"BROKER", "ADDRESS", "PROCESS", "PID", "DIRECTORY"}, rows); err != nil || a.Format == "json" ||
		len(now.Links) == 0 {
		return err
	}
	_, err := fmt.Fprintf(a.Out, "\nlinks: %s\n", strings.Join(now.Links, ", "))
	return err
}

// dirOfBrokers returns the temporary directory of the running dev cluster that has a broker or its console page at one
// of the addresses.
func dirOfBrokers(addresses []string) (dir string, err error) {
	found, err := tempdir.Glob(tempdir.DevPrefix + "*/" + local.ControlFile)
	if err != nil {
		return "", err
	}
	for _, path := range found {
		file, err := cli.ReadClusterFile(filepath.Dir(path))
		if err != nil {
			continue // the cluster has stopped meanwhile, or belongs to another user
		}
		own := strings.Split(file.Bootstrap, ",")
		if page, err := url.Parse(file.Control); err == nil {
			own = append(own, page.Host)
		}
		for _, address := range own {
			if slices.ContainsFunc(addresses, func(named string) bool { return local.Localhost(named) == local.Localhost(address) }) {
				return filepath.Dir(path), nil
			}
		}
	}
	return "", cli.Usage("found no cluster at %s whose brokers can be killed or paused. "+
		"Start one with oncelog dev --brokers 3, and --faults or --processes. "+
		"If yours has another address, pass that with -b; if it has --log-dirs, pass that directory with --dir", strings.Join(addresses, ","))
}
