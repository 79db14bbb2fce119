package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/local"
)

// faultCommands returns the subcommands of cluster that list, kill, pause and partition the brokers of dev --faults and
// dev --processes.
func (a *app) faultCommands() []*cobra.Command {
	return []*cobra.Command{
		a.fault(&cobra.Command{Use: "processes", Short: "Show the brokers that these commands can break, and broken links"},
			func([]int32) local.Act { return local.Act{} }),
		a.nodeFault("kill", "Kill a broker, as SIGKILL does"),
		a.nodeFault("pause", "Pause a broker, as SIGSTOP does"),
		a.nodeFault("resume", "Let a paused broker continue"),
		a.nodeFault("restart", "Start a broker that has ended, or end and start one that runs"),
		a.nodeFault("isolate", "Cut a broker off from all others; clients still reach it"),
		a.nodeFault("rejoin", "End what isolate did to a broker"),
		a.linkFault("cut", "Hold all bytes between two brokers, or in one direction"),
		a.linkFault("slow", "Delay all bytes between two brokers, or in one direction"),
		a.fault(&cobra.Command{Use: "heal", Short: "Remove all cuts and delays, and deliver what was held"},
			func([]int32) local.Act { return local.Act{Do: "heal"} }),
	}
}

// fault completes cmd as a fault command and returns it. When run, the command parses its arguments as node ids and
// applies act(nodes) to the running dev cluster, which --dir or -b selects.
func (a *app) fault(cmd *cobra.Command, act func(nodes []int32) local.Act) *cobra.Command {
	var dir string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		nodes := make([]int32, 0, len(args))
		for _, arg := range args {
			n, err := strconv.ParseInt(arg, 10, 32)
			if err != nil {
				return usage("name a broker by its node id, such as 1, not %q", arg)
			}
			nodes = append(nodes, int32(n))
		}
		if dir == "" && (cmd.Flags().Changed("brokers") || len(defaultBrokers()) > 0) {
			var err error
			if dir, err = dirOfBrokers(a.client.brokers); err != nil {
				return err
			}
		}
		return a.act(cmd.Context(), dir, act(nodes))
	}
	cmd.Flags().StringVar(&dir, "dir", "", "folder of the cluster's data (default: the running cluster with a temporary folder)")
	return cmd
}

func (a *app) nodeFault(name, short string) *cobra.Command {
	return a.fault(&cobra.Command{Use: name + " BROKER", Short: short, Example: fmt.Sprintf("  oncelog cluster %s 1", name)},
		func(nodes []int32) local.Act { return local.Act{Do: name, Node: nodes[0]} })
}

func (a *app) linkFault(name, short string) *cobra.Command {
	var oneWay bool
	var delay time.Duration
	cmd := a.fault(&cobra.Command{Use: name + " BROKER BROKER", Short: short, Example: fmt.Sprintf("  oncelog cluster %s 1 2 --one-way", name)},
		func(nodes []int32) local.Act {
			return local.Act{Do: name, Node: nodes[0], Other: nodes[1], OneWay: oneWay, Delay: delay}
		})
	cmd.Flags().BoolVar(&oneWay, "one-way", false, "affect only what the first broker sends to the second")
	if name == "slow" {
		cmd.Flags().DurationVar(&delay, "delay", 100*time.Millisecond, "delay of each 32 KiB")
	}
	return cmd
}

// act applies a fault action to the dev cluster whose data is in dir, and prints the resulting state of its brokers and links.
func (a *app) act(ctx context.Context, dir string, act local.Act) error {
	file, err := readClusterFile(dir)
	if err != nil {
		return err
	}
	now, err := sendAct(ctx, file, act)
	if err != nil {
		return err
	}
	return a.printNow(now)
}

