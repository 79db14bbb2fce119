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

// acceptHandshake is the acceptor's side of the handshake.
func (m *Mesh) acceptHandshake(ctx context.Context, c net.Conn, r *bufio.Reader) (hello, error) {
	if err := c.SetDeadline(time.Now().Add(helloTimeout)); err != nil {
		return hello{}, err
	}
	h, err := readHello(r)
	if err != nil {
		return h, err
	}
	if h.version == secondVersion && m.cfg.Second == nil {
		return h, errNoSecond // and not told, as by an earlier release: the dialer may try another version
	}
	if m.cfg.Secret != nil && h.version == openVersion {
		if !m.isEarlier(h.from) {
			return h, errEarlier // and not told: a broker of an earlier release that is refused while it starts ends
		}
		if err := m.checkHello(h); err != nil { // whoever relays a proof for another node could stand in for that node
			return h, refuseHandshake(c, err)
		}
	}
	var nonce [nonceSize]byte
	if _, err := rand.Read(nonce[:]); err != nil {
		return h, err
	}
	answer, welcome := append([]byte{0}, nonce[:]...), []byte{0}
	if own := m.proof("accept", h, nonce[:]); h.version == openVersion {
		answer = append(answer, own...)
	} else {
		welcome = append(welcome, own...)
	}
	if _, err := c.Write(answer); err != nil {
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
			return h, ctx.Err() // an answer would come too early
		}
		err := refuseHandshake(c, errProof)
		if h.version == secondVersion {
			err = m.cfg.Second.explain(err) // only for the log
		}
		return h, err
	}
	if err := m.admit(ctx, h, c); errors.Is(err, ErrUnreachable) {
		return h, err // it tries again
	} else if err != nil {
		return h, refuseHandshake(c, err)
	}
	if _, err := c.Write(welcome); err != nil {
		return h, err
	}
	return h, c.SetDeadline(time.Time{})
}

// admit says why a dialer that knows the secret is not welcome.
func (m *Mesh) admit(ctx context.Context, h hello, c net.Conn) error {
	if err := m.askAdmit(ctx, h, c); err != nil {
		return err
	}
	return m.checkHello(h)
}

// askAdmit calls the functions of the Config that decide about a dialer.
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

// refuseHandshake tells the dialer why it was refused, since only its operator can fix
// that.
func refuseHandshake(c net.Conn, why error) error {
	if _, err := c.Write(putText([]byte{1}, why.Error())); err != nil {
		return errors.Join(why, err)
	}
	return why
}
