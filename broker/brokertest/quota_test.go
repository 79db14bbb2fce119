package brokertest_test

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/record"
)

// limit sets the default value of the quota key for the entity type typ, such as "client-id" or "ip".
func limit(t *testing.T, admin *kadm.Client, typ, key string, value float64) {
	t.Helper()
	limitOne(t, admin, typ, nil, key, value)
}

// limitOne sets the quota key to value for the named entity of type typ, such as "client-id" or "ip", or for that
// type's default if name is nil.
func limitOne(t *testing.T, admin *kadm.Client, typ string, name *string, key string, value float64) {
	t.Helper()
	answers, err := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: typ, Name: name}}, Ops: []kadm.AlterClientQuotaOp{{Key: key, Value: value}},
	}})
	if err != nil || len(answers) != 1 || answers[0].Err != nil {
		t.Fatal(answers, err)
	}
}

// Producers and consumers with a byte-rate quota stay near their limit, and keep making progress.
func TestByteRates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{})
		client := newClient(t, s, kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("a"), kgo.ConsumeTopics("a"), kgo.ProducerBatchMaxBytes(5000), kgo.ProducerBatchCompression(kgo.NoCompression()))
		const rate, records = 10_000, 300
		limit(t, kadm.NewClient(client), "client-id", "producer_byte_rate", rate)
		value, began := []byte(strings.Repeat("v", 1000)), time.Now()
		for range records {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Value: value}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		check := func(what string) {
			t.Helper()
			if got := records * 1000 / time.Since(began).Seconds(); got < 0.5*rate || got > 1.6*rate {
				t.Errorf("%s %.0f bytes a second, want about %d", what, got, rate)
			}
		}
		check("writes")
		limit(t, kadm.NewClient(client), "client-id", "consumer_byte_rate", rate)
		began = time.Now()
		for read := 0; read < records; {
			fetches := client.PollFetches(t.Context())
			if err := fetches.Err(); err != nil {
				t.Fatal(err)
			}
			read += fetches.NumRecords()
		}
		check("reads")
	})
}

// A Produce response to a client over its quota contains a throttle time, and the broker answers no further request on
// the connection for that long.
func TestThrottledConnectionIsMuted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{})
		client := newClient(t, s)
		admin := kadm.NewClient(client)
		if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "a"); err != nil {
			t.Fatal(err)
		}
		limit(t, admin, "user", "producer_byte_rate", 10)
		conn, err := s.Dial(t.Context(), "tcp", s.Address())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		c := &permissionCluster{values: strings.NewReplacer("$RECORDS", batchJSON(record.NoProducer()))}
		produce := c.request(t, `Produce v9 {"Acks":-1,"TimeoutMillis":1000,"Topics":[{"Topic":"a","Partitions":[{"Records":$RECORDS}]}]}`)
		told := must(roundTrip(conn, produce))(t).(*kmsg.ProduceResponse).ThrottleMillis
		if told <= 0 {
			t.Fatalf("throttle_time_ms is %d", told)
		}
		began := time.Now()
		must(roundTrip(conn, c.request(t, `Metadata v12 {"Topics":[]}`)))(t)
		if took := time.Since(began); took < time.Duration(told)*time.Millisecond {
			t.Errorf("the next request is answered after %v, want %d ms", took, told)
		}
	})
}

func TestMutationRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{})
		client := newClient(t, s)
		admin := kadm.NewClient(client)
		limit(t, admin, "user", "controller_mutation_rate", 1)
		conn, err := s.Dial(t.Context(), "tcp", s.Address())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		create := func(name string) *kmsg.CreateTopicsResponse {
			return must(roundTrip(conn, new(permissionCluster).request(t, `CreateTopics v7 {"TimeoutMillis":5000,"Topics":[{"Topic":"`+name+`","NumPartitions":15,"ReplicationFactor":1}]}`)))(t).(*kmsg.CreateTopicsResponse)
		}
		if got := create("a"); got.Topics[0].ErrorCode != 0 || got.ThrottleMillis != 0 { // 15 of 11
			t.Errorf("the first topic: code %d, throttle_time_ms %d, want 0 and 0", got.Topics[0].ErrorCode, got.ThrottleMillis)
		}
		if got := create("b"); got.Topics[0].ErrorCode != kerr.ThrottlingQuotaExceeded.Code || got.ThrottleMillis != 4000 {
			t.Errorf("the second topic: code %d, throttle_time_ms %d, want THROTTLING_QUOTA_EXCEEDED and 4000", got.Topics[0].ErrorCode, got.ThrottleMillis)
		}
		if got := create("b"); got.Topics[0].ErrorCode != 0 {
			t.Errorf("later: code %d", got.Topics[0].ErrorCode)
		}
	})
}

// The request_percentage quota throttles a client for processing time, but not for the time that a Fetch waits for records.
func TestRequestPercentage(t *testing.T) {
	const fetch = `Fetch v12 {"MaxWaitMillis":5000,"MinBytes":1,"MaxBytes":1000000,"SessionEpoch":-1,"Topics":[{"Topic":"a","Partitions":[{"CurrentLeaderEpoch":-1,"LastFetchedEpoch":-1,"LogStartOffset":-1,"PartitionMaxBytes":1000,"HighWatermark":9223372036854775807}]}]}`
	ask := func(t *testing.T, percentage float64) (told int32, took time.Duration) {
		s := brokertest.Start(t, brokertest.Options{})
		client := newClient(t, s)
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, "a"); err != nil {
			t.Fatal(err)
		}
		limit(t, kadm.NewClient(client), "user", "request_percentage", percentage)
		conn, err := s.Dial(t.Context(), "tcp", s.Address())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		c, began := new(permissionCluster), time.Now()
		if percentage < 1 {
			return must(roundTrip(conn, c.request(t, `Metadata v12 {"Topics":null}`)))(t).(*kmsg.MetadataResponse).ThrottleMillis, 0
		}
		return must(roundTrip(conn, c.request(t, fetch)))(t).(*kmsg.FetchResponse).ThrottleMillis, time.Since(began)
	}
	synctest.Test(t, func(t *testing.T) { // in virtual time, work takes no time
		if told, took := ask(t, 1); told != 0 || took < 5*time.Second {
			t.Errorf("after a wait of %v: throttle_time_ms %d, want 5s and 0", took, told)
		}
	})
	if told, _ := ask(t, 1e-9); told != 1000 {
		t.Errorf("over the limit: throttle_time_ms %d, want 1000", told)
	}
}

func TestConnectionRate(t *testing.T) {
	inAnotherForm := "0:0:0:0:0:FFFF:127.0.0.1"
	for name, address := range map[string]*string{"of each address": nil, "of one address, written in another way": &inAnotherForm} {
		t.Run(name, func(t *testing.T) { testConnectionRate(t, address) })
	}
}

func testConnectionRate(t *testing.T, address *string) {
	synctest.Test(t, func(t *testing.T) {
		s := brokertest.Start(t, brokertest.Options{})
		client := newClient(t, s)
		limitOne(t, kadm.NewClient(client), "ip", address, "connection_creation_rate", 1)
		closed := 0
		for range 20 {
			conn, err := s.Dial(t.Context(), "tcp", s.Address())
			if err != nil {
				t.Fatal(err)
			}
			if err := conn.SetReadDeadline(time.Now().Add(10 * time.Millisecond)); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			if _, err := roundTrip(conn, kmsg.NewPtrApiVersionsRequest()); isTimeout(err) || errors.Is(err, io.EOF) {
				closed++
			} else if err != nil {
				t.Fatal(err, time.Since(began))
			}
			if err := conn.Close(); err != nil {
				t.Fatal(err)
			}
		}
		if closed < 5 || closed > 12 {
			t.Errorf("%d of 20 connections are refused, want about half: 10 are allowed in the first window", closed)
		}
	})
}

func isTimeout(err error) bool {
	var late net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.As(err, &late) && late.Timeout()
}
