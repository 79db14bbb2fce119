package await_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/testkit/await"
)

var protocols = []string{"classic", "consumer", "share"}

// member starts a group member that consumes orders from its end, using the given group protocol.
func (s stage) member(protocol, group string, options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(500*time.Millisecond))
	if protocol == "share" {
		return s.client(append(options, kgo.ShareGroup(group))...)
	}
	if protocol == "consumer" {
		//lint:ignore SA1029 the client library asks for this key
		options = append(options, kgo.WithContext(context.WithValue(s.Context(), "opt_in_kafka_next_gen_balancer_beta", true)))
	}
	return s.client(append(options, kgo.ConsumerGroup(group), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))...)
}

// writing returns an option that passes each request of a client to change before it is sent.
func (s stage) writing(change func(request []byte) []byte) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := s.server.Dial(ctx, network, address)
		return changingConn{c, change}, err
	})
}

type changingConn struct {
	net.Conn
	change func([]byte) []byte
}

func (c changingConn) Write(b []byte) (int, error) { return c.Conn.Write(c.change(b)) }

// late returns an option that delays the requests with which a consumer finds its position: ListOffsets and ShareFetch.
func (s stage) late(by time.Duration) kgo.Opt {
	return s.writing(func(request []byte) []byte {
		if key := request[5]; key == 2 || key == 78 {
			select {
			case <-time.After(by):
			case <-s.Context().Done():
			}
		}
		return request
	})
}

// members calls Cluster.Members to wait until group has count members, and returns the texts passed to Cluster.Note,
// one per line, and the time taken. It fails the test on an error.
func (s stage) members(group string, count int, options ...kgo.Opt) (notes string, took time.Duration) {
	s.Helper()
	began := time.Now()
	c := await.Cluster{Client: s.client(append(options, kgo.ClientID(await.ClientID))...), Note: func(text string) { notes += text + "\n" }}
	if err := c.Members(s.Context(), group, count); err != nil {
		s.Fatal(err)
	}
	return notes, time.Since(began)
}

// receivesNext writes one record to each partition, and checks that consumer receives all of them.
func (s stage) receivesNext(consumer *kgo.Client, partitions int32) {
	s.Helper()
	producer := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for p := range partitions {
		if err := producer.ProduceSync(s.Context(), &kgo.Record{Topic: "orders", Partition: p}).FirstErr(); err != nil {
			s.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(s.Context(), 20*time.Second)
	defer cancel()
	for got := 0; got < int(partitions); got += consumer.PollFetches(ctx).NumRecords() {
		if ctx.Err() != nil {
			s.Fatalf("the consumer received %d of %d records", got, partitions)
		}
	}
}

func TestTheNextRecordReachesAMemberThatUsesLatest(t *testing.T) {
	for _, protocol := range sweep.Slice(0, protocols) {
		for _, brokers := range sweep.Slice(0, []int{1, 3}) {
			t.Run(fmt.Sprint(protocol, brokers), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, brokertest.StartCluster(t, brokers, brokertest.Options{}).Servers[0]) // without events
					if _, err := kadm.NewClient(s.client()).CreateTopic(t.Context(), 3, 1, nil, "orders"); err != nil {
						t.Fatal(err)
					}
					consumer := s.member(protocol, "billing", s.late(time.Second))
					if notes, _ := s.members("billing", 1); notes != "" {
						t.Error(notes)
					}
					s.receivesNext(consumer, 3)
				})
			})
		}
	}
}

// Cluster.Members waits for the member's own fetch. Fetches by other groups, an earlier member or a consumer without a
// group do not count, although all have the same client id.
func TestTheFetchesOfOthersDoNotCount(t *testing.T) {
	for name, start := range sweep.Map("another group", map[string]func(s stage, protocol string){
		"another group": func(s stage, protocol string) {
			s.member(protocol, "audit")
			s.members("audit", 1)
		},
		"another group that starts later": func(s stage, protocol string) {
			s.after(100*time.Millisecond, func() { s.member(protocol, "audit") })
		},
		"an earlier member": func(s stage, protocol string) {
			earlier := s.member(protocol, "billing")
			s.members("billing", 1)
			earlier.LeaveGroup()
		},
		"a consumer without a group": func(s stage, _ string) {
			s.client(kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(100*time.Millisecond))
			time.Sleep(time.Second)
		},
	}) {
		for _, protocol := range sweep.Slice(0, protocols) {
			t.Run(name+"/"+protocol, func(t *testing.T) {
				onStage(t, func(s stage) {
					start(s, protocol)
					consumer := s.member(protocol, "billing", s.late(2*time.Second))
					if notes, took := s.members("billing", 1); notes != "" || took < 2*time.Second {
						s.Errorf("after %v: %q; want no note, and the end after 2 s", took, notes)
					}
					s.receivesNext(consumer, 1)
				})
			})
		}
	}
}

// After a rebalance, Cluster.Members recognizes that a member that kept its partitions is fetching, although the
// requests of its continued fetch session name no partition.
func TestAMemberThatKeepsItsPartitionsFetches(t *testing.T) {
	for _, protocol := range protocols {
		t.Run(protocol, func(t *testing.T) {
			onStage(t, func(s stage) {
				s.member(protocol, "billing")
				s.members("billing", 1)
				s.member(protocol, "billing")
				if notes, _ := s.members("billing", 2); notes != "" {
					s.Error(notes)
				}
			})
		})
	}
}

