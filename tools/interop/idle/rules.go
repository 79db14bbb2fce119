package main

import (
	"math/rand/v2"
	"strings"
)

// The requests that rules hit.
const (
	produce       = "api=Produce topic=" + outputTopic
	fetch         = "api=Fetch topic=" + inputTopic + " idle=no"
	offsetCommit  = "api=OffsetCommit topic=" + inputTopic + " idle=no"
	commitOffsets = "api=TxnOffsetCommit topic=" + inputTopic
	endTxn        = "api=EndTxn txid=" + serviceName
)

// errorCodes has retriable and fatal errors with which Kafka responds to each request.
var errorCodes = map[string][]string{
	produce: {
		"NOT_ENOUGH_REPLICAS", "NOT_LEADER_OR_FOLLOWER", "NOT_LEADER_OR_FOLLOWER", "REQUEST_TIMED_OUT", "UNKNOWN_TOPIC_OR_PARTITION",
		"KAFKA_STORAGE_ERROR", "INVALID_RECORD", "MESSAGE_TOO_LARGE", "TOPIC_AUTHORIZATION_FAILED",
	},
	fetch:         {"NOT_LEADER_OR_FOLLOWER", "UNKNOWN_TOPIC_OR_PARTITION", "KAFKA_STORAGE_ERROR"},
	offsetCommit:  {"UNKNOWN_MEMBER_ID", "UNKNOWN_MEMBER_ID", "REBALANCE_IN_PROGRESS", "NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS"},
	commitOffsets: {"UNKNOWN_MEMBER_ID", "NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS"},
	endTxn:        {"NOT_COORDINATOR", "CONCURRENT_TRANSACTIONS", "PRODUCER_FENCED"},
}

// chooseRule returns a rule that can hit the service, or "".
func (c testCase) chooseRule(random *rand.Rand) string {
	requests := []string{produce, produce, produce, produce, fetch, offsetCommit, offsetCommit}
	if !c.awaits { // its commit can overtake the write, and then only the fault shows that work is left
		requests = append(requests, produce, produce, produce, produce, produce)
	}
	if c.commits.isTransactional() {
		requests = []string{produce, produce, produce, fetch, commitOffsets, endTxn, endTxn}
	}
	request := pick(random, requests...)
	choose := pick(random, nil, errorRule, errorRule, errorRule, c.lossRule, c.lossRule, lateRule, c.brokerRule)
	if choose == nil || !c.receivesInput() {
		return ""
	}
	return strings.Join(strings.Fields(choose(random, request)), " ")
}

func errorRule(random *rand.Rand, request string) string {
	code := pick(random, errorCodes[request]...)
	return "error " + request + " code=" + code + pick(random, "", "", " at=response") + pick(random, "", "", "", " times=2", " times=5")
}

func (c testCase) lossRule(random *rand.Rand, request string) string {
	act := pick(random, "drop", "lose-response", "lose-response", "close")
	then := pick(random, "", "", " times=2", " times=5", " then=hang")
	if then == " then=hang" && (act == "close" || c.client.Has("never-gives-up")) {
		then = ""
	}
	return act + " " + request + then
}

func lateRule(random *rand.Rand, request string) string {
	rules := []string{"delay " + request + " for=3s", "delay " + request + " for=3s at=response"}
	if request == produce || request == endTxn {
		rules = append(rules, "duplicate "+request+" after=3s")
	}
	return pick(random, rules...)
}

// brokerRule returns a fault of the broker that gets the request, or of the service's transaction.
func (c testCase) brokerRule(random *rand.Rand, request string) string {
	acts := []string{"kill for=2s", "kill for=2s", "pause for=3s"}
	if c.brokers > 1 {
		acts = append(acts, "kill for=12s", "isolate for=5s")
	}
	if c.commits.isTransactional() && request != fetch {
		acts = append(acts, "expire", "bump-epoch", "hold-markers for=3s")
	}
	return pick(random, acts...) + " " + request + pick(random, "", " at=response")
}
