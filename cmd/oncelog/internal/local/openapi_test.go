package local_test

import (
	"bytes"
	"flag"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/changes"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo/web"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/testkit/fixture"
	"github.com/oncelog/oncelog/testkit/service"
)

var golden = flag.Bool("golden", false, "rewrite the golden files")

const (
	description = "../../../../docs/openapi.json"
	stream      = "text/event-stream"
	text        = "text/plain"
)

// An operation describes one method and path of the HTTP API.
type operation struct {
	route   string // a pattern in the syntax of net/http
	summary string
	query   string // parameter names; * marks required ones
	body    any    // a value of the request type, a media type as a string, or nil for no body
	answer  any    // likewise
	try     string // the target of a request that the test sends; "" for none
	send    string // its body
}

// operations lists all operations of the API. The requests are sent in this order.
var operations = []operation{
	{"POST /api/reset", "Deletes all topics, groups, transactions and faults, and then starts from a fixture, if there is one.",
		"fixture keep_times", text, nil, "/api/reset", `{"topic": "orders", "value": "one"} {"group": "billing", "topic": "orders"}`},
	{"POST /api/clear", "Deletes the records of all topics, and keeps topics, schemas, groups, producers and faults.",
		"", nil, nil, "", ""},
	{"POST /api/send", "Appends records in the form of a fixture, and waits for their acknowledgment. " +
		"Fault rules for requests do not apply to these writes.",
		"", text, nil, "/api/send", `{"topic": "payments", "value": "one"}`},
	{"GET /api/wait/idle", "Waits until the service under test has done all its work.", "timeout", nil, nil, "", ""},
	{"GET /api/wait/records", "Waits until a topic has a number of committed records, and returns all that are there.",
		"topic* count timeout", nil, []fixture.Record{}, "/api/wait/records?topic=orders&count=1", ""},
	{"GET /api/wait/unread", "Gives a note if a topic has got committed records since it was last read to its end, or waited for.",
		"topic timeout", nil, nil, "/api/wait/unread?topic=orders", ""},
	{"GET /api/wait/group", "Waits until a group has read topics, or has a number of members.",
		"group* topic members timeout", nil, nil, "/api/wait/group?group=billing&members=0", ""},
	{"GET /api/wait/hit", "Waits until the active fault rule with this text has hit.", "rule* timeout", nil, nil, "", ""},
	{"GET /api/wait/transaction", "Waits until the newest transaction of a transactional id has ended.",
		"id* timeout", nil, await.Ended{}, "", ""},
	{"POST /api/rounds", "Begins to take the service through each fault, and returns the first step of the test.",
		"", service.Options{}, service.Instruction{}, "", ""},
	{"POST /api/rounds/{id}", "Takes the result of the test's last step, waits for the service, and returns the next step.",
		"", service.Outcome{}, service.Instruction{}, "", ""},
	{"DELETE /api/rounds/{id}", "Ends the rounds early, and removes their fault rules.", "", nil, nil, "/api/rounds/none", ""},
	{"GET /api/services", "Lists the services that oncelog run has started.", "", nil, []service.Status{}, "/api/services", ""},
	{"POST /api/services", "For oncelog run: announces a service, and returns the orders for it, one on each line.",
		"", service.NewProgram{}, "application/jsonl", "", ""},
	{"PUT /api/services/{id}", "For oncelog run: reports a start, an exit or new output.", "", service.Status{}, nil, "", ""},
	{"DELETE /api/services/{id}", "For oncelog run: reports the end of the service.", "", nil, nil, "", ""},
	{"GET /api/clock", "Says how far the clock of the brokers is ahead.", "", nil, local.Clock{}, "/api/clock", ""},
	{"POST /api/clock", "Lets a time go by at once.", "", local.ClockMove{}, local.Clock{}, "/api/clock", `{"by": "1h"}`},
	{"POST /api/topics", "Creates a topic, unless it exists.", "", console.NewTopic{}, nil,
		"/api/topics", `{"topic": "users", "partitions": 3}`},
	{"POST /api/records", "Sends records with a real producer.", "", console.Send{}, console.Sent{},
		"/api/records", `{"topic": "users", "value": "u", "transaction": "open"}`},
	{"POST /api/record", "Sends one record with headers, also with a schema.", "", changes.NewRecord{}, changes.Stored{},
		"/api/record", `{"topic": "orders", "value": null, "headers": [{"key": "h", "value": {"base64": "AA=="}}, {"key": "i"}]}`},
	{"GET /api/find", "Lists or searches records, newest first, as a stream.",
		"topic partition q key limit cursor at_time at_offset oldest after follow", nil, stream, "", ""},
	{"GET /api/record", "Returns one whole record.", "topic* partition* offset*", nil, console.FoundRecord{},
		"/api/record?topic=orders&partition=0&offset=0", ""},
	{"POST /api/fixture", "Copies records as a fixture, with their topics and schemas.", "", changes.Copy{}, changes.Copied{},
		"/api/fixture", `{"records": [{"topic": "orders", "partition": 0, "offset": 0}]}`},
	{"POST /api/group/offsets", "Moves a group without members to other offsets.", "", changes.Seek{}, []changes.Position{},
		"/api/group/offsets", `{"group": "billing", "topics": ["orders"], "to": "start"}`},
	{"POST /api/records/{end}", "Ends the open transaction: commit or abort.", "", nil, console.Sent{}, "/api/records/commit", ""},
	{"GET /api/records", "Reads records with a real consumer until the connection is closed.",
		"topic* isolation from group client share lock deliveries results txid", nil, stream, "", ""},
	{"POST /api/records/workers/{worker}/{do}", "Has a worker take, acknowledge or process a record, or commit its offset.",
		"", nil, nil, "", ""},
	{"GET /api/state", "Returns what the cluster holds.", "", nil, console.State{}, "/api/state", ""},
	{"GET /api/batches", "Returns up to 40 batches of a partition that begin before an offset, oldest first.", "topic* partition* before*",
		nil, []console.Batch{}, "/api/batches?topic=orders&partition=0&before=1", ""},
	{"GET /api/overview", "Lists all topics, groups and subjects with their counts.", "fresh", nil, console.Overview{},
		"/api/overview?fresh=true", ""},
	{"GET /api/topic", "Returns a topic with its partitions, settings and groups.", "name*", nil, console.TopicOverview{},
		"/api/topic?name=orders", ""},
	{"GET /api/group", "Returns a group with its members, and its lag in each partition.", "name*", nil, console.GroupOverview{},
		"/api/group?name=billing", ""},
	{"GET /api/subject", "Returns the versions of a subject, and the schema of one.", "name* version", nil, console.SubjectOverview{}, "", ""},
	{"GET /api/history", "Returns who wrote a record, its duplicates, its transaction, and which groups have committed past it.",
		"topic* partition* offset* copies", nil, explain.RecordHistory{}, "/api/history?topic=orders&partition=0&offset=0", ""},
	{"GET /api/events", "Returns what happens, as a stream or, with follow=false, as a JSON array.",
		"after run kind txid topic client group pid node follow", nil, stream, "", ""},
	{"GET /api/why", "Explains a record, an event or a request in words.", "about*", nil, []explain.Answer{},
		"/api/why?about=orders:0@0", ""},
	{"GET /api/problems", "Lists the problems that oncelog why finds, the worst first.", "since topic group client format overlapped",
		nil, explain.ProblemList{}, "/api/problems", ""},
	{"GET /api/faults", "Lists the fault rules.", "", nil, proxy.Rules{}, "/api/faults", ""},
	{"POST /api/faults", "Adds a fault rule.", "test fast", proxy.NewRule{}, proxy.NewRule{}, "/api/faults", `{"rule": "lose-response api=Produce"}`},
	{"GET /api/faults/{id}/hits", "Lists the requests that a rule has hit.", "wait timeout", nil, proxy.Hits{},
		"/api/faults/1/hits", ""},
	{"POST /api/faults/{id}/next", "Releases a held request, or ends a lasting fault.", "", nil, proxy.Rules{}, "", ""},
	{"POST /api/faults/{id}/end", "Ends a rule with its test, and fails if its fault never happened.", "early", nil, proxy.Rules{}, "", ""},
	{"DELETE /api/faults/{id}", "Removes a rule.", "", nil, proxy.Rules{}, "/api/faults/1", ""},
	{"DELETE /api/faults", "Removes all rules.", "", nil, proxy.Rules{}, "/api/faults", ""},
	{"GET /api/hits", "Lists the requests that rules have hit.", "", nil, proxy.Hits{}, "/api/hits", ""},
	{"GET /api/monitor", "Returns the traffic of clients as a stream.", "", nil, stream, "", ""},
	{"GET /api/cluster", "Says how the brokers are.", "cluster_id", nil, local.Now{}, "/api/cluster", ""},
	{"POST /api/cluster", "Kills, pauses or disconnects a broker, or ends that.", "cluster_id", local.Act{}, local.Now{},
		"/api/cluster", `{"do": "heal"}`},
	{"DELETE /api/topic/records", "Deletes all records of a topic.", "name* id", nil, nil, "/api/topic/records?name=users", ""},
	{"DELETE /api/topic", "Deletes a topic.", "name* id", nil, nil, "/api/topic?name=users", ""},
	{"GET /api/demos", "Lists the demos.", "", nil, []web.Demo{}, "/api/demos", ""},
	{"POST /api/demos/{name}", "Runs a demo, and returns its steps as a stream.", "pace", nil, stream, "", ""},
	{"POST /api/demos/{name}/next", "Lets a demo go on.", "step*", nil, nil, "", ""},
	{"POST /api/demos/{name}/stop", "Ends a demo.", "", nil, nil, "", ""},
	{"PUT /api/demos/topics", "Marks a topic as created by a lesson.", "name*", nil, nil, "", ""},
	{"GET /api/demos/topics", "Lists the topics and groups that demos and lessons have left.", "", nil, demo.Leftovers{},
		"/api/demos/topics", ""},
	{"DELETE /api/demos/topics", "Deletes topics and groups that demos and lessons have left.", "", demo.Leftovers{}, nil,
		"/api/demos/topics", `{"topics": [], "groups": []}`},
}

