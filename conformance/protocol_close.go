package conformance

import "encoding/binary"

var protocolCloseCases = []Case{{
	ID:          "protocol/close/2",
	Title:       "a malformed request frame closes its connection, and the broker still accepts new ones",
	Requirement: "NetworkReceive; socket.request.max.bytes",
	Destructive: true,
	Run: func(t *T) {
		for _, bad := range []struct {
			what string
			raw  []byte
		}{
			{"length -1", []byte{0xff, 0xff, 0xff, 0xff}},
			{"length 2147483647", []byte{0x7f, 0xff, 0xff, 0xff}},
			{"length 0", []byte{0, 0, 0, 0}},
			{"length 5", []byte{0, 0, 0, 5, 0, 3, 0, 0, 0}},
			{"an HTTP request", []byte("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")},
			{"a string too long", stringTooLong()},
			{"an array too long", arrayTooLong()},
			{"client id length -2", []byte{0, 0, 0, 10, 0, 3, 0, 0, 0, 0, 0, 1, 0xff, 0xfe}},
		} {
			c := t.dialNode(t.any())
			_, err := c.nc.Write(bad.raw)
			t.must(bad.what, "sent", err)
			t.closed(bad.what, c)
		}
	},
}, {
	ID:          "protocol/close/1",
	Title:       "a request with an unknown API key or version closes the connection",
	Requirement: "SocketServer, RequestContext.parseRequest",
	Destructive: true,
	Run: func(t *T) {
		bent := func(what string, key, version int16) {
			c := t.dialNode(t.any())
			frame := c.formatter.AppendRequest(nil, versionsRequest(0), 1)[4:]
			binary.BigEndian.PutUint16(frame, uint16(key))
			binary.BigEndian.PutUint16(frame[2:], uint16(version))
			t.must(what, "sent", c.sendRaw(frame))
			t.closed(what, c)
		}
		bent("key 9999", 9999, 0)
		bent("key -1", -1, 0)
		bent("Metadata 99", keyMetadata, 99)
		bent("Metadata -1", keyMetadata, -1)
	},
}}

// header returns an encoded request header v1 with correlation id 1 and an empty client id.
func header(key, version int16) []byte {
	b := binary.BigEndian.AppendUint16(nil, uint16(key))
	b = binary.BigEndian.AppendUint16(b, uint16(version))
	return append(b, 0, 0, 0, 1, 0, 0)
}

// framed returns frame with its length prefix.
func framed(frame []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...)
}

// stringTooLong returns a malformed Metadata v1 frame whose topic name extends beyond the frame.
func stringTooLong() []byte {
	return framed(append(header(keyMetadata, 1), 0, 0, 0, 1, 0x7f, 0xff, 'a'))
}

// arrayTooLong returns a malformed Metadata v1 frame that declares 2147483647 topics and contains none.
func arrayTooLong() []byte {
	return framed(append(header(keyMetadata, 1), 0x7f, 0xff, 0xff, 0xff))
}
