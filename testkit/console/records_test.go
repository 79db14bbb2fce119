package console_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/testkit/console"
)

// A desk is a console that produces and consumes through a fault proxy in front of one broker.
type desk struct {
	*testing.T
	broker *brokertest.Server
	faults *fault.Set
	url    string
}

func newDesk(t *testing.T) *desk {
	d := &desk{T: t, broker: brokertest.Start(t, brokertest.Options{Properties: map[string]string{"num.partitions": "2"}}), faults: new(fault.Set)}
	between, err := proxy.Open(proxy.Config{Upstream: []string{d.broker.Address()}, Listen: "127.0.0.1:19092", Faults: d.faults, Listener: d.broker.Network.Listen, Dial: d.broker.Dial})
	if err != nil {
		t.Fatal(err)
	}
	page := console.New(console.Config{
		Client:  []kgo.Opt{kgo.SeedBrokers(d.broker.Address()), kgo.Dialer(d.broker.Dial)},
		Records: []kgo.Opt{kgo.SeedBrokers(between.Address()), kgo.Dialer(d.broker.Dial)},
	})
	server := httptest.NewServer(page)
	d.url = server.URL
	t.Cleanup(func() {
		page.Close()
		server.Close()
		if err := between.Close(); err != nil {
			t.Error(err)
		}
	})
	return d
}

// breaks parses line as a fault rule, such as "drop api=Produce", and adds it to the proxy between the console and the broker.
func (d *desk) breaks(line string) {
	d.Helper()
	rule, err := fault.Parse(line)
	if err == nil {
		_, err = d.faults.Add(rule)
	}
	if err != nil {
		d.Fatal(err)
	}
}

// post sends body to path, and returns the decoded response, its status and its text.
func (d *desk) post(path, body string) (sent console.Sent, status int, text string) {
	d.Helper()
	response, err := http.Post(d.url+path, "application/json", strings.NewReader(body))
	if err != nil {
		d.Fatal(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		d.Fatal(err)
	}
	if response.StatusCode == http.StatusOK {
		if err := json.Unmarshal(answer, &sent); err != nil {
			d.Fatal(err)
		}
	}
	return sent, response.StatusCode, string(answer)
}

// sends posts the JSON body to the console's /api/records, and fails the test on an HTTP error. It returns "value
// partition@offset, " for each record, with any error, followed by the state of the transaction.
func (d *desk) sends(body string) (told string) {
	d.Helper()
	sent, status, text := d.post("/api/records", body)
	if status != http.StatusOK {
		d.Fatalf("%s: %d %s", body, status, text)
	}
	for _, r := range sent.Records {
		told += fmt.Sprintf("%s %d@%d%s, ", r.Value, r.Partition, r.Offset, r.Error)
	}
	return told + sent.Transaction + sent.Error
}

// reads starts a consumer with GET /api/records and the given query string. The returned function waits for the next
// streamed event and returns it as text: a record, the number of a share group member, or the reason why the consumer
// ended.
func (d *desk) reads(query string) (next func() string) {
	d.Helper()
	return d.readsDuring(d.Context(), query)
}

// readsDuring is like reads, but disconnects when ctx ends.
func (d *desk) readsDuring(ctx context.Context, query string) (next func() string) {
	d.Helper()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	d.Cleanup(cancel)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, d.url+"/api/records?"+query, nil)
	if err != nil {
		d.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		d.Fatal(err)
	}
	d.Cleanup(func() { response.Body.Close() })
	if response.StatusCode != http.StatusOK {
		d.Fatalf("%s: %s", query, response.Status)
	}
	lines := bufio.NewScanner(response.Body)
	return func() string {
		d.Helper()
		for lines.Scan() {
			if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
				var r struct {
					console.TakenRecord
					Ended, Worker string
				}
				if err := json.Unmarshal([]byte(data), &r); err != nil {
					d.Fatal(err)
				}
				if r.Ended != "" || r.Worker != "" {
					return r.Ended + r.Worker
				}
				times := ""
				if r.Deliveries > 0 {
					times = fmt.Sprint(" x", r.Deliveries)
				}
				return fmt.Sprintf("%d@%d %s=%s%s", r.Partition, r.Offset, r.Key, r.Value, times)
			}
		}
		d.Fatalf("the reader ended without a word: %v", lines.Err())
		return ""
	}
}

