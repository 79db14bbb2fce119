package console_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/console"
)

// findPage returns a web console server for a new broker whose topic "t" has 50 batches of one record.
func findPage(t *testing.T) *console.Server {
	b := brokertest.Start(t, brokertest.Options{})
	reach := []kgo.Opt{kgo.SeedBrokers(b.Address()), kgo.Dialer(b.Dial)}
	client, err := kgo.NewClient(reach...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	for range 50 {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	page := console.New(console.Config{Client: reach})
	t.Cleanup(page.Close)
	return page
}

func TestFindRejectsWhatItCannotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		page := findPage(t)
		for _, c := range []struct {
			target string
			status int
			says   string
		}{
			{"find?query=v", 400, "unknown parameter"}, {"find?q=a;b", 400, "semicolon"}, {"find?limit=0", 400, "from 1 to 10000"},
			{"find?at_offset=1", 400, "requires one topic"}, {"find?cursor=x", 400, "cursor"}, {"find?follow=1", 400, "true or false"},
			{"find?topic=", 400, "empty"}, {"find?topic=u", 404, "does not exist"}, {"find?topic=t&partition=1", 404, "no partition 1"},
			{"find?topic=t&topic=t&partition=0", 200, `"matches":50`}, {"find?topic=t&limit=1", 200, `"complete":false`},
			{"record?topic=t", 400, "required"}, {"record?topic=t&partition=0&offset=50", 404, "ends before"},
			{"record?topic=t&partition=0&offset=49", 200, `"base64":"dg=="`},
		} {
			w := httptest.NewRecorder()
			page.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/api/"+c.target, nil))
			if w.Code != c.status || !strings.Contains(w.Body.String(), c.says) {
				t.Errorf("%s: %d %.300s", c.target, w.Code, w.Body)
			}
		}
	})
}

// A leaving is a client that closes its connection when the first event arrives.
type leaving struct {
	*httptest.ResponseRecorder
	leave context.CancelFunc
}

func (l leaving) Write(b []byte) (int, error) {
	l.leave()
	return l.ResponseRecorder.Write(b)
}

func TestFindEndsWhenItsClientHasGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		page := findPage(t)
		for range 70 { // more than may be open at a time
			ctx, leave := context.WithCancel(t.Context())
			w := leaving{httptest.NewRecorder(), leave}
			page.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/api/find?q=v&follow=true", nil))
			if got := w.Body.String(); w.Code != http.StatusOK || strings.Count(got, "data:") != 1 {
				t.Fatalf("%d %s", w.Code, got)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		w := httptest.NewRecorder()
		page.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/api/find?q=none&follow=true", nil))
		if got := w.Body.String(); ctx.Err() == nil || strings.Count(got, "data:") != 1 {
			t.Errorf("a client that follows an idle topic got %s", got)
		}
	})
}
