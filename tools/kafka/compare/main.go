// Compare sends the same generated requests to Apache Kafka and to oncelog, and fails unless their results differ exactly as
// known.txt says. tools/kafka/compare.sh starts Kafka and runs it.
//
//   - requests_*.go have the templates, each of which creates some state and returns a request that is valid in it.
//   - edges.go finds the fields of a request by reflection, and has their edge values. settings.go has those of settings.
//   - probe.go and session.go send one changed request to one broker, and read back its effects.
//   - observe.go reduces responses to error codes and values, and compares them.
//   - comparison.go runs all probes, and judges the differences with the file that known.go parses.
//
// Both brokers run alone, with the same settings. A probe is a template's request with one field changed, which may be a field of a
// record batch. It creates its own state on both brokers. Most probes run in the oldest and the newest version that both support.
//
// The tool compares the error codes and the offsets of the responses. It then reads back the topic with its settings and offsets,
// the group, the transaction, the ACLs, the quotas or the user. A missing response is a difference, even if both brokers give none.
// A closed connection counts as a refusal if the broker still responds on a new one.
//
// It does not cover two wrong fields in one request, most fields in the other versions, compressed
// batches, the order of results, error messages, logins, refused permissions, automatic creation of
// topics, or several brokers. It leaves out the requests that change brokers, replicas or features,
// and WriteTxnMarkers and DescribeQuorum, which only operators send. It also leaves out the few
// values that make Kafka's controller resign, keep Kafka busy for minutes, or have varying results.
package main

import (
	_ "embed"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"
)

//go:embed server.properties
var serverProperties string

var (
	kafkaAddress = flag.String("kafka", "", "host:port of a new Kafka broker with the settings of server.properties")
	program      = flag.String("program", "", "the oncelog program to check")
	knownFile    = flag.String("known", "", "the file of known differences")
	logFile      = flag.String("log", os.DevNull, "the file for oncelog's log")
	only         = flag.String("only", "", "a regular expression that selects probes, such as '^JoinGroup v9 Group ='")
	verbose      = flag.Bool("v", false, "print the time and the results of each probe")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func run() error {
	if *kafkaAddress == "" || *program == "" || *knownFile == "" {
		return errors.New("-kafka, -program and -known are required")
	}
	const timeout = 40 * time.Second
	c := &comparison{kafka: &broker{address: *kafkaAddress, timeout: timeout}, out: os.Stdout, verbose: *verbose}
	text, err := os.ReadFile(*knownFile)
	if err != nil {
		return err
	}
	if c.known, err = parseKnown(string(text)); err != nil {
		return fmt.Errorf("%s: %w", *knownFile, err)
	}
	if c.only, err = regexp.Compile(*only); err != nil {
		return err
	}
	address, stop, err := startOncelog()
	if err != nil {
		return err
	}
	defer stop()
	c.oncelog = &broker{address: address, timeout: timeout}
	if err := c.prepare(); err != nil {
		return err
	}
	probes, err := c.generate()
	if err != nil {
		return err
	}
	return c.judge(len(probes), c.run(probes))
}

// startOncelog starts a broker without data on a free port, and returns its address and a function that ends it and removes its data.
func startOncelog() (address string, stop func(), err error) {
	log, err := os.Create(*logFile)
	if err != nil {
		return "", nil, err
	}
	defer log.Close()
	dir, err := os.MkdirTemp("", "oncelog-compare")
	if err != nil {
		return "", nil, err
	}
	cmd := exec.Command(*program, "serve", "-o", "json")
	settings := "node.id=1\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs=" + dir + "\n" + serverProperties
	for setting := range strings.Lines(settings) {
		if !strings.HasPrefix(setting, "#") {
			cmd.Args = append(cmd.Args, "--set", strings.TrimSpace(setting))
		}
	}
	cmd.Stderr = log
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(dir))
	}
	stop = func() {
		_ = cmd.Process.Kill() // it may have crashed, which the probes have reported
		_ = cmd.Wait()
		if err := os.RemoveAll(dir); err != nil {
			fmt.Fprintln(os.Stderr, "compare:", err)
		}
	}
	var banner struct{ Bootstrap string }
	if err := json.NewDecoder(stdout).Decode(&banner); err != nil {
		stop()
		return "", nil, fmt.Errorf("%s has not started (%w); see %s", *program, err, *logFile)
	}
	return banner.Bootstrap, stop, nil
}
