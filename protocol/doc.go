// Package protocol implements Kafka's wire protocol: frames, request and response headers, and the table of API keys.
// It is the only place where errors are converted to Kafka error codes.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// A Table is built from rows created by On and OnReply. Serve takes one request frame and produces one response frame.
// No input from a peer can make the package panic, spin, or allocate far more memory than the peer has sent. The
// package holds no state of topics, groups or transactions and owns no goroutine.
package protocol
