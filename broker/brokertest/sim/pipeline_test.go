//go:build synctests

package sim_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

// The settings of a pipeline. The first two are the defaults of librdkafka and Java's client.
const (
	maxInFlight    = 5
	retryBackoff   = 100 * time.Millisecond
	produceTimeout = 2 * time.Second
	responseWait   = 8 * time.Second // then the client closes the connection
	metadataAge    = time.Second
)

// A pipeline sends the batches of one producer, each with one record, until all are acknowledged. Only run's goroutine changes it.
type pipeline struct {
	*pipeliner
	history *producerHistory
	id      *kmsg.InitProducerIDResponse
	total   int

	batches []batchState // by sequence number; it grows as the application produces
	address string       // of the leader; "" if it is unknown
	conn    *pipelineConn
	retryAt time.Time

	responses chan response
	leaders   chan string
	lookingUp bool
	helpers   sync.WaitGroup
}

type batchState struct{ sent, inFlight, acknowledged bool }

// A pipelineConn has a goroutine that reads the response to each attempt in waiting.
type pipelineConn struct {
	net.Conn
	number  int
	address string
	waiting chan *attempt
}

type response struct {
	attempt *attempt
	conn    *pipelineConn
	code    int16 // NETWORK_EXCEPTION if the connection has failed
}

func newPipeline(p *pipeliner, h *producerHistory, id *kmsg.InitProducerIDResponse, leader string, total int) *pipeline {
	return &pipeline{
		pipeliner: p, history: h, id: id, total: total, address: leader, batches: make([]batchState, 1),
		responses: make(chan response, maxInFlight), leaders: make(chan string, 1),
	}
}

// run returns nil when all batches are acknowledged, and an error if one cannot be retried or ctx is done.
func (p *pipeline) run(ctx context.Context) error {
	defer p.helpers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	produced, aged := time.NewTicker(between(p.random, 1, 60)), time.NewTicker(metadataAge)
	defer produced.Stop()
	defer aged.Stop()
	for p.oldest() < p.total {
		for sequence, ok := p.next(); ok; sequence, ok = p.next() {
			p.send(ctx, sequence)
		}
		var backedOff <-chan time.Time
		if wait := time.Until(p.retryAt); wait > 0 {
			backedOff = time.After(wait)
		}
		select {
		case <-produced.C:
			if p.batches = append(p.batches, batchState{}); len(p.batches) == p.total {
				produced.Stop()
			}
		case r := <-p.responses:
			if err := p.handle(ctx, r); err != nil {
				return err
			}
		case <-aged.C:
			p.lookUp(ctx)
		case p.address = <-p.leaders:
			p.lookingUp = false
		case <-backedOff:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// oldest returns the sequence number of the oldest batch that is not acknowledged.
func (p *pipeline) oldest() (sequence int) {
	for sequence < len(p.batches) && p.batches[sequence].acknowledged {
		sequence++
	}
	return sequence
}

// next returns the batch that may be sent now, if there is one.
func (p *pipeline) next() (sequence int, ok bool) {
	sequence = slices.IndexFunc(p.batches, func(b batchState) bool { return !b.acknowledged && !b.inFlight })
	if sequence < 0 || sequence >= p.oldest()+maxInFlight || p.address == "" || time.Now().Before(p.retryAt) {
		return 0, false
	}
	if p.likeJava {
		return sequence, !p.batches[sequence].sent || sequence == p.oldest()
	}
	isInFlight := func(b batchState) bool { return b.inFlight }
	mustDrain := p.conn == nil || p.conn.address != p.address || slices.ContainsFunc(p.batches[sequence:], isInFlight)
	return sequence, !mustDrain || !slices.ContainsFunc(p.batches, isInFlight)
}

// send writes a batch to the leader. If it cannot connect, it backs off.
func (p *pipeline) send(ctx context.Context, sequence int) {
	if (p.conn == nil || p.conn.address != p.address) && !p.connect(ctx) {
		p.backOff(ctx)
		return
	}
	a := p.history.send(sequence, p.conn.number)
	a.wasBehind = sequence > p.oldest()
	p.batches[sequence] = batchState{sent: true, inFlight: true}
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID(p.name)).AppendRequest(nil, p.request(sequence), 1)
	if _, err := p.conn.Write(frame); err != nil {
		p.conn.Close() // so the read fails too
	}
	p.conn.waiting <- a
}

func (p *pipeline) connect(ctx context.Context) bool {
	dialing, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	socket, err := p.dial(dialing, "tcp", p.address)
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { socket.Close() })
	p.history.connections++
	conn := &pipelineConn{Conn: socket, number: p.history.connections, address: p.address, waiting: make(chan *attempt, maxInFlight)}
	p.conn = conn
	p.helpers.Go(func() { p.readResponses(ctx, conn) })
	return true
}

func (p *pipeline) produceVersion() int16 {
	if p.semantic == withTV2 {
		return 12
	}
	return 9
}

func (p *pipeline) request(sequence int) kmsg.Request {
	batch := record.NewBuilder(record.BuilderOptions{
		ProducerID: p.id.ProducerID, ProducerEpoch: p.id.ProducerEpoch, BaseSequence: int32(sequence), Transactional: p.history.transactional,
	})
	batch.Append(record.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(p.history.name), Value: fmt.Append(nil, sequence)})
	req := &kmsg.ProduceRequest{
		Version: p.produceVersion(), Acks: -1, TimeoutMillis: int32(produceTimeout.Milliseconds()),
		Topics: []kmsg.ProduceRequestTopic{
			{Topic: string(p.semantic), Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build()}}},
		},
	}
	if p.history.transactional {
		req.TransactionID = &p.history.name
	}
	return req
}

