// Package relay forwards TCP connections to a server, and lets its caller hold or cut them at each step.
//
// A step is what a client sends before its next response, so that works with any protocol. With PostgreSQL, MySQL and
// Redis, the caller can also make a write fail while the connection stays (writes.go).
package relay

import (
	"context"
	"errors"
	"hash/maphash"
	"io"
	"net"
	"sync"
	"time"
)

const (
	bufferSize  = 64 << 10
	dialTimeout = 5 * time.Second
	// drainTime is how long Close waits for data that clients sent before they exited.
	drainTime = 100 * time.Millisecond
	// maxRemembered limits how many different steps are counted to find repeated ones.
	maxRemembered = 100_000
)

// A Step is all that the relay reveals about the bytes of a step.
type Step struct {
	Word      string // its first word in upper case, such as COMMIT; "" if it has none, or may be part of a login
	Table     string // of an INSERT, UPDATE or DELETE in SQL; otherwise ""
	Record    string // the result of Config.Record
	Encrypted bool   // the connection uses TLS, so the step has no word and no record
	Repeated  bool   // the same bytes were sent at least twice before, as by a client that polls
}

// An Exchange decides what happens to one step. Its methods may block until the context is canceled, which happens when the
// connection is closed.
type Exchange interface {
	// Send is called before the server gets the step. If it returns false, the connection is cut.
	Send(ctx context.Context) bool
	// Names is called if the client sends more of the step, and that part names a record.
	Names(record string)
	// Respond is called before the client gets the first byte of the response. If it returns false, the connection is cut.
	Respond(ctx context.Context) bool
	// Writes is called for each write in the step that the relay can make fail, with its command and table, such as
	// "INSERT orders". If it returns true, the server does not apply the write. It must not block.
	Writes(name string) (fails bool)
	// MayWrite is called for each statement in the step that is recognized neither as a write nor as a read, with its command
	// or function, such as "book()". It must not block.
	MayWrite(name string)
	// Failed is called before the client gets the error for that write, which a retry cures. It must not block.
	Failed(code string)
}

// Config configures a Relay. Its functions are called concurrently.
type Config struct {
	Server  string                   // host:port
	Record  func(data []byte) string // returns the key of the input record that data names, or ""
	Secrets []string                 // a step that begins with one of these has no word
	Begin   func(Step) Exchange      // is called when a step begins
}

// A Relay forwards the connections of its Listener to a server.
type Relay struct {
	*Listener
	config Config
	all    sync.WaitGroup

	mu   sync.Mutex // guards the fields below
	seed maphash.Seed
	seen map[uint64]int // steps, by their hash
}

// Open starts a relay that listens on a free loopback port and forwards connections to config.Server.
func Open(config Config) (*Relay, error) {
	l, err := Listen()
	if err != nil {
		return nil, err
	}
	r := &Relay{Listener: l, config: config, seed: maphash.MakeSeed(), seen: map[uint64]int{}}
	r.all.Go(func() {
		for {
			client, err := l.accept()
			if err != nil { // the relay is closed
				return
			}
			r.all.Go(func() { r.serve(client) })
		}
	})
	return r, nil
}

// Close stops listening, closes all connections and waits for their goroutines. Client data that is being held never
// reaches the server.
func (r *Relay) Close() error {
	err := r.Listener.Close()
	cut := time.AfterFunc(drainTime, func() { r.SetDown(true) })
	defer cut.Stop()
	r.all.Wait()
	return err
}

// repeated counts data, a client's request, and reports whether the same bytes were sent at least twice before.
func (r *Relay) repeated(data []byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	hash := maphash.Bytes(r.seed, data)
	if r.seen[hash] > 0 || len(r.seen) < maxRemembered {
		r.seen[hash]++
	}
	return r.seen[hash] > 2
}

// A link is a client's connection and the relay's connection to the server.
type link struct {
	relay    *Relay
	client   *conn
	namer    namer
	rewriter rewriter

	mu      sync.Mutex // guards the fields below
	current Exchange   // nil if the last step has its response
	named   bool       // the current step has a word or a record
}

// serve relays one connection. The client sees each error of the server's connection as a reset of its own.
func (r *Relay) serve(client *conn) {
	dialer := net.Dialer{Timeout: dialTimeout}
	dialed, err := dialer.DialContext(client.ctx, "tcp", r.config.Server)
	if err != nil {
		client.reset()
		return
	}
	server := dialed.(*net.TCPConn)
	defer server.Close()
	defer client.Close()
	defer context.AfterFunc(client.ctx, func() { _ = server.Close() })() // ends the read from the server
	l := &link{relay: r, client: client, namer: namer{config: &r.config}}
	var both sync.WaitGroup
	both.Go(func() { l.copy(server, client.TCPConn, l.sent) })
	both.Go(func() { l.copy(client.TCPConn, server, l.received) })
	both.Wait()
}

// copy forwards data from one connection to the other until EOF. pass returns what to forward for each chunk. After
// an error, or if pass returns false, copy resets the client's connection.
func (l *link) copy(to, from *net.TCPConn, pass func([]byte) ([]byte, bool)) {
	buffer := make([]byte, bufferSize)
	for {
		n, err := from.Read(buffer)
		if errors.Is(err, io.EOF) && to.CloseWrite() == nil {
			return
		}
		var data []byte
		passes := false
		if err == nil {
			data, passes = pass(buffer[:n])
		}
		if passes {
			_, err = to.Write(data)
		}
		if !passes || err != nil {
			l.client.reset()
			return
		}
	}
}

// sent handles data from the client, and returns what to forward, or false. The data either continues the current
// step (what the client sends before its next response) or begins a new one. Some messages get no response, such as
// MySQL's COM_STMT_CLOSE, so data that names a command or record begins a new step if the current one names none.
func (l *link) sent(data []byte) ([]byte, bool) {
	step := l.namer.name(data)
	named := step.Word != "" || step.Record != ""
	l.mu.Lock()
	current := l.current
	continues := current != nil && (l.named || !named)
	l.mu.Unlock()
	if continues {
		if step.Record != "" {
			current.Names(step.Record)
		}
		return l.rewriter.fromClient(data, current), true
	}
	step.Repeated = l.relay.repeated(data)
	current = l.relay.config.Begin(step)
	if !current.Send(l.client.ctx) {
		return nil, false
	}
	l.mu.Lock()
	l.current, l.named = current, named
	l.mu.Unlock()
	return l.rewriter.fromClient(data, current), true
}

// received handles data from the server: it ends the client's pending request, if any, and returns what to forward
// and whether that request's Exchange allows it.
func (l *link) received(data []byte) ([]byte, bool) {
	l.mu.Lock()
	current := l.current
	l.current = nil
	l.mu.Unlock()
	return l.rewriter.fromServer(data), current == nil || current.Respond(l.client.ctx)
}
