// Package service runs the service under test, crashes it, and takes it through each fault that its requests allow. It makes all
// decisions of run and each_fault, for the test packages of every language. Decision 0614 has the reasons.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// The side of the test owns the process, and the side of the broker can only tell it to kill or repeat the test's own command:
//
//	command.go   runs the command; tail.go keeps the end of its output
//
// The side of the broker is a Harness:
//
//	harness.go   the programs that are attached to a broker
//	restart.go   kills them at a hit, starts them again, and finds out when they are back
//	watch.go     lets a wait allow for a start, and fail at an exit
//	steps.go     finds the steps of the service in the events; plan.go turns them into faults
//	rounds.go    causes these faults, one round after the other; idle.go has its waits, and report.go describes a failure
//	handler.go   serves all of this by HTTP
package service
