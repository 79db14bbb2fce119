// Package scripts implements the calls of Kafka's scripts and of Confluent's cub that Compose files make in health checks
// and set-up containers. The container image has no Java, and runs [Run] under their names. Exit codes and standard
// output are those of the originals; docs/guides/containers.md lists the calls.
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
