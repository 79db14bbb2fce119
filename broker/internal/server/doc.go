// Package server accepts the connections of clients, authenticates them, and passes their requests to a protocol.Table, in
// order. It limits the connections, the memory and the rates of clients.
//
//	server.go          accepts connections, and stops them
//	endpoint.go        holds the TLS and SASL configuration of each listener; token_keys.go fetches the keys for OAuth
//	tls.go             performs the TLS handshake
//	sasl.go            runs the SASL login; http_login.go checks the same credentials in an HTTP request
//	sasl_brokertest.go admits the clients of package brokertest
//	failures.go        reports why a client cannot use its connection
//	conn.go            serves requests and writes responses, in one goroutine per connection
//	conn_read.go       reads a request, within the limits of time and memory
//	request_memory.go  limits the memory of large requests; buffers.go pools it
//	gate.go            holds other clients while one has exclusive access
//	tasks.go           runs the parts of a request concurrently, and passes their panics to the connection
//	backlog.go         marks the requests that wait behind a commit that timed out
//	failed_batches.go  recognizes the batches that are in flight behind one that has failed
//	quotas.go          throttles clients
//	reset.go           discards the requests that a closed client has left, before a reset
//	api_keys.go        lists the requests that change state
package server
