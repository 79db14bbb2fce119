package scripts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/shell"
)

var kafkaReadySyntax = syntax{
	options: map[string]arity{"-b": oneValue, "-c": oneValue},
	aliases: map[string]string{"--bootstrap_broker_list": "-b", "--config": "-c"},

	lastCounts: true,
}

// A service describes how cub checks an HTTP server: the response to a GET of path must be a success, and contain text.
type service struct{ path, text string }

// services lists the supported HTTP checks of cub. Source: cub.py of confluentinc/confluent-docker-utils.
var services = map[string]service{
	"sr-ready":      {"/config", "compatibilityLevel"},
	"connect-ready": {"/", "version"},
}

// cub runs Confluent's cub.
func (c *call) cub(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return &unsupportedError{"a call without a check", "Name one, such as kafka-ready."}
	}
	args = slices.Clone(args)
	for i := range args {
		args[i] = strings.TrimSpace(args[i]) // Python allows a carriage return after a number
	}
	if s, ok := services[args[0]]; ok {
		return s.ready(ctx, args[1:])
	}
	switch args[0] {
	case "kafka-ready":
		return c.kafkaReady(ctx, args[1:])
	case "zk-ready":
		return &unsupportedError{args[0], "Remove the call: oncelog needs no ZooKeeper."}
	}
	return &unsupportedError{shell.Quote(args[0]), "Remove the call, or run it in a container with Confluent's image."}
}

// kafkaReady runs cub kafka-ready, which waits until the cluster has a number of brokers. Like Confluent's
// ClusterStatus.isKafkaReady, it retries after any error.
func (c *call) kafkaReady(ctx context.Context, args []string) error {
	line, err := kafkaReadySyntax.parse(args)
	if err != nil {
		return err
	}
	if len(line.words) != 2 || !line.has("-b") {
		return usage("kafka-ready needs -b HOST:PORT, a number of brokers, and a timeout in seconds")
	}
	expected, err := parseNumber("the number of brokers", line.words[0])
	if err != nil {
		return err
	}
	seconds, err := parseNumber("the timeout", line.words[1])
	if err != nil {
		return err
	}
	cluster, err := c.target(line.value("-b"), line.value("-c"), timeoutOf)
	if err != nil {
		return err
	}
	return retry(ctx, time.Duration(seconds)*time.Second, always, func(ctx context.Context) error {
		return cluster.attempt(ctx, func(_ context.Context, conn connection) error {
			if found := len(conn.cluster.Brokers); found < int(expected) {
				return fmt.Errorf("expected %d brokers but found only %d", expected, found)
			}
			return nil
		})
	})
}

func always(error) bool { return true }

// ready waits until the port in args accepts a connection, and then checks the service once, as cub does.
func (s service) ready(ctx context.Context, args []string) error {
	line, err := syntax{}.parse(args)
	if err != nil {
		return err
	}
	if len(line.words) != 3 {
		return usage("the check needs a host, a port, and a timeout in seconds")
	}
	seconds, err := parseNumber("the timeout", line.words[2])
	if err != nil {
		return err
	}
	address := net.JoinHostPort(line.words[0], line.words[1])
	err = retry(ctx, time.Duration(seconds)*time.Second, always, func(ctx context.Context) error {
		conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	if err != nil {
		return err
	}
	return s.check(ctx, "http://"+address+s.path)
}

// check sends a GET request to url, and returns an error unless the response is that of a ready service.
func (s service) check(ctx context.Context, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := (&http.Client{Timeout: defaultTimeout}).Do(request)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(response.Body)
	switch err := errors.Join(err, response.Body.Close()); {
	case err != nil:
		return fmt.Errorf("read %s: %w", url, err)
	case response.StatusCode/100 != 2:
		return fmt.Errorf("%s responds with %s", url, response.Status)
	case !strings.Contains(string(body), s.text):
		return fmt.Errorf("the response of %s does not contain %q", url, s.text)
	}
	return nil
}
