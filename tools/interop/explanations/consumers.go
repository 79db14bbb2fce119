package main

import (
	"errors"
	"slices"

	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

// Clients fetch ahead, and discard those records when they stop, seek or lose a partition. So a consumer does these things
// only at the end of the log, and nothing is written meanwhile. Its output then shows all that it was sent.
var consumerSituations = []situation{
	{"no fault", (*scene).resume, ""},
	{"kill before the commit", (*scene).killBeforeCommit, "timed out before it committed|was not committed|worker did not accept"},
	{"rebalance", (*scene).rebalance, "rebalanced before|was not committed|worker did not accept"},
	{"start at latest", (*scene).startAtLatest, "began after"},
	{"seek back", (*scene).seekBack, "asked for another offset"},
	{"seek forward", (*scene).seekForward, "asked for another offset"},
	{"two groups", (*scene).twoGroups, "began after"},
}

const (
	billing, mailer  = "billing", "mailer"
	earliest, latest = "earliest", "latest"
	noSeek           = -1
	batch            = 3 // records
	// quietPolls is how many polls without a record show that consumers have printed all. Polls take longer on a busy machine.
	quietPolls = 15
)

// resume has a second consumer continue where the first has stopped. The last record is not read.
func (s *scene) resume() {
	first := s.begin(1)
	first.close()
	s.awaitNoClients()
	s.write(batch)
	offset := int64(noSeek)
	if first.group == "" {
		offset = batch
	}
	s.consumer(billing, earliest, offset).finish()
	s.awaitNoClients()
	s.write(1)
}

func (s *scene) killBeforeCommit() {
	first := s.begin(1, "group.consumer.min.session.timeout.ms=6000", "group.consumer.session.timeout.ms=6000")
	s.write(batch)
	s.readToEnd(first)
	first.Kill()
	s.consumer(billing, earliest, noSeek).finish()
}

// rebalance adds a member while the first has not committed its newest records. In a share group, the first then leaves.
func (s *scene) rebalance() {
	partitions := int32(2)
	if s.mode.name == share {
		partitions = 1
	}
	first := s.begin(partitions)
	s.write(batch)
	s.readToEnd(first)
	second := s.consumer(billing, earliest, noSeek)
	if s.mode.name == share {
		s.settle(second)
		first.close()
		second.finish()
		return
	}
	for len(second.got) == 0 {
		first.poll()
		second.poll()
	}
	s.settle(first, second)
	s.write(1)
	s.readToEnd(first, second)
	first.commit()
	second.commit()
	first.close()
	second.close()
}

func (s *scene) startAtLatest() {
	s.startWithRecords(1)
	s.joinAtEnd(billing).finish()
}

// seekBack seeks into the middle of a batch.
func (s *scene) seekBack() {
	c := s.begin(1)
	s.write(batch)
	s.readToEnd(c)
	s.truth.oneConnection = s.client.Name != "franz-go" && s.client.Name != "kafka-go" // these reconnect to end a waiting fetch
	c.got = nil
	c.do("seek", 1)
	c.finish()
}

// seekForward has the second consumer skip one batch and a part of the next.
func (s *scene) seekForward() {
	first := s.begin(1)
	first.close()
	s.truth.groupHidden = s.mode.name == assign && first.group != "" // the second neither joins nor asks for the committed offset
	s.awaitNoClients()
	s.write(batch)
	s.write(batch)
	s.consumer(billing, earliest, 2*batch+1).finish()
}

// twoGroups runs two groups concurrently. Only Java's default client id, and the fetches of share groups, name the group.
func (s *scene) twoGroups() {
	s.truth.groupHidden = s.client.Name != "java" && s.mode.name != share
	first := s.begin(1)
	s.joinAtEnd(mailer, first).finish()
	first.finish()
}

// startWithRecords starts a broker whose groups react quickly, and writes a batch.
func (s *scene) startWithRecords(partitions int32, settings ...string) {
	for _, prefix := range []string{"group.consumer.", "group.share."} {
		settings = append(settings, prefix+"min.heartbeat.interval.ms=500", prefix+"heartbeat.interval.ms=500", prefix+"assignment.interval.ms=0")
	}
	var flags []string
	for _, setting := range settings {
		flags = append(flags, "--set", setting)
	}
	s.start(partitions, flags...)
	s.write(batch)
}

// begin starts the broker, and returns a consumer that has read and committed the first batch.
func (s *scene) begin(partitions int32, settings ...string) *consumer {
	s.startWithRecords(partitions, settings...)
	c := s.consumer(billing, earliest, noSeek)
	s.readToEnd(c)
	c.commit()
	return c
}

// joinAtEnd starts a consumer at the end of the log, and writes records until it gets one. The others go on reading.
func (s *scene) joinAtEnd(group string, others ...*consumer) *consumer {
	c := s.consumer(group, latest, noSeek)
	for polls := 1; len(c.got) == 0; polls++ {
		if polls%8 == 0 {
			s.write(1)
		}
		c.poll()
		for _, other := range others {
			other.poll()
		}
	}
	if slices.Contains(c.got, place{0, 0}) {
		must("start at latest", errors.New("the consumer got the oldest record"))
	}
	return c
}

// readToEnd polls until the newest record of each partition has reached one of the consumers. It polls no more than that,
// because the next poll of a share group's member accepts the records.
func (s *scene) readToEnd(consumers ...*consumer) {
	last := int64(len(s.truth.sends))/int64(s.partitions) - 1
	for partition := range s.partitions {
		for !slices.ContainsFunc(consumers, func(c *consumer) bool { return slices.Contains(c.got, place{partition, last}) }) {
			for _, c := range consumers {
				c.poll()
			}
		}
	}
}

// settle polls until the consumers get no more records.
func (s *scene) settle(consumers ...*consumer) {
	for quiet := 0; quiet < quietPolls; {
		for _, c := range consumers {
			quiet++
			if c.poll() > 0 {
				quiet = 0
			}
		}
	}
}

// A consumer is a process with an open consumer.
type consumer struct {
	*harness.Program
	scene *scene
	group string // empty without a group.id
	got   []place
}

func (s *scene) consumer(group, reset string, offset int64) *consumer {
	c := &consumer{scene: s, Program: s.take(), group: group}
	switch s.mode.name {
	case assign:
		if s.client.Name != "confluent-kafka" { // it requires a group.id, and then commits there
			c.group = ""
		}
	case share:
		s.setShareStart(group, reset)
	}
	if s.truth.got[c.group] == nil {
		s.truth.got[c.group] = map[place]int{}
	}
	c.do("consumer", s.Server.Bootstrap, s.mode.name, group, reset, offset)
	return c
}

// do executes a command, adds the records that it prints to the truth, and returns their number.
func (c *consumer) do(words ...any) int {
	got := c.Do(words...).Got
	for _, r := range got {
		at := place{r.Partition, r.Offset}
		c.got = append(c.got, at)
		c.scene.truth.got[c.group][at]++
	}
	return len(got)
}

func (c *consumer) poll() int { return c.do("poll") }

func (c *consumer) commit() {
	if c.group != "" {
		c.do("commit")
	}
}

func (c *consumer) close() {
	c.do("close-consumer")
	c.Release()
}

// finish reads to the end of the log, commits and closes.
func (c *consumer) finish() {
	c.scene.readToEnd(c)
	c.commit()
	c.close()
}
