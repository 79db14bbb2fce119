package serve

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/broker/registry"
	"github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/internal/schema/serde"
)

func TestTheImageCreatesItsTopicsAfterAnOutageOfTheController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		for _, other := range []int32{2, 3} {
			c.Network.Cut(brokertest.HostName(1), brokertest.HostName(other))
			c.Network.Cut(brokertest.HostName(other), brokertest.HostName(1))
		}
		<-time.After(10 * time.Second)
		defer time.AfterFunc(15*time.Second, c.Network.HealAll).Stop()
		if err := createTopics(t.Context(), c.Servers[0].Broker, []broker.NewTopic{{Name: "fares"}}, true); err != nil {
			t.Fatal(err)
		}
		if c.Servers[0].Leader(t.Context(), "fares", 0) < 0 {
			t.Error("the topic has no leader")
		}
	})
}

func TestAStartOfProcessesRetriesOnlyTransientErrors(t *testing.T) {
	for rule, succeeds := range map[string]bool{
		"error api=CreateTopics code=REQUEST_TIMED_OUT":              true,
		"error api=AlterUserSCRAMCredentials code=REQUEST_TIMED_OUT": true,
		"error api=CreateTopics code=POLICY_VIOLATION":               false,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := brokertest.Start(t, brokertest.Options{})
			s.Fault(t, rule)
			client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()), kgo.Dialer(s.Dial))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			err = createIn(t.Context(), kadm.NewClient(client), []broker.NewTopic{{Name: "fares"}}, []login.User{{Name: "a", Password: "b"}})
			if exists := s.Leader(t.Context(), "fares", 0) >= 0; (err == nil) != succeeds || exists != succeeds {
				t.Errorf("%s: the topic exists: %t; %v", rule, exists, err)
			}
		})
	}
}

func TestAStartRetriesASchemaOnlyIfTheRegistryIsUnavailable(t *testing.T) {
	file := filepath.Join(t.TempDir(), "order.avsc")
	if err := os.WriteFile(file, []byte(`"string"`), 0o600); err != nil {
		t.Fatal(err)
	}
	schemas, err := readSchemas([]string{"orders-value=" + file})
	if err != nil {
		t.Fatal(err)
	}
	for cause, succeeds := range map[error]bool{kerr.CoordinatorNotAvailable: true, kerr.TopicAuthorizationFailed: false} {
		synctest.Test(t, func(t *testing.T) {
			b := &failingOnce{brokertest.Start(t, brokertest.Options{}).Broker, cause}
			r := registry.New(func() registry.Broker { return b }, slog.New(slog.DiscardHandler))
			s := &baseSchemas{files: schemas, registry: serde.Within(r, "", "")}
			if err := s.Register(t.Context()); (err == nil) != succeeds {
				t.Errorf("after %v: %v", cause, err)
			}
		})
	}
}

// failingOnce is a broker whose first use of the topic _schemas fails.
type failingOnce struct {
	*broker.Broker
	err error
}

func (f *failingOnce) ExchangeSchemas(ctx context.Context, r store.Request) (store.Answer, error) {
	if err := f.err; err != nil {
		f.err = nil
		return store.Answer{}, err
	}
	return f.Broker.ExchangeSchemas(ctx, r)
}