func TestEachWayToSend(t *testing.T) {
	d := newDesk(t)
	for _, test := range []struct{ body, want string }{
		{`{"topic":"orders","partition":0,"value":"order-{n}"}`, "order-1 0@0, "},
		{`{"topic":"orders","partition":0,"value":"order-{n}","count":2,"key":"{n}"}`, "order-2 0@1, order-3 0@2, "},
		{`{"topic":"orders","partition":1,"value":"plain","idempotent":false}`, "plain 1@0, "},
		{`{"topic":"orders","partition":1,"value":"one","idempotent":false,"acks":"1"}`, "one 1@1, "},
		{`{"topic":"orders","partition":1,"value":"none","idempotent":false,"acks":"0"}`, "none 1@-1, "},
		{`{"topic":"orders","partition":0,"value":"kept","transaction":"commit"}`, "kept 0@3, committed"},
		{`{"topic":"orders","partition":0,"value":"dropped","transaction":"abort"}`, "dropped 0@5, aborted"},
		{`{"topic":"orders","partition":7,"value":"lost"}`, "lost 7@-1topic orders has no partition 7: choose another, or any, "},
		{`{"topic":"orders","partition":0,"value":"kept","transaction":"commit"}`, "kept 0@7, committed"},
	} {
		if told := d.sends(test.body); told != test.want {
			t.Errorf("%s\ngot  %s\nwant %s", test.body, told, test.want)
		}
	}
	if told := d.sends(`{"topic":"orders","value":"anywhere"}`); !strings.HasPrefix(told, "anywhere 0@9") && !strings.HasPrefix(told, "anywhere 1@3") {
		t.Errorf("a record without a partition: %s", told)
	}
	next := d.reads("topic=orders&isolation=read_committed")
	got := map[string]bool{}
	for range 9 {
		got[next()] = true
	}
	if !got["0@2 3=order-3"] || !got["0@7 =kept"] || got["0@5 =dropped"] {
		t.Errorf("read %v", got)
	}
}

// Injected faults affect the records that the console sends. A record whose response is lost is resent, and is stored
// once with idempotence and twice without. An injected error code is reported.
func TestFaultsHitWhatThePageSends(t *testing.T) {
	d := newDesk(t)
	d.sends(`{"topic":"orders","partition":0,"value":"before"}`)
	d.breaks("lose-response api=Produce")
	if told := d.sends(`{"topic":"orders","partition":0,"value":"once"}`); told != "once 0@1, " {
		t.Errorf("with idempotence: %s", told)
	}
	d.breaks("lose-response api=Produce")
	if told := d.sends(`{"topic":"orders","partition":0,"value":"twice","idempotent":false}`); told != "twice 0@3, " {
		t.Errorf("without idempotence: %s, want the offset of the copy", told)
	}
	d.breaks("error code=MESSAGE_TOO_LARGE api=Produce")
	if told := d.sends(`{"topic":"orders","partition":0,"value":"refused"}`); !strings.Contains(told, "@-1MESSAGE_TOO_LARGE") {
		t.Errorf("a record that is refused: %s", told)
	}
}

