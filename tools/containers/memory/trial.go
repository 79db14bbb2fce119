package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A trial is one run of a workload at one memory limit.
type trial struct {
	workload
	limit      int // in MB, for each container
	containers []*container
	volume     string   // if not empty, the volume for the data of serve
	brokers    []string // host:port
	abort      context.CancelCauseFunc
}

func (t *trial) name() string { return fmt.Sprintf("%s/%d", t.workload.name, t.limit) }

// run runs the workload, judges its containers and removes them. It returns what the clients have checked.
func (t *trial) run(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, *timeout)
	defer cancel()
	ctx, t.abort = context.WithCancelCause(ctx)
	result, err := t.do(ctx, t)
	var errs []error
	for i, c := range t.containers {
		if !c.planned {
			errs = append(errs, c.survived())
		}
		errs = append(errs, c.remove(fmt.Sprintf("%s-%d-%d.log", t.workload.name, t.limit, i+1)))
	}
	if t.volume != "" {
		_, err := docker("volume", "rm", t.volume)
		errs = append(errs, err)
	}
	return result, errors.Join(append(errs, err)...)
}

// peaks returns the peak in MB of each container that was to survive.
func (t *trial) peaks() string {
	var peaks []string
	for _, c := range t.containers {
		if !c.planned {
			peaks = append(peaks, strconv.FormatInt(c.peak.Load()>>20, 10))
		}
	}
	return strings.Join(peaks, " ")
}

// launch starts c. Unless that is planned, its end also ends the workload.
func (t *trial) launch(c *container, limit int, arguments ...string) error {
	c.name, c.ended = fmt.Sprintf("oncelog-memory-%d-%d", os.Getpid(), len(t.containers)+1), make(chan struct{})
	t.containers = append(t.containers, c)
	if err := c.start(limit, arguments); err != nil {
		return err
	}
	go func() {
		err := c.watch()
		close(c.ended)
		if !c.planned {
			t.abort(err)
		}
	}()
	return nil
}

// launchServe starts the image's own command with the given settings, each NAME=VALUE.
func (t *trial) launchServe(c *container, limit int, settings ...string) error {
	arguments := []string{*image, "/etc/kafka/docker/run", "--http", c.http, "--output", "json"}
	if t.volume != "" {
		arguments = slices.Insert(arguments, 0, "--volume", t.volume+":/var/lib/kafka/data")
	}
	for _, setting := range settings {
		arguments = append(arguments, "--set", setting)
	}
	return t.launch(c, limit, arguments...)
}

// serve starts a single broker, and waits until it is ready.
func (t *trial) serve(ctx context.Context, settings ...string) (*container, error) {
	c := &container{}
	return c, t.serveIn(ctx, c, t.limit, settings...)
}

func (t *trial) serveIn(ctx context.Context, c *container, limit int, settings ...string) error {
	free, err := freeAddresses(2)
	if err != nil {
		return err
	}
	c.http = free[0]
	if err := t.launchServe(c, limit, append(settings, "listeners=PLAINTEXT://"+free[1])...); err != nil {
		return err
	}
	t.brokers, err = c.bootstrap(ctx)
	return err
}

// serveThree starts a cluster with one container for each broker, and waits until all are ready.
func (t *trial) serveThree(ctx context.Context) error {
	free, err := freeAddresses(9)
	if err != nil {
		return err
	}
	clients, controllers, consoles := free[:3], free[3:6], free[6:]
	for i := range 3 {
		if err := t.launchServe(&container{http: consoles[i]}, t.limit,
			"cluster.id=memory", fmt.Sprintf("node.id=%d", i+1), "default.replication.factor=3", "controller.listener.names=CONTROLLER",
			fmt.Sprintf("controller.quorum.voters=1@%s,2@%s,3@%s", controllers[0], controllers[1], controllers[2]),
			fmt.Sprintf("listeners=PLAINTEXT://%s,CONTROLLER://%s", clients[i], controllers[i]),
		); err != nil {
			return err
		}
	}
	for _, c := range t.containers {
		if _, err := c.bootstrap(ctx); err != nil {
			return err
		}
	}
	t.brokers = clients
	return nil
}

// dev starts oncelog dev with the given flags, and waits until it is ready.
func (t *trial) dev(ctx context.Context, flags ...string) (*container, error) {
	free, err := freeAddresses(3) // further brokers serve HTTP on the next ports
	if err != nil {
		return nil, err
	}
	c := &container{http: free[0]}
	_, port, _ := strings.Cut(c.http, ":")
	command := []string{*image, "oncelog", "dev", "--port", "0", "--console-port", port, "--output", "json"}
	if err := t.launch(c, t.limit, append(command, flags...)...); err != nil {
		return nil, err
	}
	t.brokers, err = c.bootstrap(ctx)
	return c, err
}

// client returns a client of the trial's brokers.
func (t *trial) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(t.brokers...))...)
}

// freeAddresses returns n loopback addresses with consecutive ports on which nothing listens. They are below the ports that
// Linux gives to outgoing connections by default, one of which could otherwise take a port before the broker does.
func freeAddresses(n int) (addresses []string, err error) {
	for port := 20_000 + rand.IntN(10_000); len(addresses) < n; port++ {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if errors.Is(err, syscall.EADDRINUSE) {
			addresses = nil
			continue
		}
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, l.Addr().String())
		if err := l.Close(); err != nil {
			return nil, err
		}
	}
	return addresses, nil
}

// call sends an HTTP request, and returns the body of a successful response.
func call(ctx context.Context, method, address, path, body string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return text, err
}

// until calls try until it succeeds. If ctx ends first, it returns the last error.
func until(ctx context.Context, try func() error) error {
	for {
		err := try()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(200 * time.Millisecond):
		}
	}
}
