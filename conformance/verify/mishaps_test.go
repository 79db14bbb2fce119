package verify

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A server responds to every request with an empty frame, and sends the request to came.
type server struct {
	net.Listener
	came chan []byte
}

func newServer(t *testing.T) *server {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &server{l, make(chan []byte, 10)}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go s.serve(c)
		}
	}()
	return s
}

func (s *server) serve(c net.Conn) {
	defer c.Close()
	for {
		size := make([]byte, 4)
		if _, err := io.ReadFull(c, size); err != nil {
			return
		}
		body := make([]byte, binary.BigEndian.Uint32(size))
		if _, err := io.ReadFull(c, body); err != nil {
			return
		}
		s.came <- body
		if _, err := c.Write([]byte{0, 0, 0, 0}); err != nil {
			return
		}
	}
}

// frame returns a complete request frame with the given API key.
func frame(key uint16) []byte {
	b := binary.BigEndian.AppendUint32(nil, 10)
	b = binary.BigEndian.AppendUint16(b, key)
	return append(b, make([]byte, 8)...)
}

// newTestSession returns a client session that injects the client faults m, and a connection from it to s.
func newTestSession(t *testing.T, s *server, m Mishaps) (*clientSession, net.Conn) {
	t.Helper()
	l := &Load{options: Options{Mishaps: m, Dial: new(net.Dialer).DialContext}, recorder: NewRecorder()}
	sess := l.newSession(t.Context(), "p", "p/0")
	sess.copies = true
	t.Cleanup(func() {
		sess.end()
		l.copies.Wait()
	})
	c, err := sess.dial(l.options.Dial)(t.Context(), "tcp", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return sess, c
}

func write(t *testing.T, c net.Conn, b []byte) {
	t.Helper()
	if _, err := c.Write(b); err != nil {
		t.Fatal(err)
	}
}

func (s *server) want(t *testing.T, keys ...uint16) {
	t.Helper()
	for _, key := range keys {
		select {
		case b := <-s.came:
			if got := binary.BigEndian.Uint16(b); got != key {
				t.Errorf("request of key %d came, want %d", got, key)
			}
		case <-time.After(time.Minute):
			t.Fatalf("no request of key %d came", key)
		}
	}
}

func TestProducersRequestsComeAgain(t *testing.T) {
	s := newServer(t)
	sess, c := newTestSession(t, s, Mishaps{Late: 1})
	write(t, c, frame(3)) // Metadata is not a producer request
	write(t, c, frame(26))
	s.want(t, 3, 26, 26)
	sess.load.copies.Wait()
	if h := sess.load.recorder.History(); len(h) != 1 || h[0].Value != LateCopy || h[0].Process != "p/0" || h[0].Request != "EndTxn" {
		t.Errorf("recorded %v, want one late copy", h)
	}
	select {
	case b := <-s.came:
		t.Errorf("%v came as well", b)
	default:
	}
}

func TestAnAnswerGetsLost(t *testing.T) {
	s := newServer(t)
	_, c := newTestSession(t, s, Mishaps{Lost: 1})
	write(t, c, frame(3))
	if _, err := io.ReadFull(c, make([]byte, 4)); err != nil {
		t.Fatalf("%v, want the answer to a request that nothing happens to", err)
	}
	write(t, c, frame(0))
	s.want(t, 3, 0) // the broker still receives the request
	if _, err := c.Read(make([]byte, 4)); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("%v, want the end of the connection", err)
	}
}

func TestAFrozenClientSaysAndHearsNothing(t *testing.T) {
	s := newServer(t)
	sess, c := newTestSession(t, s, Mishaps{})
	write(t, c, frame(3))
	s.want(t, 3)
	sess.freeze()
	written, heard := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(written)
		c.Write(frame(0))
	}()
	go func() {
		defer close(heard)
		c.Read(make([]byte, 4))
	}()
	select {
	case <-written:
		t.Error("a frozen client said something")
	case <-heard:
		t.Error("a frozen client heard something")
	case <-time.After(30 * time.Millisecond):
	}
	sess.thaw()
	<-written
	<-heard
	s.want(t, 0)
}

