package explain_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A client looks up a topic whose only replica is down, as oncelog topic describe does.
func TestALookupOfACommandIsListedOnlyIfARuleHasHitIt(t *testing.T) {
	for _, one := range []struct {
		client, rule string
		listed       bool
	}{
		{"oncelog", "", false},
		{"app", "", true},
		{"oncelog", "error api=Metadata topic=single code=LEADER_NOT_AVAILABLE", true},
		{"oncelog", "delay api=Metadata topic=single for=10ms", true},
	} {
		t.Run(one.client+" "+one.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newDevCluster(t, 3)
				c.createOn(3, "single")
				kill := c.addRule("kill node=3")
				time.Sleep(30 * time.Second)
				if one.rule != "" {
					c.addRule(one.rule)
				}
				lookup := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("single")}}}
				_, err := c.client(append(c.proxied, kgo.ClientID(one.client))...).SeedBrokers()[0].Request(t.Context(), lookup)
				c.must(err)
				c.must(c.faults.Finish(t.Context(), kill))
				time.Sleep(30 * time.Second)
				text := textOf(t, slices.Concat(c.summary().Entries...)...)
				if strings.Contains(text, "LEADER_NOT_AVAILABLE") != one.listed {
					t.Errorf("want an entry: %v, got:\n%s", one.listed, text)
				}
			})
		})
	}
}

// createOn creates a topic with one partition, whose only replica is on a given broker.
func (c *devCluster) createOn(node int32, name string) {
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{node}}},
	}}
	response, err := request.RequestWith(c.Context(), c.client())
	c.must(err)
	c.must(kerr.ErrorForCode(response.Topics[0].ErrorCode))
}
