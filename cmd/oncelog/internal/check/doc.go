// Package check has the commands that test and measure a broker: conformance, verify and bench.
//
//	conformance.go           oncelog conformance, with list and run
//	conformance_registry.go  runs the cases for schema registries
//	conformance_report.go    conformance report, diff, matrix, explain and record
//	verify.go                oncelog verify, with check; prints verdicts
//	verify_run.go            verify run
//	verify_history.go        its limit of events, and the file of its history
//	verify_acks.go           compares what each level of acks loses
//	chaos.go                 verify chaos
//	chaos_dir.go             its directory
//	chaos_members.go         adds and removes a broker during a chaos run
//	chaos_replicas.go        compares the replicas after it
//	bench.go                 oncelog bench
package check
