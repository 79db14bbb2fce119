package report

import (
	"strings"

	"github.com/oncelog/oncelog/conformance"
)

// An impact is what a broken rule means for applications.
type impact struct {
	Notice string // what an application would notice
	Sender string // the kind of client that the rule affects
}

// The kinds of clients that a rule can affect.
const (
	everyClient   = "every client"
	producers     = "every producer"
	idempotent    = "idempotent producers, the default of Java clients since Kafka 3.0"
	transactional = "transactional producers, such as Kafka Streams with exactly-once"
	consumers     = "every consumer"
	committed     = "consumers with isolation.level=read_committed"
	groupMembers  = "consumers in a group"
	newMembers    = "consumers with group.protocol=consumer, the default from Kafka 5.0"
	adminTools    = "admin tools and consoles"
	loggedIn      = "every client with a login"
	rackReaders   = "consumers with client.rack"
	queueOwners   = "share groups with errors.deadletterqueue.topic.name"
	sharers       = "share consumers, such as Java's KafkaShareConsumer"
)

// impacts maps a case id or a section to the consequence of breaking its rule. An entry for a case takes precedence
// over that for its section.
var impacts = map[string]impact{
	"protocol/versions":   {"new and old clients cannot agree on a version, and fail to connect or do without features", everyClient},
	"protocol/versions/4": {"some client versions reject the response to ApiVersions, and cannot connect; others use a transaction protocol that the broker does not have", everyClient},
	"protocol/order":      {"responses are matched to the wrong requests, or one slow request blocks other connections", everyClient},
	"protocol/tags":       {"newer clients cannot talk to the broker", "clients that are newer than the broker"},
	"protocol/sasl":       {"a client with SASL settings gets a confusing error from a broker without SASL", "clients with SASL"},
	"protocol/sweep":      {"some client versions fail with errors that nobody can decode", everyClient},
	"protocol/close":      {"a client waits for a response that never comes, or one bad client disturbs others", "clients with bugs, and port scanners"},

	"idempotence/window":   {"a retry stores records twice, or is rejected although its records are safe", idempotent},
	"idempotence/sequence": {"records are lost or change places without an error", idempotent},
	"idempotence/epoch":    {"a producer cannot recover after an error, or handles the error wrongly", idempotent},
	"idempotence/unknown":  {"a producer fails after retention has deleted its older records", idempotent},
	"idempotence/wrap":     {"a producer fails after 2147483648 records to one partition", idempotent},
	"idempotence/acks":     {"a producer with these settings cannot write", "idempotent producers that set acks=1 themselves"},

	"crash/topic":         {"after a crash, the records of a new topic or partition are lost", producers},
	"crash/sequence":      {"after a crash, a retry stores records twice, or records are lost without an error", idempotent},
	"crash/fencing":       {"after a crash, a replaced producer can write again, or its successor cannot", idempotent},
	"crash/txn":           {"after a crash, a consumer misses committed records, processes aborted ones, or stops", committed},
	"crash/offset":        {"after a crash, a group skips records, processes them again, or cannot start", groupMembers},
	"crash/timeout":       {"after a crash, an abandoned transaction blocks consumers forever", committed},
	"crash/id":            {"after a crash, the records of a new producer are dropped as duplicates, or rejected", idempotent},
	"leader/sequence":     {"after a change of leader, a retry stores records twice, or records are lost without an error", idempotent},
	"leader/fencing":      {"after a change of leader, a replaced producer can write again, or its successor cannot", idempotent},
	"leader/txn":          {"after a change of leader, a consumer misses committed records, processes aborted ones, or stops", committed},
	"compaction/sequence": {"after compaction, a retry stores records twice, or records are lost without an error", idempotent},
	"compaction/txn":      {"after compaction, a consumer misses committed records, processes aborted ones, or stops", committed},
	"compaction/key":      {"after compaction, a table that is restored from the topic has wrong or missing values", transactional},
	"compaction/header":   {"after compaction, records have no headers, or those of other records", "applications that use headers"},
	"sequence/seed":       {"records or offsets are lost, repeated or wrongly visible, or a producer fails", everyClient},
	"sequence/written":    {"after a deletion or in a new group, a consumer skips records, or gets uncommitted ones", committed},
	"sequence/restart":    {"after a restart, deleted records or offsets return, or an open transaction goes wrong", everyClient},
	"recovery/epoch":      {"a producer must be restarted after a lost response", transactional},
	"recovery/abort":      {"a hanging transaction cannot be aborted, or the wrong one is", adminTools},
	"endurance/epoch":     {"a producer that has used up its epochs cannot continue", transactional},
	"endurance/txn":       {"a producer that runs for long fails, or its records are lost", transactional},

	"produce/minisr":  {"producers with acks=all cannot write to the topic", "producers with acks=all"},
	"produce/acks":    {"a producer with acks=0 blocks, or never learns that it must reconnect", "producers with acks=0"},
	"produce/batch":   {"damaged or oversized batches are stored, and consumers fail when they read them", producers},
	"produce/batch/3": {"a client can end the transactions of others", "clients with bugs, and attackers"},
	"produce/record":  {"records that compaction cannot handle are stored", "producers to compacted topics"},
	"produce/codec":   {"consumers cannot decompress records", "producers with compression"},
	"produce/time":    {"searches by time and retention by time go wrong", producers},
	"produce/topic":   {"a client does not notice that a topic was deleted or created again", producers},
	"produce/leader":  {"writes take longer to continue after another broker becomes the leader", producers},

	"read/lso":         {"a consumer sees records of transactions that may still be aborted, or misses records", committed},
	"read/aborted":     {"a consumer processes records of aborted transactions", committed},
	"read/control":     {"consumers compute offsets and lag wrongly, or cannot tell where a transaction ends", committed},
	"read/uncommitted": {"a consumer misses records", "consumers with isolation.level=read_uncommitted, the default"},
	"read/wait":        {"committed records arrive late, or idle consumers use much CPU time", committed},

	"fetch/session": {"a consumer misses new records, or fetches everything again and again", consumers},
	"fetch/range":   {"a consumer jumps to another offset, and skips or repeats records", consumers},
	"fetch/limit":   {"a consumer needs more memory than it is configured to use", consumers},
	"fetch/batch":   {"a consumer stops at a large batch, or rejects batches as corrupt", consumers},
	"fetch/wait":    {"records arrive late, or idle consumers use much CPU time", consumers},
	"fetch/epoch":   {"after a change of leader, a consumer misses records without an error", consumers},
	"fetch/topic":   {"a consumer does not notice that a topic was deleted or created again", consumers},
	"fetch/leader":  {"reads take longer to continue after another broker becomes the leader", consumers},

	"follower/choice":    {"a consumer reads from another rack, waits for nothing, or is sent from broker to broker", rackReaders},
	"follower/read":      {"a consumer that was sent to a follower gets wrong records, late ones, or none", rackReaders},
	"follower/committed": {"a consumer on a follower processes records of open or aborted transactions", rackReaders},
	"follower/range":     {"a consumer on a follower gets records that were deleted, or skips records", rackReaders},

	"offsets/list":    {"a consumer starts at the wrong record, and tools show a wrong lag", consumers},
	"offsets/epoch":   {"after a change of leader, a consumer misses records without an error", consumers},
	"offsets/records": {"records that must be deleted stay, or others disappear", adminTools},

	"topic/create":   {"scripts that create topics fail, or get topics with other settings", adminTools},
	"topic/delete":   {"clients see old records in a new topic, or transactions never end", everyClient},
	"topic/auto":     {"topics appear that nobody wanted, or a producer cannot write to a new topic", everyClient},
	"topic/metadata": {"clients do not find a topic or its leader, or tools show wrong data", everyClient},
	"topic/elect":    {"load stays uneven after a broker restarts", adminTools},
	"topic/reassign": {"partitions cannot move to other brokers, or lose records when they do", adminTools},
	"topic/config":   {"a topic has other settings than its owner believes", adminTools},

	"group/coordinator": {"consumers do not find their group", groupMembers},
	"group/join":        {"consumers cannot join their group, or stay in it as members that do nothing", groupMembers},
	"group/rebalance":   {"two consumers read the same partition, or none reads it", groupMembers},
	"group/fence":       {"a consumer that was replaced overwrites newer offsets, so records are processed twice or skipped", groupMembers},
	"group/static":      {"each restart of a consumer stops the whole group for a rebalance", "consumers with group.instance.id"},
	"group/session":     {"the partitions of a crashed consumer are not read, or healthy consumers are removed", groupMembers},
	"group/offset":      {"after a restart, consumers repeat or skip records", groupMembers},
	"group/retain":      {"after a consumer crashes, stops or joins, its group repeats or skips records", groupMembers},
	"group/delete":      {"offsets that are in use disappear, or old groups cannot be removed", adminTools},
	"group/describe":    {"tools show a wrong state of a group", adminTools},

	"consumer/join":      {"consumers with group.protocol=consumer cannot join their group", newMembers},
	"consumer/rebalance": {"two consumers process the same partition at the same time, or none does", newMembers},
	"consumer/fence":     {"a consumer that was replaced goes on, or a healthy one loses its partitions", newMembers},
	"consumer/static":    {"each restart of a consumer moves its partitions to others and back", "consumers with group.instance.id"},
	"consumer/assignor":  {"joins of two topics do not find the records that belong together", newMembers},
	"consumer/pattern":   {"a consumer that subscribes to a pattern misses topics, or reads others", newMembers},
	"consumer/offset":    {"a consumer that was replaced overwrites newer offsets, so records are processed twice or skipped", newMembers},
	"consumer/retain":    {"after a consumer crashes, stops or joins, its group repeats or skips records", newMembers},
	"consumer/mixed":     {"an application must stop to change its group.protocol", groupMembers},
	"consumer/describe":  {"tools show a wrong state of a group", adminTools},

	"share/join":        {"a member of a share group gets no records, or does not learn which partitions it has", sharers},
	"share/fence":       {"a member that its group has removed goes on, or one that is well is sent away", sharers},
	"share/describe":    {"tools show a wrong state of a share group", adminTools},
	"share/mixed":       {"a consumer group and a share group with the same name disturb each other", groupMembers},
	"share/fetch":       {"a member waits although there are records, or gets more than it asked for", sharers},
	"share/leader":      {"a member asks the wrong broker, and does not find the right one", sharers},
	"share/session":     {"records stay with a member that is gone, or are taken from one that still works on them", sharers},
	"share/acknowledge": {"a record that is done comes again, or one that is not done never does", sharers},
	"share/lock":        {"two members work on the same record, or nobody gets the records of one that has crashed", sharers},
	"share/renew":       {"a member that needs more time loses its records to another one", sharers},
	"share/limit":       {"a record that always fails comes for ever, or takes good records with it", sharers},
	"share/start":       {"a new share group skips records, or begins with old ones", sharers},
	"share/log":         {"a share group waits for ever for records that were deleted", sharers},
	"share/isolation":   {"a share group processes records of aborted transactions, or misses committed ones", sharers},
	"share/offset":      {"tools cannot move a share group, or show a wrong lag", adminTools},
	"share/added":       {"a share group skips the first records of a new partition, or gets old records of a new topic", sharers},

	"deadletter/write":  {"a record that was given up leaves no trace, or one that was processed is reported as failed", queueOwners},
	"deadletter/record": {"a program that reads dead letters cannot find or repeat the record that failed", queueOwners},
	"deadletter/topic":  {"dead letters go to another partition than expected, or into a topic that is not meant for them", queueOwners},
	"deadletter/config": {"scripts that set up dead-letter topics fail, or a wrong setting is not noticed", adminTools},

	"txn/flow":     {"a transaction is visible in part, or does not commit at all", transactional},
	"txn/mapping":  {"one application can end the transaction of another", transactional},
	"txn/init":     {"an application that restarts cannot continue, or its old transaction blocks readers", transactional},
	"txn/zombie":   {"an instance that was replaced still commits its records, so they are processed twice", transactional},
	"txn/fencing":  {"an instance that was replaced is not fenced, and can write or commit beside its successor", transactional},
	"txn/verify":   {"a late record opens a transaction that never ends, and blocks readers forever", transactional},
	"txn/unknown":  {"a producer retries forever, or writes records outside of its transaction", transactional},
	"txn/sequence": {"a retry in a transaction stores records twice, or fails", transactional},
	"txn/offset":   {"an application cannot commit its offsets in a transaction, or does not notice that it was replaced", transactional},
	"txn/epoch":    {"a late request changes the next transaction, so records are lost or committed too early", transactional},
	"txn/timeout":  {"the transaction of a crashed application blocks readers forever", transactional},
	"txn/describe": {"tools cannot find the transaction that blocks readers", adminTools},
	"txn/empty":    {"an application fails when it ends a transaction without records", transactional},
	"txn/retry":    {"an application that lost a response cannot find out whether its transaction was committed", transactional},
	"txn/overflow": {"an application fails after about 32,000 transactions or restarts with one transactional id", transactional},

	"login/order":     {"somebody without a login can use the broker, or clients cannot find out which versions it has", loggedIn},
	"login/mechanism": {"a client with another mechanism fails without a hint at what to change", loggedIn},
	"login/password":  {"somebody finds out which users exist, or uses a password that was changed", loggedIn},
	"login/again":     {"a client is disconnected when its login expires, or goes on as another user", loggedIn},

	"acl/topic":       {"users read, change or find out about topics that are not theirs", loggedIn},
	"acl/rule":        {"a permission is for more or for less than an administrator believes", loggedIn},
	"acl/group":       {"users disturb the consumers of others, or move their offsets", loggedIn},
	"acl/share":       {"users take the records of other share groups, or acknowledge what is not theirs", loggedIn},
	"acl/transaction": {"users end the transactions of others, or a transaction without permission blocks readers", transactional},

	"quota/bytes":      {"one client takes the whole network, or a client that waits loses records", "clients with quotas"},
	"quota/partitions": {"one client overloads the cluster with new topics", "admin tools with quotas"},
}

