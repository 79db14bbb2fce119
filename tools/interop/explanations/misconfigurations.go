package main

import (
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

const aiokafka, kafkaPython, kafkaJS, sarama, kafkaGo = "aiokafka", "kafka-python", "kafkajs", "sarama", "kafka-go"

// A misconfiguration is a program whose settings cause harm. Nothing here states the repair: that comes from oncelog's text.
type misconfiguration struct {
	name    string
	play    func(s *scene, options string)
	harm    string
	options map[string]string // for driver.Settings, by the libraries that run it; those of Go have durations in nanoseconds
}

func (m *misconfiguration) runsWith(library string) bool {
	_, listed := m.options[library]
	return listed
}

var misconfigurations = []misconfiguration{
	{"no idempotence", (*scene).loseResponse, duplicate, map[string]string{
		java:        "acks=1;max.in.flight.requests.per.connection=10",
		confluent:   "acks=1;max.in.flight=10",
		kafkaPython: "acks=1;max_in_flight_requests_per_connection=10",
		aiokafka:    "acks=1",
		kafkaJS:     "acks=1;maxInFlightRequests=10",
		sarama:      "Producer.RequiredAcks=1;Net.MaxOpenRequests=10",
		franz:       "kgo.DisableIdempotentWrite;kgo.RequiredAcks=kgo.LeaderAck();kgo.MaxProduceRequestsInflightPerBroker=10",
	}},
	{"no retries", (*scene).loseResponse, duplicate, map[string]string{
		java: "retries=0", confluent: "retries=0", kafkaPython: "retries=0", kafkaJS: "retries=0", sarama: "Producer.Retry.Max=0",
	}},
	{"no acks", (*scene).loseRequest, loss, map[string]string{
		java: "acks=0", confluent: "acks=0", kafkaPython: "acks=0", aiokafka: "acks=0", kafkaJS: "acks=0",
		sarama: "Producer.RequiredAcks=0",
		franz:  "kgo.DisableIdempotentWrite;kgo.RequiredAcks=kgo.NoAck()",
	}},
	{"large batches", (*scene).sendLargeBatch, noProgress, map[string]string{
		confluent: "batch.size=40000;linger.ms=300",
		aiokafka:  "max_batch_size=40000;linger_ms=300",
		sarama:    "Producer.MaxMessageBytes=40000;Producer.Flush.Frequency=300000000",
		franz:     "kgo.ProducerBatchMaxBytes=40000;kgo.ProducerLinger=300000000",
	}},
	{"short transactions", (*scene).commitLate, noProgress, map[string]string{
		java: "transaction.timeout.ms=10000", confluent: "transaction.timeout.ms=10000",
		kafkaPython: "transaction_timeout_ms=10000", aiokafka: "transaction_timeout_ms=10000", kafkaJS: "transactionTimeout=10000",
		sarama: "Producer.Transaction.Timeout=10000000000", franz: "kgo.TransactionTimeout=10000000000",
	}},
	{"latest", (*scene).joinLate, noProgress, map[string]string{
		java: "", confluent: "", kafkaPython: "", aiokafka: "", kafkaJS: "", sarama: "", kafkaGo: "",
		franz: "kgo.ConsumeStartOffset=kgo.NewOffset().AtEnd()",
	}},
	{"uncommitted", (*scene).readWithoutIsolation, abortedRead, map[string]string{
		java: "", confluent: "", kafkaPython: "", aiokafka: "", sarama: "", franz: "",
	}},
	{"short poll interval", (*scene).workLong, noProgress, map[string]string{
		java: "max.poll.interval.ms=6000", confluent: "max.poll.interval.ms=6000",
		kafkaPython: "max_poll_interval_ms=6000",
	}},
	{"short session", (*scene).pauseLong, noProgress, map[string]string{
		java:        "session.timeout.ms=6000;max.poll.interval.ms=30000",
		confluent:   "session.timeout.ms=6000;max.poll.interval.ms=30000",
		kafkaPython: "session_timeout_ms=6000;max_poll_interval_ms=30000",
		aiokafka:    "session_timeout_ms=6000;max_poll_interval_ms=30000",
	}},
}

// plainWriter starts a producer that is idempotent only if its options make it so. franz-go has only an option to disable that.
func (s *scene) plainWriter(options string) *application {
	return s.writer(s.client.Name == franz, driver.Settings{Options: options})
}

func (s *scene) loseResponse(options string) { s.sendThrough("lose-response", options) }
func (s *scene) loseRequest(options string)  { s.sendThrough("drop", options) }

// sendThrough sends a record that meets a fault. If the library reports an error, the program sends it again.
func (s *scene) sendThrough(fault, options string) {
	s.startWithOutput()
	a := s.plainWriter(options)
	a.send("a0") // the event of a dropped request does not name the library
	s.oncelog("wait", "records", output, "--count", "1")
	rule := s.AddFault(fault + " api=Produce")
	if a.stream(0, "b0") != nil {
		a.send("b0")
	}
	s.AwaitHit(rule)
	a.Release()
}

// sendLargeBatch sends records that the topic accepts only one by one.
func (s *scene) sendLargeBatch(options string) {
	s.startWithOutput("--set", "message.max.bytes=4000")
	a := s.plainWriter(options)
	a.send("a0")
	s.history.stuck = a.stream(0, large("b0"), large("c0"), large("d0")) != nil
	a.Release()
}

// commitLate commits a transaction after 20 s on the broker's clock.
func (s *scene) commitLate(options string) {
	s.startWithOutput()
	a := s.transactor(driver.Settings{Options: options})
	must("begin", a.begin("a0"))
	s.oncelog("clock", "+20s")
	s.history.stuck = a.commit(noOffset) != nil
	s.awaitTransactions("PrepareCommit", "PrepareAbort")
}

// joinLate starts a new group that needs the records from before its start.
func (s *scene) joinLate(options string) {
	s.startWithOutput()
	s.write(1)
	a := s.application(driver.Settings{Options: options})
	a.do("consumer", s.Server.Bootstrap, classic, billing, latest, noSeek)
	for len(a.pending) == 0 {
		s.write(1)
		a.do("poll")
	}
	s.history.stuck = a.next() > 0
	a.Release()
}

func (s *scene) readWithoutIsolation(options string) {
	s.readAborted(driver.Settings{Uncommitted: true, Options: options})
}

// longDelay exceeds the timeouts of 6 s. The clients measure it too, so the broker's clock cannot replace it.
const longDelay = 9 * time.Second

func (s *scene) workLong(options string) {
	s.commitAfter(options, func(*application) { time.Sleep(longDelay) })
}

func (s *scene) pauseLong(options string) {
	s.commitAfter(options, func(a *application) {
		a.Signal("STOP")
		time.Sleep(longDelay)
		a.Signal("CONT")
	})
}

// commitAfter reads a record, and commits after a delay. If that fails, the program polls the record again.
func (s *scene) commitAfter(options string, delay func(*application)) {
	s.startWithOutput()
	s.write(1)
	a := s.application(driver.Settings{Options: options, OneByOne: true}).join() // with consume(), confluent-kafka gets no more records
	a.next()
	delay(a)
	s.history.stuck = a.try("commit") != nil
	for s.history.stuck && len(a.pending) == 0 {
		s.Retry("poll", func() error { return a.try("poll") })
	}
}
