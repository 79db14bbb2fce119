package transport

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"
)

// The handshake. The dialer states its identity and the node that it wants to reach, both sides prove that they know
// the secret, and the acceptor checks the dialer's identity. The proofs cover both nonces, so neither can be replayed.
// The dialer learns nothing before it has sent a valid proof.
//
//	dialer:   magic 7 | version 1 | class 1 | from 4 | to 4 | incarnation 16 | cluster id | address | nonce 32
//	acceptor: 0 | nonce 32
//	dialer:   proof 32
//	acceptor: 0 | proof 32      or      1 | why it refuses
//
// In the open version, the acceptor's proof follows its nonce. In the second version, a credential follows the dialer's
// proof. A text is 1 byte of length followed by that many bytes.
const (
	magic     = "oncelog"
	maxName   = 255
	nonceSize = 32
	proofSize = sha256.Size

	// openVersion is the handshake version of nodes without a secret, whose proofs are zeros.
	openVersion = 3
	// secretVersion is the handshake version of nodes with a secret.
	secretVersion = 4
	// secondVersion is the handshake version of nodes that also prove Config.Second.
	secondVersion = 5

	// keyIterations is the number of PBKDF2 iterations. It makes testing one guess of the secret cost about 20 ms.
	keyIterations = 10_000
	// wrongProofDelay slows down guesses that are tested against this node. A dialer that makes a single call waits one
	// second for the result.
	wrongProofDelay = 250 * time.Millisecond

	// anyNode is the target node id of a single call whose dialer knows only an address.
	anyNode = -1

	// helloTimeout bounds the handshake, during which the other side is not authenticated.
	helloTimeout = 5 * time.Second
)

// An incarnation identifies one run of a node, which distinguishes two runs with the same node id (KIP-631).
type incarnation [16]byte

type hello struct {
	version     byte
	class       class
	from, to    int32
	incarnation incarnation
	cluster     string
	address     string
	nonce       [nonceSize]byte
	credential  []byte // only in secondVersion; it follows the proof
}

func (h hello) put(b []byte) []byte {
	b = append(b, magic...)
	b = append(b, h.version, byte(h.class))
	b = binary.BigEndian.AppendUint32(b, uint32(h.from))
	b = binary.BigEndian.AppendUint32(b, uint32(h.to))
	b = append(b, h.incarnation[:]...)
	b = putText(b, h.cluster)
	b = putText(b, h.address)
	return append(b, h.nonce[:]...)
}

func putText(b []byte, s string) []byte {
	if len(s) > maxName {
		s = s[:maxName]
	}
	return append(append(b, byte(len(s))), s...)
}

func readText(r *bufio.Reader) (string, error) {
	n, err := r.ReadByte()
	if err != nil {
		return "", err
	}
	b := make([]byte, n)
	_, err = io.ReadFull(r, b)
	return string(b), err
}

// readHello reads and parses a dialer's greeting. It rejects a wrong magic string or version before it decodes anything else.
func readHello(r *bufio.Reader) (h hello, err error) {
	var fixed [len(magic) + 1 + 1 + 4 + 4 + len(incarnation{})]byte
	if _, err := io.ReadFull(r, fixed[:]); err != nil {
		return h, err
	}
	h.version = fixed[len(magic)]
	if string(fixed[:len(magic)]) != magic || h.version < openVersion || h.version > secondVersion {
		return h, fmt.Errorf("connection begins with %q instead of a node's %q: is this a Kafka client? It belongs on the client listener",
			fixed[:len(magic)+1], magic)
	}
	rest := fixed[len(magic)+1:]
	h.class = class(rest[0])
	h.from = int32(binary.BigEndian.Uint32(rest[1:]))
	h.to = int32(binary.BigEndian.Uint32(rest[5:]))
	copy(h.incarnation[:], rest[9:])
	if h.class > singleCall {
		return h, fmt.Errorf("connection class %d is unknown; the highest is %d", h.class, singleCall)
	}
	if h.cluster, err = readText(r); err != nil {
		return h, err
	}
	if h.address, err = readText(r); err != nil {
		return h, err
	}
	_, err = io.ReadFull(r, h.nonce[:])
	return h, err
}

// proof returns the HMAC over the greeting h and the acceptor's nonce that proves knowledge of the secret, or zeros if
// there is no secret. side ("dial" or "accept") is included, so that neither side can replay the other's proof.
func (m *Mesh) proof(side string, h hello, acceptor []byte) []byte {
	var key []byte
	switch h.version {
	case secretVersion:
		key = m.key
	case secondVersion:
		key = m.secondKey
	}
	if key == nil {
		return make([]byte, proofSize)
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(side))
	mac.Write(h.put(nil))
	mac.Write(acceptor)
	return mac.Sum(nil)
}

// checkHello returns an error if a dialer's greeting names another cluster or target node, or a node id that is invalid
// or already in use.
func (m *Mesh) checkHello(h hello) error {
	switch {
	case h.cluster != m.cfg.ClusterID:
		return fmt.Errorf("node %d is of cluster %q, this node of %q: a node of another cluster has this address among its "+
			"voters or bootstrap servers", h.from, h.cluster, m.cfg.ClusterID)
	case h.to != m.cfg.NodeID && (h.class != singleCall || h.to != anyNode):
		return fmt.Errorf("node %d looks for node %d, this is node %d: its list of voters has a wrong address", h.from, h.to, m.cfg.NodeID)
	case h.from == m.cfg.NodeID || h.from < 0:
		return fmt.Errorf("a node says that it is node %d, as this one: node.id must differ", h.from)
	case m.isDuplicateNodeID(h):
		return fmt.Errorf("another node with node.id %d is running and responding; the node at %s must use a different id, or "+
			"wait until the other has ended", h.from, h.address)
	}
	return nil
}

