// Package server runs oncelog dev or oncelog proxy as a process, and reads the addresses that it prints.
package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
)

// A Server is a process of oncelog dev or oncelog proxy.
type Server struct {
	Bootstrap, Control, Console string

	Brokers []struct {
		PID int // with --processes, until the broker restarts
	}

	cmd *exec.Cmd
	log strings.Builder
}

// Dev returns the command for oncelog dev on free ports. Its brokers do not outlive this process.
func Dev(ctx context.Context, program string, flags ...string) *exec.Cmd {
	return exec.CommandContext(ctx, program, append([]string{"dev", "--port", "0", "--until-eof"}, flags...)...)
}

// Start starts cmd, and returns when it has printed its addresses.
func Start(cmd *exec.Cmd) (*Server, error) {
	s := &Server{cmd: cmd}
	cmd.Args = append(cmd.Args, "-o", "json")
	if cmd.Stderr == nil {
		cmd.Stderr = &s.log
	}
	if _, err := cmd.StdinPipe(); err != nil { // it stays open, for --until-eof
		return nil, err
	}
	banner, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	if err := json.NewDecoder(banner).Decode(s); err != nil {
		err = errors.Join(err, s.Stop())
		return nil, fmt.Errorf("read the addresses of %s: %w\n%s", cmd, err, s.Log())
	}
	return s, nil
}

// Stop ends the process in an orderly way, and waits for it.
func (s *Server) Stop() error {
	return errors.Join(s.cmd.Process.Signal(syscall.SIGTERM), s.cmd.Wait())
}

// Log returns the standard error of a stopped process, unless its command had another destination for it.
func (s *Server) Log() string { return s.log.String() }
