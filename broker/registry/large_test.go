package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/protocol/record"
)

// repeated joins copies of a text, in which N stands for the number of the copy, until they have about the given size in bytes.
func repeated(text string, size int) string {
	if !strings.Contains(text, "N") {
		return strings.Repeat(text, size/len(text))
	}
	var all strings.Builder
	for i := 0; all.Len() < size-2*len(text); i++ {
		all.WriteString(strings.ReplaceAll(text, "N", fmt.Sprint(i)))
	}
	return all.String()
}

// largeBodies returns, by name, schema registry request bodies that are close to the size limits and need much memory
// for their size.
func largeBodies(t *testing.T) map[string]string {
	const size = maxBody - 1000
	return map[string]string{
		"references": `{"schema":"\"int\"","references":[` + repeated(`{},`, size) + `{}]}`,
		"metadata":   `{"schema":"\"int\"","metadata":{"tags":{` + repeated(`"N":[""],`, size) + `"":[]}}}`,
		"settings":   `{"defaultMetadata":{"sensitive":[` + repeated(`"",`, size/2) + `""]},` + repeated(`"N":0,`, size/2) + `"":0}`,
		"values":     bodyOf(t, `json {"allOf":[`+repeated(`{},`, size)+`{}]}`),
		"objects":    bodyOf(t, `json {"allOf":[`+strings.Repeat(`{"minProperties":1,"minItems":1,"minLength":1},`, 24_000)+`{}]}`),
		"patterns":   bodyOf(t, `json {"patternProperties":{`+repeated(`"N`+strings.Repeat(`\\pL{999}`, 2000)+`":{},`, size/2)+`"":{}}}`),
	}
}

// A discarder is a ResponseWriter that counts the bytes of the body. If until is set, it blocks writes until that
// channel is closed.
type discarder struct {
	httptest.ResponseRecorder
	size  int
	until chan struct{}
}

func (d *discarder) Write(part []byte) (int, error) {
	if d.until != nil {
		<-d.until
	}
	d.size += len(part)
	return len(part), nil
}

// addressOf returns a route's path with its placeholders filled in.
func addressOf(to route) string {
	return "/" + strings.NewReplacer("{subject}", "a", "{version}", "1", "{id}", "1", "{", "", "}", "").Replace(to.path)
}

// The process stays below 300 MiB, and no response is a server error, when each schema registry route gets concurrent
// requests with the largest body and with bodies that are expensive to decode.
func TestMemoryOfAllRoutes(t *testing.T) {
	const limit = 300 << 20
	bodies, concurrent := largeBodies(t), slots+2
	if testing.Short() {
		bodies, concurrent = map[string]string{"references": bodies["references"]}, 2
	}
	padded := `{"schema":"` + strings.Repeat("a", maxBody-13) + `"}`
	var memory runtime.MemStats
	register := slices.IndexFunc(routes, func(r route) bool { return r.method == http.MethodPost && r.path == "subjects/{subject}/versions" })
	for _, to := range sweep.Slice(register, routes) {
		w := newWorld(t)
		w.run(`POST /subjects/a/versions json {"properties":{"a":{}},"additionalProperties":false}`)
		send := func(body string) {
			response := new(discarder)
			w.registry.ServeHTTP(response, httptest.NewRequest(to.method, addressOf(to), strings.NewReader(body)))
			if response.Code >= http.StatusInternalServerError {
				t.Errorf("%s %s: status %d", to.method, to.path, response.Code)
			}
		}
		var requests sync.WaitGroup
		for range concurrent {
			requests.Go(func() { send(padded) })
		}
		for _, body := range bodies {
			requests.Go(func() { send(body) })
		}
		requests.Wait()
		runtime.ReadMemStats(&memory)
		if memory.Sys > limit { // it never shrinks
			t.Fatalf("after %s %s, the process has taken %d MB", to.method, to.path, memory.Sys>>20)
		}
	}
	t.Logf("the process has taken %d MB", memory.Sys>>20)
}

