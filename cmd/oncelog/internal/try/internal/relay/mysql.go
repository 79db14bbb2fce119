package relay

import (
	"bytes"
	"encoding/binary"
	"slices"
)

const (
	mysqlHeader = 4 // a packet's length and sequence number
	// mysqlMaxPayload is the length of a packet that the next one continues.
	mysqlMaxPayload = 1<<24 - 1

	// raiseLockTimeout makes the server send the error of a lock wait timeout, and lockTimeout is how that packet begins.
	raiseLockTimeout = "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1205, " +
		"MESSAGE_TEXT = 'Lock wait timeout exceeded; try restarting transaction'"
	lockTimeout = "\xff\xb5\x04#HY000"
	// noAttributes begins a query that has no query attributes, if the connection supports them.
	noAttributes = "\x00\x01"
)

// Capabilities.
const (
	clientCompress        = 1 << 5
	clientProtocol41      = 1 << 9
	clientSSL             = 1 << 11
	clientZstd            = 1 << 26
	clientQueryAttributes = 1 << 27
)

// Commands.
const (
	comQuery        = 0x03
	comStmtPrepare  = 0x16
	comStmtExecute  = 0x17
	comStmtLongData = 0x18
	comStmtClose    = 0x19
)

// mysql fails a write to MySQL or MariaDB with a lock wait timeout. By default, that error undoes only its statement and
// leaves the transaction open, as SIGNAL does. A deadlock would roll back the whole transaction.
type mysql struct {
	*rewriter
	capabilities uint32                     // of the server; after the client's first packet, those of both
	negotiated   bool                       // the client has sent that packet
	preparing    []statement                // one for each COM_STMT_PREPARE without a response
	statements   map[uint32]*mysqlStatement // those that may write
}

type mysqlStatement struct {
	statement
	parameters int
	types      []byte // of the parameters, if the server has missed them because their execution was replaced
}

func newMySQL(w *rewriter, capabilities uint32) *mysql {
	return &mysql{rewriter: w, capabilities: capabilities, statements: map[uint32]*mysqlStatement{}}
}

// mysqlGreeting reports whether data is exactly a server's handshake packet of version 10, and returns its capabilities.
func mysqlGreeting(data []byte) (capabilities uint32, ok bool) {
	if len(data) <= mysqlHeader || mysqlSize(data) != len(data) || data[3] != 0 || data[4] != 10 {
		return 0, false
	}
	const low, high = 13, 18 // the places of the capabilities behind the server's version
	_, rest, _ := bytes.Cut(data[mysqlHeader:], []byte{0})
	if len(rest) < high+2 {
		return 0, false
	}
	return uint32(binary.LittleEndian.Uint16(rest[low:])) | uint32(binary.LittleEndian.Uint16(rest[high:]))<<16, true
}

func mysqlSize(data []byte) int {
	return mysqlHeader + int(binary.LittleEndian.Uint32(data)&mysqlMaxPayload)
}

// mysqlCommand returns the packet of a command. Its sequence number is 0.
func mysqlCommand(payload []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(payload))), payload...)
}

// isReadable reports whether the connection has plain packets, as far as is known.
func (m *mysql) isReadable() bool {
	return !m.negotiated || m.capabilities&(clientProtocol41|clientSSL|clientCompress|clientZstd) == clientProtocol41
}

// frame returns the size of the packet that data begins with. It waits for the whole packet, and also returns the payload.
func (m *mysql) frame(data []byte) (size int, payload []byte) {
	switch {
	case !m.isReadable():
		return unreadable, nil
	case len(data) < mysqlHeader || len(data) < mysqlSize(data):
		return incomplete, nil
	}
	return mysqlSize(data), data[mysqlHeader:mysqlSize(data)]
}

