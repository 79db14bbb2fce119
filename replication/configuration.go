package replication

import (
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log"
)

// The log stores a group's members in a short form, so that they fit in a row and founding a partition creates no
// payload file. Raft's own encoding, which a log may also contain and which is sent between nodes, names every field of
// every member. docs/internals/format/partition-files.md describes the layout.

// shortMembers is the first byte of the short form; Raft's begins with 0x81.
const shortMembers = 1

// encodeMembers encodes the members of c, in order, in the log's short form: a version byte and one varint for each
// member. If that cannot express them, it uses Raft's encoding.
func encodeMembers(c raft.Configuration) []byte {
	b := []byte{shortMembers}
	for _, s := range c.Servers {
		node, ok := nodeOf(s.ID)
		if !ok || node < 0 || s.ID != serverID(node) || s.Address != serverAddress(node) || s.Suffrage < 0 || s.Suffrage > raft.Staging {
			return raft.EncodeConfiguration(c)
		}
		b = binary.AppendUvarint(b, uint64(node)<<2|uint64(s.Suffrage))
	}
	return b
}

// decodeMembers parses a Raft configuration in either the log's short form (one varint for each member) or Raft's own encoding.
//
// Errors: log.ErrCorrupt.
func decodeMembers(b []byte) (c raft.Configuration, err error) {
	if len(b) == 0 || b[0] != shortMembers {
		return decodeRaftMembers(b)
	}
	for rest := b[1:]; len(rest) > 0; {
		packed, n := binary.Uvarint(rest)
		node, suffrage := int32(packed>>2), raft.ServerSuffrage(packed&3)
		if n <= 0 || packed>>2 > 1<<31-1 || suffrage > raft.Staging {
			return c, fmt.Errorf("members of a group, % x: %w", b, log.ErrCorrupt)
		}
		c.Servers = append(c.Servers, raft.Server{Suffrage: suffrage, ID: serverID(node), Address: serverAddress(node)})
		rest = rest[n:]
	}
	return c, nil
}

// decodeRaftMembers parses a configuration in Raft's own encoding. Where Raft would panic on bad input, it returns log.ErrCorrupt.
func decodeRaftMembers(b []byte) (c raft.Configuration, err error) {
	defer func() {
		if wrong := recover(); wrong != nil {
			err = fmt.Errorf("configuration of the group cannot be read: %v: %w", wrong, log.ErrCorrupt)
		}
	}()
	return raft.DecodeConfiguration(b), nil
}

// raftMembers converts a stored Raft configuration from the log's short form (one varint for each member) to Raft's own
// encoding. Any other input is returned unchanged.
//
// Errors: log.ErrCorrupt.
func raftMembers(b []byte) ([]byte, error) {
	if len(b) == 0 || b[0] != shortMembers {
		return b, nil
	}
	c, err := decodeMembers(b)
	if err != nil {
		return nil, err
	}
	return raft.EncodeConfiguration(c), nil
}
