package brokertest_test

import (
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A lockHolder is a member of the share group "jobs" that reads the test partition from broker 1.
type lockHolder struct {
	s     *scene
	conn  net.Conn
	id    string
	epoch int32 // of its share session
}

// fetch sends a ShareFetch, and returns the delivery count of the record that the member gets, or 0.
func (m *lockHolder) fetch() (deliveries int16, err error) {
	req := kmsg.NewPtrShareFetchRequest()
	req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = 1, new("jobs"), &m.id, m.epoch
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.MaxRecords = 100, 1, 1<<20, 1
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: m.s.id, Partitions: make([]kmsg.ShareFetchRequestTopicPartition, 1)}}
	m.epoch++
	got, err := roundTrip(m.conn, req)
	m.s.must(err)
	resp := got.(*kmsg.ShareFetchResponse)
	m.s.must(kerr.ErrorForCode(resp.ErrorCode))
	for _, t := range resp.Topics {
		for _, r := range t.Partitions[0].AcquiredRecords {
			deliveries = r.DeliveryCount
		}
		err = kerr.ErrorForCode(t.Partitions[0].ErrorCode)
	}
	return deliveries, err
}

func (m *lockHolder) wantDelivery(what string, want int16) {
	m.s.Helper()
	if got, err := m.fetch(); got != want || err != nil {
		m.s.Errorf("%s: %s gets delivery %d and the error %v, want delivery %d", what, m.id, got, err, want)
	}
}

// lockedRecord writes a record and lets holder acquire it. other is a second member of its group.
func (s *scene) lockedRecord() (holder, other *lockHolder) {
	client := clusterClient(s.T, s.Cluster)
	setGroup(s.T, client, "jobs", "share.auto.offset.reset", "earliest")
	s.write("a", 1)
	s.shareHeartbeat(client, &kmsg.ShareGroupHeartbeatRequest{MemberID: "holder"}, "t")
	time.Sleep(3 * time.Second)
	holder, other = &lockHolder{s: s, conn: s.dial(1), id: "holder"}, &lockHolder{s: s, conn: s.dial(1), id: "other"}
	holder.wantDelivery("before the outage", 1)
	return holder, other
}

// Only the time in which the leader serves counts against a lock of 30 s that is never renewed.
func TestALockExpiresBetweenRepeatedOutages(t *testing.T) {
	inScene(t, 3, []int32{1, 2}, func(s *scene) {
		_, other := s.lockedRecord()
		for n, want := range []int16{0, 0, 2} {
			s.must(s.Kill(2))
			time.Sleep(40 * time.Second)
			s.must(s.Start(s.Context(), 2))
			time.Sleep(12 * time.Second)
			other.wantDelivery(fmt.Sprint("12 s after outage ", n+1), want)
		}
	})
}

// A member cannot renew its lock while the leader lacks its majority. The lock begins anew when the leader serves again.
func TestNoLockExpiresDuringAnOutage(t *testing.T) {
	const lock = 30 * time.Second
	for _, c := range []struct {
		outage  time.Duration
		refused bool // the member sends a request meanwhile
	}{{20 * time.Second, true}, {40 * time.Second, true}, {40 * time.Second, false}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			inScene(t, 3, []int32{1, 2}, func(s *scene) {
				holder, other := s.lockedRecord()
				s.must(s.Kill(2))
				time.Sleep(c.outage)
				if c.refused {
					if _, err := holder.fetch(); err != kerr.NotLeaderForPartition {
						s.Fatalf("during the outage, a fetch gets %v", err)
					}
				}
				s.must(s.Start(s.Context(), 2))
				time.Sleep(lock - 2*time.Second)
				other.wantDelivery("within one lock duration after the outage", 0)
				time.Sleep(4 * time.Second)
				other.wantDelivery("after that", 2)
			})
		})
	}
}
