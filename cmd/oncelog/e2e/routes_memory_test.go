package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var plainTopicMB = flag.Int("plain-mb", 100, "size of the uncompressed topic of TestRoutesHaveBoundedMemory, in MB")

const (
	routeMemoryLimit = 300 << 20
	routeCallers     = 16 // concurrent requests
)

var namesLimit = regexp.MustCompile(`more than|at most|limit`)

// A heavyCall is a request that makes a route do as much as it allows. TOPIC stands for each of the large topics.
type heavyCall struct{ target, body string }

// heavyCalls returns the most memory-intensive requests for each HTTP route of docs/openapi.json, keyed by method and
// path. A route without any reads no records and takes no count. The test also sends every route a body of 80 MB.
func heavyCalls() map[string][]heavyCall {
	return map[string][]heavyCall{
		"GET /api/wait/records": {
			{target: "/api/wait/records?topic=TOPIC&count=1"}, {target: "/api/wait/records?topic=TOPIC"},
			{target: "/api/wait/records?topic=TOPIC&count=500"}, {target: "/api/wait/records?topic=TOPIC&count=1000000&timeout=1s"},
		},
		"GET /api/wait/group": {{target: "/api/wait/group?group=g&topic=TOPIC&timeout=1s"}},
		"GET /api/wait/idle":  {{target: "/api/wait/idle?timeout=1s"}},
		"GET /api/records":    {{target: "/api/records?topic=TOPIC"}, {target: "/api/records?topic=TOPIC&group=g&isolation=read_committed"}},
		"GET /api/overview":   {{target: "/api/overview"}},
		"GET /api/topic":      {{target: "/api/topic?name=TOPIC"}},
		"GET /api/history":    {{target: "/api/history?topic=TOPIC&partition=0&offset=5"}},
		"POST /api/clear":     nil,
		"GET /api/group":      nil,
		"GET /api/subject":    nil,
		"GET /api/state":      {{target: "/api/state"}},
		"GET /api/batches":    {{target: "/api/batches?topic=TOPIC&partition=0&before=1000"}},
		"GET /api/events":     {{target: "/api/events?follow=false"}},
		"GET /api/why":        {{target: "/api/why?" + questions(500, 1)}, {target: "/api/why?" + questions(500, 1001)}},
		"GET /api/problems":   {{target: "/api/problems"}},
		"POST /api/records":   {{"/api/records", `{"topic": "TOPIC", "count": 100, "value": "` + strings.Repeat("x", 65_000) + `"}`}},
		"POST /api/topics":    {{"/api/topics", `{"topic": "wide", "partitions": 100}`}},
		"POST /api/send":      {{"/api/send", strings.Repeat(`{"topic":"t","value":""}`+"\n", 2_500_000)}},
		"POST /api/reset":     {{"/api/reset", strings.Repeat(`{"topic":"t","value":""}`+"\n", 2_500_000)}},

		"GET /api/find": {
			{target: "/api/find?topic=TOPIC&limit=10000&follow=true"}, {target: "/api/find?topic=TOPIC&q=xx&limit=10000"},
			{target: "/api/find?q=id%3Dmissing"},
		},
		"GET /api/record": {{target: "/api/record?topic=TOPIC&partition=0&offset=5"}},

		"POST /api/record": {
			{"/api/record", `{"topic": "TOPIC", "value": {"text": "` + strings.Repeat("x", 1_000_000) + `"}}`},
			{"/api/record", `{"topic": "TOPIC", "headers": [` + strings.Repeat("{},", 1_390_000) + `{}]}`},
		},
		"POST /api/fixture":       {{"/api/fixture", `{"records": [` + places(5000) + `]}`}},
		"POST /api/group/offsets": {{"/api/group/offsets", `{"group": "moved", "topics": ["TOPIC"], "to": "@1"}`}},
		"DELETE /api/topic":       nil, "DELETE /api/topic/records": nil,

		"POST /api/rounds":   {{"/api/rounds", `{"skip": [` + strings.Repeat(`"",`, 340_000) + `""]}`}},
		"POST /api/services": {{"/api/services", `{"name": "` + strings.Repeat("x", 1_000_000) + `"}`}},
		"GET /api/services":  nil, "PUT /api/services/{id}": nil, "DELETE /api/services/{id}": nil,
		"POST /api/rounds/{id}": nil, "DELETE /api/rounds/{id}": nil,

		"GET /api/wait/unread": nil, "GET /api/wait/transaction": nil, "GET /api/wait/hit": nil,
		"GET /api/clock": nil, "POST /api/clock": nil, "POST /api/records/{end}": nil,
		"POST /api/records/workers/{worker}/{do}": nil, "GET /api/faults": nil, "POST /api/faults": nil, "GET /api/faults/{id}/hits": nil,
		"POST /api/faults/{id}/next": nil, "DELETE /api/faults/{id}": nil, "DELETE /api/faults": nil, "GET /api/hits": nil,
		"POST /api/faults/{id}/end": nil,
		"GET /api/monitor":          nil, "GET /api/cluster": nil, "POST /api/cluster": nil, "GET /api/demos": nil, "POST /api/demos/{name}": nil,
		"POST /api/demos/{name}/next": nil, "POST /api/demos/{name}/stop": nil, "DELETE /api/demos/topics": nil,
		"GET /api/demos/topics": nil, "PUT /api/demos/topics": nil,
	}
}

