package check

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance/verify"
)

// A pausingConn drops all requests once ctx is done, so that no response comes. It calls pause at
// the first Produce of a pipeline, which then waits for the result whatever its context says.
type pausingConn struct {
	net.Conn
	ctx   context.Context
	pause func()
}

func (c pausingConn) Write(p []byte) (int, error) {
	isProduce := len(p) >= 6 && binary.BigEndian.Uint16(p[4:]) == uint16(kmsg.Produce)
	if isProduce && bytes.Contains(p, []byte("-etl-")) {
		c.pause()
	}
	if c.ctx.Err() != nil {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func TestAnInterruptEndsALoadWhoseBrokerIsPaused(t *testing.T) {
	t.Parallel()
	s, options := startForLoad(t, 2, verify.ETL)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	options.Dial = func(dialing context.Context, network, address string) (net.Conn, error) {
		conn, err := s.Dial(dialing, network, address)
		if err != nil {
			return nil, err
		}
		return pausingConn{conn, ctx, interrupt}, nil
	}
	load, err := verify.Start(ctx, verify.NewRecorder(), options)
	if err != nil {
		t.Fatal(err)
	}
	<-ctx.Done()
	began := time.Now()
	err = load.Finish(ctx)
	if took := time.Since(began); err == nil || took > 30*time.Second {
		t.Errorf("Finish took %v and returned %v, want an error within seconds", took, err)
	}
}
