package main

import (
	"net/http"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

// In these situations, correct programs go through the ordinary steps of a test, which then fails for a reason of its own.
var healthySituations = []situation{
	{name: "restart", play: func(s *scene) { s.restart(s.begin(1)).close() }},
	{name: "two instances", play: func(s *scene) { s.addInstance(s.begin(2)).close() }},
	{name: "producer for each call", play: func(s *scene) { s.start(1); s.sendEqualValues() }},
	{name: "deletion", play: func(s *scene) { s.closeAndDelete(s.begin(1)) }},
	{name: "reset", play: func(s *scene) { s.closeAndReset(s.begin(1)) }},
	{name: "mixture", play: func(s *scene) {
		c := s.restart(s.addInstance(s.begin(2)))
		s.sendEqualValues()
		c.poll()
		s.closeAndDelete(c)
	}},
}

// healthyCells returns the cells of these situations. Their consumers are in a group of the kind that their client's line has.
func healthyCells(clients []driver.Client) (cells []*cell) {
	for _, c := range clients {
		m := modes[0]
		if c.NewGroups {
			m = modes[1]
		}
		for _, s := range healthySituations {
			s.name = "healthy " + s.name
			cells = append(cells, &cell{client: c, mode: m, situation: s, healthy: true})
		}
	}
	return cells
}

func (s *scene) playHealthy() {
	s.situation.play(s)
	text := string(s.get("/api/problems?format=text"))
	s.Note("a failed test prints:\n%s", text)
	s.summary, s.wrong = "account", checkFailedTest(text)
}

// adviceOrReassurance matches the label of advice, and the sentences of why that excuse something.
var adviceOrReassurance = regexp.MustCompile(`(?m)^  do  |this is normal|nothing left to read`)

// checkFailedTest returns what is wrong with the text for a failed test whose programs are correct.
func checkFailedTest(text string) []string {
	c := complaints{source: "a failed test"}
	first, _, _ := strings.Cut(text, "\n")
	c.require(first == "During this test:", "does not begin with the account: %s", first)
	c.require(!adviceOrReassurance.MatchString(text), "has advice or reassurance")
	return c.wrong
}

// restart closes c, and returns its successor, which has read and committed one more batch.
func (s *scene) restart(c *consumer) *consumer {
	c.close()
	s.write(batch)
	c = s.consumer(billing, earliest, noSeek)
	s.readToEnd(c)
	c.commit()
	return c
}

// addInstance runs a second member beside first until it has got a record. It then closes first, and returns the second.
func (s *scene) addInstance(first *consumer) *consumer {
	second := s.consumer(billing, earliest, noSeek)
	for len(second.got) == 0 {
		s.write(1)
		s.readToEnd(first, second)
		for _, c := range []*consumer{first, second} {
			if c.poll(); len(c.got) == 0 {
				continue
			}
			if _, err := c.Try("commit"); err != nil { // as during a rebalance; a correct service goes on
				s.Note("a commit has failed: %v", err)
			}
		}
	}
	first.close()
	return second
}

// sendEqualValues sends the same value twice, each time with a new producer without idempotence.
func (s *scene) sendEqualValues() {
	p := s.take()
	for range 2 {
		p.Do("producer", s.Server.Bootstrap, false)
		p.Do("send", 0, "ping")
		p.Do("close-producer")
	}
	p.Release()
}

// closeAndDelete closes c while its fetch waits for records, and deletes the topic and the group at once.
func (s *scene) closeAndDelete(c *consumer) {
	admin := s.connect()
	defer admin.Close()
	must("connect", admin.Ping(s.Ctx))
	c.poll()
	c.close()
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.TopicNames, request.Topics = []string{topic}, []kmsg.DeleteTopicsRequestTopic{{Topic: new(topic)}}
	response, err := request.RequestWith(s.Ctx, admin)
	must("delete the topic", err)
	must("delete the topic", kerr.ErrorForCode(response.Topics[0].ErrorCode))
	_, err = (&kmsg.DeleteGroupsRequest{Groups: []string{billing}}).RequestWith(s.Ctx, admin) // a cleanup ignores the result
	must("delete the group", err)
}

// closeAndReset is like closeAndDelete with a reset.
func (s *scene) closeAndReset(c *consumer) {
	c.poll()
	c.close()
	s.Request(http.MethodPost, s.Server.Console+"/api/reset", "")
}