// observedImpact returns what applications notice of the differences in r. A request that is rejected with another
// error code does not have the consequences of one that is accepted.
func observedImpact(r conformance.Result) impact {
	if r.SetupFailed() {
		return impact{}
	}
	effect := impactOf(r.ID)
	if effect.Notice != "" && r.OnlyErrorCodesDiffer() {
		effect.Notice = "a request is rejected as by Kafka, but with another error code, which a client may handle differently"
	}
	return effect
}

// impactOf returns what applications notice if a broker fails the conformance case id. It falls back to the entry for
// the case's section, and then to the zero impact.
func impactOf(id string) impact {
	if found, ok := impacts[id]; ok {
		return found
	}
	return impacts[id[:max(strings.LastIndexByte(id, '/'), 0)]]
}

// subjects describes what the rules of each area are about.
var subjects = map[string]string{
	"protocol":    "connections and versions",
	"idempotence": "retries without duplicates",
	"produce":     "writing records",
	"read":        "reading committed records",
	"fetch":       "reading records",
	"follower":    "reading from followers",
	"offsets":     "finding and deleting records",
	"topic":       "topics and their settings",
	"group":       "consumer groups and their offsets",
	"consumer":    "the new protocol of consumer groups",
	"share":       "share groups",
	"deadletter":  "dead-letter topics of share groups",
	"txn":         "transactions",
	"login":       "logins",
	"acl":         "permissions",
	"quota":       "quotas",
	"compaction":  "guarantees after compaction",
	"endurance":   "producers that run for long",
	"recovery":    "recovery of producers and hanging transactions",
	"leader":      "guarantees after a change of leader",
	"sequence":    "sequences of writes, transactions and deletions",
	"crash":       "guarantees after a crash",
}