func (m *mysql) request(data []byte) (size int, replacement []byte) {
	size, payload := m.frame(data)
	switch {
	case len(payload) < 5:
		return size, nil
	case len(payload) > mysqlMaxPayload/2: // it may be continued, or have no space for types
		return unreadable, nil
	case !m.negotiated:
		m.capabilities &= binary.LittleEndian.Uint32(payload)
		m.negotiated = true
		return size, nil
	case data[3] != 0: // it is part of a login or of a file
		return size, nil
	}
	switch id := binary.LittleEndian.Uint32(payload[1:]); payload[0] {
	case comQuery:
		if s, before := parseSQL(bytes.TrimPrefix(payload[1:], []byte(noAttributes))); m.failsLocked(s) {
			return size, m.query(before + raiseLockTimeout)
		}
	case comStmtPrepare:
		if len(m.preparing) == maxStatements {
			return unreadable, nil
		}
		s, _ := parseSQL(payload[1:])
		m.preparing = append(m.preparing, s)
	case comStmtExecute:
		if s := m.statements[id]; s != nil {
			return size, m.execute(s, payload)
		}
	case comStmtLongData, comStmtClose: // the server would keep long data for the execution after a replaced one
		delete(m.statements, id)
	}
	return size, nil
}

func (m *mysql) query(sql string) []byte {
	if m.capabilities&clientQueryAttributes != 0 {
		sql = noAttributes + sql
	}
	return mysqlCommand(append([]byte{comQuery}, sql...))
}

// execute returns the replacement for an execution of s, or nil. A client may send the types of the parameters only
// once, so those of a replaced execution are added to the next one.
func (m *mysql) execute(s *mysqlStatement, payload []byte) []byte {
	flag, types, ok := m.findTypes(s, payload)
	if !ok {
		return nil
	}
	if m.failsLocked(s.statement) {
		if types != nil {
			s.types = slices.Clone(types)
		}
		return m.query(raiseLockTimeout)
	}
	missed := s.types
	if s.types = nil; types != nil || missed == nil {
		return nil
	}
	return mysqlCommand(slices.Concat(payload[:flag], []byte{1}, missed, payload[flag+1:]))
}

// findTypes returns the index of the flag new_params_bound in an execution of s, and the types that follow if it is set.
// ok is false if the execution has query attributes, or is malformed.
func (m *mysql) findTypes(s *mysqlStatement, payload []byte) (flag int, types []byte, ok bool) {
	if s.parameters == 0 {
		return 0, nil, true
	}
	const fixed = 10 // the command, the statement, flags and an iteration count
	var count []byte
	width := 2
	if m.capabilities&clientQueryAttributes != 0 {
		count, width = []byte{byte(s.parameters)}, 3 // each type is followed by an empty name
		if s.parameters > 250 {
			count = binary.LittleEndian.AppendUint16([]byte{0xfc}, uint16(s.parameters))
		}
	}
	flag = fixed + len(count) + (s.parameters+7)/8
	switch end := flag + 1 + width*s.parameters; {
	case len(payload) <= flag || !bytes.HasPrefix(payload[fixed:], count):
	case payload[flag] == 0:
		return flag, nil, true
	case len(payload) >= end:
		return flag, payload[flag+1 : end], true
	}
	return 0, nil, false
}

func (m *mysql) response(data []byte) (size int, replacement []byte) {
	size, payload := m.frame(data)
	if len(payload) == 0 {
		return size, nil
	}
	if m.failing != nil && bytes.HasPrefix(payload, []byte(lockTimeout)) {
		m.failedLocked("1205")
		return size, nil
	}
	prepared := payload[0] == 0 && (len(payload) == 12 || len(payload) == 13) // COM_STMT_PREPARE_OK
	if len(m.preparing) == 0 || data[3] != 1 || !prepared && payload[0] != 0xff {
		return size, nil
	}
	if prepared && m.preparing[0].name != "" && len(m.statements) < maxStatements {
		s := &mysqlStatement{statement: m.preparing[0], parameters: int(binary.LittleEndian.Uint16(payload[7:]))}
		m.statements[binary.LittleEndian.Uint32(payload[1:])] = s
	}
	m.preparing = m.preparing[1:]
	return size, nil
}
