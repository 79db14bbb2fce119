package main

import (
	"fmt"
)

// loseProduce loses two Produce requests or their responses. The seed selects which.
func loseProduce(fault string) func(*scene) (verdict, error) {
	return func(s *scene) (verdict, error) {
		return s.stream(func(send func()) {
			s.WithFault(fmt.Sprintf("%s api=Produce nth=%d times=2", fault, 1+s.seed%2), send)
		})
	}
}

// changeLeader loses a response, and holds the following requests until another broker leads the partition.
func (s *scene) changeLeader() (verdict, error) {
	return s.stream(func(send func()) {
		s.WithFault("lose-answer api=Produce partition=0", func() {
			hold := s.AddFault("hold api=Produce partition=0 times=all for=60s")
			concurrently(send, func() {
				s.AwaitHit(hold)
				s.moveLeader()
				s.EndFault(hold)
			})
		})
	})
}

// stream has an idempotent producer send records before, during and after the faults of disturb.
func (s *scene) stream(disturb func(send func())) (verdict, error) {
	s.createOutput()
	p := s.start()
	must("open the producer", p.openProducer())
	var sent []string
	send := func(n int) {
		for range n {
			sent = append(sent, fmt.Sprint("v", len(sent)))
		}
		p.send(s.seed%5*3, sent[len(sent)-n:])
	}
	send(2)
	disturb(func() {
		send(24)
		send(6)
	})
	send(2)
	return judgeStream(sent, p.acked, s.readOutput(), !s.library.unordered)
}
