package e2e

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/console"
)

var findKafka = flag.String("find-kafka", "", "address of an empty Apache Kafka with which TestFindOnKafka compares oncelog")

// A findSite is a broker and a page, as oncelog console serves it.
type findSite struct {
	*testing.T
	bootstrap, page string
	admin           *kadm.Client
	random          *rand.Rand
	millis          int64
}

func newFindSite(t *testing.T, bootstrap string, millis int64) *findSite {
	page := console.New(console.Config{Client: []kgo.Opt{kgo.SeedBrokers(bootstrap)}})
	server := httptest.NewServer(page)
	t.Cleanup(server.Close)
	t.Cleanup(page.Close)
	s := &findSite{T: t, bootstrap: bootstrap, page: server.URL, random: rand.New(rand.NewPCG(4, 8)), millis: millis}
	s.admin = kadm.NewClient(s.client())
	return s
}

func (s *findSite) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *findSite) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.bootstrap), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1))...)
	s.must(err)
	s.Cleanup(client.Close)
	return client
}

// until polls until ok returns true. On timeout it fails the test, with what as the description of the awaited state.
func (s *findSite) until(what string, ok func() bool) {
	s.Helper()
	for deadline, ticks := time.Now().Add(hangs), time.Tick(50*time.Millisecond); !ok(); <-ticks {
		if time.Now().After(deadline) {
			s.Fatalf("%s: gave up waiting for %s", s.bootstrap, what)
		}
	}
}

// write sends random records to one partition: JSON, binary values and tombstones, some with an earlier timestamp.
func (s *findSite) write(client *kgo.Client, topic string, partition int32, count int) {
	var records []*kgo.Record
	for range count {
		s.millis += s.random.Int64N(3)
		r := &kgo.Record{Topic: topic, Partition: partition, Key: fmt.Appendf(nil, "k%d", s.random.IntN(50)), Timestamp: time.UnixMilli(s.millis)}
		switch n := s.random.IntN(20); n {
		case 0:
		case 1:
			r.Value = []byte{0xde, 0xad, 0xbe, 0xef}
		case 2:
			r.Timestamp = r.Timestamp.Add(-time.Second)
			fallthrough
		default:
			r.Value = fmt.Appendf(nil, `{"customer":{"id":%d},"city":"K\u00f6ln %d","pad":%q}`, n, s.random.IntN(30), strings.Repeat("x", n*n*5))
			r.Headers = []kgo.RecordHeader{{Key: "trace", Value: fmt.Append(nil, n%3)}, {Key: "null"}}
		}
		records = append(records, r)
	}
	s.must(client.ProduceSync(s.Context(), records...).FirstErr())
}

func (s *findSite) endOf(topic string, partition int32) int64 {
	ends, err := s.admin.ListEndOffsets(s.Context(), topic)
	s.must(err)
	end, _ := ends.Lookup(topic, partition)
	return end.Offset
}

// fill creates three topics and writes seeded random records with every codec, so that each broker under comparison
// gets the same records at the same offsets. Transactions commit or abort; one stays open, and later ones end behind
// it.
func (s *findSite) fill() {
	_, err := s.admin.CreateTopics(s.Context(), 3, 1, nil, "plain", "paid")
	s.must(err)
	_, err = s.admin.CreateTopic(s.Context(), 1, 1, map[string]*string{
		"cleanup.policy": new("compact"), "segment.ms": new("1000"), "min.cleanable.dirty.ratio": new("0"),
	}, "compacted")
	s.must(err)
	codecs := []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	}
	for i, codec := range codecs {
		plain := s.client(kgo.ProducerBatchCompression(codec))
		txn := s.client(kgo.ProducerBatchCompression(codec), kgo.TransactionalID(fmt.Sprint("t", i)), kgo.TransactionTimeout(15*time.Minute))
		s.write(plain, "compacted", 0, 200)
		for round := range 6 {
			partition := int32(round % 3)
			s.write(plain, "plain", partition, 1+s.random.IntN(1500))
			s.must(txn.BeginTransaction())
			s.write(txn, "paid", partition, 1+s.random.IntN(40))
			s.write(plain, "paid", partition, 2)
			if i == 2 && round == 5 {
				break
			}
			end := s.endOf("paid", partition)
			s.must(txn.EndTransaction(s.Context(), s.random.IntN(2) == 0))
			s.until("a marker", func() bool { return s.endOf("paid", partition) > end })
		}
	}
	var offsets kadm.Offsets
	offsets.AddOffset("plain", 1, 17, -1)
	_, err = s.admin.DeleteRecords(s.Context(), offsets)
	s.must(err)
}

