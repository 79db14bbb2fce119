package protocol

import (
	"encoding/binary"
	"fmt"
	"math"
)

// keyApiVersions is the key of ApiVersions. Because clients send this request before they know the broker's versions,
// it gets a response even at an unknown version, and always uses response header v0 (KIP-511).
const keyApiVersions = 18

// parseHeader parses the API key, version and correlation id, which request headers v1 and v2 have in common. It
// returns the rest of the frame, starting at the client id, which is never a compact string.
func parseHeader(frame []byte) (r Request, rest []byte, err error) {
	if len(frame) < minFrame {
		return r, nil, fmt.Errorf("request of %d bytes has no header: %w", len(frame), ErrClose)
	}
	r.Key = int16(binary.BigEndian.Uint16(frame))
	r.Version = int16(binary.BigEndian.Uint16(frame[2:]))
	r.CorrelationID = int32(binary.BigEndian.Uint32(frame[4:]))
	return r, frame[minFrame:], nil
}

// parseClientID parses the nullable string that follows the correlation id into r.ClientID, and returns the bytes after
// it. The caller must have set r.Conn, if there is a connection.
func parseClientID(r *Request, rest []byte) ([]byte, error) {
	if len(rest) < 2 {
		return nil, fmt.Errorf("request header ends before the client id: %w", ErrClose)
	}
	size := int(int16(binary.BigEndian.Uint16(rest)))
	rest = rest[2:]
	if size < -1 || size > len(rest) {
		return nil, fmt.Errorf("client id of %d bytes in %d: %w", size, len(rest), ErrClose)
	}
	if size == -1 {
		return rest, nil
	}
	r.ClientID = r.Conn.clientID(rest[:size])
	return rest[size:], nil
}

// skipTags skips all tagged fields (KIP-482) at the start of b, the end of a flexible header, and returns the bytes after them.
func skipTags(b []byte) ([]byte, error) {
	count, b, ok := uvarint(b)
	for ; ok && count > 0; count-- {
		var size uint32
		if _, b, ok = uvarint(b); !ok {
			break
		}
		if size, b, ok = uvarint(b); !ok || int64(size) > int64(len(b)) {
			ok = false
			break
		}
		b = b[size:]
	}
	if !ok {
		return nil, fmt.Errorf("tagged fields run over the end: %w", ErrClose)
	}
	return b, nil
}

// uvarint decodes an unsigned varint of at most 32 bits from the start of b, and returns it with the bytes after it. ok
// is false if it is truncated or too large.
func uvarint(b []byte) (value uint32, rest []byte, ok bool) {
	if len(b) > 0 && b[0] < 0x80 {
		return uint32(b[0]), b[1:], true
	}
	long, n := binary.Uvarint(b[:min(len(b), binary.MaxVarintLen32)])
	if n <= 0 || long > math.MaxUint32 {
		return 0, nil, false
	}
	return uint32(long), b[n:], true
}

// appendResponseHeader appends a placeholder for the length, which finishFrame fills in, and the response header. A
// flexible header (v1) ends with an empty tag section.
func appendResponseHeader(dst []byte, correlationID int32, flexible bool) []byte {
	dst = append(dst, 0, 0, 0, 0)
	dst = binary.BigEndian.AppendUint32(dst, uint32(correlationID))
	if flexible {
		dst = append(dst, 0)
	}
	return dst
}

// finishFrame fills in the length prefix of the frame that extends from dst[start] to the end of dst.
func finishFrame(dst []byte, start int) ([]byte, error) {
	size := len(dst) - start - lengthSize
	if size > math.MaxInt32 {
		return nil, fmt.Errorf("response of %d bytes does not fit a frame: %w", size, ErrClose)
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(size))
	return dst, nil
}
