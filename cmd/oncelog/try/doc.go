// Package try determines which delivery guarantee a program has. It runs the program against in-memory brokers, first
// without failures and then with one failure per run, and compares what the program did with each input record.
// docs/decisions/0605-try.md explains the rules.
//
// A try is the whole series of runs. Run 0, the baseline run, has no failure and provides the expected results. Run 1,
// the control run, has none either, and shows what varies anyway. An instance is one start of the program. An effect is
// an output, such as a topic or a table, and a Yield holds its results in one run. A step is a request at which a
// failure can be injected. The story of a run is its log of requests and process events, one Line each.
//
// A try goes through these files in order:
//
//	settings.go   what to run; secrets.go masks its passwords
//	try.go        runs the program repeatedly; schedule.go orders the runs
//	learn.go      performs the baseline run, and records which requests the program sends
//	failures.go   has a row for each failure; choose.go and servicesteps.go pick those that fit the program
//	trial.go      supervises one run; perform.go and rebalance.go inject its failure
//	finish.go     lets the program work to its end; progress.go and stops.go detect that it is stuck
//	effects.go    reads the results of a run; match.go finds the input record of each
//	compare.go    compares them with the baseline run; internal/values compares their fields
//	judge.go      names the guarantee; verdict.go applies --expect, and lists what was not checked
//	cause.go      finds the mistakes that lost or duplicated records; servicecauses.go those outside Kafka
//	mistakes.go   describes each mistake, with its advice; sequence.go finds reused sequences
//	commits.go    determines whether and when the program commits offsets
//	sharing.go    handles programs that read with a share group, and acknowledge records
//	deadletters.go finds the records that such a group has written to its dead-letter topic
//	recognize.go  identifies the program's client library; clients.go has a row for each, with its advice
//
// The parts of a run:
//
//	cluster.go    the brokers; registry.go their schema registry; login.go TLS and login settings
//	input.go      the input; post.go sends it by HTTP
//	program.go    the instances of the program; environment.go their variables; printed.go their output
//	services.go   the relays of --uses (internal/relay, internal/address); calls.go the service of --calls
//	process.go    their processes; guard.go ends them if oncelog is killed
//	load.go       the machine's CPU load, which can extend a run's timeout
//	traffic.go    the requests and responses between program and brokers; decode.go decodes them
//	exchange.go   the same for requests outside Kafka
//	idle.go       distinguishes idle requests from work; positions.go tracks how far the program has read
//	line.go       a line of the stored story; step.go a request that can fail
//
// An additional run has unreadable records:
//
//	badrecords.go corrupts two records, and runs the program
//	badresult.go  describes how the program handled them; badlines.go finds them in its output
//
// Reporting and repeating:
//
//	result.go     the result of a try; text.go, report.go and junit.go write it
//	diagnose.go   explains why a program could not be judged, and what to do; otherinput.go if it reads another topic
//	timeline.go   follows one record through a run, for the report and the page
//	show.go       writes the page of a run; finding.go builds its summary, and snapshot.go saves the brokers' state
//	store.go      keeps results and stories; released.go reads those of earlier releases
//	again.go      repeats a run, in the attempts of attempts.go; trace.go makes the program reach the same point
//
// Choosing, comparing, judging and finding causes are pure functions.
package try