// isDuplicateNodeID reports whether the dialer has the node id of another process that is connected and alive.
func (m *Mesh) isDuplicateNodeID(h hello) bool {
	p := m.Peer(h.from)
	if p == nil || !p.Alive() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for class := range classes {
		if m.inbound[inboundKey{h.from, class}] != nil && m.incarnations[h.from] != h.incarnation {
			return true
		}
	}
	return false
}

var (
	errProof = errors.New("the nodes have no shared secret: username and password in sasl.jaas.config, and cluster.id, " +
		"must be the same on all brokers")
	errNoResponse = errors.New("the node closed the connection without a response; its log says why")
	errNoSecond   = errors.New("it proves the password or certificate of a second listener, which this broker does not require")
	errNoSecret   = errors.New("it has no password in sasl.jaas.config, and this broker requires one")
)

// A dialError wraps a failure to establish a connection, as opposed to a failed handshake.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// connect dials the node with id to at address, performs the handshake, and returns the connection
// and its reader. A node that does not share the secret of Config.Second is greeted again without
// it, if Second.Greetings allows that.
func (m *Mesh) connect(ctx context.Context, address string, to int32, class class) (net.Conn, *bufio.Reader, error) {
	if second := m.cfg.Second; second != nil {
		if with, without := second.Greetings(); with {
			c, r, err := m.greet(ctx, address, to, class, secondVersion)
			if retry := errors.Is(err, errNoResponse) || errors.Is(err, errProof); !without || !retry {
				return c, r, second.explain(err)
			}
		}
	}
	if m.cfg.Secret == nil {
		return m.greet(ctx, address, to, class, openVersion)
	}
	return m.greet(ctx, address, to, class, secretVersion)
}

func (m *Mesh) greet(ctx context.Context, address string, to int32, class class, version byte) (net.Conn, *bufio.Reader, error) {
	c, err := m.cfg.Dial(ctx, address)
	if err != nil {
		return nil, nil, dialError{err}
	}
	defer context.AfterFunc(ctx, func() { _ = c.Close() })() // interrupts a handshake that hangs
	r := newReader(c)
	h := hello{
		version:     version,
		class:       class,
		from:        m.cfg.NodeID,
		to:          to,
		incarnation: m.incarnation,
		cluster:     m.cfg.ClusterID,
		address:     m.cfg.Address,
	}
	if err := m.dialHandshake(c, r, h); err != nil {
		_ = c.Close() // only the greeting was sent
		return nil, nil, fmt.Errorf("greeting: %w", err)
	}
	return c, r, nil
}

// dialHandshake performs the dialer's side of the handshake: it sends the greeting h, and exchanges and verifies the
// proofs of the secret. The connection is ready if it returns nil.
func (m *Mesh) dialHandshake(c net.Conn, r *bufio.Reader, h hello) error {
	if err := c.SetDeadline(time.Now().Add(helloTimeout)); err != nil {
		return err
	}
	if _, err := rand.Read(h.nonce[:]); err != nil {
		return err
	}
	if _, err := c.Write(h.put(nil)); err != nil {
		return err
	}
	if _, err := r.Peek(1); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("%w (%w)", errNoResponse, err)
	}
	var nonce [nonceSize]byte
	if err := readHandshakeResult(r, nonce[:]); err != nil {
		return err
	}
	checkProof := func() error {
		var proof [proofSize]byte
		if _, err := io.ReadFull(r, proof[:]); err != nil {
			return err
		}
		if !hmac.Equal(proof[:], m.proof("accept", h, nonce[:])) {
			return fmt.Errorf("%w: %w", ErrRefused, errProof)
		}
		return nil
	}
	if h.version == openVersion {
		if err := checkProof(); err != nil {
			return err
		}
	}
	if err := m.sendProof(c, h, nonce[:]); err != nil {
		return err
	}
	if err := readHandshakeResult(r, nil); err != nil {
		return err
	}
	if h.version != openVersion {
		if err := checkProof(); err != nil {
			return err
		}
	}
	return c.SetDeadline(time.Time{})
}

// sendProof sends the dialer's proof that it knows the shared secret, computed over the greeting h and the acceptor's
// nonce. A credential follows if the handshake version has one.
func (m *Mesh) sendProof(c net.Conn, h hello, nonce []byte) (err error) {
	b := m.proof("dial", h, nonce)
	if h.version == secondVersion {
		if b, err = m.cfg.Second.appendCredential(b, c); err != nil {
			return err
		}
	}
	_, err = c.Write(b)
	return err
}

// readHandshakeResult reads the acceptor's status byte. On success it fills then with the bytes that follow; on a
// rejection it returns ErrRefused with the acceptor's reason.
func readHandshakeResult(r *bufio.Reader, then []byte) error {
	refused, err := r.ReadByte()
	if err != nil {
		return err
	}
	if refused == 0 {
		_, err = io.ReadFull(r, then)
		return err
	}
	why, err := readText(r)
	if err != nil {
		return err
	}
	if why == errProof.Error() {
		return fmt.Errorf("%w: %w", ErrRefused, errProof)
	}
	return fmt.Errorf("%w: %s", ErrRefused, why)
}
