package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"time"
)

// A stream is an idempotent producer with the values that it has sent.
type stream struct {
	*program
	sent []string
}

// startStream returns a producer that has written to each partition.
func (s *scene) startStream() *stream {
	p := s.openStream()
	p.send(0, p.next(2))
	p.healthy()
	return p
}

func (s *scene) openStream() *stream {
	s.createOutput()
	s.settings.OneInFlight = s.workaround == oneInFlight
	p := &stream{program: s.start()}
	must("open the producer", p.openProducer())
	return p
}

// next returns n new values, which alternate between the partitions.
func (p *stream) next(n int) []string {
	for range n {
		p.sent = append(p.sent, fmt.Sprint("v", len(p.sent)))
	}
	return p.sent[len(p.sent)-n:]
}

// flow sends records while earlier ones are in flight, and then some more. The seed selects their pace.
func (p *stream) flow() {
	millis := []int{0, 20, 8, 3}[p.scene.seed%4]
	p.send(millis, p.next(24))
	p.send(millis, p.next(6))
}

// finish sends records that show what the faults have left behind, and judges all.
func (p *stream) finish() (verdict, error) {
	p.send(0, p.next(2))
	if p.retired { // the acknowledgments of its last send are unknown
		return verdict{}, errors.New("a send has not ended")
	}
	return judgeStream(p.sent, p.acked, p.scene.readOutput(), !p.scene.library.Has("unordered"))
}

// disturbStream injects the fault into Produce. In half of the attempts, one request can have both partitions.
func (s *scene) disturbStream() (verdict, error) {
	s.oneLeader = s.seed%4 >= 2
	p, keys := s.startStream(), fmt.Sprint("nth=", 1+s.seed%2)
	if s.situation.fault.codes == nil {
		keys += " times=2"
	}
	s.inject(s.situation.fault, keys, p.flow)
	return p.finish()
}

// loseManyResponses loses the first response of a producer, and one in four of the next. So faults also meet it while it recovers.
func (s *scene) loseManyResponses() (verdict, error) {
	s.oneLeader = s.seed%2 == 0
	p := s.openStream()
	s.inject(produce.lostResponse(), "", func() {
		s.WithFault(fmt.Sprint("lose-response api=Produce chance=0.25 times=10 seed=", s.seed), func() {
			for range 4 {
				p.send(0, p.next(6))
				p.send(15, p.next(30))
			}
		})
	})
	return p.finish()
}

// disturbRetry loses a response, and injects the fault into the partition's next request.
func (s *scene) disturbRetry() (verdict, error) {
	p := s.startStream()
	s.inject(produce.lostResponse(), "partition=0", func() { s.inject(s.situation.fault, "partition=0 nth=2", p.flow) })
	return p.finish()
}

// disturbBothPartitions injects the fault into partition 1 while partition 0 loses a response. The request before the fault is
// slow, so that the following ones are in flight together.
func (s *scene) disturbBothPartitions() (verdict, error) {
	p := s.startStream()
	s.WithFault("delay api=Produce partition=1 for=1s", func() {
		s.inject(s.situation.fault, "partition=1 nth=2", func() {
			s.withPendingResponse(func() { p.send(60, p.next(12)) })
			p.send(0, p.next(4))
		})
	})
	return p.finish()
}

// hideTopic injects the fault, after which the topic is unknown for three seconds, as on a broker whose metadata is behind.
// A library may give up records then, but must not use their sequences again. Each batch has one record, so that the broker would
// take such a batch for a duplicate.
func (s *scene) hideTopic() (verdict, error) {
	const unknown = "error code=UNKNOWN_TOPIC_OR_PARTITION times=all "
	s.oneLeader = true
	p := s.startStream()
	first := s.add(s.situation.fault, "")
	writes, metadata := s.AddFault(unknown+"api=Produce"), s.AddFault(unknown+"api=Metadata")
	concurrently(func() { p.send(0, p.next(1)) }, func() {
		s.AwaitHit(first)
		s.end(s.situation.fault, first) // later, aiokafka's Metadata requests have pushed this hit out of the proxy's list
		s.AwaitHit(metadata)
		time.Sleep(3 * time.Second)
		s.RemoveFault(writes)
		s.EndFault(metadata)
	})
	for range 5 {
		if !p.send(0, p.next(2)) {
			time.Sleep(time.Second) // until the library has found the topic again
		}
	}
	return p.finish()
}

// changeLeader loses a response, and holds the following requests until another broker leads the partition.
func (s *scene) changeLeader() (verdict, error) {
	s.replicas = 3
	p := s.startStream()
	s.inject(produce.lostResponse(), "partition=0", func() {
		hold := s.AddFault("hold api=Produce partition=0 times=all for=60s")
		concurrently(p.flow, func() {
			s.AwaitHit(hold)
			s.moveLeader(s.settings.Topic)
			s.EndFault(hold)
		})
	})
	return p.finish()
}

// tooLarge returns a value for partition 1 that the broker rejects, even if it is compressed.
func tooLarge() (value string) {
	for len(value) < 2*maxBatchBytes {
		value += rand.Text()
	}
	return value + "1"
}

// rejectInStream sends a record that is too large among others.
func (s *scene) rejectInStream() (verdict, error) {
	p := s.startStream()
	values := p.next(12)
	values[5] = tooLarge()
	p.send(s.seed%2*20, values)
	return requireRejection(p.finish())
}