func TestAKilledClientSaysNothingMore(t *testing.T) {
	s := newServer(t)
	sess, c := newTestSession(t, s, Mishaps{})
	write(t, c, frame(3))
	sess.kill()
	if _, err := c.Write(frame(3)); err == nil {
		t.Error("a killed client wrote")
	}
	if _, err := sess.dial(sess.load.options.Dial)(t.Context(), "tcp", s.Addr().String()); !errors.Is(err, errDead) {
		t.Errorf("%v, want no connection of a killed client", err)
	}
	if sess.ctx.Err() == nil || sess.body.Err() == nil {
		t.Error("what the client does goes on")
	}
	if h := sess.load.recorder.History(); len(h) != 1 || h[0].Value != ClientKill || h[0].Process != "p/0" {
		t.Errorf("recorded %v, want the kill", h)
	}
	sess.kill() // a second kill has no effect
	if len(sess.load.recorder.History()) != 1 {
		t.Error("killed twice")
	}
}

// Once a client is marked as killed, writes fail with errDead even though its connections are still open. Otherwise a
// share consumer could acknowledge a record whose delivery is missing from the history, and the record would count as
// lost.
func TestAKilledClientSendsNothingWhileItsConnectionsAreStillOpen(t *testing.T) {
	sess, c := newTestSession(t, newServer(t), Mishaps{})
	sess.dead = true // the first step of kill
	if _, err := c.Write(frame(uint16(kmsg.ShareAcknowledge))); !errors.Is(err, errDead) {
		t.Errorf("%v, want that a killed client cannot write", err)
	}
}

func TestNothingHappensToClientsOfACalmLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Load{options: Options{Mishaps: Mishaps{Lifetime: time.Minute, Lost: 1}}, recorder: NewRecorder()}
		sess := l.newSession(t.Context(), "p", "p/0")
		defer sess.end()
		if !sess.shouldInject(1) {
			t.Error("nothing happens to clients though the load is not calm")
		}
		l.Calm()
		time.Sleep(time.Hour)
		if sess.ctx.Err() != nil || sess.shouldInject(1) {
			t.Errorf("context: %v; want a client that nothing happens to", sess.ctx.Err())
		}
	})
}

// slowClose is a hook with which closing a client takes a second.
type slowClose struct{}

func (slowClose) OnClientClosed(*kgo.Client) { time.Sleep(time.Second) }

// The session must wait for the kill without stopping virtual time, and must not close the client again.
func TestASessionEndsWhileItsClientIsKilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sess := (&Load{recorder: NewRecorder()}).newSession(t.Context(), "p", "p/0")
		noBroker := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
		client, err := kgo.NewClient(kgo.Dialer(noBroker), kgo.DisableClientMetrics(), kgo.WithHooks(slowClose{}))
		if err != nil {
			t.Fatal(err)
		}
		sess.setClient(client)
		began := time.Now()
		go sess.kill()
		synctest.Wait()
		sess.end()
		if took := time.Since(began); took != time.Second {
			t.Errorf("the session ended after %v, want 1s", took)
		}
	})
}

func TestAClientIsKilledWithinItsTime(t *testing.T) {
	l := &Load{options: Options{Mishaps: Mishaps{Lifetime: time.Millisecond}}, recorder: NewRecorder()}
	sess := l.newSession(t.Context(), "p", "p/0")
	defer sess.end()
	select {
	case <-sess.ctx.Done():
	case <-time.After(time.Minute):
		t.Error("it lives")
	}
	if other := l.newSession(t.Context(), "idempotent-0", "idempotent-0/0"); other.timer != nil {
		t.Error("the producer that outlives everything is to be killed")
	}
}
