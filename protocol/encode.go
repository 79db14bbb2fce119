package protocol

import (
	"errors"
	"fmt"
)

// ErrTooLong indicates that a field of a message is too long for its length prefix.
var ErrTooLong = errors.New("a string has more than 32,767 bytes, or a list or byte field more than 2 GiB")

// Encode appends an encoded kmsg message to dst. Use it wherever a field may be too long: in that case kmsg's own
// AppendTo returns nil, which looks like an empty message.
//
// Errors: ErrTooLong.
func Encode(dst []byte, message interface{ AppendTo([]byte) []byte }) ([]byte, error) {
	if dst == nil {
		dst = []byte{} // so that an empty message does not encode to nil
	}
	encoded := message.AppendTo(dst)
	if encoded == nil {
		return nil, fmt.Errorf("%T: %w", message, ErrTooLong)
	}
	return encoded, nil
}

// maxMessage limits the bytes of an error's text that a response includes. Error texts quote client input, and a
// protocol string has at most 32,767 bytes.
const maxMessage = 4096