// The registry stores and compares, or rejects, large Avro and Protobuf schemas that are expensive for their size,
// within 300 MiB and without a server error.
func TestMemoryOfLargeSchemas(t *testing.T) {
	if testing.Short() {
		t.Skip("parses megabytes of schemas")
	}
	for name, shape := range map[string][3]string{
		"Avro values":       {`avro {"type":"int","x":[`, `0,`, `0]}`},
		"Avro fields":       {`avro {"type":"record","name":"R","fields":[`, `{"name":"fN","type":"int"},`, `{"name":"z","type":"int"}]}`},
		"Protobuf messages": {`protobuf syntax="proto3";`, `message MN{}`, ``},
		"Protobuf options":  {`protobuf syntax="proto3"; option (o)={a:[`, `0,`, `0]}; message M{}`},
		"Protobuf values":   {`protobuf syntax="proto3"; enum E{`, `VN=N;`, `}`},
	} {
		for _, size := range []int{maxStored * 7 / 10, maxBody * 8 / 10} {
			w := newWorld(t)
			w.run("POST /subjects/a/versions " + shape[0] + repeated(shape[1], maxStored*7/10) + shape[2])
			got := w.run("POST /compatibility/subjects/a/versions " + shape[0] + repeated(shape[1], size-100) + shape[2])
			var memory runtime.MemStats
			if runtime.ReadMemStats(&memory); memory.Sys > 300<<20 || strings.HasPrefix(got, "5") {
				t.Fatalf("%s, %d bytes: the process has taken %d MB, and the response is %.200s", name, size, memory.Sys>>20, got)
			}
			t.Logf("%s, %d bytes: %d MB, %.90s", name, size, memory.Sys>>20, got)
		}
	}
}

// A heapWatcher is a ResponseWriter that records the peak live heap while a body is written.
type heapWatcher struct {
	discarder
	writes int
	peak   uint64
}

func (h *heapWatcher) Write(part []byte) (int, error) {
	if h.writes%100 == 0 {
		runtime.GC()
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		h.peak = max(h.peak, memory.HeapAlloc)
	}
	h.writes++
	return h.discarder.Write(part)
}

func TestTheListOfSchemasIsStreamed(t *testing.T) {
	w := newWorld(t)
	w.run(`POST /subjects/a/versions json {"title":"` + strings.Repeat("a", maxStored-1000) + `"}`)
	for i := range 100 {
		w.registry.view.subjects[fmt.Sprint(i)] = w.registry.view.subjects["a"]
	}
	response := new(heapWatcher)
	w.registry.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/schemas", nil))
	if response.size < 100e6 || response.peak > 50e6 {
		t.Errorf("a response of %d bytes took %d bytes of memory", response.size, response.peak)
	}
}

// While slow readers hold all slots of the registry's semaphore for large requests, small requests succeed, and further
// large ones wait until a slot is free or they time out.
func TestSlowClientsHoldOnlyTheSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.run(`POST /subjects/a/versions json {"title":"` + strings.Repeat("a", maxSmall) + `"}`)
		resume := make(chan struct{})
		for range slots {
			go w.registry.ServeHTTP(&discarder{until: resume}, httptest.NewRequest(http.MethodGet, "/schemas/ids/1", nil))
		}
		synctest.Wait()
		if got := w.run("GET /subjects"); got != `200 ["a"]` {
			t.Errorf("a small request gets %s", got)
		}
		if got := w.run("GET /schemas/ids/1"); !strings.Contains(got, "busy with 8 other large requests") {
			t.Errorf("a large response: %.200s", got)
		}
		body := strings.NewReader(strings.Repeat(" ", 10*maxSmall) + `{}`)
		response := httptest.NewRecorder()
		var waiting sync.WaitGroup
		waiting.Go(func() {
			w.registry.ServeHTTP(response, httptest.NewRequest(http.MethodPut, "/config", io.NopCloser(body)))
		})
		synctest.Wait()
		if body.Len() < 8*maxSmall {
			t.Errorf("without a slot, the registry has read all but %d bytes", body.Len())
		}
		close(resume)
		waiting.Wait()
		if response.Code != http.StatusOK {
			t.Errorf("with a free slot: %d %s", response.Code, response.Body)
		}
	})
}

// An endingContext reports that it is canceled after a given number of checks.
type endingContext struct {
	context.Context
	left int
}