// compact starts a new segment of the topic "compacted", and waits until compaction has left one record for each key in
// the earlier ones.
func (s *findSite) compact() {
	rolled := time.Now().Add(2 * time.Second)
	s.until("the age of a segment", func() bool { return time.Now().After(rolled) })
	s.millis += 10_000
	s.write(s.client(), "compacted", 0, 1)
	s.until("compaction", func() bool { return len(s.rows("topic=compacted&limit=2000")) == 51 })
}

// rows returns all records that the console's /api/find yields for the URL query text, following its cursors. It clears
// the producer ids, which brokers choose differently, and fails the test on a warning or an incomplete search.
func (s *findSite) rows(text string) (rows []console.FoundRecord) {
	query, err := url.ParseQuery(text)
	s.must(err)
	for {
		records, end := findOnPage(s.T, s.page, query)
		for _, r := range records {
			r.ProducerID = 0
			rows = append(rows, r)
		}
		if end.Next == "" && !end.Complete || len(end.Warnings) > 0 {
			s.Fatalf("%s: %s ends with %+v", s.bootstrap, text, end)
		} else if end.Next == "" {
			return rows
		}
		query.Set("cursor", end.Next)
	}
}

// The console's /api/find and the oncelog find command give the same results on Apache Kafka and on oncelog for the
// same data. make find-kafka runs it.
func TestFindOnKafka(t *testing.T) {
	if *findKafka == "" {
		t.Skip("make find-kafka runs it")
	}
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--set", "log.cleaner.backoff.ms=500")
	began := time.Now().Add(-time.Hour).UnixMilli()
	kafka, ours := newFindSite(t, *findKafka, began), newFindSite(t, p.Bootstrap, began)
	for _, s := range []*findSite{kafka, ours} {
		s.fill()
		s.compact()
	}
	for _, query := range []string{
		"limit=5000", "topic=paid&limit=37", "topic=compacted&limit=7", "topic=paid&partition=2&at_offset=200&limit=9",
		fmt.Sprintf("topic=plain&topic=compacted&limit=1000&at_time=%d", began+9000), "key=k7&limit=10000", "q=KÖLN 29&limit=10000",
		"q=customer.id%3D7&limit=10000", "q=trace%3D1&topic=paid&limit=10000", "q=value%3Dnull&limit=10000", "q=deadbeef&limit=10000",
	} {
		want, got := kafka.rows(query), ours.rows(query)
		states := map[string]int{}
		for _, r := range want {
			states[r.State]++
		}
		t.Logf("%6d records %v: %s", len(want), states, query)
		if query == "limit=5000" && len(states) != 4 {
			t.Errorf("the records have only the states %q", slices.Collect(maps.Keys(states)))
		}
		if diff := cmp.Diff(want, got); diff != "" || len(want) == 0 {
			t.Errorf("%s: -Kafka +oncelog\n%.3000s", query, diff)
		}
	}
	for _, text := range []string{"köln 1", "key=k3", "", "nowhere"} {
		code, out, said := execute(t, "", "find", text, "--json", "-b", kafka.bootstrap)
		t.Logf("find %q: exit %d, %s", text, code, strings.TrimSpace(said))
		ourCode, ourOut, ourSaid := execute(t, "", "find", text, "--json", "-b", ours.bootstrap)
		if ourCode != code || ourOut != out || ourSaid != said {
			t.Errorf("find %q on oncelog: exit %d, %s; the records are equal: %v", text, ourCode, ourSaid, ourOut == out)
		}
	}
}
