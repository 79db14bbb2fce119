// Package try finds out which delivery guarantee a program has. It runs the program against
// brokers in memory, first without failures and then with one failure a run, and compares what
// the program did with each input record. docs/decisions/0605-try.md explains the rules.
//
// A try passes these files in order:
//
//	settings.go   what to run; secrets.go masks its passwords
//	try.go        runs the program again and again; schedule.go says when
//	learn.go      the first time, without a failure, it finds out which requests the program sends
//	failures.go   has a row for each failure; choose.go and servicesteps.go pick those that fit the program
//	trial.go      is one run; perform.go and rebalance.go make its failure happen
//	finish.go     lets the program work to its end; progress.go and stops.go find that it does not
//	effects.go    reads the results of a run; match.go finds the input record of each
//	compare.go    compares them with the run without a failure; internal/values compares their fields
//	judge.go      names the guarantee; verdict.go applies --expect, and lists what was not checked
//	cause.go      finds the mistakes that lost or duplicated records; servicecauses.go those outside Kafka
//	mistakes.go   describes each mistake, with its advice; sequence.go finds reused sequences
//	commits.go    says when the program commits offsets, and whether it does
//	sharing.go    is about programs that read with a share group, and acknowledge records
//	deadletters.go finds the records that such a group has written to its dead-letter topic
//	recognise.go  finds the client of the program; clients.go has a row for each, with its words for the advice
//
// What a run consists of:
//
//	cluster.go    the brokers; registry.go their schema registry; login.go what a program needs to log in
//	input.go      the input; post.go sends it by HTTP
//	program.go    the starts of the program; environment.go their variables; printed.go what they print
//	services.go   the relays of --uses (internal/relay, internal/address); calls.go the service of --calls
//	process.go    their processes; guard.go ends them if oncelog is killed
//	load.go       how busy the machine is, and how long a run may take there
//	traffic.go    what the program and the brokers say to each other; decode.go reads it
//	exchange.go   the same for requests outside Kafka
//	idle.go       tells requests that change nothing from work; positions.go says how far the program has read
//	line.go       a line of its story, which is kept; step.go a request that can fail
//
// One more run has records that cannot be read:
//
//	badrecords.go breaks two records, and runs the program
//	badresult.go  says what the program did with them; badlines.go finds them in what it printed
//
// What is done with the results:
//
//	result.go     all that a try found out; text.go, report.go and junit.go write it
//	diagnose.go   says why a program could not be judged, and what to do; otherinput.go if it reads another topic
//	timeline.go   follows one record through a run, for the report and the page
//	show.go       writes the page of a run; finding.go says what went wrong, and snapshot.go what the brokers held
//	store.go      keeps results and stories; released.go reads those of earlier releases
//	again.go      repeats a run, in the attempts of attempts.go; trace.go has the program come as far as it did then
//
// Choosing, comparing, judging and finding causes are pure functions.
package try
