// Package broker is the Kafka server: it puts together the log, replication, the transaction
// coordinator and the group coordinator, and answers Kafka's protocol. It is also the Go API for
// embedding: Open a Config, Close the Broker.
//
// It promises that the requests of one connection are answered in order, that it serves every
// version that it advertises, and that Close ends every goroutine that Open started.
//
// A request passes these files in order:
//
//	server.go             accepts connections
//	endpoint.go           what the listener demands: TLS (identify.go) and a login (login.go)
//	conn.go               serves requests and writes answers, in one goroutine for each connection
//	conn_read.go          waits for a request and reads it, within the limits of time and memory
//	apis.go               the table of all API keys that are served
//	NN_name.go            answers the requests of API key NN
//	permissions.go        whether the client may do it; quotas.go, whether it must wait
//	produce_encode.go     encodes the answers to Produce, and fetch_encode.go those to Fetch
//
// Topics and partitions:
//
//	topics.go             the topics as this node serves them; topics_replicas.go opens replicas
//	leader.go             whether this replica may answer; leader_hint.go names the leader to clients
//	leaders.go            asks other nodes for the leaders of their partitions
//	remote_partitions.go  finds the state of partitions that have no replica here
//	controller.go         carries out the reassignments that are in the metadata
//	unclean.go            elects a leader when a majority is lost for good
//	internal.go           creates __consumer_offsets, __transaction_state and __share_group_state
//	txn_adapter.go        connects package txn to this broker's partitions; group_adapter.go, package group
//	txn_verify.go         asks the transaction coordinator before a batch is appended
//	share_store.go        asks the share coordinators, for the leaders of partitions
//
// The node and its cluster:
//
//	broker.go             Open and Close; storage.go opens the folder, which format.go describes
//	membership.go         how nodes find each other, join and leave
//	peer.go               calls between brokers
//	nodes_security.go     encrypts connections between brokers; nodes_permission.go checks who may connect as a broker
//	health.go             whether the broker is ready; metrics.go has the numbers
//	reset.go              deletes everything between two tests
//	embedding.go          what programs in the same process can do beyond Kafka's protocol
//
// Settings: config.go reads them, config_key.go explains the tables in config_broker.go,
// config_topic.go, config_group.go, config_share_coordinator.go and config_security.go. properties.go reads Kafka's files, and
// placeholders.go what they refer to.
//
// Memory and files: pool.go and request_memory.go bound what requests take, openfiles.go the open
// files, and room.go keeps space for a start on a full disk.
package broker
