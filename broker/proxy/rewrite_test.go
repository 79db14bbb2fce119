package proxy

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Every broker address in a response is rewritten, so that clients stay with the proxy.
func TestEveryAnswerNamesTheProxy(t *testing.T) {
	const host, port = "broker.test", 9092
	synctest.Test(t, func(t *testing.T) {
		s := newStand(t)
		s.proxy.config.Advertise = "proxy.test"
		session := &session{p: s.proxy}
		answers := []kmsg.Response{
			&kmsg.ProduceResponse{Brokers: []kmsg.ProduceResponseBroker{{NodeID: 7, Host: host, Port: port}}},
			&kmsg.FetchResponse{Brokers: []kmsg.FetchResponseBroker{{NodeID: 7, Host: host, Port: port}}},
			&kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 7, Host: host, Port: port}}},
			&kmsg.FindCoordinatorResponse{Version: 3, NodeID: 7, Host: host, Port: port},
			&kmsg.FindCoordinatorResponse{Version: 4, Coordinators: []kmsg.FindCoordinatorResponseCoordinator{{NodeID: 7, Host: host, Port: port}}},
			&kmsg.DescribeClusterResponse{Brokers: []kmsg.DescribeClusterResponseBroker{{NodeID: 7, Host: host, Port: port}}},
			&kmsg.ShareFetchResponse{NodeEndpoints: []kmsg.ShareFetchResponseNodeEndpoint{{NodeID: 7, Host: host, Port: port}}},
			&kmsg.ShareAcknowledgeResponse{NodeEndpoints: []kmsg.ShareAcknowledgeResponseNodeEndpoint{{NodeID: 7, Host: host, Port: port}}},
		}
		for _, answer := range answers {
			if answer.GetVersion() == 0 {
				answer.SetVersion(answer.MaxVersion())
			}
			changed, err := session.rewriteAddresses(answer)
			if err != nil || !changed {
				t.Errorf("%T: changed %v, %v", answer, changed, err)
			}
			if text := string(answer.AppendTo(nil)); strings.Contains(text, host) || !strings.Contains(text, "proxy.test") {
				t.Errorf("%T names the broker, or not the proxy: %q", answer, text)
			}
		}
	})
}
