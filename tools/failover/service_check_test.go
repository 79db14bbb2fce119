package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func at(n int, what, detail string) event { return event{at: second(n), what: what, detail: detail} }

// records returns a record of each partition, which is written and read at second n.
func records(n int, offset int64) (events []event) {
	for p := range partitions {
		events = append(events, event{at: second(n), what: "record", partition: p, offset: offset, written: second(n)})
	}
	return events
}

// goodServices returns a run with one service of each role, which is named after it. The outage lasts from second 10 to 20, and
// all go on at second 25.
func goodServices(library string) serviceRun {
	started := func(n int) []event { return []event{at(n, "started", "")} }
	committed := func(n int) []event { return []event{at(n, "committed", "")} }
	events := map[role][]event{
		member:   slices.Concat(started(1), records(2, 5), committed(2), records(25, 6), committed(25)),
		joiner:   slices.Concat(started(5), records(25, 5), committed(25)),
		newcomer: slices.Concat(started(11), records(25, 5), committed(25)),
		assigner: slices.Concat(started(11), records(25, 5)),
		transactor: {
			at(1, "started", ""), at(2, "began", "a"), at(2, "committed", "a"), at(9, "began", "b"), at(21, "committed", "b"),
			at(24, "began", "c"), at(25, "committed", "c"),
		},
	}
	seen := serviceRun{disruption: "kill", outages: []outage{{second(10), second(20)}}, stored: []string{"a", "b", "c"}}
	c := checkpoint{served: second(20), limit: 30 * time.Second}
	for r, events := range events {
		seen.services = append(seen.services, service{name: string(r), library: library, role: r, events: events})
		c.services = append(c.services, string(r))
	}
	seen.checkpoints = []checkpoint{c}
	return seen
}

func (seen *serviceRun) events(r role) *[]event {
	return &seen.services[slices.IndexFunc(seen.services, func(s service) bool { return s.role == r })].events
}

// keep cuts the events of a role to the first n, and appends more.
func (seen *serviceRun) keep(r role, n int, more ...event) {
	*seen.events(r) = append((*seen.events(r))[:n], more...)
}

func (seen *serviceRun) add(r role, more ...event) { seen.keep(r, len(*seen.events(r)), more...) }

func checkFindings(t *testing.T, seen serviceRun, library string, problems, known []string) {
	t.Helper()
	verdicts, err := checkServices(seen, []string{library})
	gotProblems, gotKnown := slices.Sorted(maps.Keys(verdicts[0].problems)), slices.Sorted(maps.Keys(verdicts[0].known))
	if !slices.Equal(gotProblems, slices.Sorted(slices.Values(problems))) || !slices.Equal(gotKnown, known) {
		t.Errorf("got %v, want the problems %q and the known faults %q", verdicts[0], problems, known)
	}
	if (err != nil) != (len(problems) > 0) {
		t.Errorf("got the error %v with the problems %q", err, problems)
	}
	for _, text := range slices.Concat(problems, known) {
		if !strings.Contains(verdicts[0].String(), text) {
			t.Errorf("the verdict %q does not list %q", verdicts[0], text)
		}
	}
}