// TestTheDescriptionIsTheServers checks that docs/openapi.json equals the OpenAPI document generated from the table of
// HTTP operations, whose types are those of the server. With -golden, it rewrites the file.
func TestTheDescriptionIsTheServers(t *testing.T) {
	want := describe(t)
	if *golden {
		if err := os.WriteFile(description, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(description)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s is out of date: run go test ./cmd/oncelog/internal/local -run %s -golden", description, t.Name())
	}
}

// route matches the registration of an API handler in source code.
var route = regexp.MustCompile(`Handle(?:Func)?\("((?:[A-Z]+ )?/api/[^"]*)"`)

// TestEachRouteIsDescribed checks that every /api route registered in the sources is in operations, the table from
// which the OpenAPI document is generated.
func TestEachRouteIsDescribed(t *testing.T) {
	var described []string
	for _, o := range operations {
		described = append(described, o.route)
	}
	root := os.DirFS("../../../..")
	found := 0
	for _, folder := range []string{"broker", "testkit", "cmd"} {
		err := fs.WalkDir(root, folder, func(name string, d fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(root, name)
			for _, match := range route.FindAllSubmatch(source, -1) {
				found++
				pattern := string(match[1])
				if !slices.ContainsFunc(described, func(one string) bool { return one == pattern || strings.HasSuffix(one, " "+pattern) }) &&
					!strings.HasSuffix(pattern, "/") {
					t.Errorf("%s serves %q: add it to the operations in openapi_test.go", name, pattern)
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found < len(operations) {
		t.Errorf("%d operations, but only %d routes in the sources", len(operations), found)
	}
}

// serve runs a broker with faults, demos and the clock, as oncelog dev --faults does, and returns the handler of its console.
func serve(t *testing.T) http.Handler {
	t.Helper()
	properties := map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": t.TempDir(), "oncelog.reset.enable": "true"}
	brokers := new(rig.Rig)
	c := &local.Cluster{Dir: t.TempDir(), Brokers: local.Here{Rig: brokers}, Events: event.NewRing(1000), Resets: true}
	t.Cleanup(func() {
		if err := brokers.Close(t.Context()); err != nil {
			t.Log(err)
		}
	})
	if err := brokers.OpenAll(t.Context(), broker.Config{Properties: properties, Events: c.Events}); err != nil {
		t.Fatal(err)
	}
	one := brokers.Brokers()[0]
	c.Nodes = []*local.Node{{ID: one.NodeID(), Address: one.Addr().String(), Public: "127.0.0.1:0", Properties: properties}}
	if err := c.OpenProxy(nil, nil); err != nil {
		t.Fatal(err)
	}
	if err := c.Publish("http://127.0.0.1", ""); err != nil {
		t.Fatal(err)
	}
	page := c.Console(console.Config{}, true, true)
	t.Cleanup(func() {
		page.Close()
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return page
}
