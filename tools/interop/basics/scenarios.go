package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

type scenario struct {
	name      string
	play      func(*scene)
	groups    bool                     // it runs with both group protocols
	needs     func(driver.Client) bool // or nil
	extraTime time.Duration
}

var scenarios = []scenario{
	{name: "records", play: (*scene).roundTrip},
	{name: "group", play: (*scene).group, groups: true},
	{name: "handover", play: (*scene).handOver, groups: true, needs: isJava},
	{name: "pattern", play: (*scene).pattern, groups: true, needs: func(c driver.Client) bool { return !c.Has("no-patterns") }},
	{name: "txn", play: (*scene).transactions, needs: hasTransactions},
	{name: "etl", play: (*scene).pipeline, groups: true, needs: hasPipelines},
	{name: "share", play: (*scene).shareImplicitly, needs: hasShareGroups},
	{name: "share-explicit", play: (*scene).shareExplicitly, needs: hasShareGroups},
	{name: "odd", play: (*scene).readOdd, extraTime: 6 * oddTimeout},
	{name: "admin", play: inJava("admin"), needs: isNewestJava},
	{name: "static", play: inJava("static"), needs: isNewestJava},
	{name: "regex", play: inJava("regex"), needs: isNewestJava},
}

func isJava(c driver.Client) bool          { return c.Name == "java" }
func isNewestJava(c driver.Client) bool    { return isJava(c) && c.Has("new-groups") }
func hasTransactions(c driver.Client) bool { return !c.Has("no-idempotence") }
func hasShareGroups(c driver.Client) bool  { return c.Has("share-groups") }

func hasPipelines(c driver.Client) bool {
	if c.NewGroups && c.Has("classic-pipelines") {
		return false
	}
	return hasTransactions(c)
}

func (s scenario) applies(c driver.Client) bool {
	if c.NewGroups && !s.groups {
		return false
	}
	return s.needs == nil || s.needs(c)
}

func (s scenario) cell(c driver.Client) string {
	name := c.Name + "-" + c.Version + "/" + s.name
	if c.NewGroups {
		name += "-848"
	}
	return name
}

// inJava plays a scenario of ../java, for calls that the other adapters do not have.
func inJava(name string) func(*scene) {
	return func(s *scene) {
		fmt.Printf("     %s: %s\n", name, strings.Join(s.main.do("scenario", name, s.runner.bootstrap, s.id).Results, " "))
	}
}

// roundTrip requires that 1,000 records come back once, in order and unchanged. The producer is idempotent if the library allows it.
func (s *scene) roundTrip() {
	l, codecs, headers := s.createTopic("", 3), []string{""}, ""
	if isJava(s.client) { // it has all codecs built in, and allows repeated and null headers
		codecs, headers = []string{"none", "gzip", "snappy", "lz4", "zstd"}, fmt.Sprintf(",%x,01,%x,-", "bytes", "null")
	}
	for _, codec := range codecs {
		s.write(driver.Settings{Topic: l.topic, Compression: codec}, l.next(1000/len(codecs), headers))
	}
	s.checkEnds(l)
	s.checkRead(l, false, l.records)
}

// transactions aborts the second and the fourth of five transactions, and reads them with both isolation levels.
func (s *scene) transactions() {
	l := s.createTopic("", 2)
	s.main.openProducer(driver.Settings{Topic: l.topic, TransactionalID: s.id})
	var committed []harness.Record
	for i := range 5 {
		records := l.next(20, "")
		s.main.do("begin")
		s.main.send(records)
		if i%2 == 1 {
			s.main.do("abort")
		} else {
			s.main.do("commit-transaction")
			committed = append(committed, records...)
		}
		l.addMarkers()
	}
	s.main.do("close-producer")
	s.checkRead(l, true, committed)
	s.checkRead(l, false, l.records)
	s.checkEnds(l) // last, because Kafka responds to a commit before it has written the markers
}

// pipeline copies its input in transactions with offsets. It aborts one attempt before the first commit, and one after it.
func (s *scene) pipeline() {
	in, out := s.createTopic("-in", 2), s.createTopic("-out", 2)
	p := s.start(driver.Settings{})
	p.openProducer(driver.Settings{Topic: out.topic, Input: in.topic, TransactionalID: s.id})
	transform := func(input []harness.Record) (output []harness.Record) {
		must("read the input", sameRecords(receive(len(input), p), input))
		for _, r := range input {
			output = append(output, out.add(r.Partition, r.Contents))
		}
		out.addMarkers()
		p.do("begin")
		p.send(output)
		return output
	}
	var committed []harness.Record
	for round := range 2 {
		input := s.fill(in, 100)
		if round == 0 {
			p.join()
		}
		transform(input)
		if s.client.Language != "go" { // those libraries send the offsets only with a commit
			p.do("send-offset", in.ends[0], in.ends[1])
		}
		p.do("abort")
		if !s.client.Has("rewinds") {
			p.do("close-consumer")
			p.join()
		}
		committed = append(committed, transform(input)...)
		p.do("commit-transaction", in.ends[0], in.ends[1])
		// Kafka responds to a commit before its offsets are visible, and not every library requests stable offsets.
		s.Retry("wait for the offsets", func() error { return s.allCommitted(in) })
	}
	p.Release()
	s.checkRead(out, true, committed)
}
