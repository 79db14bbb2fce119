package proxy

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/wire"
)

// lookUp requests topics, or all without any, and returns each with its code and the codes and leaders of its partitions.
func (c *rawConn) lookUp(version int16, mayCreate bool, topics ...string) string {
	request := &kmsg.MetadataRequest{Version: version, AllowAutoTopicCreation: mayCreate}
	for _, name := range topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response := c.call(request).(*kmsg.MetadataResponse)
	if len(response.Brokers) != 1 {
		c.t.Errorf("v%d has the brokers %v", version, response.Brokers)
	}
	var results []string
	for _, t := range response.Topics {
		if strings.HasPrefix(*t.Topic, "__") {
			continue
		}
		result := *t.Topic + " " + wire.CodeName(t.ErrorCode)
		for _, p := range t.Partitions {
			result += fmt.Sprintf(" %d/%d", p.ErrorCode, p.Leader)
		}
		results = append(results, result)
	}
	return strings.Join(results, ", ")
}

func TestAMetadataErrorAffectsOnlyItsTopicsAndCreatesNone(t *testing.T) {
	for code, ofOrders := range map[string]string{
		"TOPIC_AUTHORIZATION_FAILED": "TOPIC_AUTHORIZATION_FAILED",
		"LEADER_NOT_AVAILABLE":       "NONE 5/-1 5/-1",
		"REPLICA_NOT_AVAILABLE":      "NONE 9/1 9/1",
	} {
		inShop(t, code, func(s *shop, conn *rawConn) {
			id := s.rule("error api=Metadata topic=orders* times=all code=" + code)
			for version := range kmsg.Metadata.Request().MaxVersion() + 1 {
				selected, other := fmt.Sprint("orders", version), fmt.Sprint("other", version)
				s.want(fmt.Sprint("v", version), conn.lookUp(version, true, "audit", "orders", selected, other, "orders"),
					fmt.Sprintf("audit NONE 0/1, orders %s, %s %s, %s UNKNOWN_TOPIC_OR_PARTITION", ofOrders, selected, code, other))
				s.want("only selected topics", conn.lookUp(version, true, selected), selected+" "+code)
				s.want("the broker", s.direct.lookUp(12, false, selected, other), selected+" UNKNOWN_TOPIC_OR_PARTITION, "+other+" NONE 0/1")
			}
			s.want("outcome", s.outcome(id), "rejected orders, orders0 with "+code+", and left audit, other0 to the broker")
		})
	}
}

func TestEachRuleFailsItsOwnTopicOfAMetadataRequest(t *testing.T) {
	inShop(t, "three rules", func(s *shop, conn *rawConn) {
		s.rule("error api=Metadata topic=audit code=UNKNOWN_TOPIC_OR_PARTITION")
		s.rule("error api=Metadata topic=orders code=LEADER_NOT_AVAILABLE")
		id := s.rule("error api=Metadata topic=new code=TOPIC_AUTHORIZATION_FAILED at=response")
		s.want("response", conn.lookUp(3, true, "orders", "new", "audit"),
			"orders NONE 5/-1 5/-1, new TOPIC_AUTHORIZATION_FAILED, audit UNKNOWN_TOPIC_OR_PARTITION")
		s.want("outcome", s.outcome(id), "replaced the broker's response for new with TOPIC_AUTHORIZATION_FAILED")
		s.want("after the rules", conn.lookUp(12, false, "new", "audit"), "new NONE 0/1, audit NONE 0/1")
	})
}

func TestAnErrorInTheListOfAllTopics(t *testing.T) {
	for keys, want := range map[string]string{
		"code=TOPIC_AUTHORIZATION_FAILED":              "",
		"code=LEADER_NOT_AVAILABLE":                    "orders NONE 5/-1 5/-1, audit NONE 5/-1",
		"code=TOPIC_AUTHORIZATION_FAILED topic=orders": "orders NONE 0/1 0/1, audit NONE 0/1", // the request does not name it
	} {
		inShop(t, keys, func(s *shop, conn *rawConn) {
			s.rule("error api=Metadata times=all " + keys)
			for _, version := range []int16{0, 1, 13} {
				s.want(fmt.Sprint("v", version), conn.lookUp(version, false), want)
			}
		})
	}
}