func (a *app) printNow(now local.Now) error {
	var rows [][]string
	for _, n := range now.Nodes {
		rows = append(rows, text(n.ID, n.Address, n.State, n.PID, n.Folder))
	}
	if now.Warning != "" {
		fmt.Fprintf(a.err, "oncelog: warning: %s\n", now.Warning)
	}
	if err := a.print(now, []string{"BROKER", "ADDRESS", "PROCESS", "PID", "FOLDER"}, rows); err != nil || a.format == "json" || len(now.Links) == 0 {
		return err
	}
	_, err := fmt.Fprintf(a.out, "\nlinks: %s\n", strings.Join(now.Links, ", "))
	return err
}

// sendAct sends act to the control endpoint of the oncelog dev process that file describes, and returns the resulting
// state of the cluster. If act.Do is empty, it only reads the state.
func sendAct(ctx context.Context, file local.Control, act local.Act) (now local.Now, err error) {
	method, body := http.MethodGet, []byte(nil)
	if act.Do != "" {
		if body, err = json.Marshal(act); err != nil {
			return now, err
		}
		method = http.MethodPost
	}
	if file.PageID != "" { // a killed process leaves its file behind, and another process may have its port now
		if err := confirmID(ctx, file.Control, file.PageID); errors.Is(err, errNoPage) {
			return now, failed(exitUnreachable, "process %d of oncelog dev does not answer: %w", file.PID, err)
		} else if err != nil {
			return now, failed(exitFailed, "the cluster of this folder is not running: %w", err)
		}
	}
	target := "?" + url.Values{local.ClusterParameter: {file.ClusterID}}.Encode()
	response, err := sendTo(ctx, file.Control, file.Token, method, target, body)
	if err != nil {
		return now, failed(exitUnreachable, "process %d of oncelog dev does not answer: %w", file.PID, err)
	}
	if response.StatusCode == http.StatusUnauthorized {
		defer response.Body.Close()
		return now, failed(exitFailed, "the cluster of this folder is not running: "+
			"its port now belongs to a process that refuses the token in %s", local.ControlFile)
	}
	if err := responseError(response); err != nil {
		return now, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&now)
	return now, err
}

// dirOfBrokers returns the temporary directory of the running dev cluster that has a broker or its console page at one
// of the addresses.
func dirOfBrokers(addresses []string) (dir string, err error) {
	found, err := filepath.Glob(filepath.Join(os.TempDir(), devPrefix+"*", local.ControlFile))
	if err != nil {
		return "", err
	}
	for _, path := range found {
		file, err := readClusterFile(filepath.Dir(path))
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
	return "", usage("found no cluster at %s whose brokers can be killed or paused; if it has --log-dirs, pass that folder with --dir",
		strings.Join(addresses, ","))
}

// readClusterFile reads the control file of the dev cluster in dir. If dir is empty, it looks in the temporary
// directories, where exactly one cluster must be running.
func readClusterFile(dir string) (f local.Control, err error) {
	found := []string{filepath.Join(dir, local.ControlFile)}
	if dir == "" {
		if found, err = filepath.Glob(filepath.Join(os.TempDir(), devPrefix+"*", local.ControlFile)); err != nil {
			return f, err
		}
	}
	switch {
	case len(found) == 0:
		return f, usage("found no running cluster whose brokers can be killed or paused. " +
			"Start one with oncelog dev --brokers 3, and --faults or --processes, or pass the folder of its data with --dir")
	case len(found) > 1:
		var dirs []string
		for _, file := range found {
			dirs = append(dirs, filepath.Dir(file))
		}
		return f, usage("several clusters are running; choose one with --dir: %s", strings.Join(dirs, " "))
	}
	text, err := os.ReadFile(found[0])
	if err != nil {
		return f, usage("--dir is not the folder of a running cluster whose brokers can be killed or paused: "+
			"oncelog dev needs --faults or --processes for that: %w", err)
	}
	if err := json.Unmarshal(text, &f); err != nil {
		return f, fmt.Errorf("%s: %w", found[0], err)
	}
	return f, nil
}
