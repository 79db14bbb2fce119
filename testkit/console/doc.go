// Package console serves a web page and a JSON API that show the contents and the events of a Kafka-compatible cluster.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
//	GET  /                      the page; its files are embedded and load nothing from elsewhere
//	GET  /api/state             a State: everything as it is now, or was up to 200 ms ago; see also State.Stale
//	GET  /api/batches           ?topic=&partition=&before= returns up to 40 batches that begin before an offset, oldest first
//	GET  /api/overview          an Overview: all topics, groups and subjects with their counts, up to a second old
//	                            unless ?fresh=true
//	GET  /api/topic?name=       a TopicOverview with partitions, settings and groups; /api/group?name= returns a GroupOverview
//	                            with members and offsets, and /api/subject?name=&version= a SubjectOverview with its schema
//	GET  /api/history           ?topic=&partition=&offset= returns a record's producer, its copies, its transaction, and which
//	                            groups have committed past it
//	GET  /api/events            server-sent events: each "data:" is an event.Event, its id the event's number.
//	                            They begin with the oldest that is kept, or follow ?after=N or Last-Event-ID.
//	                            "event: gap" reports that some in {"after":N,"up_to":M} were dropped,
//	                            "event: restart" that N was another broker's and the numbers restart.
//	                            With ?run= of a State, each restart is detected, and "event: changed" reports
//	                            that the fault rules or the states of the brokers may be different.
//	                            ?kind=refused,fence&txid=&topic=&client=&group=&pid=&node= shows those only;
//	                            ?follow=false returns the kept events as a JSON array, and ends; the header
//	                            Oncelog-Gap: true means that older ones are missing.
//	                            404 if State.Live is false
//	GET  /api/find              server-sent events: the records of ?topic= that match ?q=, newest first, with progress and an end
//	                            that reports how much was searched; ?follow=true continues with new records (see docs/openapi.json)
//	GET  /api/record            the whole FoundRecord at ?topic=&partition=&offset=
//	*    /api/faults, /api/hits the rules of package fault, where the broker was started with faults
//	                            "hold api=Produce times=all" holds requests until they are released one by one, by
//	                            POST /api/faults/{id}/next, or all together when the rule is removed: step mode
//	GET  /api/demos             the demos that can be run; POST /api/demos/{name} runs one, whose steps are
//	                            server-sent events. ?pace=step waits after each explanation for
//	                            POST /api/demos/{name}/next?step=N, and POST /api/demos/{name}/stop ends it
//	DELETE /api/demos/topics    deletes topics and groups that demos and lessons have left, which GET lists
//	POST /api/records           produces the records of a Send with a producer of the server, and returns a Sent;
//	                            POST /api/records/commit and /api/records/abort end a transaction that was left open
//	GET  /api/records?topic=    server-sent events: each record that a consumer of the server gets, as a ReadRecord, and
//	                            last {"ended":"why"}. ?isolation=read_committed; ?from=end reads new records only;
//	                            ?group=billing&client=c1 joins a group under that client id, until the reader leaves.
//	                            404 if State.Records is false
//	                            ?share=billing&client=w1 joins a share group instead: {"worker":"7"} comes first, then each
//	                            record that the worker takes, as a TakenRecord. &lock=15s&deliveries=3 are settings of the group
//	POST /api/records/workers/7/take  makes this worker take a record; /accept, /release or /reject acknowledges it
//	                            With ?group=billing&results=receipts, a consumer holds each record until /process has written
//	                            its result and /commit its offset; &txid=billing does both in a transaction
//	POST /api/topics            creates the topic that a NewTopic describes, unless it exists, and returns 204
//	POST /api/record            sends one record with headers and a schema. POST /api/group/offsets moves a group.
//	                            DELETE /api/topic?name= deletes a topic, and DELETE /api/topic/records?name= its records.
//	                            404 if State.Records is false
//	POST /api/fixture           copies records as a fixture
//	GET  /api/problems          the problems that oncelog why finds, the worst first
//	GET  /api/why               ?about=orders:0@6&about=event:24&about=request:23,24 explains the record at an offset,
//	                            the event with a number and the request of some events: a JSON array of
//	                            {"about","text","do","error"} in the order of the questions. about=group:billing says
//	                            what a group is waiting for
//	GET  /api/wait/...          responds when a condition holds: package await describes it
//	POST /api/clear             deletes the records of all topics, and returns 204 with a header Oncelog-Note for each group
//	                            that is behind, and each open transaction. 404 if oncelog.reset.enable is off
//	POST /api/reset             deletes all topics, groups, transactions and faults, and returns 204 when they are gone.
//	                            A body is a fixture (package fixture), from which the brokers start anew; ?fixture=shop.jsonl
//	                            names one that they were started with. ?keep_times=true keeps the times of its records.
//	                            404 if oncelog.reset.enable is off
//	POST /api/send              appends the records in the body, which are lines of a fixture, and returns 204 when they
//	                            are acknowledged. Fault rules for requests do not apply to these writes
//	POST /api/clock             {"by":"1h"} advances the brokers' clock by an hour, and returns {"ahead":"1h0m0s"} when all due
//	                            work is done; GET returns how far the clock is ahead. 404 if oncelog.reset.enable is off
//
// An error response is {"error":"why"}; for faults, demos, clears, resets, sends, the clock and /api/why it is plain text. Without a
// token, each request needs a Host that is localhost or an IP address. Requests from pages of other origins are
// rejected. The page runs under a content security policy that forbids inline scripts, style elements and style
// attributes; a script may still set element.style.
//
// The console queries the cluster with ordinary Kafka requests, so it works with any broker. Internal state of oncelog
// brokers (Inside) is available when they run in the same process.
package console