func TestCheckServices(t *testing.T) {
	commit := func(n int) event { return at(n, "committed", "") }
	for _, c := range []struct {
		name   string
		change func(*serviceRun)
		want   string
	}{
		{"nothing is wrong", func(*serviceRun) {}, ""},
		{"records come again", func(r *serviceRun) { r.add(member, slices.Concat(records(26, 5), records(27, 7))...) }, ""},
		{"a gap", func(r *serviceRun) { r.add(member, records(26, 8)[2]) }, skipped},
		{"a start behind the committed offset", func(r *serviceRun) { r.keep(assigner, 1, records(25, 6)...) }, skipped},
		{"an error", func(r *serviceRun) { r.add(joiner, at(26, "failed", "poll: Unexpected error in join group response")) }, gotErr},
		{"a removed member", func(r *serviceRun) { r.add(member, at(26, "removed", "member-1")) }, removed},

		{"a member stands still", func(r *serviceRun) { r.keep(member, 5) }, stalled},
		{"a member reads, but does not commit", func(r *serviceRun) { r.keep(member, 8) }, stalled},
		{"a member commits only old records", func(r *serviceRun) { r.keep(member, 5, append(records(19, 6), commit(25))...) }, stalled},
		{"a member lacks a partition", func(r *serviceRun) { r.keep(member, 7, commit(25)) }, stalled},
		{"a member is just in time", func(r *serviceRun) { r.keep(member, 8, commit(50)) }, ""},
		{"a member is late", func(r *serviceRun) { r.keep(member, 8, commit(51)) }, stalled},
		{"an assigner lacks a partition", func(r *serviceRun) { r.keep(assigner, 3) }, stalled},
		{"a transactor only ends an old transaction", func(r *serviceRun) { r.keep(transactor, 6) }, stalled},
		{"a stall at a later checkpoint", func(r *serviceRun) {
			r.checkpoints = append(r.checkpoints, checkpoint{served: second(30), limit: time.Minute, services: []string{"member"}})
		}, stalled},

		{"a lost transaction", func(r *serviceRun) { r.stored = r.stored[1:] }, incomplete},
		{"a duplicate", func(r *serviceRun) { r.stored = append(r.stored, "b") }, duplicate},
		{"a visible abort", func(r *serviceRun) { (*r.events(transactor))[4].what = "aborted" }, notCommitted},
		{"a transaction without a result", func(r *serviceRun) { r.add(transactor, at(26, "began", "d")) }, ""},

		{"no outage", func(r *serviceRun) { r.outages = nil }, missed},
		{"no checkpoint", func(r *serviceRun) { r.checkpoints = nil }, missed},
		{"no service", func(r *serviceRun) { r.services, r.stored = nil, nil }, missed},
		{"an assigner starts before the outage", func(r *serviceRun) { (*r.events(assigner))[0].at = second(9) }, missed},
		{"a newcomer starts after the outage", func(r *serviceRun) { (*r.events(newcomer))[0].at = second(21) }, missed},
		{"a member has not worked before", func(r *serviceRun) { r.keep(member, 1, append(records(25, 5), commit(25))...) }, missed},
		{"a joiner has joined before", func(r *serviceRun) { r.keep(joiner, 1, slices.Clone((*r.events(member))[1:])...) }, missed},
	} {
		for _, library := range quickClients { // these run all roles
			t.Run(c.name+"/"+library, func(t *testing.T) {
				seen := goodServices(library)
				c.change(&seen)
				checkFindings(t, seen, library, slices.DeleteFunc([]string{c.want}, func(s string) bool { return s == "" }), nil)
			})
		}
	}
}

func TestEachRoleOfALibraryMustMeetAnOutage(t *testing.T) {
	for _, library := range serviceClients {
		for _, d := range disruptions {
			for _, r := range []role{member, joiner, newcomer, assigner, transactor} {
				t.Run(fmt.Sprint(library, "/", d.name, "/", r), func(t *testing.T) {
					seen := goodServices(library)
					seen.disruption = d.name
					c := &seen.checkpoints[0]
					c.services = slices.DeleteFunc(c.services, func(name string) bool { return name == string(r) })
					var want []string
					if slices.Contains(rolesOf(library, d.name), r) {
						want = []string{missed}
					}
					checkFindings(t, seen, library, want, nil)
				})
			}
		}
	}
}

func TestServicesFailWithAForeignRecordOrWithoutALibrary(t *testing.T) {
	seen := goodServices("java")
	seen.stored = append(seen.stored, "foreign")
	if _, err := checkServices(seen, []string{"java"}); err == nil || !strings.Contains(err.Error(), "foreign") {
		t.Errorf("with a foreign record, got %v", err)
	}
	if _, err := checkServices(serviceRun{}, nil); err == nil {
		t.Error("a run without libraries has passed")
	}
}

