package transport

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"time"
)

// acceptHandshake performs the acceptor's side of the handshake: it reads the dialer's greeting, exchanges and verifies
// the proofs of the secret, and checks that the dialer may connect. It returns the greeting.
func (m *Mesh) acceptHandshake(ctx context.Context, c net.Conn, r *bufio.Reader) (hello, error) {
	if err := c.SetDeadline(time.Now().Add(helloTimeout)); err != nil {
		return hello{}, err
	}
	h, err := readHello(r)
	if err != nil {
		return h, err
	}
	if h.version == secondVersion && m.cfg.Second == nil {
		return h, errNoSecond // no reason is sent, so the dialer may try another version
	}
	if m.cfg.Secret != nil && h.version == openVersion {
		return h, errNoSecret // no reason is sent, because the dialer has proved nothing
	}
	var nonce [nonceSize]byte
	if _, err := rand.Read(nonce[:]); err != nil {
		return h, err
	}
	response, welcome := append([]byte{0}, nonce[:]...), []byte{0}
	if own := m.proof("accept", h, nonce[:]); h.version == openVersion {
		response = append(response, own...)
	} else {
		welcome = append(welcome, own...)
	}
	if _, err := c.Write(response); err != nil {
		return h, err
	}
	var proof [proofSize]byte
	if _, err := io.ReadFull(r, proof[:]); err != nil {
		return h, err
	}
	if h.version == secondVersion {
		if h.credential, err = readCredential(r); err != nil {
			return h, err
		}
	}
	if !hmac.Equal(proof[:], m.proof("dial", h, nonce[:])) {
		select {
		case <-time.After(wrongProofDelay):
		case <-ctx.Done():
			return h, ctx.Err() // a response now would bypass the delay
		}
		err := refuseHandshake(c, errProof)
		if h.version == secondVersion {
			err = m.cfg.Second.explain(err) // only for the log
		}
		return h, err
	}
	if err := m.admit(ctx, h, c); errors.Is(err, ErrUnreachable) {
		return h, err // the dialer will retry
	} else if err != nil {
		return h, refuseHandshake(c, err)
	}
	if _, err := c.Write(welcome); err != nil {
		return h, err
	}
	return h, c.SetDeadline(time.Time{})
}

// admit returns an error if a dialer that has proved the secret may not connect, according to the Admit callbacks and checkHello.
func (m *Mesh) admit(ctx context.Context, h hello, c net.Conn) error {
	if err := m.askAdmit(ctx, h, c); err != nil {
		return err
	}
	return m.checkHello(h)
}

// askAdmit calls Config.Admit and Config.Second.Admit, if they are set, to decide whether a dialer may connect. It
// returns the first error.
func (m *Mesh) askAdmit(ctx context.Context, h hello, c net.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	if m.cfg.Admit != nil {
		if err := m.cfg.Admit(ctx, h.from, c); err != nil {
			return err
		}
	}
	if m.cfg.Second != nil {
		return m.cfg.Second.Admit(ctx, h.from, c, h.version == secondVersion, h.credential)
	}
	return nil
}

// refuseHandshake sends the dialer the reason why it was rejected, because only its operator can fix that. It returns
// why, joined with any write error.
func refuseHandshake(c net.Conn, why error) error {
	if _, err := c.Write(putText([]byte{1}, why.Error())); err != nil {
		return errors.Join(why, err)
	}
	return why
}
