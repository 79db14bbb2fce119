// Package admin has the commands that show and change the state of a cluster: topic, group, txn, acl, user, cluster and
// why.
//
//	topic.go               oncelog topic
//	topic_describe.go      topic describe
//	topic_trim.go          topic trim
//	group.go               oncelog group, with describe and delete
//	group_list.go          group list
//	group_members.go       group members
//	group_seek.go          group seek
//	group_share.go         describes share groups
//	group_in_flight.go     the records that members of a share group hold
//	group_dead_letters.go  the dead letters of a share group
//	txn.go                 oncelog txn, with list, describe and producers
//	txn_end.go             txn abort and expire
//	txn_fence.go           their InitProducerId, and what became of the transaction
//	txn_explain.go         txn explain
//	txn_hanging.go         txn find-hanging
//	acl.go                 oncelog acl
//	user.go                oncelog user
//	cluster.go             oncelog cluster, with status
//	cluster_leaders.go     checks the status against what each broker reports
//	cluster_quorum.go      finds out whether the metadata has a majority
//	cluster_replicas.go    finds the internal topics with too few replicas
//	cluster_verdict.go     waits for an election, and chooses the exit code of the status
//	cluster_add.go         cluster add; the files cluster_add_*.go query the brokers, copy their settings, and place the listeners
//	cluster_remove.go      cluster remove
//	cluster_unregister.go  its last step, after the replicas have moved
//	cluster_fault.go       kills, pauses and isolates the brokers of oncelog dev
//	majority.go            warns of two replicas, and names partitions without a majority
//	missing.go             marks what a missing leader or coordinator hides
//	repeats.go             recognizes the error of a repeated request whose first attempt has succeeded
//	why.go                 oncelog why
package admin
