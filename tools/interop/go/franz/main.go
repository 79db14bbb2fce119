// Command franz is the adapter of franz-go.
package main

import (
	"cmp"
	"context"
	"fmt"
	"os"

	"github.com/oncelog/oncelog/tools/interop/go/driven"
	"github.com/oncelog/oncelog/tools/interop/go/login/kgologin"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// login has the options for TLS and SASL.
var login []kgo.Opt

func main() {
	var err error
	login, err = kgologin.Options()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	driven.Main(driven.Library{Producer: openProducer, Consumer: openConsumer, Admin: openAdmin})
}

// options adds the options that all clients have.
func options(bootstrap string, opts ...kgo.Opt) []kgo.Opt {
	return append(append(opts, login...), kgo.SeedBrokers(bootstrap), kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)))
}

type admin struct{ drivenClient }

func openAdmin(bootstrap string) (driven.Admin, error) {
	client, err := kgo.NewClient(options(bootstrap, kgo.MetadataMinAge(driven.PollTime))...)
	return admin{drivenClient{client: client}}, err
}

func (a admin) CreateTopic(topic string, partitions int32) error {
	_, err := kadm.NewClient(a.client).CreateTopic(context.Background(), partitions, 1, nil, topic)
	return err
}

func (a admin) Topics() ([]string, error) {
	listed, err := kadm.NewClient(a.client).ListTopics(context.Background())
	return listed.Names(), err
}

func (a admin) EndOffset(topic string, partition int32) (int64, error) {
	listed, err := kadm.NewClient(a.client).ListEndOffsets(context.Background(), topic)
	return listed[topic][partition].Offset, cmp.Or(err, listed.Error())
}

func (a admin) GroupOffset(topic string, partition int32, group string) (int64, error) {
	fetched, err := kadm.NewClient(a.client).FetchOffsetsForTopics(context.Background(), group, topic)
	return fetched[topic][partition].At, cmp.Or(err, fetched.Error())
}

func (a admin) ConfigureGroup(group, name, value string) error {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}
	response, err := request.RequestWith(context.Background(), a.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Resources[0].ErrorCode)
}
