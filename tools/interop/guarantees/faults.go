package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A request is a type of request, with the error codes that Kafka can return for it.
//
// Sources in Kafka: KafkaApis checks the authorization first, and returns UNKNOWN_SERVER_ERROR for an unexpected exception at any
// point. Partition and DelayedProduce have the codes of a write before and after the append. The coordinators turn those into
// COORDINATOR_NOT_AVAILABLE and NOT_COORDINATOR (TransactionStateManager, CoordinatorOperationExceptionHelper).
// A code must be possible in each version: TxnOffsetCommit has COORDINATOR_LOAD_IN_PROGRESS only from version 2 on.
type request struct {
	api              string
	retriable, fatal []string // before the broker has executed the request
	retriableAfter   []string // nil if the request stores nothing
}

const (
	notLeader      = "NOT_LEADER_OR_FOLLOWER"
	notCoordinator = "NOT_COORDINATOR"
	noCoordinator  = "COORDINATOR_NOT_AVAILABLE"
	loading        = "COORDINATOR_LOAD_IN_PROGRESS"
	unexpected     = "UNKNOWN_SERVER_ERROR"
	topicDenied    = "TOPIC_AUTHORIZATION_FAILED"
	groupDenied    = "GROUP_AUTHORIZATION_FAILED"
	idDenied       = "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
)

var (
	produce = request{"Produce", []string{notLeader, "NOT_ENOUGH_REPLICAS"}, []string{topicDenied, unexpected},
		[]string{"REQUEST_TIMED_OUT", notLeader, "NOT_ENOUGH_REPLICAS_AFTER_APPEND"}}
	fetch           = request{"Fetch", []string{notLeader}, []string{topicDenied}, nil}
	listOffsets     = request{"ListOffsets", []string{notLeader}, []string{topicDenied}, nil}
	findCoordinator = request{"FindCoordinator", []string{noCoordinator}, []string{idDenied}, nil}
	initProducerID  = request{"InitProducerId", []string{loading}, []string{idDenied}, []string{notCoordinator}}
	addPartitions   = request{"AddPartitionsToTxn", []string{"CONCURRENT_TRANSACTIONS"}, []string{topicDenied}, []string{notCoordinator}}
	addOffsets      = request{"AddOffsetsToTxn", []string{loading}, []string{groupDenied}, []string{notCoordinator}}
	txnOffsetCommit = request{"TxnOffsetCommit", []string{noCoordinator}, []string{groupDenied}, []string{noCoordinator}}
	endTxn          = request{"EndTxn", []string{notCoordinator}, []string{unexpected}, []string{noCoordinator}}
	offsetCommit    = request{"OffsetCommit", []string{notCoordinator}, []string{groupDenied}, []string{noCoordinator}}

	// All these codes but topicDenied are errors of the whole group. The retriable code of a partition, UNSTABLE_OFFSET_COMMIT, is only
	// for clients that require stable offsets. It comes from the broker itself in rebalanceBeforeEndTxn.
	offsetFetch = request{"OffsetFetch", []string{notCoordinator, loading, noCoordinator},
		[]string{topicDenied, groupDenied, unexpected}, nil}

	requests = []request{
		produce, fetch, listOffsets, findCoordinator, initProducerID, addPartitions, addOffsets, txnOffsetCommit, endTxn,
		offsetCommit, offsetFetch,
	}
)

// A fault is what happens to a request.
type fault struct {
	name, condition string // for the situation
	rule            string
	executed        bool     // the broker must have executed the request with success
	codes           []string // of an error; the seed selects one
}

func (r request) lostResponse() fault {
	return fault{"response lost", responseLoss, "lose-response api=" + r.api, true, nil}
}

// The conditions of errors.
const retriable, fatal = "after a retriable error", "after a fatal error"

// errors returns a retriable and a fatal error, before and after the broker has executed the request.
func (r request) errors() []fault {
	before, after := "error api="+r.api, "error at=response api="+r.api
	all := []fault{{"retriable error", retriable, before, false, r.retriable}, {"fatal error", fatal, before, false, r.fatal}}
	if r.retriableAfter != nil {
		all = slices.Insert(all, 1, fault{"executed, retriable error", retriable, after, true, r.retriableAfter})
		all = append(all, fault{"executed, fatal error", fatal, after, true, []string{unexpected}})
	}
	return slices.DeleteFunc(all, func(f fault) bool { return f.codes == nil })
}

func (r request) retriableErrors() []fault {
	return slices.DeleteFunc(r.errors(), func(f fault) bool { return f.condition != retriable })
}

// faults returns all faults of the request.
func (r request) faults() []fault {
	return append([]fault{r.lostResponse(), {"lost", "after a lost request", "drop api=" + r.api, false, nil}}, r.errors()...)
}

// lookupFaults returns the faults of a request for a consumer's position. One is a response that outlasts each adapter's poll.
func (r request) lookupFaults() []fault {
	return append(r.faults(), fault{"slow response", "after a slow response", "delay at=response for=12s api=" + r.api, false, nil})
}

// staleEpoch is the error of an OffsetFetch that a heartbeat has overtaken. Only a member of a KIP-848 group sends its epoch.
var staleEpoch = fault{rule: "error api=OffsetFetch", codes: []string{"STALE_MEMBER_EPOCH"}}

// code returns the error code of the attempt with this seed, or "".
func (f fault) code(seed int) string {
	if f.codes == nil {
		return ""
	}
	return f.codes[(seed-1)%len(f.codes)]
}

// check returns an error unless the outcomes of the proxy's hits show that the fault was the one in its name.
func (f fault) check(outcomes []string) error {
	succeeded := func(outcome string) bool { return strings.HasPrefix(outcome, "the broker responded with ok") }
	if f.executed && !slices.ContainsFunc(outcomes, succeeded) {
		return fmt.Errorf("the broker has not executed the request: %q", outcomes)
	}
	return nil
}

// inject calls steps, during which the fault must happen. keys are added to its rule.
func (s *scene) inject(f fault, keys string, steps func()) {
	id := s.add(f, keys)
	steps()
	s.end(f, id)
}

// add adds the rule of a fault with these keys, and returns its id.
func (s *scene) add(f fault, keys string) string {
	if code := f.code(s.seed); code != "" {
		keys += " code=" + code
	}
	return s.AddFault(f.rule + " idle=any " + keys) // the situations count all fetches and commits
}

// end removes the rule of a fault, which must have happened as its name says.
func (s *scene) end(f fault, id string) {
	s.EndFault(id)
	must("check the fault", f.check(s.Outcomes(id)))
}

// withPendingResponse calls steps, in which a Produce response of partition 0 is pending for three seconds, and is then lost.
// Meanwhile, the library handles what happens to partition 1.
func (s *scene) withPendingResponse(steps func()) {
	lost := produce.lostResponse()
	id := s.AddFault(lost.rule + " partition=0 then=hang")
	concurrently(steps, func() {
		s.AwaitHit(id)
		time.Sleep(3 * time.Second)
		s.EndFault(id)
	})
	must("check the fault", lost.check(s.Outcomes(id)))
}