// readResponses passes the result of each attempt on conn to run, until ctx is done.
func (p *pipeline) readResponses(ctx context.Context, conn *pipelineConn) {
	from := bufio.NewReaderSize(conn, 256)
	for {
		select {
		case a := <-conn.waiting:
			code, err := p.readCode(conn, from)
			if err != nil {
				conn.Close()
				from.Reset(conn)
				code = kerr.NetworkException.Code
			}
			p.responses <- response{a, conn, code}
		case <-ctx.Done():
			return
		}
	}
}

func (p *pipeline) readCode(conn net.Conn, from *bufio.Reader) (int16, error) {
	if err := conn.SetReadDeadline(time.Now().Add(responseWait)); err != nil {
		return 0, err
	}
	frame, err := protocol.ReadFrame(from, 1<<20, nil, nil)
	if err != nil {
		return 0, err
	}
	resp := kmsg.ProduceResponse{Version: p.produceVersion()}
	if err := resp.ReadFrom(frame[5:]); err != nil { // after the correlation id, and no tagged fields
		return 0, err
	}
	return resp.Topics[0].Partitions[0].ErrorCode, nil
}

// handle applies a response. It returns an error if the producer must give up. It retries
// OUT_OF_ORDER_SEQUENCE_NUMBER if an earlier batch was not acknowledged when this one was sent.
func (p *pipeline) handle(ctx context.Context, r response) error {
	p.history.respond(r.attempt, r.code)
	p.batches[r.attempt.sequence] = batchState{sent: true, acknowledged: r.code == 0}
	followsGap := r.code == kerr.OutOfOrderSequenceNumber.Code && r.attempt.wasBehind
	switch {
	case r.code == 0:
		return nil
	case !isOutage(r.code) && !followsGap:
		return kerr.ErrorForCode(r.code)
	case r.code == kerr.NetworkException.Code && r.conn == p.conn:
		p.conn = nil
	}
	p.backOff(ctx)
	return nil
}

func (p *pipeline) backOff(ctx context.Context) {
	p.retryAt = time.Now().Add(retryBackoff)
	p.lookUp(ctx)
}

// lookUp requests the leader in the background, unless that is in progress.
func (p *pipeline) lookUp(ctx context.Context) {
	if !p.lookingUp {
		p.lookingUp = true
		p.helpers.Go(func() { p.leaders <- p.leader(ctx) })
	}
}
