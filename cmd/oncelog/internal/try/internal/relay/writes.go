package relay

import "sync"

const (
	// maxHeld limits the bytes of one message that are held until it is complete. A longer one ends the search for writes.
	maxHeld = 16 << 20
	// maxGreeting limits the bytes in which a protocol is recognized.
	maxGreeting = 256
	// maxStatements limits the prepared statements and portals that are remembered for one connection.
	maxStatements = 10_000
	// missingName names no portal, cursor or command. A server repeats it in its error.
	missingName = "oncelog_fails_this_write"
)

// The sizes that a messageFunc returns instead of that of a message.
const (
	incomplete = 0  // it needs more bytes
	unreadable = -1 // this and all later bytes pass unchanged
)

// A messageFunc is given bytes that begin with a message, and returns the size of that message. If the message is
// complete, it may also return a replacement. Otherwise the rest of the message passes unchanged.
type messageFunc func(data []byte) (size int, replacement []byte)

// A dialect follows one connection of a known protocol. To fail a write, it replaces the write by a request that the
// server rejects, so the server's session and transaction are as after a real error.
// The program gets a transient code, because it may rightly skip a record after a permanent one.
type dialect interface {
	request(data []byte) (size int, replacement []byte)
	response(data []byte) (size int, replacement []byte)
}

// A stream is one direction of a connection.
type stream struct {
	held  []byte // the beginning of a message
	skip  int    // the bytes that remain of a message that passes unchanged
	plain bool   // all bytes pass unchanged
}

// rewrite takes the next bytes of the stream, and returns those to forward.
func (s *stream) rewrite(data []byte, message messageFunc) (out []byte) {
	if s.plain {
		return data
	}
	s.held = append(s.held, data...)
	for len(s.held) > 0 {
		var replacement []byte
		if s.skip == 0 {
			s.skip, replacement = message(s.held)
		}
		switch {
		case s.skip == unreadable, s.skip == incomplete && len(s.held) > maxHeld:
			out = append(out, s.held...)
			*s = stream{plain: true}
			return out
		case s.skip == incomplete:
			return out
		}
		n := min(s.skip, len(s.held))
		if replacement == nil {
			replacement = s.held[:n]
		}
		out, s.held, s.skip = append(out, replacement...), s.held[n:], s.skip-n
	}
	s.held = nil
	return out
}

// A rewriter finds the writes on one connection, and makes those fail that their Exchange selects. It changes and
// delays nothing until it has recognized the protocol.
type rewriter struct {
	mu                  sync.Mutex // guards the fields below
	dialect             dialect    // nil until the protocol is recognized
	hello, greeting     []byte     // the first bytes of the client and of the server
	requests, responses stream
	step                Exchange // of the bytes that the client has sent last
	failing             Exchange // of the write whose error the server has yet to send
}

// fromClient returns the bytes to send to the server for data, which belongs to step.
func (w *rewriter) fromClient(data []byte, step Exchange) []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.step = step
	n := 0
	for ; w.dialect == nil && n < len(data) && len(w.hello) < maxGreeting; n++ {
		switch w.hello = append(w.hello, data[n]); {
		case asksPostgresForEncryption(w.hello): // if the server declines, the client starts over
			w.hello = nil
		case postgresStartupSize(w.hello) > 0:
			w.dialect, w.requests.skip = newPostgres(w), postgresStartupSize(w.hello)-len(w.hello)
		case redisArray().Match(w.hello):
			w.dialect = &redis{rewriter: w, atCommand: true}
		}
	}
	if w.dialect == nil {
		return data
	}
	return append(data[:n:n], w.requests.rewrite(data[n:], w.dialect.request)...)
}

// fromServer returns the bytes to send to the client for data.
func (w *rewriter) fromServer(data []byte) []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.dialect != nil {
		return w.responses.rewrite(data, w.dialect.response)
	}
	if len(w.hello) == 0 && len(w.greeting) < maxGreeting {
		w.greeting = append(w.greeting, data[:min(len(data), maxGreeting)]...)
		if capabilities, ok := mysqlGreeting(w.greeting); ok {
			w.dialect = newMySQL(w, capabilities)
		}
	}
	return data
}

// A statement is a command that may change data. The zero value changes none.
type statement struct {
	name   string // such as "INSERT orders", "SET" or "book()"
	writes bool   // it is recognized as a write
}

// failsLocked reports whether s, which the client is executing, is a write that must fail.
func (w *rewriter) failsLocked(s statement) bool {
	if s.name != "" && !s.writes {
		w.step.MayWrite(s.name)
	}
	if !s.writes || w.failing != nil || !w.step.Writes(s.name) {
		return false
	}
	w.failing = w.step
	return true
}

// failedLocked records that the client gets the error for the write that had to fail.
func (w *rewriter) failedLocked(code string) {
	w.failing.Failed(code)
	w.failing = nil
}
