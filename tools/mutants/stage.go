package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/tools/internal/server"
)

// A stage is a part of the suite that runs against a broker of its own.
type stage struct {
	name    string
	cases   string // arguments of conformance run
	brokers int
	crashes bool // its cases restart the broker, which must keep its data
	login   bool // the broker requires a login, and checks permissions
	// An expensive stage runs only for the files that begin like this, and for mutants that no earlier stage reaches.
	only string
}

// stages has the cheapest and most telling first.
var stages = []stage{
	{name: "basic", cases: "idempotence read group/offset group/fence", brokers: 1},
	{name: "compaction", cases: "compaction endurance recovery", brokers: 1},
	{name: "txn", cases: "txn", brokers: 1},
	{name: "crash", cases: "crash", brokers: 1, crashes: true},
	{name: "sequence", cases: "sequence", brokers: 1, crashes: true},
	{name: "leader", cases: "leader", brokers: 3},
	{name: "other", cases: "protocol produce fetch follower offsets topic group consumer share deadletter", brokers: 1},
	{name: "login", cases: "--command-config data/client.properties login acl quota", brokers: 1, login: true},
	{name: "destructive", cases: "--destructive protocol/close endurance/txn/2", brokers: 1},
	{name: "epochs", cases: "--destructive --timeout 5m txn/overflow endurance/epoch", brokers: 1, only: "txn/decide"},
}

const (
	stageTimeout = 15 * time.Minute
	brokerDied   = "the broker died"
)

var (
	failedCase    = regexp.MustCompile(`^(\w+/\w+/\d+) +FAIL `)
	errBrokerDied = errors.New(brokerDied)
)

// run runs the stage against a new broker that has the environment variable env. It returns the id of the first case
// that fails, or brokerDied, or "" if no case fails.
func (s stage) run(ctx context.Context, program, env string) (failure string, err error) {
	port, err := freePorts(s.brokers)
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp("", "oncelog-mutant-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	var broker sync.WaitGroup
	defer broker.Wait()
	ctx, cancel := context.WithTimeout(ctx, stageTimeout)
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	ready := make(chan struct{})
	broker.Go(func() { stop(s.serve(ctx, program, env, dir, port, sync.OnceFunc(func() { close(ready) }))) })
	select {
	case <-ready:
	case <-ctx.Done(): // so the suite does not start
	}
	suite := exec.CommandContext(ctx, program, slices.Concat([]string{
		"conformance", "run", "-b", fmt.Sprint("127.0.0.1:", port), "--parallel", "16", "--traces", "",
		"--restart", "mv pid killed && kill -9 $(cat killed)",
	}, strings.Fields(s.cases))...)
	suite.Dir, suite.Stderr = dir, os.Stderr
	suite.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=400") // these save CPU time
	failure, err = firstFailure(suite)
	if failure == "" && errors.Is(context.Cause(ctx), errBrokerDied) {
		return brokerDied, nil
	}
	return failure, err
}

// firstFailure runs the suite until a case fails, and returns its id. Any other unsuccessful end is an error.
func firstFailure(suite *exec.Cmd) (string, error) {
	out, err := suite.StdoutPipe()
	if err != nil {
		return "", err
	}
	if err := suite.Start(); err != nil {
		return "", err
	}
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		if match := failedCase.FindStringSubmatch(lines.Text()); match != nil {
			_ = suite.Process.Kill() // it may have ended already
			_ = suite.Wait()         // its exit code adds nothing
			return match[1], nil
		}
	}
	return "", errors.Join(lines.Err(), suite.Wait())
}

// serve runs the broker until ctx is done, and starts it again if the suite has killed it. If the broker ends by itself,
// serve returns errBrokerDied: the suite fails such a broker too, but would first wait minutes for its return.
// It calls ready after each start.
func (s stage) serve(ctx context.Context, program, env, dir string, port int, ready func()) error {
	args := []string{
		"dev", "--headless", "--isolated", "--until-eof", "--port", fmt.Sprint(port), "--brokers", fmt.Sprint(s.brokers),
		"--set", "log.cleaner.backoff.ms=100", "--set", "group.share.min.record.lock.duration.ms=1000", // instead of 15 s
		"--set", "group.consumer.min.session.timeout.ms=6000", // instead of 45 s
	}
	if s.login {
		args = append(args, "--user", "admin:secret", "--acl", "--set", "connections.max.reauth.ms=3600000")
	}
	if s.crashes || s.login {
		args = append(args, "--log-dirs", filepath.Join(dir, "data"))
	}
	for {
		cmd := exec.CommandContext(ctx, "sh", slices.Concat([]string{"-c", `echo $$ >pid && exec "$0" "$@"`, program}, args)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), env, "TMPDIR="+dir)
		cmd.Stderr = io.Discard
		_, err := server.Start(cmd)
		if err == nil {
			ready()
			err = cmd.Wait()
		}
		if cmd.ProcessState == nil || ctx.Err() != nil {
			return err
		}
		if os.Remove(filepath.Join(dir, "killed")) != nil {
			return errBrokerDied
		}
	}
}

var portsTried atomic.Int64

// freePorts returns the first of n consecutive free ports. They are below the ports of outgoing connections, so that
// they stay free during a restart.
func freePorts(n int) (int, error) {
	const lowest, blocks, blockSize = 22000, 500, 10
	for range blocks {
		first := lowest + (os.Getpid()+int(portsTried.Add(1)))%blocks*blockSize
		free := true
		for i := range n {
			l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", first+i))
			free = err == nil && l.Close() == nil && free
		}
		if free {
			return first, nil
		}
	}
	return 0, errors.New("no port is free")
}
