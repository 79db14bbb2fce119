package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const sampleInterval = 10 * time.Millisecond

// A container runs one oncelog command. It shares the host's network, because oncelog dev listens only on localhost, and
// because Docker's proxy for published ports would read the responses that a client leaves unread.
type container struct {
	name    string
	http    string // host:port of the console
	cgroup  cgroup
	peak    atomic.Int64 // anonymous memory in bytes
	ended   chan struct{}
	planned bool // the workload makes the kernel kill it
}

// A state is what Docker reports about a container.
type state struct {
	Running   bool
	OOMKilled bool
	ExitCode  int
	Pid       int
}

// start runs the container with a limit in MB. The arguments of docker run are options, the image and a command.
// The image's health check runs too, since its processes count against the limit.
func (c *container) start(limit int, arguments []string) error {
	memory := fmt.Sprintf("%dm", limit)
	run := []string{"run", "--detach", "--name", c.name, "--network", "host", "--memory", memory, "--memory-swap", memory,
		"--health-cmd", "oncelog health --http " + c.http}
	if _, err := docker(slices.Concat(run, arguments)...); err != nil {
		return err
	}
	s, err := c.state()
	if err != nil {
		return err
	}
	memberships, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", s.Pid))
	if err != nil {
		return fmt.Errorf("the broker has ended, or Docker does not run on this machine: %w", err)
	}
	if c.cgroup, err = findCgroup("/sys/fs/cgroup", string(memberships)); err != nil {
		return err
	}
	return c.cgroup.checkLimit(limit)
}

// watch records the peak until the cgroup cannot be read, which happens when the container has ended.
func (c *container) watch() error {
	for {
		anonymous, _, err := c.cgroup.sample()
		if err != nil {
			return err
		}
		c.peak.Store(max(c.peak.Load(), anonymous))
		time.Sleep(sampleInterval)
	}
}

// bootstrap waits until the broker is ready, and returns the addresses in its banner.
func (c *container) bootstrap(ctx context.Context) ([]string, error) {
	var banner struct{ Bootstrap string }
	err := until(ctx, func() error {
		if _, err := call(ctx, "GET", c.http, "/readyz", ""); err != nil {
			return err
		}
		output, err := docker("logs", c.name)
		if err != nil {
			return err
		}
		for line := range strings.Lines(output) {
			if strings.HasPrefix(line, "{") {
				return json.Unmarshal([]byte(line), &banner)
			}
		}
		return errors.New("the broker has printed no banner")
	})
	return strings.Split(banner.Bootstrap, ","), err
}

func (c *container) state() (s state, err error) {
	text, err := docker("inspect", "--format", "{{json .State}}", c.name)
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal([]byte(text), &s)
}

// settledState returns the container's state. If its cgroup is gone, it first waits until Docker has noticed the end.
func (c *container) settledState() (state, error) {
	select {
	case <-c.ended:
		if _, err := docker("wait", c.name); err != nil {
			return state{}, err
		}
	default:
	}
	return c.state()
}

// survived returns an error unless the container still runs, and the kernel has killed none of its processes.
func (c *container) survived() error {
	_, kills, unreadable := c.cgroup.sample()
	s, err := c.settledState()
	if err != nil {
		return err
	}
	return judge(s, kills, unreadable)
}

// judge decides from Docker's state and the cgroup's counter of kills, or the error of reading it.
func judge(s state, kills int64, unreadable error) error {
	switch {
	case !s.Running && s.OOMKilled:
		return errors.New("the kernel killed the broker (OOMKilled)")
	case !s.Running:
		return fmt.Errorf("the broker ended with exit code %d", s.ExitCode)
	case unreadable != nil:
		return fmt.Errorf("read the cgroup: %w", unreadable)
	case kills > 0 || s.OOMKilled:
		return fmt.Errorf("the kernel killed a process (oom_kill %d, OOMKilled %t)", kills, s.OOMKilled)
	}
	return nil
}

// remove saves the container's log in the given file of the directory -logs, and removes the container. It also returns
// the error of judgeLog.
func (c *container) remove(file string) error {
	output, readErr := exec.Command("docker", "logs", c.name).CombinedOutput()
	writeErr := os.WriteFile(filepath.Join(*logs, file), output, 0o644)
	_, err := docker("rm", "--force", "--volumes", c.name)
	return errors.Join(readErr, writeErr, err, judgeLog(string(output)))
}

// judgeLog returns an error if the broker has warned of its partitions. Those of each workload fit, so that is a false alarm.
func judgeLog(log string) error {
	if strings.Contains(log, "more partitions are in use than fit safely into ") { // PartitionsWarning of internal/memory
		return errors.New("the broker has warned that its partitions do not fit")
	}
	return nil
}

// docker runs a command of Docker, and returns its standard output. It takes no context, so that it also cleans up after an interrupt.
func docker(arguments ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return output(exec.CommandContext(ctx, "docker", arguments...))
}

// output runs cmd and returns its standard output. An error contains the end of its standard error.
func output(cmd *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		text := bytes.TrimSpace(stderr.Bytes())
		return "", fmt.Errorf("%s: %w: %s", cmd.Args[0], err, text[max(0, len(text)-500):])
	}
	return strings.TrimSpace(string(stdout)), nil
}
