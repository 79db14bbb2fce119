// Package proxy is a proxy between Kafka clients and any Kafka-compatible brokers. It applies the rules of package
// fault to requests, and lets callers watch the traffic.
//
// Clients discover only the proxy: it has one listener for each broker, and rewrites the broker addresses in responses.
// All other bytes pass unchanged. ApiVersions lists no version that the proxy cannot parse. Authentication takes place
// between the client and the broker.
//
// While there are rules, the proxy tracks whether clients get the responses to their commits, and reports that to the waits
// of package await.
//
// With Config.Stalls, clients wait after the rules kill, pause and isolate, as they do on Kafka.
//
// Memory is bounded: the proxy buffers only a few KiB of a frame that it need not inspect, and all other frames count
// against a budget for requests or one for responses.
package proxy