func lookup(n int, client string, node int32) exchange {
	return exchange{client: client, api: kmsg.FindCoordinator, node: node, sent: second(n), received: second(n)}
}

func fetched(n int, client string, node int32, code int16) exchange {
	return exchange{client: client, api: kmsg.OffsetFetch, node: node, code: code, sent: second(n), received: second(n)}
}

// refusedRun returns a run in which the assigner does what its library does after a refused OffsetFetch. Java's client has no such
// fault, so it does both.
func refusedRun(library string, exchanges []exchange) serviceRun {
	seen := goodServices(library)
	seen.exchanges = exchanges
	seen.keep(assigner, 1)
	if library != "aiokafka" {
		seen.add(assigner, at(16, "failed", "poll: NOT_COORDINATOR: Failed to fetch committed offsets for 0 partition(s)"))
	}
	if library != "librdkafka" {
		seen.add(assigner, records(25, 9)...)
	}
	return seen
}

func TestARefusalExcusesOnlyAClientThatFoundItsCoordinatorBefore(t *testing.T) {
	const client = "assigner"
	code := kerr.NotCoordinator.Code
	serving, found := fetched(11, probeID, 1, 0), lookup(12, client, 1)
	refusing, refused := fetched(13, probeID, 1, code), fetched(15, client, 1, code)
	gap, slow := refusing, found
	gap.afterGap, slow.received = true, second(14)
	for _, c := range []struct {
		name      string
		exchanges []exchange
		excused   bool
	}{
		{"found before", []exchange{serving, found, refusing, refused}, true},
		{"found before, and refused first", []exchange{serving, found, refused}, true},
		{"sent before, with a slow response", []exchange{serving, refusing, slow, refused}, true},
		{"found after an earlier refusal", []exchange{fetched(10, probeID, 1, code), serving, found, refusing, refused}, true},
		{"found after", []exchange{serving, refusing, lookup(14, client, 1), refused}, false},
		{"found before, and again after", []exchange{serving, found, refusing, lookup(14, client, 1), refused}, false},
		{"found after another client's refusal", []exchange{serving, fetched(11, "other", 1, code), found, refusing, refused}, false},
		{"only another broker serves", []exchange{serving, refusing, fetched(13, probeID, 2, 0), lookup(14, client, 1), refused}, false},
		{"a second refusal without an excuse", []exchange{serving, found, refused, lookup(15, client, 1), refused}, false},
		{"only another client found it", []exchange{serving, lookup(12, "other", 1), refusing, refused}, false},
		{"it found another broker", []exchange{serving, lookup(12, client, 2), refusing, refused}, false},
		{"only another client was refused", []exchange{serving, found, refusing}, false},
		{"it was served", []exchange{serving, found, fetched(15, client, 1, 0)}, false},
		{"it was refused afterwards", []exchange{serving, found, fetched(51, client, 1, code)}, false},
		{"a code that Kafka does not send", []exchange{serving, found, fetched(15, client, 1, kerr.RequestTimedOut.Code)}, false},
		{"no probe", []exchange{found, refused}, false},
		{"the monitor has missed messages", []exchange{serving, found, gap, refused}, false},
		{"no exchanges", nil, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkFindings(t, refusedRun("java", c.exchanges), "java", []string{skipped, gotErr}, nil)
			skipping, stalling := refusedRun("aiokafka", c.exchanges), refusedRun("librdkafka", c.exchanges)
			resetting := refusedRun("aiokafka", c.exchanges)
			resetting.keep(assigner, 1)
			if c.excused {
				checkFindings(t, resetting, "aiokafka", nil, []string{stallsAfterRefusal})
				checkFindings(t, skipping, "aiokafka", nil, []string{skipsAfterRefusal})
				checkFindings(t, stalling, "librdkafka", nil, []string{stallsAfterRefusal})
			} else {
				checkFindings(t, resetting, "aiokafka", []string{stalled}, nil)
				checkFindings(t, skipping, "aiokafka", []string{skipped}, nil)
				checkFindings(t, stalling, "librdkafka", []string{stalled, gotErr}, nil)
			}
		})
	}
}

