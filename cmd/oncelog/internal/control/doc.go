// Package control has the commands with which a test steers and watches a running broker.
//
//	run.go      oncelog run
//	wait.go     oncelog wait
//	reset.go    oncelog reset
//	clock.go    oncelog clock
//	fault.go    oncelog fault
//	monitor.go  oncelog monitor
package control
