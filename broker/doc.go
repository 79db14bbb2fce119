// Package broker is the Kafka server. It combines the log, replication, the transaction
// coordinator and the group coordinator, and serves Kafka's protocol. It is also the Go API for
// embedding a broker: call Open with a Config, and Close the Broker when done.
//
// The broker responds to the requests of one connection in order and serves every version that it
// advertises. Close stops every goroutine that Open started.
//
// A request passes through these files in order:
//
//	server.go               accepts connections
//	endpoint.go             holds a listener's TLS and SASL configuration; keyfiles.go reads its files
//	identify.go             performs the TLS handshake; login.go runs the SASL login
//	conn.go                 serves requests and writes responses, in one goroutine per connection
//	conn_read.go            reads a request, within the limits of time and memory
//	client_gate.go          holds other clients while one has exclusive access
//	apis.go                 lists all supported API keys
//	NN_name.go              handles the requests of API key NN
//	permissions.go          checks ACLs; refusal_log.go logs denials
//	quotas.go               throttles clients
//	encoder.go              encodes protocol types; produce_encode.go encodes Produce responses
//
// Helpers for handlers:
//
//	address.go              chooses the addresses that the broker advertises
//	errors.go               defines the package's errors, and errors with Kafka's wording
//	events.go               emits the events of requests
//	parallel_tasks.go       runs the parts of a request concurrently
//	repeats.go              limits the entries of a request and removes duplicates
//	timeout.go              applies the timeouts of admin requests
//	wait.go                 waits for any of several partitions to change
//
// Fetch:
//
//	fetch_session.go        caches incremental fetch sessions
//	fetch_item.go           determines what a consumer can read from one partition
//	fetch_redirect.go       redirects consumers to followers; fetch_follower.go serves them there
//	fetch_memory.go         reserves memory for large responses
//	fetch_encode.go         reads the records into the response
//	fetch_events.go         emits events about where consumers read
//	fetch_history.go        records which offsets were sent to which client
//	fetchers.go             tracks whether the members of a group fetch
//
// Topics and partitions:
//
//	topics.go               publishes the topics that this node serves
//	topics_replicas.go      opens and removes replicas; stale_partitions.go cleans up at startup
//	foreign_data.go         warns of the files of Apache Kafka or Redpanda in the data directory
//	topics_disk.go          which partitions may have been lost with an earlier disk
//	forget_topics.go        drops the ids of deleted topics from the metadata
//	leader.go               checks that this replica is the leader; leader_hint.go names the leader to clients
//	leaders.go              queries other nodes for leaders, and transfers leaderships
//	remote_partitions.go    looks up the state of partitions without a local replica
//	controller.go           carries out reassignments and balances leaders
//	unclean.go              elects a leader when a majority is permanently lost
//	two_replicas.go         warns that a partition with two replicas survives no failure
//
// Coordinators:
//
//	internal.go             creates __consumer_offsets, __transaction_state, __share_group_state and _schemas
//	group_adapter.go        connects package group to this broker
//	txn_adapter.go          connects package txn; txn_verify.go verifies transactions before an append
//	share_adapter.go        connects package share; share_store.go calls the share coordinators
//	share_fetch_acquire.go  acquires the records of a ShareFetch; share_fetch_encode.go encodes the response
//	share_deadletters.go    writes to dead-letter topics
//	schemas.go              stores the schema registry's records; schemas_access.go authorizes its clients
//
// The node and its cluster:
//
//	broker.go               has Open and Close
//	storage.go              opens the data directory; format.go records its version and owner
//	membership.go           lets nodes find each other, join and leave
//	first_broker.go         decides whether an empty broker founds a cluster or joins one
//	founding.go             identifies a cluster's history; founding_guard.go rejects brokers with another
//	peer.go                 sends and handles calls between brokers
//	features.go             checks that all brokers support a feature level
//	nodes_security.go       secures connections between brokers
//	nodes_permission.go     decides which nodes may connect; nodes_second.go checks the second listener's requirements
//	nodes_requirement.go    phases in requirements that earlier releases did not have
//	health.go               reports whether the broker is ready
//	metrics.go              exports metrics, with metrics_deadletters.go; metrics_js.go is the stub for browsers
//
// For tests and for programs in the same process:
//
//	embedding.go            has the API beyond Kafka's protocol
//	reset.go                deletes everything between two tests; reset_check.go checks what can be loaded afterwards
//	clock.go                moves the cluster's clock forward
//	topic_rules.go          validates topics and groups without a running broker
//
// Settings:
//
//	config.go               has Config, and parses settings and listeners
//	config_key.go           defines the key type of the tables below, and their validators
//	config_broker.go        lists the broker's settings; config_security.go lists those for TLS and SASL
//	config_topic.go         lists the topic configs; topic_settings.go converts them for the log
//	config_group.go         lists the group configs
//	config_share.go         lists the settings of share groups, and config_share_coordinator.go those of their coordinator
//	config_dynamic.go       reads the dynamic broker settings from the metadata
//	properties.go           parses Kafka's properties files; placeholders.go resolves ${...} in them
//
// Memory and files:
//
//	pool.go                 pools buffers
//	request_memory.go       limits the memory of large requests
//	openfiles.go            limits partitions by free file descriptors, with openfiles_unix.go and openfiles_other.go
//	disk_reserve.go         reserves disk space for a start on a full disk
package broker
