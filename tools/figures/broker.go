package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	program      = "bin/oncelog"
	workDir      = "out/figures" // not in /tmp, which can be in memory
	kafkaVersion = "4.4.0"
	kafkaHeap    = "-Xmx1G -Xms1G"
	kfakeVersion = "v0.0.0-20260918054303-01f206a7e32c"
)

// A target is one of the compared programs.
type target string

const (
	oncelog target = "oncelog"
	kafka   target = "Apache Kafka " + kafkaVersion
	kfake   target = "kfake"
)

var targets = []target{oncelog, kafka, kfake}

// A broker is a running process of a target.
type broker struct {
	addr, dir string
	pid       int
	startTime time.Duration // until the first record was acknowledged
	stop      func()        // kills the process, and waits for it
}

// command returns a command without the inherited variables that would change the settings of a broker, and with those of env.
func command(ctx context.Context, env []string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "KAFKA_") || strings.HasPrefix(v, "ONCELOG_")
	}), env...)
	return cmd
}

// output runs a command, and returns its standard output.
func output(ctx context.Context, env []string, args ...string) (string, error) {
	cmd := command(ctx, env, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

// freePorts returns two different ports that are free on loopback.
func freePorts() (ports [2]string, err error) {
	for i := range ports {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return ports, err
		}
		defer l.Close()
		ports[i] = strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}

// prepare chooses the broker's address, and returns the command line that starts it.
func (b *broker) prepare(ctx context.Context, t target, kafkaSetting string) ([]string, error) {
	ports, err := freePorts()
	if err != nil {
		return nil, err
	}
	b.addr = "127.0.0.1:" + ports[0]
	data := filepath.Join(b.dir, "log")
	switch t {
	case oncelog:
		return []string{program, "serve", "--set", "listeners=PLAINTEXT://" + b.addr, "--set", "log.dirs=" + data}, nil
	case kfake:
		return []string{workDir + "/kfake/kfakebroker", b.addr, data}, nil
	}
	env := []string{
		"KAFKA_VERSION=" + kafkaVersion, "KAFKA_HEAP_OPTS=" + kafkaHeap,
		"KAFKA_EXTRA=log.segment.delete.delay.ms=100\n" + kafkaSetting, // by default, a deleted topic fills the disk for a minute
	}
	lines, err := output(ctx, env, "tools/kafka/prepare.sh", ports[0], ports[1], b.dir)
	return strings.Split(lines, "\n"), err
}

// start starts a broker with a new data directory, and returns when it has acknowledged a record.
func (s *session) start(ctx context.Context, t target, kafkaSetting string) (b *broker, err error) {
	b = new(broker)
	if b.dir, err = os.MkdirTemp(s.scratch, ""); err != nil {
		return nil, err
	}
	args, err := b.prepare(ctx, t, kafkaSetting)
	if err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(workDir, strings.Join(strings.Fields(string(t)+" "+kafkaSetting), "-")+".log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	ctx, cancel := context.WithCancelCause(ctx)
	cmd := command(ctx, nil, args...)
	cmd.Stdout, cmd.Stderr = log, log
	began := time.Now()
	if err := cmd.Start(); err != nil {
		cancel(nil)
		return nil, err
	}
	exited := make(chan struct{})
	go func() {
		cancel(errors.Join(errors.New("the broker has exited"), cmd.Wait()))
		close(exited)
	}()
	b.pid = cmd.Process.Pid
	b.stop = func() {
		cancel(nil)
		<-exited
	}
	acknowledged, err := firstRecord(ctx, b.addr)
	if err != nil {
		b.stop()
		return nil, fmt.Errorf("%s has not started (see %s): %w", t, log.Name(), err)
	}
	b.startTime = acknowledged.Sub(began)
	return b, nil
}

// firstRecord connects as soon as addr listens, creates a topic and writes a record. It returns the time of the acknowledgment.
func firstRecord(ctx context.Context, addr string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	const pause = 10 * time.Millisecond // the client's default pauses would count as the broker's time
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(pause), kgo.RetryBackoffFn(func(int) time.Duration { return pause }),
		kgo.Dialer(func(_ context.Context, network, host string) (conn net.Conn, err error) {
			err = retry(ctx, time.Millisecond, func() error {
				conn, err = net.Dial(network, host)
				return err
			})
			return conn, err
		}))
	if err != nil {
		return time.Time{}, err
	}
	defer client.Close()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "first", NumPartitions: 1, ReplicationFactor: 1}}
	err = retry(ctx, pause, func() error {
		resp, err := create.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	})
	if err == nil {
		err = client.ProduceSync(ctx, &kgo.Record{Topic: "first", Value: []byte("1")}).FirstErr()
	}
	return time.Now(), err
}

// retry calls try until it succeeds or ctx ends.
func retry(ctx context.Context, pause time.Duration, try func() error) error {
	for {
		err := try()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		case <-time.After(pause):
		}
	}
}