func (c *endingContext) Err() error {
	c.left--
	if c.left < 0 {
		return context.Canceled
	}
	return nil
}

// A request that searches all versions of a subject stops when its client has gone, and leaves no wrong result behind.
func TestWorkEndsWithItsClient(t *testing.T) {
	const versions = 50
	w := newWorld(t)
	w.run(`PUT /config {"compatibility":"FULL_TRANSITIVE"}`)
	for i := range versions {
		w.run(fmt.Sprintf(`POST /subjects/a/versions avro {"type":"int","a":%d,"b":0}`, i))
	}
	oldest := bodyOf(t, `avro {"type":"int","b":0,"a":0}`)
	for _, path := range []string{"/subjects/a", "/subjects/a/versions", "/compatibility/subjects/a/versions"} {
		w.restart()
		w.run("GET /subjects")
		to, requested, err := find(http.MethodPost, httptest.NewRequest(http.MethodPost, path, nil).URL)
		if err != nil {
			t.Fatal(err)
		}
		requested.body = []byte(oldest)
		ctx := &endingContext{Context: t.Context(), left: 10}
		_, records, err := w.registry.view.decide(ctx, to, requested)
		if err == nil || len(records) > 0 || ctx.left < -10 {
			t.Errorf("%s: error %v and %d records, %d steps after the client had gone", path, err, len(records), -ctx.left)
		}
		for i := range versions {
			got := w.run(fmt.Sprintf(`POST /subjects/a avro {"type":"int","b":0,"a":%d}`, i))
			if !strings.Contains(got, fmt.Sprintf(`"version":%d,`, i+1)) {
				t.Fatalf("after %s, the lookup of version %d gets %s", path, i+1, got)
			}
		}
	}
}

// loadSubjects loads count subjects that share one schema into an empty registry state. It fails the test unless all
// are present and the schema id resolves to the first subject.
func loadSubjects(t testing.TB, count int) {
	v := newView([16]byte{})
	for i := range count {
		one, err := putVersion(&version{Subject: fmt.Sprint(i), Version: 1, ID: 1, Text: `"string"`}).encode()
		if err == nil {
			err = v.apply(record.Record{Key: one.Key, Value: one.Value})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if found := v.byID(defaultContext, 1); found.Subject != "0" || len(v.subjects) != count {
		t.Fatalf("%d subjects; the id belongs to %+v", len(v.subjects), found)
	}
}

// The cost of loading subjects into the registry grows about linearly: 8,000 allocate at most six times as much as
// 2,000. Allocated bytes stand for time here, because they do not depend on the load of the machine.
func TestLoadingGrowsInProportion(t *testing.T) {
	allocated := func(count int) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		start := time.Now()
		loadSubjects(t, count)
		t.Logf("%d subjects took %v", count, time.Since(start))
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(2000), allocated(8000); many > 6*few {
		t.Errorf("2,000 subjects allocate %d bytes, and 8,000 allocate %d", few, many)
	}
}

// The registry rejects a JSON Schema with an invalid pattern or keyword type as a new one, but still serves it, finds
// it and accepts later versions if it is already stored.
func TestStoredMistakesStayReadable(t *testing.T) {
	for _, text := range []string{`{"pattern":"("}`, `{"minLength":"1"}`} {
		w := newWorld(t)
		if got := w.run("POST /subjects/a/versions json " + text); !strings.HasPrefix(got, "422") {
			t.Errorf("%s as a new schema: %s", text, got)
		}
		quoted, err := json.Marshal(text)
		if err != nil {
			t.Fatal(err)
		}
		w.run(`store {"keytype":"SCHEMA","subject":"a","version":1,"magic":1} {"id":1,"schemaType":"JSON","schema":` + string(quoted) + `}`)
		for _, command := range []string{
			"GET /schemas/ids/1?format=any", "POST /subjects/a json " + text, "POST /subjects/a/versions json " + text,
			"POST /subjects/a/versions json {}",
		} {
			if got := w.run(command); !strings.HasPrefix(got, "200") {
				t.Errorf("%s: %s", command, got)
			}
		}
	}
}