func TestAnOpenTransactionHoldsAReader(t *testing.T) {
	d := newDesk(t)
	if told := d.sends(`{"topic":"orders","partition":0,"value":"paid","transaction":"open"}`); told != "paid 0@0, open" {
		t.Fatal(told)
	}
	if got := d.reads("topic=orders")(); got != "0@0 =paid" {
		t.Errorf("read_uncommitted gets %s", got)
	}
	committed := d.reads("topic=orders&isolation=read_committed&from=beginning")
	d.sends(`{"topic":"orders","partition":0,"value":"later"}`)
	if sent, status, text := d.post("/api/records/commit", ""); status != http.StatusOK || sent.Transaction != "committed" {
		t.Fatalf("commit: %d %s", status, text)
	}
	for _, want := range []string{"0@0 =paid", "0@1 =later"} {
		if got := committed(); got != want {
			t.Errorf("read_committed gets %s, want %s", got, want)
		}
	}
	if _, status, text := d.post("/api/records/abort", ""); status != http.StatusConflict || !strings.Contains(text, "no open transaction") {
		t.Errorf("abort without a transaction: %d %s", status, text)
	}
}

// awaitAbort waits until the markers of an aborted transaction are written.
func (d *desk) awaitAbort(txid string) {
	d.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(d.broker.Address()), kgo.Dialer(d.broker.Dial))
	if err != nil {
		d.Fatal(err)
	}
	defer client.Close()
	for state := ""; state != "CompleteAbort"; {
		described, err := kadm.NewClient(client).DescribeTransactions(d.Context(), txid)
		if err != nil {
			d.Fatal(err)
		}
		state = described[txid].State
	}
}

func TestATransactionThatTimedOutMakesRoomForAnother(t *testing.T) {
	d := newDesk(t)
	open := `{"topic":"orders","partition":0,"value":"a","transaction":"open"}`
	d.sends(open)
	if err := d.broker.ExpireTransaction(t.Context(), "page"); err != nil {
		t.Fatal(err)
	}
	d.awaitAbort("page") // until then, the partition accepts records of its producer
	if told := d.sends(open); !strings.Contains(told, "Send again to start another") {
		t.Errorf("after it has timed out: %s", told)
	}
	if told := d.sends(open); !strings.HasSuffix(told, ", open") {
		t.Errorf("the next one: %s", told)
	}
}

// The console's cached idempotent and transactional producers can still send after a broker reset, although they have
// state for the topic and the broker does not.
func TestSendingGoesOnAfterAReset(t *testing.T) {
	d := newDesk(t)
	d.sends(`{"topic":"orders","value":"a","partition":0}`)
	d.sends(`{"topic":"orders","value":"a","partition":0,"transaction":"commit"}`)
	if err := d.broker.Reset(t.Context()); err != nil {
		t.Fatal(err)
	}
	if told := d.sends(`{"topic":"orders","value":"b","partition":0}`); told != "b 0@0, " {
		t.Errorf("idempotent: %s", told)
	}
	if told := d.sends(`{"topic":"orders","value":"c","partition":0,"transaction":"commit"}`); told != "c 0@1, committed" {
		t.Errorf("in a transaction: %s", told)
	}
}

func TestAReaderEndsAtABatchThatIsTooLarge(t *testing.T) {
	d := newDesk(t)
	d.sends(`{"topic":"orders","value":"first","partition":0}`)
	client, err := kgo.NewClient(kgo.SeedBrokers(d.broker.Address()), kgo.Dialer(d.broker.Dial), kgo.ProducerBatchMaxBytes(32<<20),
		kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 17<<20)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	next := d.reads("topic=orders")
	if first, end := next(), next(); first != "0@0 =first" || !strings.Contains(end, "limit of 16 MiB") {
		t.Errorf("got %q, then %q", first, end)
	}
}

func TestAReaderWaitsForItsTopic(t *testing.T) {
	d := newDesk(t)
	next := d.reads("topic=orders")
	d.sends(`{"topic":"orders","value":"first","partition":0}`)
	if got := next(); got != "0@0 =first" {
		t.Error(got)
	}
}

