// Package cli holds what all commands share: the streams and output formats, the exit codes, the help, and the clients
// for brokers, schema registries and the page's API. A command gets an [App], and returns an error from [Usage] or
// [Failed] to choose its exit code.
//
//	app.go               the state of one command line
//	output.go            tables and JSON
//	terminal.go          escapes what a terminal would interpret; with terminal_windows.go and terminal_other.go
//	exit.go              exit codes, and how an error is reported
//	access_hint.go       advice for errors of TLS and logins
//	advertised.go        advice for an advertised address that does not respond
//	responses.go         advice from what brokers have responded to; ends a command whose brokers are silent
//	help.go              the layout of --help
//	mistakes.go          checks arguments, and suggests flags
//	subcommands.go       runs a command line, and suggests commands
//	completion.go        shell completion
//	version.go           the version of the program
//	client.go            the connection flags, and Kafka clients made from them
//	default_brokers.go   ONCELOG_BROKERS and --bootstrap-server
//	retry.go             repeats reads during a failover
//	partial.go           reads that show the rest if a leader or coordinator is missing
//	bootstrap.go         chooses a bootstrap broker that responds
//	timeouts.go          the timeouts for guessed and for known servers
//	topics.go            topics in arguments and errors, and settings that their brokers report
//	registry.go          the client for a schema registry
//	page.go              the client for the page's API
//	page_flags.go        the flags that name a page or a control port
//	page_token.go        --token-file
//	page_find.go         finds the page of a broker, and confirms that it is that broker's
//	anonymous_client.go  asks a broker for its pages without a login
//	page_records.go      the addresses and tokens that servers leave for commands of the same system user
//	page_events.go       collects the events of all brokers
//	page_cluster.go      finds a cluster of oncelog dev by its directory, and kills or pauses its brokers
package cli
