// Command oncelog runs a Kafka-compatible broker and the tools around it: brokers for development,
// a durable broker, and client commands that work with any Kafka-compatible broker.
//
// The directory internal has the commands and their packages, beginning with internal/program. The tests in e2e start the
// whole program, and playground builds it for browsers.
package main

import "github.com/oncelog/oncelog/cmd/oncelog/internal/program"

func main() { program.Main() }
