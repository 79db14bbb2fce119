package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

var must = harness.Must

// A scene is a running cell. The library under test executes all its steps.
type scene struct {
	harness.Attempt
	runner *runner
	client driver.Client
	id     string   // the name of the group, and the prefix of all other names
	main   *program // has the admin client
}

// A program keeps the records that it receives, which some adapters print during any command.
type program struct {
	*harness.Program
	scene *scene
	got   []harness.Record
}

func (s *scene) start(settings driver.Settings) *program {
	return &program{Program: s.Start(s.client, complete(settings)), scene: s}
}

func complete(settings driver.Settings) driver.Settings {
	settings.Contents, settings.DefaultVersion, settings.Uncommitted = true, true, !settings.Safest
	settings.TransactionMillis, settings.SessionMillis = 60000, 25000
	return settings
}

func (p *program) do(words ...any) harness.Output {
	out := p.Do(words...)
	p.got = append(p.got, out.Got...)
	return out
}

// take returns the records that the program has received since the last call.
func (p *program) take() (got []harness.Record) {
	got, p.got = p.got, nil
	return got
}

// expect returns an error unless a command has this result.
func (p *program) expect(want any, words ...any) error {
	if got := strings.Join(p.do(words...).Results, " "); got != fmt.Sprint(want) {
		return fmt.Errorf("%v: got %s, want %v", words, got, want)
	}
	return nil
}

func (p *program) openProducer(settings driver.Settings) {
	settings.Safest = true
	p.do("settings", complete(settings))
	p.do("producer", p.scene.runner.bootstrap, !p.scene.client.Has("no-idempotence"))
}

func (p *program) send(records []harness.Record) {
	words := []any{"send-records"}
	for _, r := range records {
		words = append(words, fmt.Sprint(r.Partition, ",", r.Contents))
	}
	if acked := len(p.do(words...).Acked); acked != len(records) {
		must("send", fmt.Errorf("%d of %d records were acknowledged", acked, len(records)))
	}
}

func (p *program) openConsumer(kind, group string) *program {
	p.do("consumer", p.scene.runner.bootstrap, kind, group, "earliest", -1)
	return p
}

// join opens a member of the scene's group.
func (p *program) join() *program {
	if p.scene.client.NewGroups {
		return p.openConsumer("consumer", p.scene.id)
	}
	return p.openConsumer("classic", p.scene.id)
}

// openReader opens a consumer without a group or, if the library needs one, with this new group.
func (p *program) openReader(group string) *program {
	if p.scene.client.Has("only-groups") {
		return p.openConsumer("classic", group)
	}
	return p.openConsumer("assign", group)
}

// receive polls until the programs have n records in total, and three more times for records that must not follow.
func receive(n int, programs ...*program) (got []harness.Record) {
	for more := 3; more > 0; {
		if len(got) >= n {
			more--
		}
		for _, p := range programs {
			must(fmt.Sprint("after ", len(got), " of ", n, " records"), harness.Catch(func() { p.do("poll") }))
			got = append(got, p.take()...)
		}
	}
	return got
}

// createTopic returns when the library lists the topic and its leaders respond. In Kafka, that is later than the response.
func (s *scene) createTopic(suffix string, partitions int) *log {
	l := &log{topic: s.id + suffix, ends: make([]int64, partitions)}
	s.main.do("create-topic", l.topic, partitions)
	s.Retry("list the topics", func() error {
		if !slices.Contains(s.main.do("topics").Results, l.topic) {
			return errors.New("the new topic is missing")
		}
		return nil
	})
	for partition := range partitions {
		s.Retry("wait for the leader", func() error {
			_, err := s.main.Try("end-offset", l.topic, partition)
			return err
		})
	}
	return l
}

// fill writes n records with a new producer, and returns them.
func (s *scene) fill(l *log, n int) []harness.Record {
	return s.write(driver.Settings{Topic: l.topic}, l.next(n, ""))
}

func (s *scene) write(settings driver.Settings, records []harness.Record) []harness.Record {
	s.main.openProducer(settings)
	s.main.send(records)
	s.main.do("close-producer")
	return records
}

// checkRead requires that a consumer gets exactly these records from the start of the log.
func (s *scene) checkRead(l *log, committed bool, want []harness.Record) {
	parts := map[int][]harness.Record{} // what each consumer must get
	for _, r := range want {
		partition := int(r.Partition)
		if s.client.Has("only-groups") {
			partition = 0
		}
		parts[partition] = append(parts[partition], r)
	}
	for partition, part := range parts {
		s.main.do("settings", complete(driver.Settings{Input: l.topic, InputPartition: partition, Safest: committed}))
		s.main.openReader(fmt.Sprint(l.topic, "-", committed))
		must(fmt.Sprint("read with read_committed=", committed), sameRecords(receive(len(part), s.main), part))
		s.main.do("close-consumer")
	}
}

func (s *scene) checkEnds(l *log) {
	for partition, end := range l.ends {
		must("the high watermark", s.main.expect(end, "end-offset", l.topic, partition))
	}
}

// allCommitted returns an error unless the group's offsets are at the end of the log.
func (s *scene) allCommitted(l *log) (err error) {
	for partition, end := range l.ends {
		err = errors.Join(err, s.main.expect(end, "group-offset", l.topic, partition, s.id))
	}
	return err
}
