// Package membership makes a broker a member of its cluster. It finds the other brokers, decides which of them may connect, and
// owns the file oncelog.json, which binds a data directory to a node and a cluster.
//
//	member.go                has the state, and the steps of a start
//	owner_file.go            reads and writes oncelog.json
//	founder.go               has the rule by which an empty broker founds a cluster or joins one
//	join.go                  sends and accepts requests to join
//	addresses.go             tracks the addresses of the other brokers; contact.go reports which of them are alive
//	founding.go              identifies a cluster's history; founding_guard.go rejects brokers with another
//	listener.go              secures the connections between brokers
//	gate.go                  decides which nodes may connect
//	gate_second_listener.go  checks the requirements of the second listener between brokers
package membership
