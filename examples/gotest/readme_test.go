package gotest

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestStoresARetryOnce(t *testing.T) {
	server := brokertest.Start(t, brokertest.Options{Topics: []broker.NewTopic{{Name: "labels", Partitions: 1}}})
	server.Fault(t, "lose-response api=Produce topic=labels")
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Address()), kgo.Dialer(server.Dial),
		kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	label := &kgo.Record{Topic: "labels", Value: []byte("order-1")}
	if err := client.ProduceSync(t.Context(), label).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if labels, err := server.Records(t.Context(), "labels", 0); err != nil || len(labels) != 1 {
		t.Errorf("%d labels, %v; want 1", len(labels), err)
	}
}

func TestReadmeShowsTheGoTest(t *testing.T) {
	page, pageErr := os.ReadFile("../../README.md")
	source, sourceErr := os.ReadFile("readme_test.go")
	if err := errors.Join(pageErr, sourceErr); err != nil {
		t.Fatal(err)
	}
	const start = "func TestStoresARetryOnce"
	_, after, _ := strings.Cut(string(source), start)
	body, _, _ := strings.Cut(after, "\n}\n")
	if !strings.Contains(string(page), "```go\n"+start+body+"\n}\n```\n") {
		t.Error("README.md shows another version of TestStoresARetryOnce; copy it from readme_test.go")
	}
}
