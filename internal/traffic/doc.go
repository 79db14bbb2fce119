// Package traffic holds what the fault proxy has seen of its clients' requests, for the rules and the waits of a test.
// A broker's state does not show it: a client that has missed the response to its commit may do its work again.
//
// Each fault.Set has one Tracker, which Of returns. The proxy feeds it, and it records:
//
//	tracker.go   the commits without a successful response: OffsetCommit, EndTxn, or the acknowledgements of a share group
//	writes.go    the Produce requests that a rule holds back while their retries pass
//	report.go    both of these, in the form in which waits read them
//	stalls.go    the requests of any kind for which a client waits because of a rule
//	progress.go  whether an outage has met any work
//	offsets.go   whether a commit is idle
//	contents.go  whether a rule has hit only idle requests
//	clients.go   the connections of the clients
package traffic
