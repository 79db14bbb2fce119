//go:build unix

package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

// A server is a child process that listens on loopback.
type server struct {
	cmd    *exec.Cmd
	output bytes.Buffer
	ended  chan struct{}
}

// start starts a server, and waits until the command ready succeeds.
func start(ctx context.Context, cmd *exec.Cmd, ready ...string) (*server, error) {
	s := &server{cmd: cmd, ended: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = &s.output, &s.output
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = cmd.Wait() // stop reports the state
		close(s.ended)
	}()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		err := runCommand(exec.CommandContext(ctx, ready[0], ready[1:]...))
		if err == nil {
			return s, nil
		}
		select {
		case <-time.After(200 * time.Millisecond):
			continue
		case <-s.ended:
		case <-ctx.Done():
		}
		return nil, errors.Join(err, s.stop())
	}
}

// stop ends the server and waits for it. It returns an error if the server had failed.
func (s *server) stop() error {
	if err := s.cmd.Process.Signal(os.Interrupt); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-s.ended
	if !s.cmd.ProcessState.Success() {
		return fmt.Errorf("%s: %s\n%s", s.cmd.Path, s.cmd.ProcessState, &s.output)
	}
	return nil
}

func runCommand(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd.Path, err, out)
	}
	return nil
}

func freePort() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return strconv.Itoa(l.Addr().(*net.TCPAddr).Port), l.Close()
}

func startRedis(ctx context.Context, dir string) (s *server, url string, err error) {
	port, err := freePort()
	if err != nil {
		return nil, "", err
	}
	url = "redis://127.0.0.1:" + port
	cmd := exec.Command("redis-server", "--bind", "127.0.0.1", "--port", port, "--dir", dir, "--save", "")
	s, err = start(ctx, cmd, "redis-cli", "-u", url, "ping")
	return s, url, err
}

// postgres is a PostgreSQL server with its files in a temporary directory.
type postgres struct {
	server *server
	dir    string
	url    string // without a database
}

func startPostgres(ctx context.Context) (_ *postgres, err error) {
	p := &postgres{}
	if p.dir, err = os.MkdirTemp("", "oncelog-patterns-"); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(p.dir))
		}
	}()
	password := rand.Text()
	if err := os.WriteFile(filepath.Join(p.dir, "password"), []byte(password), 0o644); err != nil {
		return nil, err
	}
	owner, err := unprivileged(p.dir)
	if err != nil {
		return nil, err
	}
	command := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(name, append(args, "-D", "data")...)
		cmd.Dir, cmd.SysProcAttr = p.dir, &syscall.SysProcAttr{Credential: owner}
		return cmd
	}
	initdb := command("initdb", "--no-sync", "--no-locale", "-E", "UTF8", "-U", "shop", "-A", "scram-sha-256", "--pwfile", "password")
	if err := runCommand(initdb); err != nil {
		return nil, err
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	p.url = fmt.Sprintf("postgresql://shop:%s@127.0.0.1:%s/", password, port)
	const connections = "500" // each try may use 80, and several share the server
	postgres := command("postgres", "-h", "127.0.0.1", "-p", port, "-k", "", "-F", "-N", connections)
	p.server, err = start(ctx, postgres, "pg_isready", "-d", p.url+"postgres")
	return p, err
}

// unprivileged gives dir to the user nobody and returns that user if this process is root, because PostgreSQL does not run
// as root. Otherwise it returns nil.
func unprivileged(dir string) (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	nobody, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	var c syscall.Credential
	if _, err := fmt.Sscan(nobody.Uid+" "+nobody.Gid, &c.Uid, &c.Gid); err != nil {
		return nil, fmt.Errorf("the ids of the user nobody: %w", err)
	}
	return &c, os.Chown(dir, int(c.Uid), int(c.Gid))
}

func (p *postgres) stop() error { return errors.Join(p.server.stop(), os.RemoveAll(p.dir)) }
