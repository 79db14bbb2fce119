package main

import (
	"bytes"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/harness"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const topic = "orders"

// exitIncomplete is the exit code of oncelog why if it could not check everything.
const exitIncomplete = 4

// start starts the cell's broker, with the topic.
func (s *scene) start(partitions int32, flags ...string) {
	server, err := harness.StartBrokers(*program, append([]string{"--topic", fmt.Sprint(topic, ":", partitions)}, flags...)...)
	must("start the broker", err)
	s.Server, s.partitions = server, partitions
}

// oncelog runs a command against the broker, and returns its standard output and standard error.
func (s *scene) oncelog(args ...string) (out []byte, notes string) {
	var stderr strings.Builder
	cmd := exec.CommandContext(s.Ctx, *program, append(args, "-b", s.Server.Bootstrap)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if args[0] == "why" && cmd.ProcessState.ExitCode() == exitIncomplete {
		err = nil // the notes name the gaps
	}
	line := "oncelog " + strings.Join(args, " ")
	must(line+" "+stderr.String(), err)
	s.Note("$ %s\n%s%s", line, out, &stderr)
	return out, stderr.String()
}

// get returns the console's response for a path.
func (s *scene) get(path string) []byte { return s.Request(http.MethodGet, s.Server.Console+path, "") }

// awaitNoClients returns when the broker has no connections, so that no fetch of a closed consumer waits for records.
func (s *scene) awaitNoClients() {
	for !bytes.Contains(s.get("/metrics"), []byte("\noncelog_connections 0\n")) {
		time.Sleep(50 * time.Millisecond)
	}
}

func (s *scene) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.Server.Bootstrap), kgo.ClientID("checker"), kgo.DisableClientMetrics())...)
	must("connect", err)
	return client
}

// write appends one batch of n records to each partition.
func (s *scene) write(n int) {
	client := s.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing())
	defer client.Close()
	results := kgo.AbortingFirstErrPromise(client)
	for partition := range s.partitions {
		for range n {
			value := fmt.Sprint("v", len(s.truth.sends))
			s.truth.sends[value]++
			client.Produce(s.Ctx, &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)}, results.Promise())
		}
	}
	must("flush", client.Flush(s.Ctx))
	must("write", results.Err())
}

// setShareStart sets where a new share group begins.
func (s *scene) setShareStart(group, reset string) {
	client := s.connect()
	defer client.Close()
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: &reset}},
	}}
	response, err := request.RequestWith(s.Ctx, client)
	must("configure the group", err)
	must("configure the group", kerr.ErrorForCode(response.Resources[0].ErrorCode))
}

// places returns the places of all records, without fetching them.
func (s *scene) places() (all []place) {
	client := s.connect()
	defer client.Close()
	for partition := range s.partitions {
		end := kmsg.NewListOffsetsRequestTopicPartition()
		end.Partition, end.Timestamp = partition, -1
		request := kmsg.NewPtrListOffsetsRequest()
		request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{end}}}
		response, err := request.RequestWith(s.Ctx, client)
		must("list offsets", err)
		listed := response.Topics[0].Partitions[0]
		must("list offsets", kerr.ErrorForCode(listed.ErrorCode))
		all = append(all, span(partition, 0, listed.Offset-1)...)
	}
	return all
}

// readLog adds the stored records to the truth.
func (s *scene) readLog() {
	client := s.connect(kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	for count := len(s.places()); len(s.truth.log) < count; {
		fetches := client.PollFetches(s.Ctx)
		must("read the log", fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { s.truth.log[place{r.Partition, r.Offset}] = unpadded(string(r.Value)) })
	}
}