func TestARefusalExcusesNothingElse(t *testing.T) {
	exchanges := []exchange{fetched(11, probeID, 1, 0), lookup(12, "assigner", 1), fetched(15, "assigner", 1, kerr.NotCoordinator.Code)}

	laterSkip := refusedRun("aiokafka", exchanges)
	laterSkip.add(assigner, records(26, 20)...)
	checkFindings(t, laterSkip, "aiokafka", []string{skipped}, []string{skipsAfterRefusal})

	otherStall := refusedRun("aiokafka", exchanges)
	otherStall.keep(newcomer, 1)
	checkFindings(t, otherStall, "aiokafka", []string{stalled}, []string{skipsAfterRefusal})

	skip := refusedRun("librdkafka", exchanges)
	skip.add(assigner, records(25, 9)...)
	checkFindings(t, skip, "librdkafka", []string{skipped}, []string{stallsAfterRefusal})

	laterStall := refusedRun("librdkafka", exchanges)
	laterStall.add(assigner, records(25, 5)[0])
	checkFindings(t, laterStall, "librdkafka", []string{stalled}, []string{stallsAfterRefusal})
}

func TestAnErrorIsKnownOnlyForItsLibraryAndItsOutage(t *testing.T) {
	const bootstrap = `client: KafkaConnectionError("Unable to bootstrap from [('localhost', 46023)]")`
	for _, c := range []struct {
		library, disruption, text string
		isKnown                   bool
	}{
		{"aiokafka", "restarts", bootstrap, true},
		{"aiokafka", "kill", bootstrap, false},
		{"java", "restarts", bootstrap, false},
		{"aiokafka", "restarts", "client: KafkaError('RequestTimedOutError()')", false},
	} {
		seen := goodServices(c.library)
		seen.disruption = c.disruption
		seen.add(newcomer, at(26, "failed", c.text))
		if c.isKnown {
			checkFindings(t, seen, c.library, nil, []string{errorsOnKafka[0].fault})
		} else {
			checkFindings(t, seen, c.library, []string{gotErr}, nil)
		}
	}
}

func TestTheMonitorReadsBothFormsOfResponses(t *testing.T) {
	var lines strings.Builder
	for i, rest := range []string{
		`"direction":"request","key":10`,
		`"direction":"response","key":10,"body":{"ErrorCode":0,"NodeID":0,"Coordinators":[{"NodeID":2,"ErrorCode":0}]}`,
		`"direction":"response","key":10,"missed":3,"body":{"ErrorCode":15,"NodeID":-1}`,
		`"direction":"response","key":9,"body":{"ErrorCode":0,"Groups":[{"ErrorCode":16}]}`,
		`"direction":"response","key":9,"body":{"ErrorCode":14,"Groups":null}`,
		`"direction":"response","key":9`,
	} {
		fmt.Fprintf(&lines, `{"time":"1970-01-01T00:00:0%dZ","conn":8,"correlation":1,"client_id":"c","node":3,%s}`, i, rest)
	}
	var m monitor
	if err := m.read(strings.NewReader(lines.String())); err == nil || !strings.Contains(err.Error(), "decode a response to OffsetFetch") {
		t.Errorf("a response without a body ended the reading with %v", err)
	}
	utc := func(n int) time.Time { return second(n).UTC() }
	want := []exchange{
		{client: "c", api: kmsg.FindCoordinator, node: 2, sent: utc(0), received: utc(1)},
		{client: "c", api: kmsg.FindCoordinator, node: -1, code: 15, received: utc(2), afterGap: true},
		{client: "c", api: kmsg.OffsetFetch, node: 3, code: 16, received: utc(3)},
		{client: "c", api: kmsg.OffsetFetch, node: 3, code: 14, received: utc(4)},
	}
	if !slices.Equal(m.exchanges, want) {
		t.Errorf("got %v, want %v", m.exchanges, want)
	}
}
