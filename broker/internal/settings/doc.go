// Package settings defines, parses, validates and describes the settings of brokers, topics and groups.
//
// Each setting is one row of a table, which binds it to a field of Broker, Topic or Group; the row's text documents that field.
// The package has no state. Callers must not modify its results: a change of the settings produces new ones.
//
//	key.go           defines a row of the tables, and the validators
//	broker.go        lists the broker's settings; broker_values.go interprets those with a syntax of their own
//	security.go      lists the settings for TLS and SASL
//	topic.go         lists the topic configs; topic_log.go converts them for the log
//	group.go         lists the group configs
//	share.go         lists the settings of share groups, and share_coordinator.go those of their coordinator
//	parse.go         merges the static and dynamic settings of a broker; warnings.go logs the doubtful ones
//	protection.go    refuses a start with less protection than the settings ask for
//	zookeeper.go     refuses a new broker that only ZooKeeper would connect to its cluster
//	dynamic.go       reads and validates the settings that are stored in the metadata
//	new_values.go    rejects new values that the parser reads and Kafka does not
//	describe.go      builds the entries of DescribeConfigs
//	listeners.go     plans where the broker listens; voters.go plans how it finds other brokers
//	properties.go    parses Kafka's properties files and environment variables
//	placeholders.go  resolves ${...} in values
//	file.go          reads small files, such as those that settings name
package settings
