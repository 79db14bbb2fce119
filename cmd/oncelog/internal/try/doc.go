// Package try determines which delivery guarantee a program has. It runs the program against in-memory brokers, first
// without failures and then with one failure per run, and compares what the program did with each input record.
// Decision 0605 in docs/internals/decisions/test-tools.md explains the principles.
//
// A try is the whole series of runs. Run 0, the baseline run, has no failure and provides the expected results. Run 1,
// the control run, has none either, and shows what varies anyway. An instance is one start of the program. An effect is
// an output, such as a topic or a table, and a Yield holds its results in one run. A step is a request at which a
// failure can be injected. The story of a run is its log of requests and process events, one Line each.
//
// This package performs the runs. Each package below it imports only those that stand before it here:
//
//	story    the requests and process events of a run
//	match    finds the input records that a result belongs to
//	judge    finds the losses and duplicates of one run, and their causes
//	config   what to run
//	plan     chooses the failures
//	verdict  names the guarantee from all runs, and stores it
//	report   writes it as text, HTML and JUnit XML
//
// A try goes through these files in order:
//
//	try.go        runs the program repeatedly; schedule.go orders the runs, and round.go starts them when admission.go allows it
//	learn.go      performs the baseline run, and records which requests the program sends
//	missing.go    repeats that run if a topic did not exist yet, and may have changed the results
//	places.go     finds where its results name their input records; pace.go decides when its work is done
//	inferred.go   adds the topics that it writes to beside --effects to the outputs
//	outbox.go     waits for the results that a relay writes to such a topic by a timer
//	initial.go    reads the rows that --before leaves; refusals.go reports the requests that no retry can cure
//	recognize.go  collects the signs of its client library
//	trial.go      supervises one run; perform.go, outage.go, rebalance.go and pause.go inject its failure
//	handlers.go   repeats a failure, and lets the write of the error handler fail too
//	state.go      gives a program with state its input in parts, and restarts it in between
//	restart.go    restarts it after a quiet spell, while the markers of its last transaction are late
//	backlog.go    gives one run a larger input, with its own baseline; rejector.go chooses the writes that fail in it
//	overtaking.go rejects a write, and kills the program if it commits past that record; inputindex.go finds such records
//	finish.go     lets the program work to its end; progress.go and stops.go detect that it is stuck
//	commits.go    waits for a commit by a timer before the program is stopped
//	effects.go    reads the results of a run; deadletters.go the dead letters of a share group
//	observe.go    hands them to package judge; snapshot.go saves the brokers' state
//	diagnose.go   explains why a program could not be judged, and what to do; otherinput.go if it reads another topic
//	again.go      repeats a run, in the attempts of attempts.go; trace.go makes the program reach the same point
//
// The parts of a run:
//
//	cluster.go    the brokers; registry.go their schema registry; login.go TLS and login settings; listen.go a fixed port
//	input.go      the input; post.go sends it by HTTP; fixture.go takes it from a fixture
//	              transactions.go writes it in committed and aborted transactions; eventids.go gives aborted records their own ids
//	program.go    the instances of the program; environment.go their variables; printed.go their output
//	services.go   the relays of --uses (internal/relay, internal/address); calls.go the service of --calls
//	slots.go      the database of its own that {slot} gives it
//	load.go       the machine's CPU load, which can extend a run's timeout
//	traffic.go    the requests and responses between program and brokers; decode.go, sharing.go and sequence.go decode them
//	exchange.go   the same for requests outside Kafka
//	idle.go       distinguishes idle requests from work; positions.go tracks how far the program has read
//
// Additional runs have other input, and no failure:
//
//	duplicateevent.go starts these runs, and performs the one with the same event twice
//	badrecords.go corrupts two records or makes one a tombstone, and runs the program
//	badresult.go  describes how the program handled them; badlines.go finds them in its output
package try