func TestAMemberThatDoesNotFetchIsNamed(t *testing.T) {
	for _, protocol := range sweep.Slice(0, protocols) {
		t.Run(protocol, func(t *testing.T) {
			onStage(t, func(s stage) {
				s.member(protocol, "billing", kgo.ClientID("idle\né"), s.late(time.Hour))
				const want = `of billing (client id idle\né) has not fetched orders-0 in `
				missing := s.within(func(ctx context.Context) error { return s.server.WaitForMembers(ctx, "billing", 1) })
				if !strings.Contains(missing, want) {
					s.Errorf("a wait of 1 s: %q, want %q", missing, want)
				}
				if notes, took := s.members("billing", 1); !strings.Contains(notes, want+"5.0 s") || took.Round(time.Second) != 5*time.Second {
					s.Errorf("after %v: %q, want %q after 5 s", took, notes, want)
				}
				response := s.get(s.Context(), "/api/wait/group?group=billing&members=1")
				note := response.Header().Get("Oncelog-Note")
				if response.Code != http.StatusNoContent || !strings.Contains(note, `(client id idle\n\u00e9) has not fetched`) {
					s.Errorf("status %d with the note %q", response.Code, note)
				}
			})
		})
	}
}

func (s stage) handler() http.Handler {
	return await.Handler(await.Config{Reach: []kgo.Opt{kgo.SeedBrokers(s.server.Address()), kgo.Dialer(s.server.Dial)}, Events: s.server.Events()})
}

func (s stage) get(ctx context.Context, target string) *httptest.ResponseRecorder {
	response := httptest.NewRecorder()
	s.handler().ServeHTTP(response, httptest.NewRequestWithContext(ctx, http.MethodGet, target, nil))
	return response
}

// otherTag returns a client option that changes the tag of the tagged field that asks oncelog which members fetch, so
// that oncelog ignores it, as other brokers do.
func (s stage) otherTag() kgo.Opt {
	return s.writing(func(request []byte) []byte {
		return bytes.Replace(request, []byte{0xce, 0x9e, 0x01, 0}, []byte{0xcf, 0x9e, 0x01, 0}, 1)
	})
}

func TestAnotherBrokerIsNotChecked(t *testing.T) {
	onStage(t, func(s stage) {
		s.member("classic", "billing")
		notes, took := s.members("billing", 1, s.otherTag())
		if !strings.Contains(notes, "could not check that the members of billing fetch: this broker does not") || took > time.Second {
			s.Errorf("after %v: %q", took, notes)
		}
	})
}

// After a partition is added, waiting for the members of a consumer or share group succeeds only once it is assigned,
// although the broker reports the group as stable until the next heartbeat.
func TestAllPartitionsAreAssigned(t *testing.T) {
	for _, protocol := range []string{"consumer", "share"} {
		t.Run(protocol, func(t *testing.T) {
			onStage(t, func(s stage) {
				consumer := s.member(protocol, "billing")
				s.members("billing", 1)
				if _, err := kadm.NewClient(s.client()).UpdatePartitions(s.Context(), 2, "orders"); err != nil {
					s.Fatal(err)
				}
				missing := s.within(func(ctx context.Context) error { return s.server.WaitForMembers(ctx, "billing", 1) })
				if want := "billing has 1 member, but no member of billing is assigned orders-1\n"; !strings.HasPrefix(missing, want) {
					s.Errorf("%q, want %q", missing, want)
				}
				consumer.ForceMetadataRefresh()
				s.members("billing", 1)
				s.receivesNext(consumer, 2)
			})
		})
	}
}

func TestEachMemberOfAShareGroupHasItsPartitions(t *testing.T) {
	onStage(t, func(s stage) {
		s.member("share", "workers")
		s.members("workers", 1)
		s.member("share", "workers")
		s.members("workers", 2)
		groups, err := kadm.NewClient(s.client()).DescribeShareGroups(s.Context(), "workers")
		if err != nil || len(groups["workers"].Members) != 2 {
			s.Fatal(groups, err)
		}
		for _, m := range groups["workers"].Members {
			if len(m.Assignment) == 0 {
				s.Errorf("member %s has no partition", m.MemberID)
			}
		}
	})
}

func TestAMissingTopicIsNoted(t *testing.T) {
	onStage(t, func(s stage) {
		join := kmsg.NewPtrShareGroupHeartbeatRequest()
		join.GroupID, join.MemberID = "workers", "member"
		join.SubscribedTopicNames = []string{"later"}
		s.commit("audit", 0) // makes sure that the coordinator is ready
		if response, err := join.RequestWith(s.Context(), s.client()); err != nil || response.ErrorCode != 0 {
			s.Fatal(response, err)
		}
		if notes, _ := s.members("workers", 1); !strings.Contains(notes, "topic later, which does not exist") {
			s.Errorf("%q", notes)
		}
	})
}

// Cluster.Members returns within a second of the member's first fetch, even while a consumer of another group with the
// same client id is in a long poll, as happens with KafkaJS.
func TestTheLongPollsOfOthersDoNotDelayAWait(t *testing.T) {
	for _, delay := range []time.Duration{0, 2 * time.Second} {
		t.Run(delay.String(), func(t *testing.T) {
			onStage(t, func(s stage) {
				start := func(group string, options ...kgo.Opt) *kgo.Client {
					return s.client(append(options, kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(20*time.Second),
						kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))...)
				}
				start("audit")
				s.members("audit", 1)
				consumer := start("billing", s.late(delay))
				if notes, took := s.members("billing", 1); notes != "" || took < delay || took > delay+time.Second {
					s.Errorf("after %v: %q; want no note, and the end soon after %v", took, notes, delay)
				}
				if notes, took := s.members("audit", 1); notes != "" || took > time.Second {
					s.Errorf("the first group, after %v: %q", took, notes)
				}
				s.receivesNext(consumer, 1)
			})
		})
	}
}
