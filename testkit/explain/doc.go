// Package explain finds out why records are missing, duplicated, rejected or not visible.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// For oncelog why, Problems and Summarize (report.go) apply rules to the types of package history:
//
//	causes.go          has a row for each cause: its text and its advice
//	verdicts.go        has a row for each error code; warnings.go selects the events that oncelog dev logs
//	refusal_causes.go  finds the cause of a rejected request; transactional_causes.go that of one in a transaction, and of a fence
//	sent_problems.go   finds records that consumers were sent again or have skipped; sent_causes.go the reasons
//	losses.go          finds records that a new leader does not have; majority.go partitions that cannot take records
//	aborted.go         finds what became of the records of a rejected commit
//	sent_routine.go    finds the repeated deliveries that healthy programs cause too
//	retries.go         finds the records that a consumer was sent again and again
//	pipelines.go       finds the transactions whose input a group reads
//	coverage.go        compares them with what readers were sent; partial.go finds transactions that lack records
//	groups.go          adds the diagnosis of each group, and an entry for one that is stuck
//	first_start.go     adds a line for a client that gave up after it had created a topic
//	clears.go          keeps the deletions of a clear apart from losses
//	resets.go          explains the errors that a reset has caused; shared.go leaves out what belongs to earlier tests
//	checkers.go        leaves out the mistakes that oncelog conformance and oncelog verify make on purpose
//	provoked.go        lists the errors that they get from a healthy broker
//	facts.go           finds the events that led to a problem
//	summary.go         ranks and groups the problems for the text; recovered.go finds the errors that it only counts
//	named.go           notes what a test has waited for, which that text puts first
//	brief.go           shortens that text for a failed test; problems_handler.go serves it
//	strict.go          adds what the strict mode has done during that test
//
// All views take copies and lost requests from an Audit, which compares the events with the logs:
//
//	audit.go           reads the records that the events give a reason to compare; audit_problems.go lists the results
//	writes.go          finds why the records of a batch may come again
//	copies.go          has the rule for "this is a copy"
//	resends.go         finds the records that an application may have sent again after its own timeout
//	attempts.go        finds what became of batches that were dropped, rejected or taken for retries
//	record_stored.go   says how often one record is stored
//	logs_view.go       audits the new writes for the page's view of logs; logs_window.go selects the events that it needs
//	logs_book.go       keeps the results for whole logs, and counts them
//
// For oncelog why orders:0@6 and for clicks on the page, Ask explains one record, event or request:
//
//	record_answer.go   a record, by its partition's log (stretch.go) and by events; deliveries.go its deliveries in share groups
//	sent.go            to whom the record was sent
//	event_answer.go    an event, or a request
//	handler.go         serves the page
//
// For the page's view of records, RecordHistories returns the history of one record:
//
//	record_history.go  its writer and its transaction
//	record_copies.go   finds the records with the same key and value; record_repeat.go explains why there are several
//	record_groups.go   which groups have committed past it
//
// For oncelog txn explain, Tell returns the history of a transactional id:
//
//	evidence.go        queries any broker; state_records.go reads __transaction_state
//	steps.go           converts the events to steps; next.go predicts what happens next
//
// open_transactions.go finds transactions that block readers.
package explain
