package console_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/sharegroup"
	"github.com/oncelog/oncelog/internal/sharegroup/sharetest"
	"github.com/oncelog/oncelog/testkit/console"
)

// shared returns one line with the state, start offset, lag and delivered record ranges of a share group in s, or "no such group".
func shared(t *testing.T, s *console.State, group string) string {
	t.Helper()
	for _, g := range s.Groups {
		if g.ID != group || len(g.Offsets) != 1 {
			continue
		}
		o, clients := g.Offsets[0], map[string]string{}
		for _, m := range g.Members {
			clients[m.ID] = m.ClientID
		}
		text := fmt.Sprintf("%s %s: from %d, lag %d", g.Type, g.State, o.Committed, o.Lag)
		if o.Records == nil {
			return text + ", unknown"
		}
		for _, r := range o.Records {
			text += fmt.Sprintf(", %d-%d %s x%d", r.First, r.Last, r.State, r.Deliveries)
			if r.Member != "" {
				text += fmt.Sprintf(" %s for %v", clients[r.Member], time.Until(time.UnixMilli(r.UntilMs)).Round(time.Second))
			}
		}
		return text + strings.Repeat(" and more", o.More)
	}
	return "no such group"
}

// slowPolls is a franz-go hook that delays the end of each poll, as a busy machine can. It needs virtual time.
type slowPolls struct{}

func (slowPolls) OnFetchRecordUnbuffered(*kgo.Record, bool) { synctest.Wait() }

// The console's /api/state shows the delivery state of each record of a share group, as long as the group has members.
func TestTheRecordsOfAShareGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		if err := r.broker.EnsureTopic(t.Context(), "orders", 1); err != nil {
			t.Fatal(err)
		}
		writer, err := kgo.NewClient(r.client(kgo.DefaultProduceTopic("orders"))...)
		if err != nil {
			t.Fatal(err)
		}
		defer writer.Close()
		if err := sharegroup.Configure(t.Context(), writer, "billing", map[string]string{sharegroup.OffsetReset: "earliest"}); err != nil {
			t.Fatal(err)
		}
		for range 6 {
			if err := writer.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		worker, err := kgo.NewClient(r.client(
			kgo.ClientID("worker"), kgo.ShareGroup("billing"), kgo.ConsumeTopics("orders"), kgo.ShareMaxRecords(4), kgo.ShareMaxRecordsStrict(),
			sharetest.NoPrefetch(t), kgo.WithHooks(slowPolls{}),
		)...)
		if err != nil {
			t.Fatal(err)
		}
		got := worker.PollRecords(t.Context(), 4).Records()
		if len(got) != 4 {
			t.Fatalf("the worker got %d records", len(got))
		}
		check := func(want string) {
			t.Helper()
			s := r.state()
			if told := shared(t, &s, "billing"); told != want {
				t.Errorf("got\n%s, want\n%s", told, want)
			}
		}
		check("share Stable: from 0, lag 6, 0-3 acquired x1 worker for 29s")
		got[0].Ack(kgo.AckAccept)
		got[1].Ack(kgo.AckRelease)
		got[2].Ack(kgo.AckReject)
		if err := worker.FlushAcks(t.Context()); err != nil {
			t.Fatal(err)
		}
		check("share Stable: from 1, lag 4, 1-1 available x1, 2-2 archived x1, 3-3 acquired x1 worker for 28s")
		left, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := worker.LeaveGroupContext(left); err != nil {
			t.Fatal(err)
		}
		worker.Close()
		check("share Empty: from 1, lag 4, unknown")
	})
}

// The stored start offset of a share group lags behind its acknowledgements, but the console's does not.
func TestAShareGroupStartsAfterItsFinishedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		succeed(t, r.broker.EnsureTopic(t.Context(), "orders", 1))
		writer := connect(t, r.client()...)
		succeed(t, sharegroup.Configure(t.Context(), writer, "billing", map[string]string{sharegroup.OffsetReset: "earliest"}))
		writeTo(t, writer, 0, 4)
		worker := connect(t, r.client(kgo.ShareGroup("billing"), kgo.ConsumeTopics("orders"))...)
		for accepted := 0; accepted < 4; {
			for _, record := range worker.PollFetches(t.Context()).Records() {
				record.Ack(kgo.AckAccept)
				accepted++
			}
		}
		succeed(t, worker.FlushAcks(t.Context()))
		worker.Close()
		if offsets := fetchJSON[console.GroupOverview](t, r.page, "/api/group?name=billing").Offsets; offsets[0].Committed != 4 {
			t.Errorf("the offsets are %+v, want the start offset 4", offsets)
		}
	})
}

// A share group member that the console runs acquires, accepts, releases and rejects records on HTTP commands. Invalid
// commands, such as an accept after the lock has expired, get an error status.
func TestAWorkerIsDriven(t *testing.T) {
	d := newDesk(t)
	if told := d.sends(`{"topic":"queue","partition":0,"value":"a"}`); told != "a 0@0, " {
		t.Fatal(told)
	}
	next := d.reads("topic=queue&share=team&client=slow&lock=15s&deliveries=3")
	number := next()
	do := func(what string, wanted int, words string) {
		t.Helper()
		if _, status, text := d.post("/api/records/workers/"+number+"/"+what, ""); status != wanted || !strings.Contains(text, words) {
			t.Errorf("%s: %d %s, want %d and %q", what, status, text, wanted, words)
		}
	}
	take := func(want string) {
		t.Helper()
		do("take", http.StatusNoContent, "")
		if got := next(); got != want {
			t.Errorf("the worker took %s, want %s", got, want)
		}
	}
	do("accept", http.StatusConflict, "has no record")
	take("0@0 =a x1")
	if err := d.broker.PassTime(t.Context(), 16*time.Second); err != nil {
		t.Fatal(err)
	}
	do("accept", http.StatusConflict, "too late")
	take("0@0 =a x2")
	take("0@0 =a x3") // it releases the record that it held
	do("reject", http.StatusNoContent, "")
	do("take", http.StatusNoContent, "")
	do("take", http.StatusConflict, "waits")
	do("dance", http.StatusNotFound, "release or reject")
	if _, status, text := d.post("/api/records/workers/99/take", ""); status != http.StatusNotFound {
		t.Errorf("a worker that is not there: %d %s", status, text)
	}
}

func TestAShareGroupThatCannotBe(t *testing.T) {
	d := newDesk(t)
	for query, want := range map[string]int{
		"topic=queue&share=team&lock=soon": http.StatusBadRequest,
		"topic=queue&share=team&lock=1s":   http.StatusConflict, // less than the broker allows
		"share=team":                       http.StatusBadRequest,
	} {
		response, err := http.Get(d.url + "/api/records?" + query)
		if err != nil {
			t.Fatal(err)
		}
		if err := response.Body.Close(); err != nil || response.StatusCode != want {
			t.Errorf("%s: %s, %v, want %d", query, response.Status, err, want)
		}
	}
}
