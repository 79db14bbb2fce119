// Package rig runs brokers in this process, in memory or in directories, so that the rules of package fault can break
// them: it kills and restarts them, and can delay or cut their connections to disks, clients and other brokers.
//
// A Rig implements proxy.Inside. It causes faults through the settings of broker.Config and
// through methods of the broker, which knows nothing of faults.
package rig

// The files of this package:
//
//	rig.go      a Rig: opens and closes brokers, and reports their state
//	brokers.go  the interface for controlling brokers, wherever they run
//	memory.go   brokers that keep their data in memory
//	nodes.go    a Rig's operations on one broker, or on the link between two
//	member.go   how a broker is killed, and started again
//	gate.go     the connections of a broker, which can be held
//	slow.go     the connections between brokers, whose bytes can be late
//	act.go      carries out fault rules
//	outages.go  the rules that kill, pause and isolate, also for brokers in other processes
