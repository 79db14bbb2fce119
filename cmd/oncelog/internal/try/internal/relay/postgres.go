package relay

import (
	"bytes"
	"encoding/binary"
	"strings"
)

const (
	postgresHeader = 5 // a message's type and length
	deadlock       = "40P01"
)

// asksPostgresForEncryption reports whether hello is an SSLRequest or a GSSENCRequest.
func asksPostgresForEncryption(hello []byte) bool {
	return string(hello) == "\x00\x00\x00\x08\x04\xd2\x16\x2f" || string(hello) == "\x00\x00\x00\x08\x04\xd2\x16\x30"
}

// postgresStartupSize returns the size of the StartupMessage if hello is its length and a version 3.x, and otherwise 0.
func postgresStartupSize(hello []byte) int {
	if len(hello) != 8 || string(hello[:2]) != "\x00\x00" || string(hello[4:7]) != "\x00\x03\x00" {
		return 0
	}
	if size := int(binary.BigEndian.Uint32(hello)); size > len(hello) {
		return size
	}
	return 0
}

// postgres fails a write with a deadlock. Every error has the same effect on a session: it aborts the transaction, and
// the server skips the rest of a query or pipeline. Parse and Bind pass, so a driver's prepared statements stay valid.
type postgres struct {
	*rewriter
	statements, portals statementMap // those that may write
}

func newPostgres(w *rewriter) *postgres {
	return &postgres{rewriter: w, statements: statementMap{}, portals: statementMap{}}
}

type statementMap map[string]statement

func (s statementMap) set(name []byte, to statement) {
	const maxName = 256
	delete(s, string(name))
	if to.name != "" && len(s) < maxStatements && len(name) <= maxName {
		s[string(name)] = to
	}
}

// postgresFrame returns the size of the message that data begins with. If its type is one of types, it waits for the
// whole message, and also returns the body.
func postgresFrame(data []byte, types string) (size int, body []byte) {
	if len(data) < postgresHeader {
		return incomplete, nil
	}
	switch size = 1 + int(int32(binary.BigEndian.Uint32(data[1:]))); {
	case size < postgresHeader, data[0] < '0': // another protocol only began like this one
		return unreadable, nil
	case strings.IndexByte(types, data[0]) < 0:
		return size, nil
	case size > maxHeld:
		return unreadable, nil
	case len(data) < size:
		return incomplete, nil
	}
	return size, data[postgresHeader:size]
}

func postgresMessage(kind byte, body string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{kind}, uint32(4+len(body))), body...)
}

func (p *postgres) request(data []byte) (size int, replacement []byte) {
	size, body := postgresFrame(data, "QPBEC")
	if len(body) == 0 {
		return size, nil
	}
	first, rest, _ := bytes.Cut(body, []byte{0})
	second, _, _ := bytes.Cut(rest, []byte{0})
	switch data[0] {
	case 'Q': // Query
		if s, before := parseSQL(first); p.failsLocked(s) {
			return size, postgresMessage('Q', before+"CLOSE "+missingName+"\x00")
		}
	case 'P': // Parse
		s, _ := parseSQL(second)
		p.statements.set(first, s)
	case 'B': // Bind
		p.portals.set(first, p.statements[string(second)])
	case 'E': // Execute
		s := p.portals[string(first)]
		p.portals.set(first, statement{}) // another Execute only fetches more rows
		if p.failsLocked(s) {
			return size, postgresMessage('E', missingName+"\x00\x00\x00\x00\x00")
		}
	case 'C': // Close
		if name, isStatement := bytes.CutPrefix(first, []byte("S")); isStatement {
			p.statements.set(name, statement{})
		}
	}
	return size, nil
}

func (p *postgres) response(data []byte) (size int, replacement []byte) {
	size, body := postgresFrame(data, "E")
	if p.failing == nil || !bytes.Contains(body, []byte(missingName)) {
		return size, nil
	}
	p.failedLocked(deadlock)
	return size, postgresMessage('E', "SERROR\x00VERROR\x00C"+deadlock+"\x00Mdeadlock detected\x00Doncelog try caused this error.\x00\x00")
}
