// Package broker is the Kafka server. It combines the log, replication, the transaction
// coordinator and the group coordinator, and serves Kafka's protocol. It is also the Go API for
// embedding a broker: call Open with a Config, and Close the Broker when done. In a test, use
// [github.com/oncelog/oncelog/broker/brokertest].
//
// The broker responds to the requests of one connection in order and serves every version that it
// advertises. Close stops every goroutine that Open started.
package broker

// This package has the request handlers, and connects the parts. Four parts below internal own their state and do not
// import it: settings, server (connections, logins and quotas), access (permissions) and membership (the other brokers).
//
// The server passes each request to a handler:
//
//	apis.go                 lists all supported API keys
//	NN_name.go              handles the requests of API key NN
//	produce_decompress.go   bounds the compressed batches that are checked concurrently
//	produce_order.go        keeps a producer's batches in order after one of them has failed
//	produce_term.go         lets a batch wait while the only voter of its partition begins a new term
//	encoder.go              encodes protocol types; produce_encode.go encodes Produce responses
//
// Helpers for handlers:
//
//	address.go              chooses the addresses that the broker advertises
//	errors.go               defines the package's errors
//	events.go               emits the events of requests
//	created_topics.go       reports clients that give up after they have created a topic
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
//	assignments.go          notes which partitions each member gets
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
//	linger.go               refers clients to the new leaders before a stop
//	remote_partitions.go    looks up the state of partitions without a local replica
//	controller.go           carries out reassignments and balances leaders
//	unclean.go              elects a leader when a majority is permanently lost
//	two_replicas.go         warns that a partition with two replicas survives no failure
//
// Coordinators:
//
//	internal.go             creates __consumer_offsets, __transaction_state, __share_group_state and _schemas
//	coordinator_refusal.go  asks a coordinator whether it would refuse its clients, for FindCoordinator
//	group_adapter.go        connects package group to this broker
//	txn_adapter.go          connects package txn; txn_verify.go verifies transactions before an append
//	txn_unverified.go       keeps the first batch of a new producer first, if its verification could not be completed
//	share_adapter.go        connects package share; share_store.go calls the share coordinators
//	share_fetch_acquire.go  acquires the records of a ShareFetch; share_fetch_encode.go encodes the response
//	share_deadletters.go    writes to dead-letter topics
//	schemas.go              stores the schema registry's records; schemas_access.go authorizes its clients
//
// The node and its cluster:
//
//	api.go                  has Broker and Replica, the handles that other packages use
//	broker.go               has the core behind a Broker, and starts and stops its parts
//	config.go               has Config, and the exported functions for settings
//	storage.go              opens the data directory and the metadata
//	peer.go                 sends and handles calls between brokers
//	health.go               reports whether the broker is ready
//	metrics.go              exports metrics, with metrics_deadletters.go; metrics_js.go is the stub for browsers
//
// For tests and for programs in the same process:
//
//	embedding.go            creates topics, and shows the credentials and the replicas
//	clear.go                deletes the records of all topics; clear_partitions.go has the leaders' part, clear_clients.go the notes
//	clear_streams.go        the changelogs of Kafka Streams that a clear keeps
//	reset.go                deletes everything between two tests; reset_check.go checks what can be loaded afterwards
//	reset_groups.go         finds the groups whose members have ended before a reset
//	exclusive_access.go     lets one client go first, on all brokers
//	clock.go                moves the cluster's clock forward
//	topic_rules.go          validates topics and groups without a running broker
//	idle_settings.go        reads the settings of a test's wait until idle
//
// The strict mode:
//
//	strict.go               wraps the handlers, so that clients meet Kafka's races in every run
//	strict_metadata.go      shows topics as they were before a change
//	strict_markers.go       delays the markers of transactions
//	strict_order.go         reorders the lists of responses
//	strict_fetch.go         ends a fetch inside a batch
//	strict_events.go        reports what the mode has done to a client; strict_held.go finds the readers of late markers
//
// Files:
//
//	openfiles.go            counts free file descriptors, with openfiles_unix.go and openfiles_other.go
//	openfiles_admit.go      admits new partitions, and a start, only if there are enough of them
//	disk_reserve.go         reserves disk space for a start on a full disk