func TestWhatCannotBeSentOrRead(t *testing.T) {
	d := newDesk(t)
	for _, test := range []struct {
		body, want string
	}{
		{``, "the body must be JSON"},
		{`{"topik":"orders"}`, "topik"},
		{`{"topic":"orders","value":"` + strings.Repeat("x", 64<<10) + `"}`, "at most 65536 bytes"},
		{`{}`, "topic is missing"},
		{`{"topic":"orders","count":101}`, "count must be from 1 to 100"},
		{`{"topic":"orders","count":0}`, "count must be from 1 to 100"},
		{`{"topic":"orders","partition":-2}`, "partition must be"},
		{`{"topic":"orders","acks":"2"}`, "acks must be all, 1 or 0"},
		{`{"topic":"orders","acks":"1"}`, "set idempotent to false"},
		{`{"topic":"orders","idempotent":false,"transaction":"commit"}`, "needs an idempotent producer"},
		{`{"topic":"orders","transaction":"end"}`, "transaction must be"},
	} {
		if _, status, text := d.post("/api/records", test.body); status != http.StatusBadRequest || !strings.Contains(text, test.want) {
			t.Errorf("%.80s: %d %s, want %q", test.body, status, text, test.want)
		}
	}
	if _, status, text := d.post("/api/records/end", ""); status != http.StatusNotFound || !strings.Contains(text, "/api/records/commit") {
		t.Errorf("/api/records/end: %d %s", status, text)
	}
	for query, want := range map[string]string{"": "topic is missing", "topic=orders&isolation=none": "isolation must be", "topic=orders&from=5": "from must be"} {
		response, err := http.Get(d.url + "/api/records?" + query)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(response.Body)
		if err := response.Body.Close(); err != nil {
			t.Error(err)
		}
		if err != nil || response.StatusCode != http.StatusBadRequest || !strings.Contains(string(text), want) {
			t.Errorf("%s: %s %s %v, want %q", query, response.Status, text, err, want)
		}
	}
	if told := d.sends(`{"topic":"no/topic","value":"a"}`); !strings.Contains(told, "INVALID_TOPIC_EXCEPTION") {
		t.Errorf("a name that no topic may have: %s", told)
	}
	for range 8 {
		d.reads("topic=orders")
	}
	response, err := http.Get(d.url + "/api/records?topic=orders")
	if err != nil {
		t.Fatal(err)
	}
	if err := response.Body.Close(); err != nil || response.StatusCode != http.StatusTooManyRequests {
		t.Errorf("one reader more than there may be: %s %v", response.Status, err)
	}
}

func TestOnlySoManyRequestsWait(t *testing.T) {
	d := newDesk(t)
	d.breaks("hold api=Produce times=all")
	told := make(chan int)
	for range 17 {
		go func() {
			_, status, _ := d.post("/api/records", `{"topic":"orders","value":"a"}`)
			told <- status
		}()
	}
	if status := <-told; status != http.StatusTooManyRequests {
		t.Errorf("the first to be answered has %d, want %d", status, http.StatusTooManyRequests)
	}
	if err := d.faults.End(t.Context()); err != nil {
		t.Fatal(err)
	}
	for range 16 {
		if status := <-told; status != http.StatusOK {
			t.Errorf("a request that waited has %d", status)
		}
	}
}

// closings counts clients that were closed.
type closings struct{ atomic.Int32 }

func (c *closings) OnClientClosed(*kgo.Client) { c.Add(1) }

func TestAProducerThatThePageLeftIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, closed := brokertest.Start(t, brokertest.Options{}), new(closings)
		page := console.New(console.Config{Records: []kgo.Opt{kgo.SeedBrokers(b.Address()), kgo.Dialer(b.Dial), kgo.WithHooks(closed)}})
		defer page.Close()
		for i := range int32(2) {
			if told := sendOne(page); !strings.Contains(told, fmt.Sprintf(`"offset":%d}`, i)) {
				t.Error(told)
			}
			time.Sleep(19 * time.Minute)
			if n := closed.Load(); n != i {
				t.Errorf("%d producers are closed after 19 minutes, want %d", n, i)
			}
			time.Sleep(2 * time.Minute)
			if n := closed.Load(); n != i+1 {
				t.Errorf("%d producers are closed after 21 minutes, want %d", n, i+1)
			}
		}
	})
}

