package proxy

import (
	"bytes"
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
)

const markedValue = "the marked record"

// A slowNetwork lets each write with markedValue return late, as if the scheduler had preempted the writer.
type slowNetwork struct {
	network
	broken *bool // the next such write fails
}

func (n slowNetwork) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := n.network.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return slowConn{conn, n.broken}, nil
}

type slowConn struct {
	net.Conn
	broken *bool
}

func (c slowConn) Write(b []byte) (int, error) {
	if !bytes.Contains(b, []byte(markedValue)) {
		return c.Conn.Write(b)
	}
	defer func() { <-time.After(100 * time.Millisecond) }() // in virtual time
	if *c.broken {
		*c.broken = false
		return 0, io.ErrClosedPipe
	}
	return c.Conn.Write(b)
}

// finishAfterSlowWrite produces a record through a slowNetwork under a rule, and returns the error with which the rule ends.
func finishAfterSlowWrite(t *testing.T, form string, broken bool) error {
	s := &stand{T: t, broker: openBroker(t), faults: new(fault.Set)}
	s.proxy = openBefore(t, s.faults, slowNetwork{s.broker.Network, &broken}, s.broker.Address())
	client, id := s.ready(), s.rule(form+" api=Produce")
	s.produce(client, markedValue)
	pass(2 * time.Second)
	_, err := s.finish(id)
	return err
}

func TestAFaultCountsIfTheBrokerRespondsBeforeTheWriteReturns(t *testing.T) {
	for form := range effects {
		if form == "hold" || strings.HasPrefix(form, "reorder") { // these wait for the test
			continue
		}
		form = strings.Replace(form, gotError, "NOT_ENOUGH_REPLICAS", 1) // so that the producer retries
		synctest.Test(t, func(t *testing.T) {
			if err := finishAfterSlowWrite(t, form, false); err != nil {
				t.Errorf("%s: %v", form, err)
			}
		})
	}
}

func TestACloseDoesNotCountIfItsRequestWasNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if err := finishAfterSlowWrite(t, "close", true); err == nil || !strings.Contains(err.Error(), "never happened") {
			t.Errorf("the rule ends with %v", err)
		}
	})
}
