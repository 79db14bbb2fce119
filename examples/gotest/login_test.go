package gotest

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestWithALogin(t *testing.T) {
	server := brokertest.Start(t, brokertest.Options{Properties: map[string]string{
		"listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms":        "PLAIN",
		"listener.name.plaintext.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule required " +
			`user_alice="secret";`,
	}})
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Address()), kgo.Dialer(server.Dial), kgo.AllowAutoTopicCreation(),
		kgo.SASL(plain.Auth{User: "alice", Pass: "secret"}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	order := &kgo.Record{Topic: "orders", Value: []byte("order 1")}
	if err := client.ProduceSync(t.Context(), order).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if orders, err := server.Records(t.Context(), "orders", 0); err != nil || len(orders) != 1 {
		t.Errorf("%d orders, %v; want 1", len(orders), err)
	}
}

func TestPageShowsTheLoginTest(t *testing.T) {
	page, pageErr := os.ReadFile("../../docs/guides/go.md")
	source, sourceErr := os.ReadFile("login_test.go")
	if err := errors.Join(pageErr, sourceErr); err != nil {
		t.Fatal(err)
	}
	const start = "func TestWithALogin"
	_, after, _ := strings.Cut(string(source), start)
	body, _, _ := strings.Cut(after, "\n}\n")
	if !strings.Contains(string(page), "```go\n"+start+body+"\n}\n```\n") {
		t.Error("docs/guides/go.md shows another version of TestWithALogin; copy it from login_test.go")
	}
}
