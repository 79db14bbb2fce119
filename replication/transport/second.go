package transport

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
)

// A Second holds requirements that nodes must meet in addition to those of their connection and of Config.Secret. Kafka's brokers
// use two listeners among themselves, and these are the requirements of the second one. A dialer proves them with a greeting of
// its own version.
type Second struct {
	// Secret is a second shared secret, or nil. Both sides prove it.
	Secret []byte
	// Source names the setting that contains Secret, for errors.
	Source string
	// Greetings reports which greetings this node tries when it dials, in this order: the one with the second
	// requirements, and those without them. At least one must be true.
	Greetings func() (with, without bool)
	// Credential returns what this node sends as the dialer of a connection, at most 65,535 bytes.
	Credential func(c net.Conn) ([]byte, error)
	// Admit is called after Config.Admit, with the same meaning. proved reports whether the dialer has used the greeting
	// with the second requirements. If so, it knows Secret, and credential is the one that it sent.
	Admit func(ctx context.Context, from int32, c net.Conn, proved bool, credential []byte) error
}

// explain adds the source of the second secret to the error of a wrong proof. It returns other errors, and nil, unchanged.
func (s *Second) explain(err error) error {
	if s.Secret == nil || !errors.Is(err, errProof) {
		return err
	}
	return fmt.Errorf("%w, also in %s", err, s.Source)
}

// joinKeys returns a key derived from all the given keys, regardless of their order. It returns nil if they are all empty.
func joinKeys(keys ...[]byte) []byte {
	slices.SortFunc(keys, bytes.Compare)
	all := bytes.Join(keys, nil)
	if len(all) == 0 {
		return nil
	}
	sum := sha256.Sum256(all)
	return sum[:]
}

// appendCredential appends to b this node's credential for the connection c, preceded by its length.
func (s *Second) appendCredential(b []byte, c net.Conn) ([]byte, error) {
	credential, err := s.Credential(c)
	if err != nil {
		return nil, err
	}
	if len(credential) > math.MaxUint16 {
		return nil, fmt.Errorf("this node's certificates have %d bytes; at most %d are supported", len(credential), math.MaxUint16)
	}
	return append(binary.BigEndian.AppendUint16(b, uint16(len(credential))), credential...), nil
}

func readCredential(r *bufio.Reader) ([]byte, error) {
	var size uint16
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	credential := make([]byte, size)
	_, err := io.ReadFull(r, credential)
	return credential, err
}
