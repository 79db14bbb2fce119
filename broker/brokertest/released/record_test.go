package released_test

import (
	"archive/zip"
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

var (
	program = flag.String("program", "", "an oncelog to run: today's on the folders or, for TestRecord, that of the release which makes them")
	release = flag.String("release", "", "name of the release whose folders TestRecord makes")
)

// folders lists the data directories that are archived for each release.
var folders = map[string]struct {
	brokers int
	killed  bool // killed under load; otherwise stopped cleanly
}{
	"stopped": {brokers: 1},
	"killed":  {brokers: 1, killed: true},
	"three":   {brokers: 3},
}

// readFile is the archive entry that lists the facts that a client read.
const readFile = "read.txt"

// TestRecord runs a release's binary to create sample data directories, and archives them in testdata for the
// compatibility tests. It is skipped without the flags -program and -release. Record a release only
// if it changes the layout of the data.
func TestRecord(t *testing.T) {
	if *program == "" || *release == "" {
		t.Skip("makes new folders: it needs -program and -release")
	}
	for name, folder := range folders {
		dir := t.TempDir()
		p := launch(t, dir, folder.brokers)
		admin := kadm.NewClient(p.client)
		w := &writer{brokers: p.brokers, admin: admin}
		if err := w.everything(t.Context()); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if folder.killed {
			w.loadUntil(t, func() { p.end(syscall.SIGKILL) })
		} else {
			p.end(syscall.SIGTERM)
		}
		pack(t, filepath.Join("testdata", *release, name+".zip"), dir, folder.brokers)
	}
}

// pack writes the data directory dir to the zip file name, together with a listing of what a client reads when the
// release's binary serves dir again with the given number of brokers.
func pack(t *testing.T, name, dir string, brokers int) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	file, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	packed := zip.NewWriter(file)
	if err := packed.AddFS(os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	again := launch(t, dir, brokers)
	facts, err := readAll(t.Context(), again.client)
	if err != nil {
		t.Fatal(err)
	}
	again.end(syscall.SIGTERM)
	entry, err := packed.Create(readFile)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(entry, strings.Join(facts, "\n")+"\n"); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(packed.Close(), file.Close()); err != nil {
		t.Fatal(err)
	}
}

// A process is the release's binary, serving a data directory.
type process struct {
	t       *testing.T
	cmd     *exec.Cmd
	brokers []string
	client  *kgo.Client
}

// settings keep the data directories small.
var settings = map[string]string{
	"offsets.topic.num.partitions": "2", "transaction.state.log.num.partitions": "2", "log.cleaner.backoff.ms": "50", "group.initial.rebalance.delay.ms": "0",
}

func launch(t *testing.T, dir string, brokers int) *process {
	t.Helper()
	args := []string{"dev", "--headless", "--port", "0", "--log-dirs", dir, "--brokers", fmt.Sprint(brokers), "-o", "json"}
	for name, value := range settings {
		args = append(args, "--set", name+"="+value)
	}
	p := &process{t: t, cmd: exec.Command(*program, args...)}
	p.cmd.Stderr = t.Output()
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.cmd.Process.Kill() }) // an error means that it has already exited
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err != nil {
		t.Fatalf("%s says no address: %v", *program, err)
	}
	var banner struct{ Bootstrap string }
	if err := json.Unmarshal(line, &banner); err != nil {
		t.Fatal(err)
	}
	p.brokers = strings.Split(banner.Bootstrap, ",")
	if p.client, err = kgo.NewClient(kgo.SeedBrokers(p.brokers...)); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *process) end(signal os.Signal) {
	p.client.Close()
	if err := p.cmd.Process.Signal(signal); err != nil {
		p.t.Fatal(err)
	}
	if err := p.cmd.Wait(); err != nil && signal != syscall.SIGKILL {
		p.t.Fatal(err)
	}
}

// loadUntil runs transactional producers, calls kill once 400 records are acknowledged, and then stops the producers.
// It fails the test if that takes more than 20 s.
func (w *writer) loadUntil(t *testing.T, kill func()) {
	t.Helper()
	const producers, enough = 4, 400
	if err := w.createTopic(t.Context(), "load", producers/2, nil); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var acked atomic.Int64
	reached := make(chan struct{})
	var working errgroup.Group
	for i := range producers {
		working.Go(func() error {
			return w.with(func(client *kgo.Client) error {
				context.AfterFunc(ctx, client.Close) // only closing the client fails a record in flight
				for n := 0; ctx.Err() == nil; n++ {
					if err := client.BeginTransaction(); err != nil {
						return err
					}
					err := one(ctx, client, &kgo.Record{Topic: "load", Partition: int32(i / 2), Value: fmt.Append(nil, "load-", i, "-", n)})
					if err == nil && acked.Add(1) == enough {
						close(reached)
					}
					if err := errors.Join(err, client.EndTransaction(ctx, n%3 != 0)); err != nil && ctx.Err() == nil {
						return err
					}
				}
				return nil
			}, kgo.TransactionalID(fmt.Sprint("load-", i)), kgo.TransactionTimeout(openFor))
		})
	}
	select {
	case <-reached:
	case <-time.After(20 * time.Second):
		t.Errorf("only %d records are acknowledged after 20 s", acked.Load())
	}
	kill()
	cancel()
	if err := working.Wait(); err != nil {
		t.Fatal(err)
	}
}
