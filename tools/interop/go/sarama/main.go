// Command sarama is the adapter of sarama.
package main

import (
	"bytes"
	"fmt"
	"io"
	stdlog "log"
	"maps"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/oncelog/oncelog/tools/interop/go/driven"
)

func main() {
	sarama.DebugLogger = stdlog.New(io.Discard, "", 0)
	sarama.Logger = stdlog.New(trouble{}, "", 0)
	err := logIn(config())
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	driven.Main(driven.Library{Producer: openProducer, Consumer: openConsumer, Admin: openAdmin})
}

// trouble is a writer that passes on only the log lines that look like warnings, because sarama's log has no levels. It
// also drops the harmless message of a closing consumer whose connection is already closed.
type trouble struct{}

var words = regexp.MustCompile(`(?i)kafka server|error|fail|unable|unknown|retry|abandon|not available|leaderless|timed? ?out|unexpected|EOF`)

func (trouble) Write(line []byte) (int, error) {
	if words.Match(line) && !bytes.Contains(line, []byte(sarama.ErrNotConnected.Error())) {
		return os.Stderr.Write(line)
	}
	return len(line), nil
}

func config() *sarama.Config {
	c := sarama.NewConfig()
	c.Producer.Return.Successes = true
	c.Producer.RequiredAcks = sarama.WaitForAll
	c.Producer.Idempotent = true
	c.Producer.Partitioner = sarama.NewManualPartitioner
	c.Net.MaxOpenRequests = 1 // sarama requires this for an idempotent producer
	c.Consumer.Offsets.Initial = sarama.OffsetOldest
	c.Consumer.Offsets.AutoCommit.Enable = false
	c.Consumer.Return.Errors = true
	c.Consumer.Group.Heartbeat.Interval = 500 * time.Millisecond // so that a rebalance is soon noticed
	_ = logIn(c)                                                 // main has checked the error
	return c
}

type admin struct {
	sarama.ClusterAdmin
	client sarama.Client
}

func openAdmin(bootstrap string) (driven.Admin, error) {
	client, err := sarama.NewClient([]string{bootstrap}, config())
	if err != nil {
		return nil, err
	}
	cluster, err := sarama.NewClusterAdminFromClient(client)
	return admin{cluster, client}, err
}

func (a admin) CreateTopic(topic string, partitions int32) error {
	return a.ClusterAdmin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: partitions, ReplicationFactor: 1}, false)
}

func (a admin) Topics() ([]string, error) {
	listed, err := a.ListTopics()
	return slices.Collect(maps.Keys(listed)), err
}

func (a admin) EndOffset(topic string, partition int32) (int64, error) {
	return a.client.GetOffset(topic, partition, sarama.OffsetNewest)
}

func (a admin) GroupOffset(topic string, partition int32, group string) (int64, error) {
	fetched, err := a.ListConsumerGroupOffsets(group, nil)
	if err != nil {
		return 0, err
	}
	block := fetched.GetBlock(topic, partition)
	if block == nil {
		return -1, nil
	}
	if block.Err != sarama.ErrNoError {
		return 0, block.Err
	}
	return block.Offset, nil
}
