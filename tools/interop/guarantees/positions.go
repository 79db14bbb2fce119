package main

import (
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// seekBack has a member read all partitions, and return to a different offset in each, as a program does after an abort.
func (s *scene) seekBack() (verdict, error) {
	s.oneLeader = s.seed%2 == 0
	s.createTopic(s.settings.Input, partitions)
	p, log := s.start(), inputLog{}
	var got [partitions][]int64
	do := func(words ...any) {
		for _, r := range p.Do(words...).Got {
			got[r.Partition] = append(got[r.Partition], r.Offset)
		}
	}
	writeAndRead := func() {
		last := s.appendToAll(log)
		for slices.ContainsFunc(got[:], func(offsets []int64) bool { return !slices.Contains(offsets, last) }) {
			do("poll")
		}
	}
	must("open the consumer", p.join())
	writeAndRead()
	starts := rand.New(rand.NewPCG(uint64(s.seed), 0)).Perm(len(log))
	clear(got[:])
	do("seek", starts[0], starts[1])
	for range 10 {
		do("poll") // a library may seek in the background
	}
	writeAndRead()
	for partition, offsets := range got {
		if v, err := judgeRead(log, int64(starts[partition]), offsets); err != nil || v.harm != "" {
			return v, err
		}
	}
	return verdict{}, nil
}

// appendToAll writes five records to each partition of the input, which all have this log. It returns the last offset.
func (s *scene) appendToAll(log inputLog) (last int64) {
	var records []*kgo.Record
	for i := range int32(5 * partitions) {
		records = append(records, &kgo.Record{Topic: s.settings.Input, Partition: i % partitions, Value: []byte("P")})
	}
	must("write the input", s.client.ProduceSync(s.Ctx, records...).FirstErr())
	for _, r := range records {
		last, log[r.Offset] = r.Offset, committed
	}
	return last
}

// pauseAndResume calls pause and resume in a seeded order, also when they change nothing, while the library has fetched ahead.
func (s *scene) pauseAndResume() (verdict, error) {
	w := s.newLogWriter()
	defer w.close()
	w.writeSeveralFetches()
	s.settings.FetchBytes, s.settings.OneByOne = smallFetch, true
	p := s.start()
	must("open the consumer", p.assign(-1))
	p.pollTo(0)
	rounds := [][]string{{}, {"pause"}, {"pause", "poll"}, {"pause", "poll", "pause"}}
	for _, i := range rand.New(rand.NewPCG(uint64(s.seed), 0)).Perm(len(rounds)) {
		for _, command := range rounds[i] {
			p.do(command)
		}
		p.do("resume")
		next := slices.Max(p.got) + 1
		w.write("P2")
		p.pollTo(next)
	}
	w.write("P1")
	p.catchUp(w)
	return judgeDisturbedRead(w.log, -1, p.got, p.Failed, s.library.Has("only-groups"))
}
