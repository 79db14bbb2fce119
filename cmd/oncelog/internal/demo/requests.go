package demo

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/internal/apiname"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

// observe adds the messages that pass through the proxy to the demo's narration, so that its steps show the numbers
// that the clients really send.
func (s *Stage) observe(m proxy.Message) {
	found, ok := s.narrated.Load(m.Event.ClientID)
	if !ok {
		return
	}
	c := found.(*Client)
	var err error
	switch kmsg.Key(m.Event.Key) {
	case kmsg.InitProducerID:
		if m.Answer {
			err = c.reportProducerID(&m)
		}
	case kmsg.Produce:
		if m.Answer {
			err = c.reportRejections(&m)
		} else {
			err = c.reportRequest(&m)
		}
	case kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.EndTxn:
		if !m.Answer {
			err = c.reportRequest(&m)
		}
	}
	if err != nil {
		c.does("", "has a %s message that the demo cannot decode: %v", m.Event.API(), err)
	}
}

// decodeResponse decodes the message m into response.
func decodeResponse(m *proxy.Message, response kmsg.Response) error {
	_, body, err := protocol.ParseResponse(m.Event.Key, m.Event.Version, m.Raw)
	if err != nil {
		return err
	}
	response.SetVersion(m.Event.Version)
	return protocol.Decode(response, body)
}

// reportProducerID adds a successful InitProducerId response to the demo's narration.
func (c *Client) reportProducerID(m *proxy.Message) error {
	response := new(kmsg.InitProducerIDResponse)
	if err := decodeResponse(m, response); err != nil {
		return err
	}
	if response.ErrorCode == 0 {
		c.does("", "gets producer id %d, epoch %d", response.ProducerID, response.ProducerEpoch)
	}
	return nil
}

// An exchange identifies the part of a Produce request and of its response that is about one partition. The clients of
// demos write to one topic at a time.
type exchange struct {
	conn                   int64
	correlation, partition int32
}

// reportRejections adds a step for each record that a Produce response rejects. The application does not see an error
// after which the client retries.
func (c *Client) reportRejections(m *proxy.Message) error {
	response := new(kmsg.ProduceResponse)
	if err := decodeResponse(m, response); err != nil {
		return err
	}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			keys := c.takeInFlight(exchange{m.Conn, m.Event.Correlation, p.Partition})
			if p.ErrorCode == 0 {
				continue
			}
			name := apiname.OfError(p.ErrorCode)
			for _, key := range keys {
				c.scene.Does(hostName(m.Event.Node), key, "rejects %s: %s", key, name)
			}
		}
	}
	return nil
}

// takeInFlight returns the keys of the records in a request, and forgets them.
func (c *Client) takeInFlight(x exchange) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer delete(c.inFlight, x)
	return c.inFlight[x]
}

// reportRequest adds a request that writes records, commits offsets or ends a transaction to the demo's narration.
func (c *Client) reportRequest(m *proxy.Message) error {
	header, body, err := protocol.ParseRequest(m.Raw)
	if err != nil {
		return err
	}
	request := kmsg.RequestForKey(header.Key)
	request.SetVersion(header.Version)
	if err := protocol.Decode(request, body); err != nil {
		return err
	}
	switch r := request.(type) {
	case *kmsg.ProduceRequest:
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				if err := c.reportBatch(exchange{m.Conn, m.Event.Correlation, p.Partition}, p.Records); err != nil {
					return err
				}
			}
		}
	case *kmsg.OffsetCommitRequest:
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				c.does(c.lastRead(), "sends a commit of offset %d", p.Offset)
			}
		}
	case *kmsg.TxnOffsetCommitRequest:
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				c.does(c.lastRead(), "sends offset %d for the transaction (epoch %d)", p.Offset, r.ProducerEpoch)
			}
		}
	case *kmsg.EndTxnRequest:
		end := "abort"
		if r.Commit {
			end = "commit"
		}
		c.does(c.lastRead(), "asks to %s the transaction (epoch %d)", end, r.ProducerEpoch)
	}
	return nil
}

// reportBatch adds a step for each record of a batch that the client sends or retries.
func (c *Client) reportBatch(x exchange, encoded []byte) error {
	batch, err := record.Peek(encoded)
	if err != nil {
		return err
	}
	sequence := batch.BaseSequence()
	for r, err := range batch.Records(new(record.Buffers)) {
		if err != nil {
			return err
		}
		key, to, numbers := string(r.Key), "", "no sequence number"
		if c.scene.plan.Partitions > 1 {
			to = fmt.Sprint(" to partition ", x.partition)
		}
		if batch.ProducerID() >= 0 {
			numbers = fmt.Sprintf("epoch %d, sequence %d", batch.ProducerEpoch(), sequence)
		}
		switch attempt := c.countAttempt(x, key); {
		case attempt == 1:
			c.does(key, "sends %s%s (%s)", key, to, numbers)
		case attempt > 1:
			c.does(key, "retries %s%s (%s)", key, to, numbers)
		}
		sequence++
	}
	return nil
}

// countAttempt counts the request x for the given record, and returns its number since the application sent the record.
// It returns 0 for a record that is reported elsewhere: one with acks=0, or in a batch that was built by hand.
func (c *Client) countAttempt(x exchange, key string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.attempts[key]; ok {
		c.attempts[key]++
		c.inFlight[x] = append(c.inFlight[x], key)
	}
	return c.attempts[key]
}

// lastRead returns the key of the record that the application has received last, or "".
func (c *Client) lastRead() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}
