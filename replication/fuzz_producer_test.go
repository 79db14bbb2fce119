package replication

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/lease"
	"github.com/oncelog/oncelog/protocol/record"
)

// A fuzzProducer is an idempotent producer with up to five batches in flight. It resends unacknowledged batches, in
// order, to the current leader. Sometimes it stops waiting for a response and retries while the first request is still
// running.
type fuzzProducer struct {
	f       *fuzz
	id      int64
	next    int32     // first sequence of the next new batch
	pending []*flight // starts at the oldest unacknowledged batch
	window  int       // 1 until the first ack: the broker keeps the first batches in order, by their connection, and not this package
	late    sync.WaitGroup
	refusal error // the latest error
}

// A flight is a batch that is unacknowledged or follows an unacknowledged one. If the latter did not count, a partition
// could store five newer batches and forget the oldest.
type flight struct {
	sequence int32
	count    int
	acked    bool
}

func (p *fuzzProducer) run() {
	defer p.late.Wait()
	for p.f.ctx.Err() == nil || len(p.pending) > 0 {
		select {
		case <-p.f.over:
			if len(p.pending) > 0 {
				p.f.violation("producer %d has sequence %d and %d more pending, and was told %v",
					p.id, p.pending[0].sequence, len(p.pending)-1, p.refusal)
			}
			return
		default:
		}
		for len(p.pending) < p.window && p.f.ctx.Err() == nil {
			n := 1 + p.f.intn(3)
			p.pending = append(p.pending, &flight{sequence: p.next, count: n})
			p.next += int32(n)
		}
		if to := p.target(); to != nil {
			p.send(to)
		} else {
			time.Sleep(5 * time.Millisecond)
		}
	}
}

// target returns the replica that appears to be the leader, or occasionally a random one.
func (p *fuzzProducer) target() *Partition {
	if p.f.chance(5) {
		return p.f.partition(p.f.anyone())
	}
	return p.f.leader()
}

// send appends all unacknowledged batches concurrently to the replica to, and waits a random time for the results.
// Those that are not acknowledged stay pending.
func (p *fuzzProducer) send(to *Partition) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	type result struct {
		fl  *flight
		got Appended
		err error
		crc uint32
	}
	results := make(chan result, 2*len(p.pending))
	waiting := 0
	for _, fl := range p.pending {
		if fl.acked {
			continue
		}
		for range 1 + p.f.intn(12)/11 { // occasionally twice, as if on two connections
			batch := p.batch(fl)
			crc := batch.CRC()
			lent := new(lease.Lease)
			lent.Grant(batch, func(frame []byte) { clear(frame) }) // as if another request were read into it
			q, err := to.newProposal(context.Background(), Append{Batch: batch, Lease: lent, Acks: -1})
			if err != nil {
				continue
			}
			waiting++
			to.proposer.submit(q)
			p.late.Go(func() {
				to.proposer.await(ctx, q)
				results <- result{fl, to.appendResult(q), q.err, crc}
				lent.Release()
			})
		}
	}
	patience := time.Duration(1+p.f.intn(3000)) * time.Millisecond
	impatient := time.After(patience)
	for ; waiting > 0; waiting-- {
		select {
		case r := <-results:
			if p.checkResponse(r.fl, r.got, r.err, r.crc) {
				r.fl.acked = true
			} else if r.fl == p.pending[0] {
				p.refusal = r.err
			}
			continue
		case <-impatient:
		}
		break
	}
	if waiting == 0 {
		cancel()
	} else {
		p.late.Go(func() {
			<-ctx.Done()
			cancel()
		})
	}
	for len(p.pending) > 0 && p.pending[0].acked {
		p.pending, p.window = p.pending[1:], 5
	}
	time.Sleep(time.Duration(p.f.intn(60)) * time.Millisecond)
}

// batch encodes the in-flight batch fl with this producer's id. It returns the same bytes for every retry.
func (p *fuzzProducer) batch(fl *flight) record.Batch {
	return batchOf(p.id, 0, fl.sequence, fl.count)
}

// checkResponse reports whether the append of the in-flight batch fl, whose checksum is crc, was acknowledged, and if
// so records its offset. It records a violation for an unexpected error, or if an earlier acknowledgment of the batch
// differs.
func (p *fuzzProducer) checkResponse(fl *flight, got Appended, err error, crc uint32) bool {
	if err != nil {
		for _, allowed := range []error{
			kerr.NotLeaderForPartition, kerr.RequestTimedOut, kerr.OutOfOrderSequenceNumber, kerr.KafkaStorageError,
			kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend,
		} {
			if errors.Is(err, allowed) {
				return false
			}
		}
		p.f.violation("producer %d: sequence %d got %v", p.id, fl.sequence, err)
		return false
	}
	key, now := ackKey{p.id, fl.sequence}, ackedBatch{got.BaseOffset, crc}
	p.f.mu.Lock()
	before, twice := p.f.acked[key]
	p.f.acked[key] = now
	if got.Duplicate {
		p.f.count.duplicates++
	}
	p.f.mu.Unlock()
	if twice && before != now {
		p.f.violation("producer %d: sequence %d acked at %+v and at %+v", p.id, fl.sequence, before, now)
	}
	return true
}
