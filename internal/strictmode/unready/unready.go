// Package unready keeps the strict mode's unready coordinators from using up a test's fault rule. A rule counts the request that
// gets the mode's error, although that request has no effect, so the test would not meet its fault.
package unready

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/strictmode"
)

// requestTime limits the wait for brokers that another fault has stopped.
const requestTime = 2 * time.Second

// A Rule has the values of a fault rule that decide which requests it counts.
type Rule struct {
	Match  Match
	AtOnce bool // it acts when it is added, and waits for no request
}

// A Match has the conditions of a rule. Callers convert a fault.Match, so a new condition does not compile until it is listed here.
type Match struct {
	APIs          []int16
	Client        string
	Topic         string
	Partition     *int32
	Group         string
	Transactional string
	ProducerID    *int64
	Sequence      *int32
	Node          *int32
	Acknowledges  string
}

// Skip makes the running brokers omit the mode's error for the requests that a new rule can match. reach holds the options for
// connecting to the brokers without faults. Brokers that do not respond keep the error.
func Skip(ctx context.Context, rule Rule, reach []kgo.Opt) error {
	keys := keysOf(rule)
	if len(keys) == 0 {
		return nil
	}
	client, err := kgo.NewClient(append(slices.Clone(reach), kgo.ClientID(strictmode.RuleClientID), kgo.DisableClientMetrics())...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	var requests sync.WaitGroup
	for _, broker := range client.SeedBrokers() {
		requests.Go(func() {
			for _, key := range keys {
				_, _ = broker.Request(ctx, key.Request()) // a broker that is down must not keep the rule from being added
			}
		})
	}
	requests.Wait()
	return nil
}

// keysOf returns those of FindCoordinator and InitProducerId that the rule can match.
func keysOf(rule Rule) (keys []kmsg.Key) {
	m := rule.Match
	needsRecords := m.Topic != "" || m.Partition != nil || m.Sequence != nil || m.Acknowledges == "yes"
	if rule.AtOnce || needsRecords {
		return nil
	}
	allows := func(key kmsg.Key) bool { return len(m.APIs) == 0 || slices.Contains(m.APIs, key.Int16()) }
	if allows(kmsg.FindCoordinator) {
		keys = append(keys, kmsg.FindCoordinator)
	}
	if allows(kmsg.InitProducerID) && m.Group == "" {
		keys = append(keys, kmsg.InitProducerID)
	}
	return keys
}
