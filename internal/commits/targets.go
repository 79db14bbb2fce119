package commits

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// maxTargets limits the rules, and the transactions, that Targets remembers.
	maxTargets = 1024
	// maxTargetTopics limits the topics of each.
	maxTargetTopics = 16
)

// Targets records what rules have hit, to find those that have missed the service under test.
// It is safe for concurrent use.
type Targets struct {
	mu           sync.Mutex              // guards the fields below
	rules        map[string]*target      // by rule ID
	contents     map[string]*contents    // by rule ID
	transactions map[string]*transaction // by transactional ID
}

// A Call is a request of a client, and the rule that has hit it, if any.
type Call struct {
	API              kmsg.Key
	TransactionalID  string
	Topics           []string
	RuleID           string
	AnyAPI, AnyTopic bool // the rule does not restrict them
}

// A writing is a set of requests that write to topics.
type writing struct {
	topics map[string]bool // true for the input of the test
	other  bool            // some requests do something else
}

func (w *writing) add(topics []string) {
	if w.topics == nil {
		w.topics = map[string]bool{}
	}
	for _, topic := range topics {
		if _, known := w.topics[topic]; !known && !w.other {
			w.topics[topic] = false
			w.other = len(w.topics) > maxTargetTopics
		}
	}
	w.other = w.other || len(topics) == 0
}

type transaction struct {
	writing
	ended bool
}

// A target summarizes the hits of a rule.
type target struct {
	writing
	lookups []string // the APIs of those with which a client only prepares its work
	endTxn  bool
}

// See records a request.
func (t *Targets) See(c Call) {
	t.mu.Lock()
	defer t.mu.Unlock()
	txn := t.transactionLocked(c)
	if !c.AnyAPI && !c.AnyTopic {
		return
	}
	hits := entryOf(&t.rules, c.RuleID)
	isLookup := c.API == kmsg.Metadata || c.API == kmsg.ApiVersions || c.API == kmsg.FindCoordinator
	switch {
	case isLookup && c.AnyAPI:
		if !slices.Contains(hits.lookups, c.API.Name()) {
			hits.lookups = append(hits.lookups, c.API.Name())
		}
	case !c.AnyTopic:
		hits.other = true
	case c.API == kmsg.Produce, c.API == kmsg.AddPartitionsToTxn:
		hits.add(c.Topics)
	case c.API == kmsg.EndTxn && !txn.other:
		hits.add(slices.Collect(maps.Keys(txn.topics)))
		hits.endTxn = true
	default:
		hits.other = true
	}
}

// transactionLocked adds c to its transaction, and returns what that has written.
func (t *Targets) transactionLocked(c Call) writing {
	if c.TransactionalID == "" {
		return writing{}
	}
	txn := entryOf(&t.transactions, c.TransactionalID)
	if txn.ended && (c.API == kmsg.Produce || c.API == kmsg.TxnOffsetCommit) {
		*txn = transaction{}
	}
	switch c.API {
	case kmsg.Produce:
		txn.add(c.Topics)
	case kmsg.TxnOffsetCommit:
		txn.other = true
	case kmsg.EndTxn:
		txn.ended = true
	}
	return txn.writing
}

// entryOf returns the entry for a key, and adds it if necessary. A full map is emptied first.
func entryOf[T any](entries *map[string]*T, key string) *T {
	if (*entries)[key] == nil {
		if *entries == nil || len(*entries) >= maxTargets {
			*entries = map[string]*T{}
		}
		(*entries)[key] = new(T)
	}
	return (*entries)[key]
}

// MarkInput records, for the hits so far, that a topic is the input of the test.
func (t *Targets) MarkInput(topic string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, hits := range t.rules {
		if _, written := hits.topics[topic]; written {
			hits.topics[topic] = true
		}
	}
}

// ErrOnlyInput is wrapped by the error for a rule that has hit only the writing of the test's input.
// Any later wait for a group can cause it, so it is reported only at the end of the test.
var ErrOnlyInput = errors.New("has hit only the writing of the input")

// Check returns an error if a rule has hit only lookups, idle requests or the writing of the input.
// Its text follows the name of the fault.
func (t *Targets) Check(ruleID string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	hits := t.rules[ruleID]
	if hits == nil || hits.other || slices.Contains(slices.Collect(maps.Values(hits.topics)), false) {
		return t.contents[ruleID].check()
	}
	if len(hits.topics) == 0 {
		return fmt.Errorf("has hit only %s requests, and no write, fetch or commit. Name the requests that you mean, "+
			"such as api=Produce or api=%s", strings.Join(hits.lookups, " and "), strings.Join(hits.lookups, ","))
	}
	inputs := slices.Sorted(maps.Keys(hits.topics))
	advice := fmt.Sprintf("Add topic= with a topic that the service writes, also if that is %s", inputs[0])
	if hits.endTxn {
		advice = "Add txid= with the whole transactional id of the service, or skip the test's transaction with nth="
	}
	return fmt.Errorf("%w %s, and so seems to have missed the service. %s", ErrOnlyInput, strings.Join(inputs, " and "), advice)
}

// Note returns a text if the hits of a rule may have tested nothing, and otherwise "".
func (t *Targets) Note(ruleID string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.contents[ruleID].note(ruleID)
}

// Forget drops what is known about a rule.
func (t *Targets) Forget(ruleID string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.rules, ruleID)
	delete(t.contents, ruleID)
}