// questions returns a query for /api/why about n records that are step offsets apart.
func questions(n, step int) string {
	var query []string
	for i := range n {
		query = append(query, fmt.Sprintf("about=TOPIC:0@%d", i*step))
	}
	return strings.Join(query, "&")
}

// places returns the positions of the first n records in partition 0 of TOPIC, as comma-separated JSON objects for /api/fixture.
func places(n int) string {
	var list []string
	for i := range n {
		list = append(list, fmt.Sprintf(`{"topic": "TOPIC", "partition": 0, "offset": %d}`, i))
	}
	return strings.Join(list, ",")
}

// describedRoutes returns the routes of docs/openapi.json as "METHOD path". The clear and the reset come last, because
// they delete the records.
func describedRoutes(t *testing.T) (routes []string) {
	text, err := os.ReadFile("../../../docs/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	var api struct{ Paths map[string]map[string]any }
	if err := json.Unmarshal(text, &api); err != nil {
		t.Fatal(err)
	}
	for _, path := range slices.Sorted(maps.Keys(api.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(api.Paths[path])) {
			routes = append(routes, strings.ToUpper(method)+" "+path)
		}
	}
	last := []string{"POST /api/clear", "POST /api/reset"}
	return append(slices.DeleteFunc(routes, func(route string) bool { return slices.Contains(last, route) }), last...)
}

// No route of the HTTP API takes the broker past 300 MB with 16 concurrent callers. One topic holds 1 GB in a few
// compressed megabytes. Each route gets an oversized body and its largest counts.
func TestRoutesHaveBoundedMemory(t *testing.T) {
	long(t)
	if raceDetector() {
		t.Skip("the race detector multiplies the memory")
	}
	// With a limit, the peak does not depend on the collector's pace. It is soft, so a route that keeps too much alive still fails.
	t.Setenv("GOMEMLIMIT", cmp.Or(os.Getenv("GOMEMLIMIT"), "150MiB"))
	dev := []string{"dev", "--port", "0", "--console-port", "0", "--faults", "--log-dirs", t.TempDir()}
	p := start(t, append(dev, "--topic", "packed:4", "--topic", "plain:4")...)
	fillTopic(t, p, "packed", 1000, kgo.ZstdCompression())
	fillTopic(t, p, "plain", *plainTopicMB, kgo.NoCompression())
	heavy := heavyCalls()
	oversized := `{"topic": "` + strings.Repeat("x", 80<<20) + `"}`
	for _, route := range describedRoutes(t) {
		calls, ok := heavy[route]
		if !ok {
			t.Errorf("%s has no entry in heavyCalls", route)
		}
		method, path, _ := strings.Cut(route, " ")
		p.end() // each route starts without the garbage of the last
		p = start(t, dev...)
		if strings.HasPrefix(path, "/api/wait/") { // the wait until idle needs no other parameter
			path += "?timeout=1s"
		}
		callRoute(t, p, method, heavyCall{path, oversized}, false)
		for _, call := range calls {
			for _, topic := range []string{"packed", "plain"} {
				callRoute(t, p, method, heavyCall{strings.ReplaceAll(call.target, "TOPIC", topic), strings.ReplaceAll(call.body, "TOPIC", topic)}, true)
			}
		}
		peak := peakOf(t, p)
		t.Logf("%4d MB %s", peak>>20, route)
		if peak > routeMemoryLimit {
			t.Errorf("%s takes the broker to %d MB", route, peak>>20)
		}
	}
}

// fillTopic writes records of 100 kB to all four partitions of a topic.
func fillTopic(t *testing.T, p *process, topic string, megabytes int, codec kgo.CompressionCodec) {
	client, err := kgo.NewClient(kgo.SeedBrokers(p.Bootstrap), kgo.ProducerBatchCompression(codec),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	value := []byte(strings.Repeat("x", 100_000))
	for i := range megabytes / 10 {
		var records []*kgo.Record
		for range 100 {
			records = append(records, &kgo.Record{Topic: topic, Partition: int32(i % 4), Value: value})
		}
		if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// callRoute sends routeCallers concurrent copies of an HTTP request to the console page, and reads the responses for up
// to two seconds. The broker may reject the request, and close the connection before the body has arrived. If valid is
// true, it asserts that any status from 400 to 405 is due to a limit.
func callRoute(t *testing.T, p *process, method string, call heavyCall, valid bool) {
	limit := 2 * time.Second
	if !valid {
		limit = 300 * time.Millisecond // a stream does not end by itself
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	var callers sync.WaitGroup
	for range routeCallers {
		callers.Go(func() {
			request, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(p.Console, "/")+call.target, strings.NewReader(call.body))
			if err != nil {
				t.Error(err)
				return
			}
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				return // peakOf fails if the broker has ended
			}
			defer response.Body.Close()
			said, _ := io.ReadAll(io.LimitReader(response.Body, 200)) // a stream ends with ctx
			if code := response.StatusCode; valid && code >= 400 && code < 406 && !namesLimit.Match(said) {
				t.Errorf("%s %.60s: %s, %s", method, call.target, response.Status, said)
			}
			_, _ = io.Copy(io.Discard, response.Body) // likewise
		})
	}
	callers.Wait()
}
