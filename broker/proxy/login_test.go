package proxy

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func TestTheProxyDoesNotRepeatADeniedRequestAsItsOwnUser(t *testing.T) {
	for user, want := range map[string]string{"stranger": "not sent again: the broker responded with", "admin": "sent again"} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 1)
			c.proxy.config.Login = plain.Auth{User: "admin", Pass: "pw"}.AsMechanism()
			c.admin.ensureTopic(1)
			id := c.rule("duplicate api=DeleteTopics")
			c.logIn(c.proxy.Address(), user).call(&kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{orders.topic}, TimeoutMillis: 5000})
			pass(5 * time.Second)
			lookup := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &orders.topic}}}
			exists := outcomeOf(c.admin.call(lookup)) == "ok"
			if got := c.outcome(id); !strings.HasPrefix(got, want) || exists != (user == "stranger") {
				t.Errorf("%s: the topic exists: %t; the outcome is %q, want %q", user, exists, got, want)
			}
		})
	}
}

// With acks=0, no response shows the proxy that the broker has denied a write.
func TestTheProxyDoesNotRepeatAWriteWithoutAcks(t *testing.T) {
	for user, want := range map[string]int64{"stranger": 0, "admin": 1} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 1)
			c.proxy.config.Login = plain.Auth{User: "admin", Pass: "pw"}.AsMechanism()
			topic := c.admin.ensureTopic(1)
			write := form{kmsg.Produce, 12}.naming(topic).(*kmsg.ProduceRequest)
			write.Acks = 0
			id := c.rule("duplicate api=Produce")
			c.logIn(c.proxy.Address(), user).start(write)
			pass(5 * time.Second)
			next := c.admin.must(form{kmsg.Produce, 12}.naming(topic)).(*kmsg.ProduceResponse)
			if stored := next.Topics[0].Partitions[0].BaseOffset; stored != want {
				t.Errorf("%s: %d records are stored, want %d", user, stored, want)
			}
			if got := c.outcome(id); !strings.HasPrefix(got, "not sent again: a client with acks=0") {
				t.Errorf("%s: the outcome is %q", user, got)
			}
		})
	}
}
