// Package scripts implements the calls of Kafka's scripts and of Confluent's cub that Compose files make in health checks
// and set-up containers. The container image has no Java, and runs [Run] under their names. Exit codes and standard
// output are those of the originals; docs/guides/containers.md lists the calls.
// They differ from the originals in these details:
//
//   - Errors have other words, except those for a topic that exists or is missing. cub prints
//     nothing if it succeeds.
//   - --describe sorts the topics by name, and --create does not warn of periods and underscores.
//   - With --create --if-not-exists, the broker must accept each --config, even if the topic exists.
//   - kafka-broker-api-versions may list the brokers in another order, and leaves out unsupported
//     requests. kafka-cluster does not print that --config is deprecated.
//   - A client's properties may have librdkafka's names or a byte-order mark, which Java rejects.
//     Only those for TLS, the login and the two timeouts are checked and used.
//   - Abbreviated options are not supported, nor regular expressions that Go reads differently.
//
// Like the original, kafka-topics can fail after it has made its change, if the response is lost
// and it repeats the request.
//
// The files are:
//
//	scripts.go          chooses the tool, and reports its result
//	options.go          parses a command line
//	connect.go          waits for a broker, at the address that it advertises
//	topics.go           kafka-topics: its options, and --list
//	topics_change.go    --create, --alter and --delete
//	topics_describe.go  --describe
//	cluster.go          kafka-broker-api-versions and kafka-cluster
//	cub.go              cub
//	hint.go             the hint for any other call, and its copy in the container's log
//	advertised.go       the hint for an advertised address that does not respond
//	notfound.go         the hint for a command that the shell cannot find
//	caller.go           ends a check when its shell is killed
//	version.go          --version
package scripts