// sendOne posts a record directly to the handler, and returns the response body.
func sendOne(page http.Handler) string {
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodPost, "/api/records", strings.NewReader(`{"topic":"orders","value":"a"}`))
	r.Host = "localhost"
	page.ServeHTTP(w, r)
	return w.Body.String()
}

// If no broker acknowledges a record within two minutes, the console's POST /api/records reports a timeout. The next
// record is sent successfully once the fault has ended.
func TestAProducerGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := brokertest.Start(t, brokertest.Options{})
		faults := new(fault.Set)
		between, err := proxy.Open(proxy.Config{Upstream: []string{b.Address()}, Listen: "127.0.0.1:19092", Faults: faults, Listener: b.Network.Listen, Dial: b.Dial})
		if err != nil {
			t.Fatal(err)
		}
		page := console.New(console.Config{Records: []kgo.Opt{kgo.SeedBrokers(between.Address()), kgo.Dialer(b.Dial)}})
		d := &desk{T: t, broker: b, faults: faults}
		if told := sendOne(page); !strings.Contains(told, `"offset":0}`) {
			t.Error(told)
		}
		d.breaks("drop api=Produce times=all")
		began := time.Now()
		if told := sendOne(page); !strings.Contains(told, "no response arrived in time") || time.Since(began) != 2*time.Minute {
			t.Errorf("after %v: %s", time.Since(began), told)
		}
		if err := faults.End(t.Context()); err != nil {
			t.Fatal(err)
		}
		if told := sendOne(page); !strings.Contains(told, `"offset":1}`) {
			t.Error(told)
		}
		page.Close()
		if err := between.Close(); err != nil {
			t.Error(err)
		}
	})
}

// Two consumers that the console starts in one group each get two of a new topic's four partitions.
func TestReadersOfAGroupShareATopic(t *testing.T) {
	d := newDesk(t)
	for range 2 { // the second request finds that the topic exists
		if _, status, text := d.post("/api/topics", `{"topic":"shared","partitions":4}`); status != http.StatusNoContent {
			t.Fatalf("create: %d %s", status, text)
		}
	}
	first := d.reads("topic=shared&group=team&client=one")
	d.reads("topic=shared&group=team&client=two")
	shares := func() string {
		for {
			response, err := http.Get(d.url + "/api/state")
			if err != nil {
				t.Fatal(err)
			}
			var state console.State
			if err := errors.Join(json.NewDecoder(response.Body).Decode(&state), response.Body.Close()); err != nil {
				t.Fatal(err)
			}
			for _, g := range state.Groups {
				if len(g.Members) == 2 && len(g.Members[0].Assignment) == 2 && len(g.Members[1].Assignment) == 2 {
					return g.Members[0].ClientID + g.Members[1].ClientID
				}
			}
		}
	}
	if got := shares(); got != "onetwo" && got != "twoone" {
		t.Errorf("the members are %s", got)
	}
	for partition := range 4 {
		d.sends(fmt.Sprintf(`{"topic":"shared","partition":%d,"value":"a"}`, partition))
	}
	if one, two := first(), first(); one == two {
		t.Errorf("the first reader got %s twice", one)
	}
}

func TestTopicsThatCannotBeCreated(t *testing.T) {
	d := newDesk(t)
	for body, want := range map[string]string{
		`{}`:                                  "name a topic",
		`{"topic":"a","partitions":101}`:      "1 to 100 partitions",
		`{"name":"a"}`:                        "the body must be JSON",
		`{"topic":"no/topic","partitions":1}`: "INVALID_TOPIC_EXCEPTION",
	} {
		if _, status, text := d.post("/api/topics", body); status < 400 || status >= 500 || !strings.Contains(text, want) {
			t.Errorf("%s: %d %s, want %q", body, status, text, want)
		}
	}
}