func TestAnotherErrorOfMetadataListsBrokersOnlyAtTheResponse(t *testing.T) {
	for at, want := range map[string]string{"request": "0 UNKNOWN_SERVER_ERROR", "response": "1 UNKNOWN_SERVER_ERROR"} {
		inShop(t, at, func(s *shop, conn *rawConn) {
			s.rule("error api=Metadata code=UNKNOWN_SERVER_ERROR at=" + at)
			got := conn.call(&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &orders.topic}}})
			s.want("brokers and codes", fmt.Sprint(len(got.(*kmsg.MetadataResponse).Brokers), " ", outcomeOf(got)), want)
		})
	}
}

// franz-go sends the requests for a partition without a leader to its first seed broker, which here is the leader.
func TestFranzGoWaitsForALeader(t *testing.T) {
	for _, keys := range []string{"api=Metadata topic=audit", "api=Metadata", "api=Metadata at=response", "api=Metadata,Produce"} {
		inShop(t, keys, func(s *shop, _ *rawConn) {
			send := func(c *kgo.Client) chan error {
				sent := make(chan error, 1)
				c.Produce(s.Context(), &kgo.Record{Topic: audit.topic}, func(_ *kgo.Record, err error) { sent <- err })
				return sent
			}
			running := s.client(kgo.ClientID("running"))
			first := <-send(running)
			id := s.rule("error client=kgo code=LEADER_NOT_AVAILABLE times=all " + keys)
			sent, polled := send(s.client(kgo.ClientID("kgo"), kgo.UnknownTopicRetries(-1))), make(chan error, 1)
			consumer := s.client(kgo.ClientID("kgo"), kgo.ConsumeTopics(audit.topic))
			go func() { polled <- consumer.PollRecords(s.Context(), 1).Err() }()
			if pass(5 * time.Second); len(sent) > 0 || len(polled) > 0 {
				s.Errorf("without a leader, %d sends and %d polls have ended", len(sent), len(polled))
			}
			other := <-send(running)
			_, verdict := s.finish(id)
			if err := errors.Join(first, other, verdict, <-sent, <-polled); err != nil {
				s.Error(err)
			}
		})
	}
}

func TestOnlyALastingLossOfALeaderRefusesRecords(t *testing.T) {
	for _, keys := range []string{
		"topic=audit code=LEADER_NOT_AVAILABLE times=2", "topic=audit code=REPLICA_NOT_AVAILABLE times=all",
		"topic=orders code=LEADER_NOT_AVAILABLE times=all",
	} {
		inShop(t, keys, func(s *shop, _ *rawConn) {
			id, client := s.rule("error api=Metadata "+keys), s.client()
			if _, err := client.Request(s.Context(), &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &orders.topic}}}); err != nil {
				s.Fatal(err)
			}
			if err := client.ProduceSync(s.Context(), &kgo.Record{Topic: audit.topic}).FirstErr(); err != nil {
				s.Error(err)
			}
			for _, hit := range s.faults.Hits(id) {
				s.want("the request of a hit", hit.API, "Metadata")
			}
		})
	}
}

func TestATopicWithoutANameLetsNoSelectedTopicBeCreated(t *testing.T) {
	inShop(t, "null", func(s *shop, conn *rawConn) {
		s.rule("error api=Metadata topic=new code=TOPIC_AUTHORIZATION_FAILED")
		conn.call(&kmsg.MetadataRequest{Version: 12, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("new")}, {}}})
		pass(time.Second)
		s.want("the broker", s.direct.lookUp(12, false, "new"), "new UNKNOWN_TOPIC_OR_PARTITION")
	})
}

func TestMemberIDRequiredAtTheResponseKeepsTheID(t *testing.T) {
	inShop(t, "join", func(s *shop, conn *rawConn) {
		s.rule("error api=JoinGroup code=MEMBER_ID_REQUIRED at=response")
		conn.call(&kmsg.FindCoordinatorRequest{CoordinatorKey: "g"})
		joined := conn.call(&kmsg.JoinGroupRequest{
			Version: 5, Group: "g", SessionTimeoutMillis: 10_000, ProtocolType: "test", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "a"}},
		}).(*kmsg.JoinGroupResponse)
		if joined.ErrorCode != kerr.MemberIDRequired.Code || joined.MemberID == "" {
			s.Errorf("got the code %d and the member id %q", joined.ErrorCode, joined.MemberID)
		}
	})
}

func TestAClientFallsBackAfterAnUnsupportedVersionOfApiVersions(t *testing.T) {
	inShop(t, "one error", func(s *shop, _ *rawConn) {
		id := s.rule("error api=ApiVersions code=" + kerr.UnsupportedVersion.Message)
		s.produce(s.client(kgo.RequestRetries(0)), "a")
		s.want("outcome", s.outcome(id), "responded with UNSUPPORTED_VERSION")
	})
}
